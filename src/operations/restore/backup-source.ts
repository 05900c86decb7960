import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { RingsetError, reasonOf } from '@ringset/core/base/errors.ts'
import { BackupReader } from '#backup/backup-folder.ts'
import {
  fetchBackup,
  findBackup,
  laterBackups,
  replacementWarning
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

/**
 * Fetches the newest later backup of each related cluster, newest first, for its revocations and
 * secrets. A backup that cannot be read must not prevent the restore of an earlier backup.
 * @returns their folders, and those among them whose secrets and configuration may be used.
 */
export async function obtainLaterBackups(
  source: BackupSource,
  chosenDirectory: string,
  work: string,
  warnings: string[]
): Promise<{ folders: string[]; trusted: string[] }> {
  const warn = (what: string) => (error: unknown) =>
    void warnings.push(
      `The later revocations and secrets in ${what} cannot be read: ${reasonOf(error)}`
    )
  const opened = await source.open(work).catch(warn('the repository'))
  const all = (await opened?.repository.backups().catch(warn('the repository'))) ?? []
  const folders = new Map<string, string>()
  const trusted: string[] = []
  const chosen =
    all.find(({ name }) => join(work, name) === chosenDirectory) ??
    new BackupReader(chosenDirectory).manifest
  const ofChosen = replacementWarning(all, chosen)
  if (ofChosen) warnings.push(ofChosen)
  for (const backup of laterBackups(all, chosen)) {
    if (folders.has(backup.clusterId)) continue
    const folder = await fetch(source, opened!, backup, work, true).catch(warn(backup.name))
    if (folder === undefined) continue
    folders.set(backup.clusterId, folder)
    // A replaced cluster may still have the secrets that its successor has rotated.
    const isChosenBranch = ofChosen && backup.clusterId === chosen.clusterId
    if (isChosenBranch || !replacementWarning(all, backup)) trusted.push(folder)
    else
      warnings.push(
        `The secrets and the configuration in ${backup.name} are ignored, because its cluster had been replaced.`
      )
  }
  return { folders: [...folders.values()], trusted }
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
 */
export async function newestBundle(
  { identities = '' }: BackupSource,
  chosen: string,
  later: readonly string[]
): Promise<RecoveryBundle | undefined> {
  const key = decrypterFor(identities)
  const own = await decryptBundle(chosen, key)
  // A backup without a bundle needs --secrets, whatever the repository holds.
  const newest = own && later[0] && (await decryptBundle(later[0], key))
  if (!newest) return own
  const setsOf = (folder: string) => new BackupReader(folder).manifest.groups.map(({ set }) => set)
  if (setsOf(chosen).every(set => setsOf(later[0]!).includes(set))) return newest
  return { ...newest, sources: { ...newest.sources, 'cluster.yaml': own.sources['cluster.yaml']! } }
}
