import { readFile } from 'node:fs/promises'
import { RingsetError } from '@ringset/base'
import { isSuperKey, sequenceOfSuperKey, superRange } from '../keys.ts'
import { decodeSuper, type SuperRecord } from '../super-codec.ts'
import { operationsOf, readLogRecords } from './level-log.ts'
import type { LiveFiles } from './level-manifest.ts'
import { checkTable } from './level-table.ts'

/**
 * Throws DATA_DAMAGED when the write-ahead logs lack a batch that was durable. This must run before
 * LevelDB opens, because LevelDB skips damaged records and then deletes the logs.
 *
 * A power cut can tear the last batch, which is newer than `watermark`, and the sweeper's unsynced
 * deletions, which have no super record. Neither is corruption.
 */
export async function checkDurableEnd(
  { tables, logs }: LiveFiles,
  watermark: number
): Promise<void> {
  let newest = 0
  /** Damage since the newest batch. */
  let damage: RingsetError | undefined
  for (const path of logs) {
    const records = readLogRecords(await readFile(path), offset => {
      const text = `${path} has a record that fails its checksum`
      damage ??= new RingsetError('DATA_DAMAGED', text, { file: path, offset })
    })
    for (const { record: batch } of records) {
      const record = superOf(batch)
      if (record === undefined) continue
      if (newest === 0 && damage !== undefined) newest = await newestIn(tables)
      const expected = newest + 1
      if (damage !== undefined && record.sequence > expected) throw damage
      if (newest > 0 && record.sequence > expected && record.floor <= expected) {
        throw new RingsetError('DATA_DAMAGED', `${path} is missing batch ${expected}`, {
          file: path
        })
      }
      newest = Math.max(newest, record.sequence)
      damage = undefined
    }
  }
  if (newest >= watermark) return
  newest = Math.max(newest, await newestIn(tables))
  if (newest >= watermark) return
  const text = `the database ends at batch ${newest}, but ${watermark} was durable`
  throw damage ?? new RingsetError('DATA_DAMAGED', text, { file: logs.at(-1) })
}

/** The sequence number of the newest batch in the tables. */
async function newestIn(tables: LiveFiles['tables']): Promise<number> {
  let newest = 0
  for (const table of tables.values()) {
    for await (const { rows } of checkTable(table)) {
      // A super record sorts before all Raft group rows.
      const supers = rows.filter(({ key }) => isSuperKey(key))
      for (const { key } of supers) newest = Math.max(newest, sequenceOfSuperKey(key))
      if (rows.some(({ key }) => superRange.lt.compare(key) <= 0)) break
    }
  }
  return newest
}

/** Returns a batch's super record, if any. The sweeper's batches have none. */
function superOf(batch: Buffer): SuperRecord | undefined {
  for (const { key, value } of operationsOf(batch)) {
    if (value !== undefined && isSuperKey(key)) return decodeSuper(sequenceOfSuperKey(key), value)
  }
  return undefined
}
