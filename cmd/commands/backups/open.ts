import { closeSync, existsSync, openSync, rmSync, statSync, writeSync } from 'node:fs'
import { getOrInsert } from '@ringset/core/base/collections/lookup.ts'
import { counted } from '@ringset/core/base/counted.ts'
import { RingsetError } from '@ringset/core/base/errors.ts'
import { isClosed } from '@ringset/core/protocol/table/access/access-rules.ts'
import { ancestorsOf, modeOf } from '@ringset/core/protocol/table/lineage.ts'
import { toolFeatures } from '@ringset/features/tool-features.ts'
import type { Ending } from '@ringset/operations/backup/access/comparison.ts'
import { type Opening, prepareOpening } from '@ringset/operations/backup/access/open-cluster.ts'
import type { PasswordReset } from '@ringset/operations/backup/access/opening-plan.ts'
import { replacedFoldersIn } from '@ringset/operations/backup/access/replaced-folders.ts'
import { type ClusterOptions, withCluster } from '@ringset/operations/cli/options.ts'
import { openTarget, withControl } from '@ringset/operations/cli/target.ts'
import {
  clean,
  note,
  noteJson,
  print,
  printJson,
  printText
} from '@ringset/operations/cli/terminal.ts'
import { dataFolder } from '@ringset/server/config/data-folder.ts'
import { textOf } from '@ringset/server/config/text-of.ts'
import type { ClusterControl } from '@ringset/server/services/control/cluster-control.ts'
import { type Command, InvalidArgumentError, Option } from 'commander'
import { pageOf } from '../users/user-accounts.ts'

interface OpenOptions extends ClusterOptions {
  readonly newer?: string[] | false
  readonly until?: number
  readonly resetPasswords?: PasswordReset
  readonly links?: string
  readonly again?: boolean
  readonly skipRefused?: boolean
  readonly yes?: boolean
}

const formerDataHint =
  ' Later erasures do not reach the former data: delete it on all machines when you no longer need it.'
const progressEveryMs = 2_000
const timeOf = (atMs: number): string => new Date(atMs).toISOString()

export function configureOpen(command: Command): void {
  const reset = new Option('--reset-passwords <whose>', 'also delete these passwords')
  command
    .option(
      '--newer <sources...>',
      'repeat the revocations in these: a later backup, folders of stopped nodes, or the data folder or control address of the former cluster (default: the copies that `deploy restore` has made)'
    )
    .option('--no-newer', 'compare with nothing')
    .option('--until <time>', 'omit what happened later, such as 2027-01-31T14:00Z', parseTime)
    .addOption(reset.choices(['administrators', 'all']))
    .option('--links <file>', 'write a link for each user who needs one into this new file')
    .option('--again', 'compare a cluster that is open, which closes it for a moment')
    .option('--skip-refused', 'open even if some revocations cannot be repeated')
    .option('--yes', 'do it; without this, only show the plan')
  withCluster(
    command,
    'ringset open --newer former-data --yes',
    'ringset open --reset-passwords all --links links.csv --yes'
  )
  command.action((options: OpenOptions) => withControl(options, control => open(control, options)))
}

function parseTime(text: string): number {
  const atMs = /^\d{4}-\d\d-\d\dT.+(Z|[+-]\d\d:\d\d)$/.test(text) ? Date.parse(text) : Number.NaN
  if (atMs >= 0) return atMs
  throw new InvalidArgumentError('It must be a time with its zone, such as 2027-01-31T14:00Z.')
}

async function open(control: ClusterControl, options: OpenOptions): Promise<void> {
  const { yes = false, json, links } = options
  const sources = await sourcesOf(control, options)
  const opening = await prepare(control, sources, options)
  if (opening === undefined) {
    if (options.newer || options.resetPasswords || links) {
      throw new RingsetError(
        'USAGE',
        'the cluster is open, so nothing was changed: to compare it anyway, add --again'
      )
    }
    return json ? printJson({ closed: null, done: false }) : print('The cluster is open already.')
  }
  if (!json) for (const line of planLines(opening, options)) printText(clean(line))
  if (opening.hasOtherSecret || sources.some(source => hasOtherSecrets(source, options.data))) {
    const warning =
      'the newer state has another cluster secret or authority. If those of this cluster were retired, their tokens and certificates work again, even while it is closed: stop it, and restore with the newer secrets'
    if (json) noteJson({ warning })
    else note(`warning: ${warning}`)
  }
  // The file is created first: a wrong path must not leave users without their links.
  const file = yes && links !== undefined ? createLinksFile(links) : undefined
  const refused = yes ? await opening.run() : []
  if (!json) for (const step of new Set(refused)) note(`warning: skipped ${clean(step)}`)
  if (file !== undefined)
    await writeLinks(control, opening.needLinks, file).finally(() => closeSync(file))
  if (json) printJson({ ...reportOf(opening), refused, done: yes })
  else if (!yes) print('\nNothing was changed. Add --yes to open.')
  else if (modeOf(opening.table) === 'production')
    printText(
      `\nThe cluster is open. Create a backup of it now.${sources.length > 0 ? formerDataHint : ''}`
    )
  else print('\nThe trial is open. A takeover closes it again.')
}

/** The values of `--newer`, or the former nodes that a restore has left in the data folder. */
async function sourcesOf(control: ClusterControl, options: OpenOptions): Promise<string[]> {
  if (options.newer !== undefined) return options.newer || []
  const { table } = await control.sample()
  if (table?.closure?.sinceMs === undefined || !isClosed(table)) return []
  const found = replacedFoldersIn(options.data, table.closure.sinceMs, ancestorsOf(table))
  if (found.length > 0 && !options.json)
    note(`comparing with ${found.join(', ')}; if that fails, use --newer or --no-newer`)
  return found
}

async function prepare(
  control: ClusterControl,
  sources: readonly string[],
  options: OpenOptions
): Promise<Opening | undefined> {
  const { until: untilMs, resetPasswords, json } = options
  let reportedAtMs = performance.now()
  const onProgress = (text: string): void => {
    if (json || performance.now() - reportedAtMs < progressEveryMs) return
    reportedAtMs = performance.now()
    note(clean(text))
  }
  const newer: (ClusterControl | string)[] = []
  try {
    for (const source of sources) newer.push(await openSource(control, source, options))
    return await prepareOpening(control, {
      features: toolFeatures,
      newer,
      untilMs,
      resetPasswords,
      skipsRefused: options.skipRefused,
      isRepeated: options.again,
      onProgress
    })
  } finally {
    for (const source of newer) if (typeof source !== 'string') source.close()
  }
}

function hasOtherSecrets(source: string, data: string): boolean {
  return (['secretFile', 'authorityFile'] as const).some(file => {
    const [newer, own] = [source, data].map(folder => textOf(dataFolder(folder)[file]))
    return newer !== undefined && own !== undefined && newer !== own
  })
}

/** Connects to a source that runs. Any other one stays a path. */
async function openSource(
  own: ClusterControl,
  source: string,
  options: OpenOptions
): Promise<ClusterControl | string> {
  if (!existsSync(source) && /:\d+$/.test(source))
    return await openTarget({ ...options, connect: source })
  if (!statSync(source, { throwIfNoEntry: false })?.isDirectory()) {
    throw new RingsetError('USAGE', `${source} is neither a folder nor an address with a port`)
  }
  const former = await openTarget({ data: source }).catch(() => undefined)
  const running = (await former?.sample().catch(() => undefined))?.table
  // The restored cluster may have taken the ports of the former one.
  if (running && running.clusterId !== (await own.sample()).table?.clusterId) return former!
  former?.close()
  return source
}

/** Overwrites only an empty file, as an earlier attempt leaves it. */
function createLinksFile(path: string): number {
  const found = statSync(path, { throwIfNoEntry: false })
  if (found?.isFile() && found.size === 0) rmSync(path)
  return openSync(path, 'wx', 0o600)
}

async function writeLinks(
  control: ClusterControl,
  uids: readonly string[],
  file: number
): Promise<void> {
  const page = await pageOf(control)
  writeSync(file, 'user,link,expires\n')
  for (const uid of uids) {
    const { code, expiresAtMs } = await control.api.resetAccount({ uid })
    writeSync(file, `${uid},${page}/#invitation=${code},${timeOf(expiresAtMs)}\n`)
  }
}

function byAction(endings: readonly Ending[]): Record<string, string[]> {
  const subjects = new Map<string, Set<string>>()
  for (const { action, subject } of endings)
    getOrInsert(subjects, action, () => new Set()).add(subject)
  return Object.fromEntries([...subjects].map(([action, all]) => [action, [...all].sort()]))
}

function reportOf({ table, run: _, ...plan }: Opening) {
  return {
    closed: isClosed(table) ? 'cluster' : 'slots',
    ...plan,
    gap: plan.gap ?? null,
    endings: byAction(plan.endings),
    omitted: byAction(plan.omitted),
    auditEntries: plan.auditEntries.length
  }
}

function section(title: string, lists: Readonly<Record<string, readonly string[]>>): string[] {
  const lines = Object.entries(lists).map(([name, items]) => `  - ${name}: ${items.join(', ')}`)
  return lines.length === 0 ? [] : ['', title, ...lines]
}

function planLines(opening: Opening, { links, resetPasswords, again }: OpenOptions): string[] {
  const { table, sources, gap, endings, omitted, auditEntries, needLinks, valid, changedSettings } =
    opening
  const { sinceMs } = table.closure!
  const what = isClosed(table) ? `Cluster ${table.clusterId} is` : 'The recovered slots are'
  const paragraph = (isShown: boolean, text: string): string[] => (isShown ? ['', text] : [])
  const getLinks = links
    ? `They are written to ${links}.`
    : 'Add --links FILE, or run `ringset user reset NAME` afterwards.'
  return [
    `${what} ${again ? 'compared again' : 'closed'}, with data from ${sinceMs === undefined ? 'an earlier time' : timeOf(sinceMs)}.`,
    ...sources.map(
      ({ source, atMs, isComplete }) =>
        `Compared with ${source}, as of ${timeOf(atMs)}${isComplete ? '' : ' (a part of the cluster)'}.`
    ),
    '',
    coverageText(opening),
    ...section('The opening will:', byAction(endings)),
    ...section('Omitted because of --until:', byAction(omitted)),
    ...paragraph(
      auditEntries.length > 0,
      `The audit log gets ${counted(auditEntries.length, 'action')} of the abandoned history.`
    ),
    ...paragraph(
      needLinks.length > 0,
      `These users need new links: ${needLinks.join(', ')}. ${getLinks}`
    ),
    ...paragraph(
      changedSettings.length > 0,
      `These settings were changed later, and keep their older values: ${changedSettings.join(', ')}.`
    ),
    ...section('These users stay locked out until you admit them again:', opening.lockedOut),
    ...section('These will have access. Revoke now what should not:', valid),
    ...paragraph(
      gap !== undefined && resetPasswords === undefined,
      'Passwords that were changed in that time work again. To delete them, add --reset-passwords all, or administrators.'
    )
  ]
}

function coverageText({ gap, sources, voidsSignIns }: Opening): string {
  const allSignIns = 'Users must sign in again, and their devices keep their data.'
  if (gap === undefined) {
    const signIns = voidsSignIns
      ? allSignIns
      : 'Devices that signed in after the backup must sign in again.'
    return `This counts as the last state of the former cluster. If it had a later one, add --until with the time above. ${signIns}`
  }
  const time =
    gap.sinceMs === undefined
      ? 'since this data was current'
      : `from ${timeOf(gap.sinceMs)} until now`
  const hint =
    sources.length === 0
      ? ' If the former cluster, folders of its nodes or a later backup survive, name them with --newer.'
      : ''
  return `No state covers the time ${time}. Recalls, erasures, bans and other revocations in it are lost, unless they are listed below. So earlier sign-ins and single-use links become void. ${allSignIns}${hint}`
}
