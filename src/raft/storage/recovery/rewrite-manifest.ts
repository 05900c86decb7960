import { existsSync } from 'node:fs'
import { readdir, readFile, rm, stat, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { replaceFile } from '../data-format.ts'
import { readMetaFile } from '../meta-file.ts'
import { appendedRecord } from './level-log.ts'
import { FoldedManifest } from './level-manifest.ts'
import { fileName } from './manifest-edit.ts'
import { ignoreMissing, type LevelPlace, mustBeClosed } from './open-level.ts'

/** LevelDB reads this much history in a few milliseconds. */
const historyBytesMax = 4 * 1024 * 1024

/**
 * Reads the manifest of a closed database, and undoes a write that a power cut has torn, because
 * LevelDB would refuse to open the database. Throws DATA_LOCKED, and file system errors.
 * @returns undefined if the manifest is missing or really damaged. It is then left to LevelDB.
 */
export async function recoverManifest(place: LevelPlace): Promise<FoldedManifest | undefined> {
  const manifest = await FoldedManifest.read(place.directory).catch(() => undefined)
  if (manifest === undefined) return undefined
  if (manifest.end === 0) return void (await undoCreation(place.directory, place.metaPath))
  // Only the last edit can be torn: each is synced before the next.
  const isTorn = !manifest.hasGap && manifest.end < (await stat(manifest.path)).size
  if (!isTorn || !hasAllFiles(manifest)) return manifest.damage ? undefined : manifest
  await mustBeClosed(place.directory)
  await truncate(manifest.path, manifest.end)
  return manifest
}

/**
 * Replaces a long manifest by the sum of its edits. LevelDB does the same when it opens, but first
 * loads every table that the manifest has ever listed, which can exceed a node's memory.
 */
export async function shortenManifest(manifest: FoldedManifest): Promise<void> {
  if (manifest.hasGap || manifest.end <= historyBytesMax) return
  const content = appendedRecord(0, manifest.record())
  if (manifest.end - content.length <= historyBytesMax) return
  await mustBeClosed(manifest.directory)
  await replaceFile(manifest.path, content)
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
function hasAllFiles(manifest: FoldedManifest): boolean {
  const { logNumber, added } = manifest.edit()
  if (logNumber === undefined) return false
  const log = join(manifest.directory, fileName(logNumber, 'log'))
  return existsSync(log) && added.every(({ path }) => existsSync(path))
}
