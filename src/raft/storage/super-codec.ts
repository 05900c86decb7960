import { crc32 } from 'node:zlib'
import { putU32, putU48 } from '@ringset/base/encoding'
import { superKey } from './keys.ts'
import type { WriteBatch } from './write-batch.ts'

/**
 * The record that each batch contains. `floor` is the oldest sequence number kept. No record may be
 * missing between it and the newest.
 */
export interface SuperRecord {
  readonly sequence: number
  readonly floor: number
  readonly stateChecksum: number
  readonly chainBefore: number
  readonly chain: number
}

const bodyBytes = 14

const keyBytes = superKey(0).length
/** The key, followed by the sealed value. */
const record = Buffer.concat([superKey(0), Buffer.alloc(bodyBytes + 4)])
const recordKey = record.subarray(0, keyBytes)
const recordValue = record.subarray(keyBytes)
const checked = record.subarray(0, keyBytes + bodyBytes)

/** Adds a super record and returns its checksum, which is the next record's `chainBefore`. */
export function putSuper(
  batch: Pick<WriteBatch, 'put'>,
  { sequence, floor, stateChecksum, chainBefore }: Omit<SuperRecord, 'chain'>
): number {
  putU48(recordKey, 1, sequence)
  putU48(recordValue, 0, floor)
  putU32(recordValue, 6, stateChecksum)
  putU32(recordValue, 10, chainBefore)
  const chain = crc32(checked)
  putU32(recordValue, bodyBytes, chain)
  batch.put(recordKey, recordValue)
  return chain
}

/** @param value the complete sealed value. Its checksum is the chain for the next record. */
export function decodeSuper(sequence: number, value: Buffer): SuperRecord {
  return {
    sequence,
    floor: value.readUIntBE(0, 6),
    stateChecksum: value.readUInt32BE(6),
    chainBefore: value.readUInt32BE(10),
    chain: value.readUInt32BE(bodyBytes)
  }
}
