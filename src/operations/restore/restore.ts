/*
 * A restore goes from a backup to a serving cluster:
 *
 *   1. Plan: fetch the backup, build the draft, and find what survives of the former cluster.
 *   2. Install: stop the former nodes, move their data aside, and put the draft in its place.
 *   3. Finish: start the nodes, take over the external stores, and replay the revocations.
 *
 * Planning changes nothing outside its work directory. From step 2 on, a journal lets the same
 * command continue after an interruption. Former data is kept for 90 days, and the cluster admits
 * no user before the replay. A trial omits the takeover, and cannot take over later.
 */

import { existsSync, mkdirSync, mkdtempSync, readdirSync } from 'node:fs'
import { basename, resolve } from 'node:path'
import { RingsetError, shellWord } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import type { ClusterControl } from '@ringset/control/interface'
import { markLeftover } from '@ringset/control/machine'
import { clusterStatus, listedSets } from '@ringset/control/status'
import { cachedTableIn } from '@ringset/node'
import { clusterVersionOf, familyOf, modeOf, type RoutingTable } from '@ringset/routing-table'
import { isClosed } from '@ringset/routing-table/access'
import { type RestoredCluster, type RestoreOptions, restoreBackup } from '#backup/restore-backup.ts'
import { planTakeover } from '#backup/takeover.ts'
import { pathsOf } from '#deploy/deploy-folder.ts'
import { deriveSigningKeys } from '#deploy/signing-keys.ts'
import { persist, type Site } from '#machines/site.ts'
import {
  type BackupSource,
  type LaterBackup,
  newestBundle,
  type ObtainedBackup,
  obtainBackup,
  obtainLaterBackup,
  signatureWarnings
} from './backup-source.ts'
import { deployedTarget } from './deployed-target.ts'
import { adoptDraft, configFileOf, isDeployment, type RestoreRequest, writeDraft } from './draft.ts'
import { type Journal, readJournal, workPrefix, writeJournal } from './journal.ts'
import { localTarget } from './local-target.ts'
import type { RestoreTarget } from './target.ts'

/** One run of `ringset restore`. The caller holds the lock of `site.directory`. */
export interface RestoreRun {
  readonly site: Site
  readonly source: BackupSource
  readonly request: RestoreRequest
  /** Identifies the replay options, to tell a repeated command from a different one. */
  readonly choices: string
  /** If true, abandons an unfinished restore, or repeats a completed restore. */
  readonly startsOver: boolean
}

/** A restore that is planned, unfinished or complete. */
export interface Restore {
  readonly journal: Journal
  /** Undefined if this restore is already complete. */
  readonly target?: RestoreTarget
}

export const draftOf = ({ directory }: Site, { workName }: Pick<Journal, 'workName'>): string =>
  resolve(directory, workName, 'draft')

/**
 * Plans a new restore, or finds an unfinished one. Throws USAGE if the request looks like a
 * mistake.
 */
export async function planRestore(run: RestoreRun): Promise<Restore> {
  const { site, source, request } = run
  const targetOf = (draft: string) =>
    isDeployment(draft) ? deployedTarget(site, draft, request) : localTarget(site, draft)
  const command = commandOf(request)
  const last = run.startsOver ? undefined : readJournal(site.directory)
  if (last !== undefined && last.step !== 'done') {
    const draft = draftOf(site, last)
    if (!existsSync(draft))
      throw new RingsetError('USAGE', `${draft} is missing: add --again to start over`)
    if (last.command === command) return { journal: last, target: targetOf(draft) }
    const text = `\`ringset restore ${last.command}\` is unfinished: rerun it, or add --again to start over`
    throw new RingsetError('USAGE', text)
  }
  const { journal, restored } = await stage(run, command, async (draft, plan, found) => {
    // After a break-in, do not trust later backups, in which the intruder may have changed the
    // configuration. With --secrets, their secrets are not needed.
    const trusted = request.isBreakIn || request.secretsDirectory !== undefined ? {} : found.later
    const stored = await newestBundle(source, found.chosen, trusted)
    const keys = await deriveSigningKeys(source.identities)
    const { steps, warnings } = await writeDraft(site.directory, draft, request, stored, keys)
    plan.steps.push(...steps)
    plan.warnings.push(...warnings)
    return { configFile: configFileOf(draft) }
  })
  const target = targetOf(draftOf(site, journal))
  await target.check()
  const present = await presentTable(target).catch(error => {
    // A real restore tolerates an unreadable disk, which may be the reason for it. A trial must
    // know what it replaces.
    if (request.isTrial) throw error
    return undefined
  })
  const isRepeated =
    last?.command === command &&
    last.choices === run.choices &&
    last.clusterId === present?.clusterId &&
    last.origin.backupAtMs === journal.origin.backupAtMs &&
    modeOf(present) !== 'replaced'
  if (isRepeated) return { journal: last }
  if (present !== undefined) journal.warnings.push(...judgeReplacement(run, restored, present))
  if ((await target.list()).includes('nodes')) {
    const kept = `${target.root}/${journal.replacedName}`
    journal.steps.unshift(`stop the current cluster, and move its data to ${kept}`)
  }
  return { journal, target }
}

function commandOf(request: RestoreRequest): string {
  const { backup, configFile, secretsDirectory, hosts, isTrial, isBreakIn } = request
  const words = [
    shellWord(backup),
    configFile && `--config ${shellWord(configFile)}`,
    secretsDirectory && `--secrets ${shellWord(secretsDirectory)}`,
    hosts && `--hosts ${shellWord(`${hosts}`)}`,
    isTrial && '--trial',
    isBreakIn && '--break-in',
    request.adoptsSecret && '--adopt-secret'
  ]
  return words.filter(Boolean).join(' ')
}

type Fetched = Pick<Journal, 'backupDirectory' | 'laterBackups' | 'steps' | 'warnings'>
type Found = { readonly chosen: ObtainedBackup; readonly later: LaterBackup }
type Placement = Omit<RestoreOptions, 'backupDirectory' | 'dataDirectory'>

/** Fetches the backup, and writes the restored nodes into the draft of a new work directory. */
export async function stage(
  { site, source, request }: RestoreRun,
  command: string,
  configure: (draft: string, plan: Fetched, found: Found) => Promise<Placement>
): Promise<{ journal: Journal; restored: RestoredCluster }> {
  const work = mkdtempSync(resolve(site.directory, workPrefix))
  markLeftover(work, { madeAtMs: Date.now() })
  const workName = basename(work)
  const draft = draftOf(site, { workName })
  const warnings: string[] = []
  const chosen = await obtainBackup(source, request.backup, work)
  const backupDirectory = chosen.folder
  const later = await obtainLaterBackup(source, chosen, work, warnings)
  warnings.unshift(...signatureWarnings(chosen), ...signatureWarnings(later.backup ?? {}))
  const laterBackups = later.backup === undefined ? [] : [later.backup.folder]
  const plan = { backupDirectory, laterBackups, steps: [], warnings }
  const placement = await configure(draft, plan, { chosen, later })
  site.onProgress('verifying the backup, and preparing the data')
  const restored = await restoreBackup({ ...placement, backupDirectory, dataDirectory: draft })
  const { manifest, clusterId } = restored
  // The former attachments are moved away with the former data, unless the backup relies on them.
  if (!manifest.omittedFiles)
    mkdirSync(dataFolder(draft).filesFolder, { recursive: true, mode: 0o700 })
  warnings.push(...restored.warnings)
  if (restored.secrets === 'other' && !request.isBreakIn)
    warnings.push(
      'The backup was made with a different cluster secret, so users must sign in again.'
    )
  const origin = { clusterId: manifest.clusterId, backupAtMs: manifest.atMs }
  const replacedName = `replaced-${new Date().toISOString().replaceAll(':', '-')}`
  return {
    journal: { ...plan, step: 'staged', command, clusterId, origin, workName, replacedName },
    restored
  }
}

/** The routing table of the cluster whose data the target holds, running or not. */
async function presentTable(target: RestoreTarget): Promise<RoutingTable | undefined> {
  if (!(await target.list()).includes('nodes')) return undefined
  const control = target.connect()
  const sample = await control?.sample().finally(() => control.close())
  if (sample?.table !== undefined) return sample.table
  const { nodesFolder, nodeFolder } = dataFolder(await target.read(''))
  return (existsSync(nodesFolder) ? readdirSync(nodesFolder) : [])
    .flatMap(id => cachedTableIn(nodeFolder(id)) ?? [])
    .sort((a, b) => b.epoch - a.epoch)[0]
}

/** Returns warnings about replacing this cluster. Throws USAGE if that is probably not intended. */
function judgeReplacement(
  { request, startsOver }: RestoreRun,
  { manifest, ancestors, level }: RestoredCluster,
  present: RoutingTable
): string[] {
  const { clusterId, origin } = present
  if (modeOf(present) === 'trial') return []
  const isRelated = familyOf(present).some(id => ancestors.includes(id))
  if (request.isTrial && (isRelated || !startsOver)) {
    const text = `the trial would replace cluster ${clusterId}, which is not a trial: use a new --data directory, with other --hosts or another --config${isRelated ? '' : ', or add --again'}`
    throw new RingsetError('USAGE', text)
  }
  // Once the restored cluster has made its own backup, a repeated `latest` refers to that backup.
  const looksRepeated =
    origin && (origin.backupAtMs === manifest.atMs || request.backup === 'latest')
  if (looksRepeated && !startsOver) {
    const text = `cluster ${clusterId} was already restored from the backup of ${new Date(origin.backupAtMs).toISOString()}. To restore again and discard its changes since ${new Date(manifest.atMs).toISOString()}, add --again`
    throw new RingsetError('USAGE', text)
  }
  if (!isRelated) return [`The current cluster ${clusterId} is not related to this backup.`]
  if (level >= present.level) return []
  return [
    `The cluster version falls from ${clusterVersionOf(present.level)} to ${clusterVersionOf(level)}, which disables the newer features until you run \`ringset upgrade --finalize\`.`
  ]
}

/** Runs `work` with everything that may have recorded revocations since the backup. */
export async function withSurvivors<T>(
  site: Site,
  { journal, target }: Required<Restore>,
  work: (found: (ClusterControl | string)[]) => Promise<T>
): Promise<T> {
  const entries = new Set(await target.list())
  const names = [...entries].filter(name => /^replaced-[\w.-]+$/.test(name))
  const found: (ClusterControl | string)[] = [...journal.laterBackups]
  using control = journal.step === 'staged' ? target.connect() : undefined
  if (control !== undefined && (await servingTable(control))) found.push(control)
  else if (journal.step === 'staged') names.push('')
  for (const name of names) {
    const warn = (error: Error) => void site.onWarning(`${name || 'nodes'}: ${error.message}`)
    found.push(...((await formerData(target, name).catch(warn)) ?? []))
  }
  return await work(found)
}

async function formerData(target: RestoreTarget, name: string): Promise<string[]> {
  if (!(await target.list()).includes(name || 'nodes')) return []
  return [await target.read(name)].filter(path => existsSync(dataFolder(path).nodesFolder))
}

/** The cluster's routing table, if every group has a leader. */
async function servingTable(control: ClusterControl): Promise<RoutingTable | undefined> {
  const sample = await control.sample()
  const status = clusterStatus(sample)
  const groups = [status.arbiter, ...listedSets(status).map(({ router }) => router)]
  return groups.every(({ leader }) => leader !== null) ? sample.table : undefined
}

/** Replaces the former data, unless already done. Returns the file of a new recovery key. */
export async function installRestore(
  site: Site,
  { journal, target }: Required<Restore>
): Promise<string | undefined> {
  const { directory } = site
  const draft = draftOf(site, journal)
  if (journal.step === 'staged') {
    if (readJournal(directory)?.clusterId !== journal.clusterId) await target.upload()
    writeJournal(directory, journal)
    site.onProgress('replacing the data')
    await target.stop()
    await target.swap(journal.replacedName)
    adoptDraft(directory, draft, journal.replacedName)
    writeJournal(directory, { ...journal, step: 'installed' })
  }
  return existsSync(pathsOf(draft).recoveryKey) ? pathsOf(directory).recoveryKey : undefined
}

/**
 * Starts the installed cluster, takes over, and calls `replay` with the stopped former nodes. They
 * also hold the revocations that were made after the plan was shown.
 */
export async function finishRestore(
  { site, request, choices }: RestoreRun,
  { journal, target }: Required<Restore>,
  replay: (control: ClusterControl, stopped: string[]) => Promise<void>
): Promise<void> {
  const stopped = await formerData(target, journal.replacedName).catch(({ message }: Error) => {
    const text = `the revocations in the former data cannot be read: ${message}`
    if (!request.acceptsLoss)
      throw new RingsetError(
        'MACHINE_FAILED',
        `${text}\nAdd --accept-loss to continue without these revocations`
      )
    site.onWarning(text)
    return []
  })
  site.onProgress('starting the restored cluster')
  await target.start()
  using control = target.connect()
  if (control === undefined) throw new RingsetError('NODE_FAILED', 'the restored nodes have exited')
  const table = await persist(site, async () => {
    const serving = await servingTable(control)
    if (serving === undefined) throw new RingsetError('NO_LEADER', 'a Raft group has no leader yet')
    return serving
  })
  if (table.clusterId !== journal.clusterId || modeOf(table) === 'replaced') {
    throw new RingsetError('USAGE', `another cluster has replaced cluster ${journal.clusterId}`)
  }
  if (!request.isTrial && modeOf(table) === 'trial') {
    if (!isClosed(table)) throw trialRefusal()
    const { backupDirectory } = journal
    await takeOver(site, control, { backupDirectory, acceptsLoss: request.acceptsLoss })
  }
  await replay(control, stopped)
  await control.awaitChanges()
  writeJournal(site.directory, { ...journal, step: 'done', choices })
}

/** Changes made in a trial cluster must never reach production. */
export const trialRefusal = (): RingsetError =>
  new RingsetError('USAGE', 'a trial cannot enter production: restore the backup without --trial')

async function takeOver(site: Site, ...words: Parameters<typeof planTakeover>): Promise<void> {
  const attempt = async () => {
    const { steps, warnings, run } = await planTakeover(...words)
    steps.forEach(site.onProgress)
    await run()
    warnings.forEach(site.onWarning)
  }
  // Retry errors other than refusals, because a store may still be starting.
  const refusal = await persist(site, () =>
    attempt().catch(error => {
      if (error.code !== 'TAKEOVER_REFUSED') throw error
      return error
    })
  )
  if (refusal) throw refusal
}
