import { crc32 } from 'node:zlib'
import { getU32, putU32, putU48 } from '@ringset/base/encoding'
import { type EntryKind, entryKinds, type LogEntry } from '../../types.ts'
import { Scratch } from '../rows/scratch.ts'

/**
 * One append of one group, packed: format u8 · first index u48 · count u32 · previous chain u32 ·
 * entries (term u48, kind u8, length u32, data) · CRC-32 of all that. The CRC includes the previous
 * chain and is the chain for the next record, so a missing, replaced or moved record is detected.
 */
const format = 1
const headerBytes = 15
const entryHeaderBytes = 11
const trailerBytes = 4
const maxKind = Math.max(...Object.values(entryKinds))

const scratch = new Scratch()

export interface LogRecord {
  readonly entries: LogEntry[]
  readonly chainBefore: number
  readonly chain: number
}

/** Size of an entry in a record. */
export function packedBytes(entry: LogEntry): number {
  return entryHeaderBytes + entry.data.length
}

/** Packs entries[from … to). The result is valid until the next call. */
export function encodeRecord(
  entries: readonly LogEntry[],
  from: number,
  to: number,
  chainBefore: number
): Buffer {
  let sizeBytes = headerBytes + trailerBytes
  for (let i = from; i < to; i++) sizeBytes += packedBytes(entries[i]!)
  const value = scratch.take(sizeBytes)
  value[0] = format
  putU48(value, 1, entries[from]!.index)
  putU32(value, 7, to - from)
  putU32(value, 11, chainBefore)
  let at = headerBytes
  for (let i = from; i < to; i++) {
    const entry = entries[i]!
    putU48(value, at, entry.term)
    value[at + 6] = entry.kind
    putU32(value, at + 7, entry.data.length)
    value.set(entry.data, at + entryHeaderBytes)
    at += packedBytes(entry)
  }
  putU32(value, at, crc32(value.subarray(0, at)))
  return value
}

/** Returns the chain checksum that follows an encoded record. */
export function chainOf(value: Buffer): number {
  return getU32(value, value.length - trailerBytes)
}

/**
 * Decodes a record, or returns undefined if it is damaged. The entries' data are views of `value`.
 */
export function decodeRecord(value: Buffer): LogRecord | undefined {
  const end = value.length - trailerBytes
  if (end < headerBytes || value[0] !== format) return undefined
  const chain = value.readUInt32BE(end)
  if (crc32(value.subarray(0, end)) !== chain) return undefined
  const first = value.readUIntBE(1, 6)
  const count = value.readUInt32BE(7)
  const entries: LogEntry[] = []
  let at = headerBytes
  for (let i = 0; i < count; i++) {
    if (at + entryHeaderBytes > end) return undefined
    const from = at + entryHeaderBytes
    const to = from + value.readUInt32BE(at + 7)
    const kind = value[at + 6]!
    if (to > end || kind > maxKind) return undefined
    entries.push({
      index: first + i,
      term: value.readUIntBE(at, 6),
      kind: kind as EntryKind,
      data: value.subarray(from, to)
    })
    at = to
  }
  if (at !== end || count === 0) return undefined
  return { entries, chainBefore: value.readUInt32BE(11), chain }
}
