import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { RingsetError, reasonOf } from '@ringset/base/errors.ts'
import { BackupReader } from '#backup/backup-folder.ts'
import {
  fetchBackup,
  findBackup,
  laterBackups,
  replacementWarning,
  successorsFirst
} from '#backup/repository/fetch-backup.ts'
import { decrypterFor, type StoredBackup } from '#backup/repository/repository.ts'
import { decryptBundle, type RecoveryBundle } from '#deploy/recovery-key.ts'
import type { ReadableRepository } from '#machines/repositories.ts'

/** Where backups come from. */
export interface BackupSource {
  /** Undefined if no repository is known. @param work a directory for temporary files. */
  open(work: string): Promise<ReadableRepository | undefined>
  /** The contents of the recovery key files. */
  readonly identities: string | undefined
  readonly acceptsLoss?: boolean | undefined
  /** The operator's cut-off time. `latest` then means the newest backup before this time. */
  readonly untilMs?: number | undefined
  onProgress(text: string): void
}

/** Whether an argument names a backup in the repository, rather than a folder. */
export const isBackupName = (text: string): boolean => /^(latest|[\dT.-]+Z-[0-9a-f]+)$/.test(text)

/** The absolute path of a backup's folder. Throws USAGE if it is a repository. */
export function backupFolder(path: string): string {
  if (!existsSync(join(path, 'backups'))) return resolve(path)
  throw new RingsetError('USAGE', `${path} is a repository: use \`latest --repository ${path}\``)
}

/**
 * Returns a backup's folder. Unless `wanted` is already a folder, fetches the backup into `work`.
 */
export async function obtainBackup(
  source: BackupSource,
  wanted: string,
  work: string
): Promise<string> {
  if (!isBackupName(wanted)) return backupFolder(wanted)
  const opened = await source.open(work)
  if (opened === undefined)
    throw new RingsetError('USAGE', 'specify the repository with --repository')
  const backup = await findBackup(opened.repository, wanted, source.untilMs)
  return await fetch(source, opened, backup, work, false)
}

/** The source of the revocations and secrets that are newer than the chosen backup. */
export interface LaterBackup {
  /** Undefined if the chosen backup is the newest that can be read. */
  readonly folder?: string | undefined
  /** Set if the current secrets are in a backup that cannot be read. */
  readonly failure?: RingsetError | undefined
}

/**
 * Fetches the newest backup of the most recently restored cluster, or else the next readable one.
 * One backup is enough, because each restore copies the revocation records of the cluster that it
 * replaces. Whatever else a replaced cluster has recorded may be the work of an intruder.
 */
export async function obtainLaterBackup(
  source: BackupSource,
  chosenDirectory: string,
  work: string,
  warnings: string[]
): Promise<LaterBackup> {
  const warn = (what: string) => (error: unknown) =>
    void warnings.push(
      `The later revocations and secrets in ${what} cannot be read: ${reasonOf(error)}`
    )
  const opened = await source.open(work).catch(warn('the repository'))
  const all = (await opened?.repository.backups().catch(warn('the repository'))) ?? []
  const chosen =
    all.find(({ name }) => join(work, name) === chosenDirectory) ??
    new BackupReader(chosenDirectory).manifest
  const ofChosen = replacementWarning(all, chosen)
  if (ofChosen) warnings.push(ofChosen)
  const later = laterBackups(all, chosen)
  const ordered = successorsFirst(all, [...later, chosen])
  const unread: { backup: StoredBackup; error: RingsetError }[] = []
  let folder: string | undefined
  for (const backup of ordered.slice(0, ordered.indexOf(chosen)) as StoredBackup[]) {
    folder = await fetch(source, opened!, backup, work, true).catch(error => {
      unread.push({ backup, error })
      return warn(backup.name)(error)
    })
    if (folder !== undefined) break
  }
  const { clusterId } = ordered[unread.length]!
  const ignored = ordered
    .slice(unread.length)
    .filter(one => one !== chosen && one.clusterId !== clusterId)
  for (const id of new Set(ignored.map(one => one.clusterId)))
    warnings.push(
      `The later backups of cluster ${id} are ignored, because cluster ${clusterId} has replaced it. Reapply any revocations that you made in ${id} after that restore.`
    )
  // Tolerate damage within one cluster, which is a common reason to restore an earlier backup.
  const missed = unread.find(
    ({ backup, error }) => error.code === 'BACKUP_KEY_MISSING' || backup.clusterId !== clusterId
  )
  return { folder, failure: missed && unreadableSecrets(missed.backup, missed.error) }
}

function unreadableSecrets({ name }: StoredBackup, error: unknown): RingsetError {
  const code = error instanceof RingsetError ? error.code : 'REPOSITORY_FAILED'
  const text = `the current secrets are in ${name}, which cannot be read: ${reasonOf(error)}. Earlier secrets may be compromised. To restore without that backup and its revocations, add --break-in to create new secrets, or specify the current ones with --secrets`
  return new RingsetError(code, text)
}

async function fetch(
  source: BackupSource,
  { repository, load }: ReadableRepository,
  backup: StoredBackup,
  work: string,
  withoutFiles: boolean
): Promise<string> {
  source.onProgress(`fetching ${backup.name}`)
  await load?.(backup, withoutFiles)
  const directory = join(work, backup.name)
  await fetchBackup(repository, backup, directory, { ...source, withoutFiles })
  return directory
}

/**
 * The newest recovery bundle, so that a secret or CA that was retired after the chosen backup stays
 * retired. If a set has been removed since, only the chosen backup's configuration fits its data.
 * Throws `failure` rather than return secrets that may have been retired.
 */
export async function newestBundle(
  { identities = '' }: BackupSource,
  chosen: string,
  { folder: later, failure }: LaterBackup
): Promise<RecoveryBundle | undefined> {
  const key = decrypterFor(identities)
  const own = await decryptBundle(chosen, key)
  // A backup without a bundle needs --secrets, whatever the repository holds.
  if (own === undefined) return undefined
  if (failure) throw failure
  const newest = later && (await decryptBundle(later, key))
  if (!newest) return own
  const setsOf = (folder: string) => new BackupReader(folder).manifest.groups.map(({ set }) => set)
  if (setsOf(chosen).every(set => setsOf(later).includes(set))) return newest
  return { ...newest, sources: { ...newest.sources, 'cluster.yaml': own.sources['cluster.yaml']! } }
}
