import { readFile } from 'node:fs/promises'
import { ByteReader } from '@ringset/base/bytes.ts'
import { RingsetError } from '@ringset/base/errors.ts'
import { isSuperKey, sequenceOfSuperKey, superRange } from '../keys.ts'
import { decodeSuper, type SuperRecord } from '../super-codec.ts'
import { readLogRecords } from './level-log.ts'
import type { LiveFiles } from './level-manifest.ts'
import { checkTable } from './level-table.ts'

/** Header of a batch in LevelDB's log: sequence number u64 and number of operations u32. */
const batchHeaderBytes = 12
const putOperation = 1

/**
 * Throws DATA_DAMAGED when the write-ahead logs lack a batch that was durable. This must run before
 * LevelDB opens, because LevelDB skips damaged records and then deletes the logs. A tail torn by a
 * crash is not corruption: it contains no batch up to `watermark`.
 */
export async function checkDurableEnd(
  { tables, logs }: LiveFiles,
  watermark: number
): Promise<void> {
  let newest = 0
  let damage: RingsetError | undefined
  for (const path of logs) {
    const file = await readFile(path)
    const records = readLogRecords(file, offset => {
      const text = `${path} has a record that fails its checksum`
      damage ??= new RingsetError('DATA_DAMAGED', text, { file: path, offset })
    })
    for (const { record: batch } of records) {
      if (damage !== undefined) throw damage
      const record = superOf(batch)
      if (record === undefined) continue
      const expected = newest + 1
      if (newest > 0 && record.sequence > expected && record.floor <= expected) {
        throw new RingsetError('DATA_DAMAGED', `${path} is missing batch ${expected}`, {
          file: path
        })
      }
      newest = record.sequence
    }
  }
  if (newest >= watermark) return
  for (const table of tables.values()) {
    for await (const { rows } of checkTable(table)) {
      // A super record sorts before all Raft group rows.
      const supers = rows.filter(({ key }) => isSuperKey(key))
      for (const { key } of supers) newest = Math.max(newest, sequenceOfSuperKey(key))
      if (rows.some(({ key }) => superRange.lt.compare(key) <= 0)) break
    }
  }
  if (newest >= watermark) return
  const text = `the database ends at batch ${newest}, but ${watermark} was durable`
  throw damage ?? new RingsetError('DATA_DAMAGED', text, { file: logs.at(-1) })
}

/** Returns a batch's super record, if any. The sweeper's batches have none. */
function superOf(batch: Buffer): SuperRecord | undefined {
  const reader = new ByteReader(batch, batchHeaderBytes)
  while (reader.remaining > 0) {
    const isPut = reader.u8() === putOperation
    const key = reader.bytes(reader.remaining)
    const value = isPut ? reader.bytes(reader.remaining) : undefined
    if (value !== undefined && isSuperKey(key)) return decodeSuper(sequenceOfSuperKey(key), value)
  }
  return undefined
}
