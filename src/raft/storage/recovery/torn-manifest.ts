import { existsSync } from 'node:fs'
import { readdir, readFile, rm, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { readMetaFile } from '../meta-file.ts'
import { nextRecordAt, readLogRecords } from './level-log.ts'
import {
  decodeEdit,
  liveFilesAfter,
  logName,
  type ManifestEdit,
  manifestPath
} from './level-manifest.ts'
import { ignoreMissing, type LevelPlace, mustBeClosed } from './open-level.ts'

/**
 * Undoes a write to the manifest that a power cut has torn, because LevelDB would refuse to open
 * the database. Real damage is left as it is. Throws DATA_LOCKED, and file system errors.
 */
export async function undoTornManifest({ directory, metaPath }: LevelPlace): Promise<void> {
  const path = await manifestPath(directory).catch(() => undefined)
  const file = path && (await readFile(path).catch(() => undefined))
  if (!path || !file) return
  const edits: ManifestEdit[] = []
  let soundBytes = 0
  for (const { record, start, end } of readLogRecords(file, () => {})) {
    // Only the last edit can be torn: each is synced before the next.
    if (start !== nextRecordAt(soundBytes)) return
    edits.push(decodeEdit(record, directory))
    soundBytes = end
  }
  if (edits.length === 0) return await undoCreation(directory, metaPath)
  if (soundBytes === file.length || !(await hasAllFiles(edits, directory))) return
  await mustBeClosed(directory)
  await truncate(path, soundBytes)
}

/** LevelDB 1.20 does not sync the first manifest of a new database before it refers to it. */
async function undoCreation(directory: string, metaPath: string): Promise<void> {
  if (readMetaFile(metaPath) !== 'absent') return
  for (const name of await readdir(directory)) {
    if (name.endsWith('.ldb')) return
    if (name.endsWith('.log') && (await readFile(join(directory, name))).length > 0) return
  }
  await mustBeClosed(directory)
  for (const name of await readdir(directory)) {
    if (name.endsWith('.log')) await rm(join(directory, name))
  }
  await rm(join(directory, 'CURRENT')).catch(ignoreMissing)
}

/**
 * Whether the database is complete without further edits. LevelDB deletes the files that an edit
 * replaces only when that edit is durable.
 */
async function hasAllFiles(edits: readonly ManifestEdit[], directory: string): Promise<boolean> {
  const logNumber = edits.findLast(edit => edit.logNumber !== undefined)?.logNumber
  if (logNumber === undefined || !existsSync(join(directory, logName(logNumber)))) return false
  const { tables } = await liveFilesAfter(edits, directory)
  return [...tables.values()].every(({ path }) => existsSync(path))
}
