import { open } from 'node:fs/promises'
import { ByteReader, ByteWriter } from '@ringset/base/encoding'
import { crc32c, masked, unmasked } from './crc32c.ts'

/**
 * LevelDB's log format, used for its write-ahead log and its manifest. It has blocks of 32 KiB,
 * with fragments (CRC-32C u32 over kind and data · length u16 · kind u8 · data, little-endian) that
 * never cross the end of a block.
 */
export const logBlockBytes = 32 * 1024
const headerBytes = 7
/** A piece of a manifest of this size is decoded in a few milliseconds. */
const pieceBytes = 8 * logBlockBytes

export const fragmentKinds = { full: 1, first: 2, middle: 3, last: 4 } as const

export interface Fragment {
  readonly kind: number
  /** A view of the block. */
  readonly data: Buffer
  /** Offset of the next fragment in the block. */
  readonly end: number
}

export interface LogBlock {
  readonly fragments: readonly Fragment[]
  /** Offset of the first damaged fragment in the block. */
  readonly damagedAt: number | undefined
}

/**
 * @param block the block's bytes. The file's last block may be shorter than `logBlockBytes`, and
 * its last fragment may be incomplete.
 */
export function readLogBlock(block: Buffer): LogBlock {
  const fragments: Fragment[] = []
  let at = 0
  while (at + headerBytes <= block.length) {
    const from = at + headerBytes
    const to = from + block.readUInt16LE(at + 4)
    const kind = block[at + 6]!
    // Skip preallocated space that was never written, as LevelDB does.
    if (kind === 0 && to === from) break
    if (to > block.length && block.length < logBlockBytes) break
    const sound =
      to <= block.length && unmasked(block.readUInt32LE(at)) === crc32c(block, at + 6, to)
    if (!sound) return { fragments, damagedAt: at }
    fragments.push({ kind, data: block.subarray(from, to), end: to })
    at = to
  }
  return { fragments, damagedAt: undefined }
}

/**
 * The offset of the record that follows `end`. A block remainder too small for a header is padding.
 */
export function nextRecordAt(end: number): number {
  const restBytes = logBlockBytes - (end % logBlockBytes)
  return restBytes < headerBytes ? end + restBytes : end
}

/** A complete record, with the offsets of its first header and of its end. */
export interface LogRecord {
  readonly record: Buffer
  readonly start: number
  readonly end: number
}

/** Called when the rest of a block is lost. It is not called for a truncated tail. */
type OnDamage = (offset: number) => void

export function readLogRecords(file: Buffer, onDamage: OnDamage): Iterable<LogRecord> {
  return recordReader(onDamage)(file, 0)
}

/** The records of a log that end after an offset, read in pieces of bounded size. */
export async function* logRecordsAfter(
  path: string,
  after: number,
  onDamage: OnDamage
): AsyncGenerator<LogRecord[]> {
  await using file = await open(path)
  const { size } = await file.stat()
  const recordsIn = recordReader(onDamage)
  for (let offset = after - (after % logBlockBytes); offset < size; offset += pieceBytes) {
    const piece = Buffer.allocUnsafe(Math.min(pieceBytes, size - offset))
    const { bytesRead } = await file.read(piece, 0, piece.length, offset)
    yield [...recordsIn(piece.subarray(0, bytesRead), offset)].filter(({ end }) => end > after)
  }
}

/**
 * Joins the fragments in consecutive pieces of a log, each of which starts at a block. A record
 * that began before the first piece is skipped.
 */
function recordReader(onDamage: OnDamage): (piece: Buffer, offset: number) => Iterable<LogRecord> {
  let start = 0
  let parts: Buffer[] | undefined
  return function* (piece, offset) {
    for (let at = 0; at < piece.length; at += logBlockBytes) {
      const from = offset + at
      const { fragments, damagedAt } = readLogBlock(piece.subarray(at, at + logBlockBytes))
      if (fragments.length === 0) parts = undefined
      for (const { kind, data, end } of fragments) {
        if (kind === fragmentKinds.full || kind === fragmentKinds.first) {
          parts = []
          start = from + end - data.length - headerBytes
        }
        parts?.push(data)
        if (parts === undefined || kind === fragmentKinds.first || kind === fragmentKinds.middle) {
          continue
        }
        yield { record: Buffer.concat(parts), start, end: from + end }
        parts = undefined
      }
      if (damagedAt === undefined) continue
      parts = undefined
      onDamage(from + damagedAt)
    }
  }
}

/** The bytes that append a record to a log of `sizeBytes`, in a new block: its end may be torn. */
export function appendedRecord(sizeBytes: number, record: Buffer): Buffer {
  const dataBytes = logBlockBytes - headerBytes
  const parts = [Buffer.alloc((logBlockBytes - (sizeBytes % logBlockBytes)) % logBlockBytes)]
  for (let at = 0; at < record.length; at += dataBytes) {
    const { full, first, middle, last } = fragmentKinds
    const isLast = at + dataBytes >= record.length
    const fragment = Buffer.concat([Buffer.alloc(headerBytes), record.subarray(at, at + dataBytes)])
    fragment.writeUInt16LE(fragment.length - headerBytes, 4)
    fragment[6] = at === 0 ? (isLast ? full : first) : isLast ? last : middle
    fragment.writeUInt32LE(masked(crc32c(fragment, 6)))
    parts.push(fragment)
  }
  return Buffer.concat(parts)
}

/**
 * A record of the write-ahead log is a batch: the sequence number of its first operation u64 ·
 * number of operations u32 · operations (type u8 · key · value, unless it is a deletion).
 */
const batchHeaderBytes = 12
const putOperation = 1

export interface Operation {
  readonly key: Buffer
  /** Undefined for a deletion. */
  readonly value: Buffer | undefined
}

export function* operationsOf(batch: Buffer): Generator<Operation> {
  const reader = new ByteReader(batch, batchHeaderBytes)
  while (reader.remaining > 0) {
    const isPut = reader.u8() === putOperation
    const key = reader.bytes(reader.remaining)
    yield { key, value: isPut ? reader.bytes(reader.remaining) : undefined }
  }
}

export function lastSequenceOf(batch: Buffer): number {
  return batch.readUIntLE(0, 6) + batch.readUInt32LE(8) - 1
}

export function encodeBatch(firstSequence: number, operations: readonly Operation[]): Buffer {
  const header = Buffer.alloc(batchHeaderBytes)
  header.writeUIntLE(firstSequence, 0, 6)
  header.writeUInt32LE(operations.length, 8)
  const writer = new ByteWriter()
  writer.raw(header)
  for (const { key, value } of operations) {
    writer.u8(value === undefined ? 0 : putOperation)
    writer.bytes(key)
    if (value !== undefined) writer.bytes(value)
  }
  return writer.finish()
}
