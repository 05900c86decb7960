import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError, version } from '@ringset/base'
import type { ClusterControl } from '@ringset/control/interface'
import { clusterStatus } from '@ringset/control/status'
import { readChunk } from '@ringset/raft/storage'
import { createRowAudit } from '@ringset/router/rows'
import { type ArchiveCopyOptions, ArchiveOperator } from './archive-operator.ts'
import { ArchivedRanges, archiveName } from './backup-archive.ts'
import { type Damage, mustBeIntact, openDisputes } from './backup-doubts.ts'
import { filesName, NamedFiles } from './backup-files.ts'
import {
  BackupWriter,
  backupFormat,
  groupFileName,
  type Manifest,
  mustBeEmpty,
  mustHaveRoom,
  type RaftGroupEntry
} from './backup-folder.ts'
import { copyFiles, type FileOptions } from './copy-files.ts'
import { allEnded, type Cut, close, download, openCut, type Snapshot } from './cut.ts'
import { hasAllSets, tableIn } from './verify-backup.ts'

export interface BackupOptions extends FileOptions, ArchiveCopyOptions {
  /** Called with the total size of the rows read so far. */
  readonly onProgress?: (readBytes: number) => void
  /** Fails with BACKUP_HAS_NO_ROOM before free disk space drops below this. */
  readonly freeBytes?: number
  /** Called once the backup is written. The nodes are notified only if this callback resolves. */
  readonly onWritten?: () => Promise<void>
}

export interface CreatedBackup {
  readonly manifest: Manifest
  /** An upper bound on how long the sets held back cross-set packets. */
  readonly heldMs: number
  /** The nodes that could not be notified of the backup, because they did not respond. */
  readonly uninformed: readonly string[]
}

/**
 * Copies a running cluster into a new folder (ADR 92). After a failure the folder is empty. Throws
 * FOLDER_NOT_EMPTY, NO_LEADER, SET_UNAVAILABLE, BACKUP_INTERRUPTED, BACKUP_LACKS_FILES and the
 * errors of `ArchiveOperator.copy` and of control calls. Only after BACKUP_DAMAGED does the
 * backup exist: one broken row must not leave a cluster without backups.
 */
export async function createBackup(
  control: ClusterControl,
  directory: string,
  options: BackupOptions = {}
): Promise<CreatedBackup> {
  mustBeEmpty(directory)
  mkdirSync(directory, { recursive: true, mode: 0o700 })
  const checkRoom = () => mustHaveRoom(directory, options.freeBytes ?? -1)
  await checkRoom()
  const cut = await openCut(control, options.signal)
  const full = new AbortController()
  const signal = AbortSignal.any([full.signal, ...(options.signal ? [options.signal] : [])])
  const timer = setInterval(() => checkRoom().catch(error => full.abort(error)), 250)
  const { manifest, damage } = await write(control, cut, directory, { ...options, signal }).finally(
    () => {
      clearInterval(timer)
      return close(cut.snapshots)
    }
  )
  await options.onWritten?.()
  // If only the leader has the damage, a comparison repairs it before the next backup.
  const damaged = cut.snapshots.filter(({ set }) => damage.some(found => found.set === set))
  await Promise.allSettled(damaged.map(({ set, calls }) => calls.compareReplicas({ set })))
  if (!options.acceptsLoss) mustBeIntact(damage, 'the backup is written')
  const ids = cut.status.nodes.map(({ id }) => id)
  const records = ids.map(id => control.node(id).calls.recordBackup({ atMs: manifest.atMs }))
  const results = await Promise.allSettled(records)
  const uninformed = ids.filter((_, i) => results[i]!.status === 'rejected')
  return { manifest, heldMs: cut.heldMs, uninformed }
}

async function write(
  control: ClusterControl,
  cut: Cut,
  directory: string,
  options: BackupOptions
): Promise<{ manifest: Manifest; damage: readonly Damage[] }> {
  const { status, snapshots } = cut
  const { bytesPerSecond, signal, onProgress } = options
  const files = new NamedFiles()
  const archived = new ArchivedRanges()
  const writer = new BackupWriter(directory)
  const failed = new AbortController()
  const stop = AbortSignal.any([failed.signal, ...(signal ? [signal] : [])])
  const arbiterRows = new Map<string, Buffer>()
  const damage: Damage[] = []
  let readBytes = 0
  const copy = async (snapshot: Snapshot): Promise<RaftGroupEntry> => {
    const { set, index, term } = snapshot
    const audit = createRowAudit()
    let rows = 0
    const chunks = download(snapshot, bytesPerSecond, stop, chunk => {
      readBytes += chunk.length
      onProgress?.(readBytes)
      for (const [key, value] of readChunk(chunk)) {
        rows++
        if (set === '') arbiterRows.set(key, value)
        else for (const named of [files, archived, audit]) named.addRow(key, value)
      }
    })
    const sizeBytes = await writer.writeGroup(set, chunks).catch(error => {
      failed.abort(error)
      throw stop.reason
    })
    const found = audit.finish()
    if (found.count > 0) damage.push({ set, ...found })
    return { set, index, term, rows, sizeBytes }
  }
  try {
    const groups = await allEnded(snapshots.map(copy))
    const table = tableIn(arbiterRows)
    if (table === undefined || !hasAllSets(table, groups)) {
      throw new RingsetError('BACKUP_INTERRUPTED', 'a set was added or removed during the backup')
    }
    await close(snapshots)
    const disputes = openDisputes([status, clusterStatus(await control.sample())])
    const brokenRows = damage.reduce((sum, { count }) => sum + count, 0)
    const manifest: Manifest = {
      format: backupFormat,
      version,
      cluster: status.cluster,
      clusterId: table.clusterId,
      atMs: Math.min(...snapshots.map(({ wallMs }) => wallMs)),
      secretFingerprint: snapshots[0]!.secretFingerprint,
      namedFiles: [...snapshots[0]!.files],
      groups,
      ...(disputes.length > 0 && { disputes }),
      ...(brokenRows > 0 && { brokenRows }),
      ...(await new ArchiveOperator(control, status).copy(writer, archived.list(), options)),
      ...(await copyFiles({ control, cut, writer, files }, options))
    }
    writer.finish(manifest)
    return { manifest, damage }
  } catch (error) {
    for (const { set } of snapshots) rmSync(join(directory, groupFileName(set)), { force: true })
    for (const name of [filesName, archiveName]) rmSync(join(directory, name), { force: true })
    throw error
  }
}
