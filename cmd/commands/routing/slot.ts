import {
  type ClusterOptions,
  type JsonOptions,
  parsed,
  withCluster,
  withControl,
  withExample,
  withPace
} from '@ringset/operations/cli'
import {
  type AbortReport,
  batchesAtOnce,
  type CarryOptions,
  type MovePace,
  type MoveReport,
  type PlannedMove,
  readSlots,
  SlotOperator,
  slotsText
} from '@ringset/operations/operators'
import { exitCodes, note, print, printJson, withProgress } from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { nothingToMove, pauseText, planLines, progressText } from '../../output/plan-lines.ts'

interface MoveOptions extends ClusterOptions, MovePace {
  readonly dryRun?: true
  /** False with `--no-wait`. */
  readonly wait?: boolean
}

const hint = '`ringset status` shows them, `ringset set slot abort` aborts them'

/**
 * @command set slot: move slots between sets
 * @order 30
 * @json set slot move, set slot rebalance: `{moved, total, seconds, aborted, longestPauseMs}`;
 * with `--dry-run` `{moves: [{slot, from, to, sizeBytes, conversations}]}`
 * @json set slot abort: `{aborted, moved}`
 */
export function configureSlot(command: Command): void {
  withExample(command, 'ringset set slot move 3..20 s2', 'ringset set slot rebalance --dry-run')
  const move = command
    .command('move')
    .argument('<slots>', '17, 3..20 or 1,5,9..12', parseSlots)
    .argument('<set>', 'target set')
    .description('move slots to another set, without downtime for their users')
    .option('--dry-run', 'print the plan and change nothing')
    .option('--no-wait', 'return as soon as the moves have started')
  withPace(move, 'all of them')
  withCluster(move, 'ringset set slot move 17 s2', 'ringset set slot move 1,5,9..12 s2 --dry-run')
  move.action((slots: number[], set: string, options: MoveOptions) =>
    carry(options, operator => operator.plan(slots, set), {
      atOnce: options.atOnce,
      perSecond: options.perSecond,
      wait: options.wait !== false
    })
  )
  const abort = command
    .command('abort')
    .argument('[slots]', 'slots that are moving (default: all)', parseSlots)
    .description('abort moves: the slots stay in their current sets')
  withCluster(abort, 'ringset set slot abort', 'ringset set slot abort 17')
  abort.action((slots: number[] | undefined, options: ClusterOptions) => runAbort(slots, options))
  const rebalance = command
    .command('rebalance')
    .description('move slots until each set has its share by weight')
    .option('--dry-run', 'print the plan and change nothing')
  withPace(rebalance)
  withCluster(
    rebalance,
    'ringset set slot rebalance --dry-run',
    'ringset set slot rebalance --at-once 4'
  )
  rebalance.action((options: MoveOptions) =>
    carry(options, operator => operator.planRebalance(), {
      atOnce: options.atOnce,
      batchesAtOnce,
      perSecond: options.perSecond
    })
  )
}

function parseSlots(text: string): number[] {
  return parsed(() => readSlots(text))
}

async function carry(
  options: MoveOptions,
  planOf: (operator: SlotOperator) => Promise<PlannedMove[]>,
  how: CarryOptions
): Promise<void> {
  await withControl(options, async control => {
    const operator = new SlotOperator(control)
    const plan = await planOf(operator)
    if (options.dryRun) showPlan(await operator.measure(plan), options)
    else await carryPlan(operator, plan, options, how)
  })
}

async function carryPlan(
  operator: SlotOperator,
  plan: readonly PlannedMove[],
  options: MoveOptions,
  how: CarryOptions
): Promise<void> {
  await withProgress('Ctrl-C stops waiting, not the moves in progress', async (line, signal) => {
    const onProgress: CarryOptions['onProgress'] = progress => line.show(progressText(progress))
    const report = await operator.carry(plan, { ...how, signal, onProgress })
    line.end()
    if (options.json) printJson(report)
    else for (const text of reportLines(plan, report)) print(text)
    const left = report.total - report.moved - report.aborted.length
    const rest = signal.aborted ? ', no new ones start' : ''
    if (left > 0) note(`moves in progress continue${rest}; ${hint}`)
    if (report.aborted.length > 0 || signal.aborted) process.exitCode = exitCodes.refused
  })
}

function reportLines(plan: readonly PlannedMove[], report: MoveReport): string[] {
  const { moved, total, seconds, aborted } = report
  if (total === 0) return [nothingToMove]
  const sets = [...new Set(plan.map(({ to }) => to))].join(', ')
  const lines = [
    `${moved} of ${total} slots moved to ${sets} in ${seconds.toFixed(1)} s${pauseText(report)}`
  ]
  if (aborted.length > 0) lines.push(`aborted, not moved: ${slotsText(aborted)}`)
  return lines
}

function showPlan(plan: readonly PlannedMove[], { json }: JsonOptions): void {
  if (json) printJson({ moves: plan })
  else for (const line of planLines(plan)) print(line)
}

async function runAbort(slots: number[] | undefined, options: ClusterOptions): Promise<void> {
  const report = await withControl(options, control => new SlotOperator(control).abort(slots))
  if (options.json) printJson(report)
  else for (const line of abortLines(report)) print(line)
  if (!options.json && report.aborted.length > 0)
    note('a running `set add` or `set remove` will restart these moves: stop it with Ctrl-C')
}

function abortLines({ aborted, moved }: AbortReport): string[] {
  if (aborted.length + moved.length === 0) return ['none of these slots is moving']
  const lines: string[] = []
  if (aborted.length > 0) lines.push(`aborted, not moved: ${slotsText(aborted)}`)
  if (moved.length > 0) lines.push(`already moved: ${slotsText(moved)}`)
  return lines
}
