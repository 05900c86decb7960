import { appendFileSync, chmodSync, existsSync, statSync } from 'node:fs'
import { ignoring, RingsetError } from '@ringset/base'
import type { ClusterControl } from '@ringset/control/interface'
import { textOf } from '@ringset/control/machine'
import { cachedTableIn } from '@ringset/node'
import {
  type ChosenHistory,
  decryptFolder,
  encryptedBackupIn,
  isDeletion,
  nodeFoldersIn,
  type ReplayChoices,
  type ReplayPlan,
  RevocationReplay,
  type Source,
  scratchFolder
} from '@ringset/operations/backup'
import { type ClusterOptions, endTimeMs, openTarget } from '@ringset/operations/cli'
import { removeAtExit } from '@ringset/operations/launch'
import { refuseStoredBackup } from '@ringset/operations/machines'
import {
  askYesOrNo,
  clean,
  isInteractive,
  note,
  noteJson,
  printText
} from '@ringset/operations/terminal'
import { type AccessChange, permissionOf } from '@ringset/protocol/records'
import { type Command, Option } from 'commander'
import { pageOf } from '../users/user-accounts.ts'
import { identitiesOf } from './backup-source.ts'
import {
  followUpLines,
  listsOf,
  type ReplayReport,
  replayLines,
  replayReport,
  section
} from './replay-text.ts'

export interface ReplayOptions
  extends ClusterOptions,
    Pick<ReplayChoices, 'deletions' | 'resetPasswords'> {
  readonly breakIn?: boolean
  readonly newer?: string[]
  readonly recoveryKey?: string
  readonly until?: number
  readonly links?: string
  readonly skipRefused?: boolean
  readonly yes?: boolean
}

/** The last step of `restore` and `recover`: it replays revocations, and admits users again. */
export interface Replay {
  /** The replay's part of the plan, as text and as JSON. */
  readonly lines: readonly string[]
  readonly report: ReplayReport
  /** Call this after the operator has confirmed the plan, and before anything is changed. */
  confirm(): Promise<void>
  /**
   * Call this when all groups are serving. It may be retried after a failure.
   * @param stopped the data directories of a cluster that was still running during planning.
   */
  run(control: ClusterControl, stopped?: readonly string[]): Promise<void>
}

const progressEveryMs = 2_000
const linksHeader = 'user,link,expires\n'

/** Adds the options that `restore` and `recover` share. */
export function withReplayOptions(command: Command): Command {
  const deletions = new Option(
    '--deletions <what>',
    'whether to replay later recalls, edits, erasures, and dissolved or deleted groups (default: ask)'
  )
  const reset = new Option('--reset-passwords <whose>', 'also delete these passwords')
  return command
    .option(
      '--newer <sources...>',
      'also replay the revocations in these: later backups, data directories, or the control address of the former cluster'
    )
    .option(
      '--until <time>',
      'ignore revocations made after this time, such as 2027-01-31T14:00Z',
      endTimeMs
    )
    .addOption(deletions.choices(['replay', 'skip']))
    .addOption(reset.choices(['administrators', 'all']))
    .option('--links <file>', 'write a link for each user who needs one to this CSV file')
    .option('--skip-refused', 'admit users even if some revocations cannot be replayed')
}

/**
 * Plans the replay without making changes.
 * @param found the sources that the command discovered by itself. They are ignored if unusable.
 */
export async function planReplay(
  chosen: ChosenHistory,
  found: readonly Source[],
  options: ReplayOptions
): Promise<Replay> {
  const { until: untilMs, breakIn: isBreakIn, deletions, resetPasswords, links, json } = options
  if (links !== undefined && !(textOf(links) || linksHeader).startsWith(linksHeader)) {
    throw new RingsetError('USAGE', `${links} exists and is not a links file`)
  }
  const replay = await RevocationReplay.begin(chosen, options.data, {
    untilMs,
    isBreakIn,
    deletions,
    resetPasswords
  })
  await replay.read(found)
  const running = await readNamed(replay, options.newer ?? [], options)
  const plan = replay.plan()
  const report = replayReport(replay, plan)
  const confirm = async (of: ReplayPlan): Promise<void> => {
    await decideDeletions(replay, of, options)
    replay.save()
    // Create the file now, so that a wrong path cannot leave users without their links.
    if (links !== undefined && !textOf(links)) appendFileSync(links, linksHeader, { mode: 0o600 })
  }
  const run: Replay['run'] = async (control, stopped = []) => {
    await replay.read(stopped)
    // If these sources have become unreachable, the final plan has a gap, and fails closed.
    await readNamed(replay, running, options).catch(() => {})
    const onRefused = (refused: ReadonlyMap<AccessChange, string>) =>
      reportRefused(refused, options)
    const done = await replay.run(control, {
      onPlan: confirm,
      onRefused,
      onProgress: progressOf(options)
    })
    if (links !== undefined) await writeLinks(control, done.needLinks, links)
    replay.forget()
    Object.assign(report, replayReport(replay, done))
    const isStricter = (done.gap && !plan.gap) || (done.isBlind && !plan.isBlind)
    const lines = isStricter ? replayLines(report, links) : followUpLines(done, links)
    if (!json) for (const line of lines) printText(clean(line))
  }
  return { lines: replayLines(report, links).map(clean), report, confirm: () => confirm(plan), run }
}

/** Reads the values of `--newer`, and returns those that are running clusters. */
async function readNamed(
  replay: RevocationReplay,
  names: readonly string[],
  options: ReplayOptions
): Promise<string[]> {
  using resources = new DisposableStack()
  const sources: Source[] = []
  for (const name of names) {
    const source = await openSource(name, replay, options)
    if (typeof source !== 'string') sources.push(resources.use(source))
    else if (encryptedBackupIn(source) === undefined) sources.push(source)
    else {
      const scratch = scratchFolder(options.data)
      resources.use(removeAtExit(scratch))
      await decryptFolder(source, scratch, {
        identities: identitiesOf(options),
        withoutFiles: true
      })
      sources.push(scratch)
    }
  }
  await replay.read(sources, true)
  return names.filter((_, i) => typeof sources[i] !== 'string')
}

/** Connects to a source that is running. Any other source is returned as a path. */
async function openSource(
  name: string,
  { chosen }: RevocationReplay,
  options: ReplayOptions
): Promise<Source> {
  if (!existsSync(name) && /:\d+$/.test(name))
    return await openTarget({ ...options, connect: name })
  if (!statSync(name, { throwIfNoEntry: false })?.isDirectory()) {
    throw new RingsetError('USAGE', `${name} is neither a directory nor an address with a port`)
  }
  refuseStoredBackup(name)
  const control = await openTarget({ data: name }).catch(() => undefined)
  const id = (await control?.sample().catch(() => undefined))?.table?.clusterId
  // Those ports may now belong to a later cluster, or to one running on an older copy.
  const isChosen = id === chosen.table.clusterId && chosen.backupAtMs === undefined
  const isOwner = nodeFoldersIn(name).every(
    folder => (cachedTableIn(folder)?.clusterId ?? id) === id
  )
  if (id !== undefined && isOwner && !isChosen) return control!
  control?.close()
  return name
}

/**
 * Decides whether to replay deletions. They cannot be undone, so `--yes` does not confirm them, and
 * an earlier answer covers only the deletions that were known at the time.
 */
async function decideDeletions(
  replay: RevocationReplay,
  plan: ReplayPlan,
  options: ReplayOptions
): Promise<void> {
  const all = plan.effective.filter(isDeletion)
  if (all.every(one => replay.decided.has(permissionOf(one)))) return
  const deletions = options.deletions ?? (await askAboutDeletions(all, options))
  replay.choices = { ...replay.choices, deletions }
  for (const one of all) replay.decided.add(permissionOf(one))
}

async function askAboutDeletions(deletions: readonly AccessChange[], options: ReplayOptions) {
  const lists = listsOf(deletions)
  if (!isInteractive(options)) {
    const counts = Object.entries(lists).map(([title, items]) => `${title}: ${items.length}`)
    const text = `there are deletions to replay (${counts.join('; ')})`
    const remedy = 'Add `--deletions replay` or `--deletions skip`.'
    throw new RingsetError('PLAN_UNCONFIRMED', text, { remedy })
  }
  for (const line of section('These were deleted in the abandoned history:', lists))
    note(clean(line))
  const isReplayed = await askYesOrNo('Delete them again? With "no", their content stays readable.')
  return isReplayed ? 'replay' : 'skip'
}

function reportRefused(
  refused: ReadonlyMap<AccessChange, string>,
  { skipRefused, json }: ReplayOptions
): void {
  const items = [...refused].map(
    ([change, code]) => `${Object.entries(listsOf([change]))[0]!.join(': ')} (${code})`
  )
  const warning = clean(`the cluster refused to replay ${items.join(', ')}`)
  if (!skipRefused)
    throw new RingsetError('USAGE', `${warning}. Fix the causes, or add --skip-refused`)
  if (json) noteJson({ warning })
  else note(`warning: ${warning}`)
}

function progressOf({ json }: ReplayOptions): (text: string) => void {
  let reportedAtMs = performance.now()
  return text => {
    if (json || performance.now() - reportedAtMs < progressEveryMs) return
    reportedAtMs = performance.now()
    note(clean(text))
  }
}

async function writeLinks(
  control: ClusterControl,
  uids: readonly string[],
  file: string
): Promise<void> {
  chmodSync(file, 0o600)
  const page = uids.length > 0 && (await pageOf(control))
  for (const uid of uids) {
    const link = await control.api
      .resetAccount({ uid })
      .catch(ignoring('ACCOUNT_NOT_FOUND', 'BANNED'))
    if (link === undefined) continue
    appendFileSync(
      file,
      `${uid},${page}/#invitation=${link.code},${new Date(link.expiresAtMs).toISOString()}\n`
    )
  }
}
