import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import type { BackupSettings } from '@ringset/control/config'
import type { ClusterControl } from '@ringset/control/interface'
import { clusterStatus } from '@ringset/control/status'
import { ancestorsOf } from '@ringset/routing-table'
import { bundleName } from '#deploy/recovery-key.ts'
import { removeAtExit } from '#launch/at-exit.ts'
import { type BackupOptions, type CreatedBackup, createBackup } from '../create-backup.ts'
import { verifyBackup } from '../verify-backup.ts'
import { checkBackup } from './check-backup.ts'
import { replacementWarning } from './fetch-backup.ts'
import { prune } from './prune.ts'
import { type BackupPosition, backupName, type Repository } from './repository.ts'
import { Upload } from './upload.ts'

export interface RunOptions extends BackupOptions {
  readonly settings: BackupSettings
  /** The share of the files from earlier runs that is read and checked, from 0 to 1. */
  readonly checkShare: number
  /** Skips the run if the repository has a backup of this cluster that is younger than this. */
  readonly unlessWithinMs?: number | undefined
  /** A folder for the temporary copy of the messages, if the usual folder is read-only. */
  readonly spareDirectory?: string | undefined
  /** The encrypted configuration and secrets, if the cluster has a recovery key. */
  readonly bundle?: Buffer | undefined
}

export interface BackupRun extends CreatedBackup {
  readonly name: string
  /**
   * Attachment counts. `repaired` counts files that were copied again to replace a damaged copy.
   */
  readonly copied: number
  readonly repaired: number
  /** Names of the deleted backups. */
  readonly pruned: readonly string[]
  /** See `replacementWarning`, and `onJunk` of `prune`. */
  readonly warning: string | undefined
}

/**
 * Adds a verified backup to a repository, and then prunes it. If the run is skipped because a
 * recent backup exists, returns that backup's name. Throws NOT_IN_PRODUCTION, and the same errors
 * as `createBackup` and `Repository`.
 */
export async function runBackup(
  control: ClusterControl,
  repository: Repository,
  options: RunOptions
): Promise<BackupRun | string> {
  const { clusterId, mode } = clusterStatus(await control.sample())
  if (clusterId === '') throw new RingsetError('UNREACHABLE', 'no cluster node is responding')
  if (mode !== 'production') throw new RingsetError('NOT_IN_PRODUCTION')
  const { settings, unlessWithinMs = 0 } = options
  const atMs = Date.now()
  // Ignore a damaged or forged backup, which must not cause this run to be skipped.
  const newest =
    unlessWithinMs > 0 &&
    (await checkBackup(repository, { clusterId, quick: true }).catch(() => undefined))
  if (newest && Math.abs(atMs - newest.atMs) < unlessWithinMs) return newest.name
  const own = { name: backupName(atMs, clusterId), clusterId, atMs }
  const upload = new Upload(repository, own.name, clusterId, {
    ...options,
    recipients: settings.recipients
  })
  const created = await uploadBackup(control, upload, options)
  const { name, copied, repaired, earlierFiles } = upload
  const warnings: string[] = []
  const pruned = await prune(repository, own, earlierFiles, settings, junk =>
    warnings.push(`backups/${junk} is neither signed nor readable: delete it.`)
  )
  const replaced = replacementWarning(await repository.backups(), own)
  const warning = [replaced ?? [], warnings].flat().join(' ') || undefined
  return { ...created, name, copied, repaired, pruned, warning }
}

/** Makes a backup in a temporary folder, verifies it, and completes `upload` with it. */
export async function uploadBackup(
  control: ClusterControl,
  upload: Upload,
  options: BackupOptions & Pick<RunOptions, 'spareDirectory' | 'bundle'>
): Promise<CreatedBackup> {
  const folder = scratchFolder(options.spareDirectory)
  using _removal = removeAtExit(folder)
  try {
    await upload.start()
    return await createBackup(control, folder, {
      ...options,
      keepFile: (file, pieces) => upload.keepFile(file, pieces),
      async onWritten() {
        if (options.bundle !== undefined) writeFileSync(join(folder, bundleName), options.bundle)
        await upload.finish(folder, await verifiedPosition(folder))
        await options.onWritten?.()
      }
    })
  } catch (error) {
    await upload.abandon().catch(() => {})
    throw error
  }
}

async function verifiedPosition(folder: string): Promise<BackupPosition> {
  const { table, reader } = await verifyBackup(folder)
  const { groups, version } = reader.manifest
  return {
    ancestors: [...ancestorsOf(table)],
    epoch: table.epoch,
    entries: groups.reduce((sum, { index }) => sum + index, 0),
    version,
    level: table.level
  }
}

const scratchPrefix = 'ringset-backup-'
/** A directory left unchanged for this long belongs to a killed run. */
const abandonedMs = 12 * 3_600_000

/** Creates a temporary folder, in `spareDirectory` if the usual place is read-only. */
export function scratchFolder(spareDirectory: string | undefined): string {
  try {
    // Prefer /var/tmp, because /tmp is often memory-backed.
    return mkdtempSync(join(process.env.TMPDIR ?? '/var/tmp', scratchPrefix))
  } catch (error) {
    if (spareDirectory === undefined || (error as NodeJS.ErrnoException).code !== 'EROFS')
      throw error
  }
  for (const name of readdirSync(spareDirectory).filter(name => name.startsWith(scratchPrefix))) {
    const path = join(spareDirectory, name)
    if (Date.now() - statSync(path).mtimeMs > abandonedMs) rmSync(path, { recursive: true })
  }
  return mkdtempSync(join(spareDirectory, scratchPrefix))
}
