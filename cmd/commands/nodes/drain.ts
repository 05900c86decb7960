import { RingsetError } from '@ringset/base'
import { stopFault } from '@ringset/control/health'
import type { ClusterControl } from '@ringset/control/interface'
import { type ClusterOptions, withCluster, withControl } from '@ringset/operations/cli'
import { neededError, ZoneOperator } from '@ringset/operations/operators'
import { Stops } from '@ringset/operations/roll'
import { clean, exitCodes, note, print, printJson } from '@ringset/operations/terminal'
import { isDrained, zoneOfNode } from '@ringset/routing-table'
import type { Command } from 'commander'
import { type DrainOptions, runPlan, showDrain } from './zone.ts'

/**
 * @command node drain: move all work off a node, and say when it is safe to stop
 * @order 50
 * @json node drain: `{node, state, changed, seconds, isSafeToStop}`; with `--dry-run`: `{node,
 * work, obstacles}`
 */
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
  const { plan, done } = await showDrain(control, zoneOfNode(id), options)
  const { state, changed, seconds } = done
  const risk = plan.obstacles.length > 0 ? neededError(plan) : await riskNow(control, id)
  if (risk !== undefined && !options.force) {
    if (changed) await new ZoneOperator(control).undrain(zoneOfNode(id))
    const outcome = changed ? 'its drain was undone' : 'it stays drained'
    const text = `node ${id} must not stop, and ${outcome}: ${risk.message}`
    throw new RingsetError(risk.code, text, risk.facts, risk)
  }
  const isSafeToStop = risk === undefined
  if (!isSafeToStop) process.exitCode = exitCodes.degraded
  if (options.json) return printJson({ node: id, state, changed, seconds, isSafeToStop })
  const outcome = changed ? 'is drained' : 'was already drained'
  print(`node ${id} ${outcome}: no leader, connection or export is left, ${seconds.toFixed(1)} s`)
  print(isSafeToStop ? 'it is safe to stop now' : clean(`do not stop it: ${risk.message}`))
  note(`afterwards: ringset node undrain ${id}`)
}

/**
 * Asks the cluster, and then applies the rule here too. The cluster counts the other drained nodes
 * as available, although they may be about to stop, and its version may know fewer roles.
 */
async function riskNow(control: ClusterControl, id: string): Promise<RingsetError | undefined> {
  try {
    await new Stops(control).permit([id])
  } catch (error) {
    if (error instanceof RingsetError) return error
    throw error
  }
  const sample = await control.sample({ isFresh: true, isBrief: true })
  return stopFault(sample, [id], { withoutDrained: true })
}

/**
 * @command node undrain: cancel the drain of a node
 * @order 60
 * @json node undrain: `{node, state, changed, seconds}`
 */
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
