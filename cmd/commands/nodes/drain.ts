import { RingsetError } from '@ringset/base/errors.ts'
import { type ClusterOptions, withCluster } from '@ringset/operations/cli/options.ts'
import { withControl } from '@ringset/operations/cli/target.ts'
import { clean, note, print, printJson } from '@ringset/operations/cli/terminal.ts'
import { Stops } from '@ringset/operations/roll/stops.ts'
import { ZoneOperator } from '@ringset/operations/zones/zone-operator.ts'
import { isDrained, zoneOfNode } from '@ringset/routing-table/zones.ts'
import type { ClusterControl } from '@ringset/server/services/control/cluster-control.ts'
import { stopFault } from '@ringset/server/services/health/stop-safety.ts'
import type { Command } from 'commander'
import { type DrainOptions, runPlan, showDrain } from './zone.ts'

export function configureDrain(command: Command): void {
  command
    .argument('<id>', 'the node')
    .option('--dry-run', 'show the plan, and change nothing')
    .option('--force', 'drain even if the other nodes cannot do all its work')
  withCluster(command, 'ringset node drain m1')
  command.action((id: string, options: DrainOptions) =>
    options.dryRun
      ? runPlan(zoneOfNode(id), options)
      : withControl(options, control => drain(control, id, options))
  )
}

async function drain(control: ClusterControl, id: string, options: DrainOptions): Promise<void> {
  const { state, changed, seconds } = await showDrain(control, zoneOfNode(id), options)
  const risk = await new Stops(control).permit([id]).then(
    () => riskBesideOtherDrains(control, id),
    error => {
      if (error instanceof RingsetError) return error
      throw error
    }
  )
  if (risk !== undefined && !options.force) {
    if (changed) await new ZoneOperator(control).undrain(zoneOfNode(id))
    const outcome = changed ? 'its drain was undone' : 'it stays drained'
    const text = `node ${id} is not safe to stop, and ${outcome}: ${risk.message}`
    throw new RingsetError(risk.code, text, risk.facts, risk)
  }
  const isSafeToStop = risk === undefined
  if (options.json) return printJson({ node: id, state, changed, seconds, isSafeToStop })
  const done = changed ? 'is drained' : 'was already drained'
  print(`node ${id} ${done}: no leader, connection or export is left, ${seconds.toFixed(1)} s`)
  print(isSafeToStop ? 'it is safe to stop now' : clean(`it is not safe to stop: ${risk.message}`))
  note(`afterwards: ringset node undrain ${id}`)
}

/** The cluster counts the other drained nodes as available, but they may be about to stop too. */
async function riskBesideOtherDrains(control: ClusterControl, id: string) {
  const sample = await control.sample({ isFresh: true, isBrief: true })
  const hasOthers = sample.nodes.some(node => node.id !== id && isDrained(sample.table, node.id))
  return hasOthers ? stopFault(sample, [id], { withoutDrained: true }) : undefined
}

export function configureUndrain(command: Command): void {
  withCluster(command.argument('<id>', 'the node'), 'ringset node undrain m1')
  command.action((id: string, options: ClusterOptions) =>
    withControl(options, async control => {
      const { changed, seconds } = await new ZoneOperator(control).undrain(zoneOfNode(id))
      const { table } = await control.sample({ isBrief: true })
      const drainedZones = table?.drainedZones?.filter(({ zone }) => zone !== zoneOfNode(id))
      const state = isDrained({ drainedZones }, id) ? 'drained' : 'active'
      if (options.json) printJson({ node: id, state, changed, seconds })
      else if (state === 'drained') print(`node ${id} stays drained, because its zone is drained`)
      else if (!changed) print(`node ${id} is not drained`)
      else print(`node ${id} is in service again: it gets new connections, and leaders one by one`)
    })
  )
}
