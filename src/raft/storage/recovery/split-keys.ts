/*
 * Releases before 5.0.0 kept LevelDB snapshots open, so their databases may have a *split key*: one
 * table ends with its newer version, and the next table of that level begins with an older one. A
 * compaction of the first table alone would bring the older version back (see level.ts).
 *
 * The remedy is to write the newest version again. It then lies above both tables, and the
 * compaction that takes it down merges all versions. LevelDB starts compacting as soon as it opens,
 * so the write is appended to the write-ahead log beforehand. This runs at every start, because a
 * downgrade may have split more keys.
 */

import { open, readFile } from 'node:fs/promises'
import { TableLevels } from '../reads/table-levels.ts'
import { hashOf, readIndex, readVersion, type Version } from '../reads/table-search.ts'
import { mustBeDamage } from '../storage-errors.ts'
import {
  appendedRecord,
  encodeBatch,
  lastSequenceOf,
  type Operation,
  operationsOf,
  readLogRecords
} from './level-log.ts'
import type { FoldedManifest } from './level-manifest.ts'
import { runRead, sourceOf } from './level-table.ts'
import type { PlacedTable } from './manifest-edit.ts'
import { mustBeClosed } from './open-level.ts'

/** Makes the split keys of a closed database harmless. Throws DATA_LOCKED and I/O errors. */
export async function shadowSplitKeys(manifest: FoldedManifest): Promise<void> {
  // They include the keys whose tables have since moved apart.
  const keys = new Map(manifest.splitKeys)
  if (keys.size === 0) return
  await mustBeClosed(manifest.directory)
  const logs = await manifest.logs()
  const edit = manifest.edit()
  let sequence = edit.lastSequence ?? 0
  for (const path of logs) {
    for (const { record } of readLogRecords(await readFile(path), () => {})) {
      sequence = Math.max(sequence, lastSequenceOf(record))
      for (const { key } of operationsOf(record)) keys.delete(key.toString('latin1'))
    }
  }
  const levels = new TableLevels()
  levels.apply(edit)
  const rewrites: Operation[] = []
  for (const key of keys.values()) {
    const version = await endangeredVersion(levels, key).catch(error => void mustBeDamage(error))
    if (version !== undefined) rewrites.push({ key, value: version.value })
  }
  if (rewrites.length === 0 || logs.length === 0) return
  await append(logs.at(-1)!, encodeBatch(sequence + 1, rewrites))
}

/** A key's newest version, unless it is above all its other versions. */
async function endangeredVersion(levels: TableLevels, key: Buffer): Promise<Version | undefined> {
  const found: (Version & { level: number })[] = []
  for (const table of levels.covering(key)) {
    const version = await versionIn(table, key)
    if (version !== undefined) found.push({ ...version, level: table.level })
  }
  const [newest, ...older] = found.sort((a, b) => b.sequence - a.sequence)
  return older.some(({ level }) => level > 0 && level <= newest!.level) ? newest : undefined
}

async function versionIn(table: PlacedTable, key: Buffer): Promise<Version | undefined> {
  await using file = await open(table.path)
  const block = (await runRead(readIndex(table), sourceOf(file))).blockOf(key, hashOf(key))
  return block && (await runRead(readVersion(table, block, key), sourceOf(file)))
}

async function append(log: string, record: Buffer): Promise<void> {
  await using file = await open(log, 'a')
  await file.appendFile(appendedRecord((await file.stat()).size, record))
  await file.sync()
}
