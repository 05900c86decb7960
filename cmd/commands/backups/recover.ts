import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { RingsetError } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import type { ClusterControl } from '@ringset/control/interface'
import { savedReplayIn } from '@ringset/operations/backup'
import {
  sampleOf,
  targetWords,
  withCluster,
  withControl,
  withPace,
  wordList
} from '@ringset/operations/cli'
import { retireSet } from '@ringset/operations/launch'
import { readJournal } from '@ringset/operations/machines'
import type { MovePace } from '@ringset/operations/operators'
import {
  type Choices,
  closedGroupsOf,
  groupName,
  isDamaged,
  Recovery,
  type RepairPlan,
  survivorsOf
} from '@ringset/operations/recovery'
import { exportDropped } from '@ringset/operations/repair-steps'
import {
  isConfirmed,
  note,
  ProgressLine,
  print,
  printJson,
  withYes
} from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { withSetTarget } from '../../set-target.ts'
import { withRecoveryKey } from './backup-source.ts'
import { planLines, planReport } from './recover-plan.ts'
import { planReplay, type Replay, type ReplayOptions, withReplayOptions } from './replay.ts'

interface RecoverOptions extends ReplayOptions, Omit<Choices, 'from'>, MovePace {
  readonly historyOf?: string[]
  readonly export?: string
}

/** Repairing one group can reveal that another is stale, so replan, up to this many times. */
const plansMax = 5

/**
 * @command recover: repair diverged replicas or a lost majority
 * @order 140
 * @json recover: `{plans: [{atRisk: [{set, afterMs}], abandoned: [{set, node}], arbiters, resumed,
 * retired, droppedMessages, exportedMessages, exportFile, replay}], isRecovered}`
 */
export function configureRecover(command: Command): void {
  command
    .option(
      '--history-of <nodes>',
      'comma-separated nodes whose history to keep; SET=NODE or arbiters=NODE for one group (default: the history that has all messages)',
      wordList
    )
    .option('--only <names>', 'repair only these sets, or `arbiters` (comma-separated)', wordList)
    .option(
      '--export <file>',
      'new file for the dropped messages (default: dropped-messages-TIME.jsonl in --data)'
    )
  withPace(withRecoveryKey(withReplayOptions(withYes(command))))
  withCluster(command, 'ringset recover', 'ringset recover --history-of m3 --yes')
  command.action(async (options: RecoverOptions) => {
    if (readJournal(options.data)?.step === 'installed') {
      throw new RingsetError('USAGE', 'a restore is unfinished: run `ringset restore` again')
    }
    const line = new ProgressLine('Ctrl-C stops; rerun the command to resume')
    const retired = await withControl(options, control =>
      recover(control, options, line, targetWords(command))
    ).finally(() => line.end())
    for (const set of retired) await stopNodes(set, options)
  })
}

/**
 * @param target see `targetWords`.
 * @returns the sets that have left the cluster.
 */
async function recover(
  control: ClusterControl,
  options: RecoverOptions,
  line: ProgressLine,
  target: string
): Promise<string[]> {
  await sampleOf(control)
  const recovery = new Recovery(
    control,
    { ...options, from: options.historyOf },
    {
      ...options,
      onWait: text => line.show(text),
      onMoves: ({ moved, total }) => line.show(`only ${moved} of ${total} slots have moved`)
    }
  )
  const plans: ReturnType<typeof planReport>[] = []
  const retired = new Set<string>()
  while (plans.length < plansMax) {
    const plan = await recovery.plan()
    line.end()
    const isUnfinished =
      plan.table.closure !== undefined ||
      plan.learners.length + plan.abandoned.length + plans.length > 0 ||
      existsSync(savedReplayIn(options.data))
    const hasWork = isDamaged(plan) || isUnfinished || options.newer !== undefined
    const chosen = {
      control,
      survivors: survivorsOf(plan),
      abandoned: plan.leftBehind,
      closing: closedGroupsOf(plan)
    }
    const replay =
      (hasWork || plan.leftBehind.length > 0) && plan.undecided.length === 0
        ? await planReplay(chosen, [], options)
        : undefined
    // Only its log tells whether a replica that was left behind has revocations of its own.
    const { revocations, deletions } = replay?.report ?? {}
    const isNeeded = hasWork || Object.keys({ ...revocations, ...deletions }).length > 0
    const file = plan.dropped.some(it => it.mayExport) ? exportFile(options) : undefined
    if (isNeeded) {
      plans.push(planReport(plan, file, replay?.report))
      await confirm(plan, file, replay, options).catch(error => {
        if (options.json) printJson({ plans, isRecovered: false })
        throw error
      })
    }
    if (file !== undefined) exportDropped(file, plan.dropped)
    const isRepaired = await recovery.repair(plan)
    line.end()
    for (const { group } of plan.retired) retired.add(group.set)
    if (!isRepaired) {
      note('The state of the cluster has changed, so it needs a new plan.')
      continue
    }
    if (isNeeded) await replay?.run(control)
    await recovery.recordExports(plan)
    if (options.json) printJson({ plans, isRecovered: plans.length > 0 })
    else print(`${isNeeded ? 'Recovered' : 'Nothing to recover'}. Next: ringset doctor${target}`)
    const { table } = await control.sample()
    return [...retired].filter(set => table?.sets.every(({ id }) => id !== set))
  }
  const text = 'Raft groups keep stopping: check `ringset status`, and run `ringset recover` again'
  throw new RingsetError('SET_UNAVAILABLE', text)
}

/** Shows the plan. Throws HISTORIES_DIVERGED or LOSS_NOT_ACCEPTED unless it is accepted. */
async function confirm(
  plan: RepairPlan,
  file: string | undefined,
  replay: Replay | undefined,
  options: RecoverOptions
): Promise<void> {
  if (!options.json)
    for (const text of [...planLines(plan, file), ...(replay?.lines ?? [])]) print(text)
  if (replay === undefined) {
    const text = `there are several histories of ${plan.undecided.map(groupName).join(', ')}`
    const remedy = 'Choose one with `--history-of NODE`.'
    throw new RingsetError('HISTORIES_DIVERGED', text, { remedy })
  }
  if (!(await isConfirmed(options))) {
    throw new RingsetError('LOSS_NOT_ACCEPTED', 'this plan was not executed: confirm it with --yes')
  }
  await replay.confirm()
}

/**
 * Chooses the export file. An earlier export is never overwritten, because its messages may exist
 * nowhere else.
 */
function exportFile(options: RecoverOptions): string {
  const time = new Date().toISOString().replace(/[-:.]/g, '')
  if (options.export === undefined) {
    return resolve(existsSync(options.data) ? options.data : '.', `dropped-messages-${time}.jsonl`)
  }
  return resolve(existsSync(options.export) ? `${options.export}.${time}` : options.export)
}

/** Stops the nodes of a retired set if `ringset up` has started them. */
async function stopNodes(set: string, options: RecoverOptions): Promise<void> {
  if (options.connect !== undefined || existsSync(dataFolder(options.data).connectFile)) {
    note(`set ${set} is retired: remove its nodes with \`ringset set remove ${set}\``)
    return
  }
  const { stopped, shared } = await withSetTarget(options, ({ local }) => retireSet(local!, set))
  if (stopped.length > 0) note(`never start ${stopped.map(({ id }) => id).join(', ')} again`)
  if (shared.length > 0) note(`restart ${shared.join(', ')}: they still have roles for set ${set}`)
}
