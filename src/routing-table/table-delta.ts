import { RingsetError } from '@ringset/base'
import { ByteReader, ByteWriter } from '@ringset/base/encoding'
import { tableLimits } from './table-rules.ts'

/**
 * First byte of a delta; no table begins with it. A process that does not support deltas treats it
 * as a malformed table and requests the whole one.
 */
const deltaMark = 0x80
/**
 * The size of the hash at the end of an encoded table. The hash covers all preceding bytes, and
 * identifies the base of a delta.
 */
const hashBytes = 8
const blockBytes = 8

/** The header of a delta. */
export interface DeltaLabel {
  readonly clusterId: number
  readonly epoch: number
  readonly baseEpoch: number
}

/** Whether the bytes are a delta, valid or not. */
export function isDelta(bytes: Buffer): boolean {
  return bytes[0] === deltaMark
}

/**
 * Encodes the difference between two encoded tables, as ranges to copy from the old bytes with
 * literal new bytes in between. It is independent of the table format.
 */
export function makeDelta(
  base: { readonly epoch: number; readonly encoded: Buffer },
  next: { readonly epoch: number; readonly encoded: Buffer; readonly clusterId: string }
): Buffer {
  const writer = new ByteWriter(512)
  writer.u8(deltaMark)
  writer.u48(Number.parseInt(next.clusterId, 16))
  writer.varint(next.epoch)
  writer.varint(base.epoch)
  writer.raw(base.encoded.subarray(-hashBytes))
  writer.varint(next.encoded.length)
  writePieces(writer, base.encoded, next.encoded)
  return writer.copy()
}

/** Reads a delta's header. Throws BAD_PACKET if it is invalid. */
export function peekDelta(delta: Buffer): DeltaLabel {
  return readLabel(new ByteReader(delta))
}

/**
 * Applies a delta, and returns the newer table's unverified bytes. Returns undefined if the delta
 * has a different base. Throws BAD_PACKET.
 */
export function applyDelta(base: Buffer, delta: Buffer): Buffer | undefined {
  const reader = new ByteReader(delta)
  readLabel(reader)
  if (!reader.raw(hashBytes).equals(base.subarray(-hashBytes))) return undefined
  const sizeBytes = reader.varint()
  if (sizeBytes > tableLimits.encodedBytes) throw bad('a table exceeds its size limit')
  const next = Buffer.allocUnsafe(sizeBytes)
  let at = 0
  while (reader.remaining > 0) {
    const word = reader.varint()
    const length = Math.floor(word / 2)
    if (length === 0 || length > sizeBytes - at) throw bad('a delta segment is empty or too long')
    if (word % 2 === 0) {
      at += reader.raw(length).copy(next, at)
      continue
    }
    const from = reader.varint()
    if (from + length > base.length) throw bad('a delta segment is outside the base table')
    at += base.copy(next, at, from, from + length)
  }
  if (at !== sizeBytes) throw bad('a routing table is truncated')
  return next
}

function readLabel(reader: ByteReader): DeltaLabel {
  if (reader.u8() !== deltaMark) throw bad('no delta')
  return { clusterId: reader.u48(), epoch: reader.varint(), baseEpoch: reader.varint() }
}

/**
 * Like rsync (Tridgell and Mackerras, 1996): searches for blocks of the old bytes at every position
 * of the new ones.
 */
function writePieces(writer: ByteWriter, base: Buffer, next: Buffer): void {
  const blocks = new Map<number, number>()
  for (let at = base.length - blockBytes; at >= 0; at -= blockBytes)
    blocks.set(wordAt(base, at), at)
  let written = 0
  let at = 0
  // Try the offset of the last match first, because most of a table's bytes do not move.
  let shift = 0
  while (at + blockBytes <= next.length) {
    const from = sourceOf(base, next, at, shift, blocks)
    if (from < 0) {
      at++
      continue
    }
    let start = from
    while (start > 0 && at > written && base[start - 1] === next[at - 1]) {
      start--
      at--
    }
    let length = 0
    while (start + length < base.length && base[start + length] === next[at + length]) length++
    writeLiteral(writer, next.subarray(written, at))
    writer.varint(length * 2 + 1)
    writer.varint(start)
    at += length
    written = at
    shift = start + length - at
  }
  writeLiteral(writer, next.subarray(written))
}

/** The position in the old bytes that matches the new bytes at `at`, or −1. */
function sourceOf(
  base: Buffer,
  next: Buffer,
  at: number,
  shift: number,
  blocks: ReadonlyMap<number, number>
): number {
  for (const from of [at + shift, blocks.get(wordAt(next, at)) ?? -1]) {
    if (from < 0 || from + blockBytes > base.length) continue
    let same = 0
    while (same < blockBytes && base[from + same] === next[at + same]) same++
    if (same === blockBytes) return from
  }
  return -1
}

function writeLiteral(writer: ByteWriter, bytes: Buffer): void {
  if (bytes.length === 0) return
  writer.varint(bytes.length * 2)
  writer.raw(bytes)
}

function wordAt(bytes: Buffer, at: number): number {
  return bytes.readUInt32BE(at) * 0x20_0000 + (bytes.readUInt32BE(at + 4) & 0x1f_ffff)
}

function bad(text: string): RingsetError {
  return new RingsetError('BAD_PACKET', text)
}
