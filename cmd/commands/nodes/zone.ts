import { counted, shellWord } from '@ringset/base'
import type { ClusterControl } from '@ringset/control/interface'
import { type ClusterOptions, withCluster, withControl, withExample } from '@ringset/operations/cli'
import {
  type DrainPlan,
  neededError,
  ZoneOperator,
  type ZoneReport
} from '@ringset/operations/operators'
import { note, ProgressLine, print, printJson } from '@ringset/operations/terminal'
import { nodeOfZone } from '@ringset/routing-table'
import type { Command } from 'commander'

export interface DrainOptions extends ClusterOptions {
  readonly dryRun?: true
  readonly force?: true
}

/**
 * @command node zone: drain a zone or a site, or cancel its drain
 * @order 80
 * @json node zone drain: `{zone, nodes, state, changed, seconds}`; with `--dry-run`: `{zone,
 * nodes, work, obstacles}`
 * @json node zone undrain: `{zone, nodes, state, changed, seconds}`
 */
export function configureZone(command: Command): void {
  withExample(command, 'ringset node zone drain east', 'ringset node zone undrain east')
  const drain = command
    .command('drain <name>')
    .description('move leaders, connections and background work out of a zone, and keep them away')
    .option('--dry-run', 'show the plan, and change nothing')
    .option('--force', 'drain even if the other zones cannot do all its work')
  withCluster(drain, 'ringset node zone drain east --dry-run')
  drain.action((name: string, options: DrainOptions) =>
    options.dryRun ? runPlan(name, options) : runDrain(name, options)
  )
  const undrain = command
    .command('undrain <name>')
    .description('cancel the drain of a zone: work returns to it gradually')
  withCluster(undrain, 'ringset node zone undrain east')
  undrain.action(async (name: string, options: ClusterOptions) => {
    const done = await withControl(options, control => new ZoneOperator(control).undrain(name))
    if (options.json) printJson(done)
    else if (!done.changed) print(`zone ${name} is not drained`)
    else print(`zone ${name} is in service again: it gets new connections, and leaders one by one`)
  })
}

export async function runPlan(name: string, options: DrainOptions): Promise<void> {
  const plan = await withControl(options, control => new ZoneOperator(control).plan(name))
  const node = nodeOfZone(name)
  const { zone, nodes, work, obstacles } = plan
  if (options.json)
    printJson({ ...(node === undefined ? { zone, nodes } : { node }), work, obstacles })
  else if (node !== undefined && work.length + obstacles.length === 0) print('nothing to move')
  else printPlan(plan)
  if (plan.obstacles.length > 0 && !options.force) throw neededError(plan)
}

/** Drains a zone, and shows the plan and the progress. */
export async function showDrain(
  control: ClusterControl,
  zone: string,
  { json, force }: DrainOptions
): Promise<{ plan: DrainPlan; done: ZoneReport }> {
  const view = new ProgressLine('Ctrl-C stops waiting, not the drain')
  let plan!: DrainPlan
  const done = await new ZoneOperator(control)
    .drain(zone, {
      force,
      onPlan: made => {
        plan = made
        if (!json) printPlan(made)
      },
      onProgress: left => {
        const more = left.length > 1 ? `, and ${left.length - 1} more` : ''
        if (left.length > 0) view.show(`waiting: ${left[0]}${more}`)
      }
    })
    .finally(() => view.end())
  return { plan, done }
}

async function runDrain(name: string, options: DrainOptions): Promise<void> {
  const { done } = await withControl(options, control => showDrain(control, name, options))
  if (options.json) return printJson(done)
  const state = done.changed ? 'is drained' : 'was already drained'
  print(
    `zone ${name} ${state}: no leader, connection or export is left, ${done.seconds.toFixed(1)} s`
  )
  note(`next: ringset node zone undrain ${shellWord(name)}`)
}

function printPlan({ zone, nodes, work, obstacles }: DrainPlan): void {
  if (nodeOfZone(zone) === undefined)
    print(`zone ${zone} has ${counted(nodes.length, 'node')}: ${nodes.join(', ')}`)
  for (const text of work) print(`  to move: ${text}`)
  for (const text of obstacles) print(`  obstacle: ${text}`)
}
