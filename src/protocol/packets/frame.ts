/*
 * The wire format of all packets, between nodes and to clients. A frame is a fixed big-endian
 * header, an optional routing table with its length, and a payload whose layout kinds.ts declares.
 * `PacketStream` connects this codec to a transport. The header, by byte offset:
 *
 * - 0: the length of the rest of the frame
 * - 4: version, kind, flags, and one byte for hop and priority
 * - 8: `bootId` and `sequence`, which match a response to its request
 * - 20: the remaining deadline
 * - 22: `to` and `from`, the indexes of the endpoints on this link
 * - 24: the *stamp*, the sender's routing knowledge: cluster tag, epoch, slot, slotEpoch, term
 *
 * Input is untrusted: memory grows with the bytes received, never with a claimed length. A bad
 * frame ends the stream, while a bad payload fails only its own packet. Bytes after a payload are
 * ignored, so that later versions can add fields.
 */

import { type ErrorFacts, RingsetError } from '@ringset/base'
import {
  ByteReader,
  type ByteWriter,
  type Field,
  getU16,
  getU32,
  getU48,
  platformBytes,
  putU32
} from '@ringset/base/encoding'
import { type KindName, kinds } from './kinds.ts'
import type { Packet, PacketHeader } from './packet.ts'

/** Bytes before the payload, including the length field. */
export const headerBytes = 40
export const frameVersion = 2
/** The `to` and `from` index of link-level packets, such as LINK_PING and TABLE_PULL. */
export const linkIndex = 0xff

const lengthBytes = 4
const flagTable = 1
const maxDeadlineMs = 0xffff

/** A decoded frame. `table` is the attached routing table, a view of the received buffer. */
export interface Frame {
  readonly packet: Packet
  readonly to: number
  readonly from: number
  readonly table: Buffer | undefined
}

interface KnownKind {
  readonly name: KindName
  readonly payload: Field<unknown>
}

const kindByNumber: (KnownKind | undefined)[] = new Array<KnownKind | undefined>(256).fill(
  undefined
)
for (const name of Object.keys(kinds) as KindName[]) {
  kindByNumber[kinds[name].number] = { name, payload: kinds[name].payload as Field<unknown> }
}

const noBytes = platformBytes.allocate(0)
const encodedHeader = new Uint8Array(headerBytes)
const headerView = new DataView(encodedHeader.buffer)
/** Frames do not nest, so one shared reader is enough. */
const reader = new ByteReader(noBytes)

/**
 * Appends one frame to `writer` and returns its size in bytes. `clusterTag` and `epoch` are the
 * sender's current values and override the packet's. A deadline over 65,535 ms is sent as 65,535,
 * and an expired deadline as 1 ms.
 */
export function encodeFrame(
  writer: ByteWriter,
  packet: Packet,
  to: number,
  from: number,
  clusterTag: number,
  epoch: number,
  table?: Buffer
): number {
  const kind = kinds[packet.kind]
  const start = writer.length
  const { bootId, sequence } = packet
  headerView.setUint8(4, frameVersion)
  headerView.setUint8(5, kind.number)
  headerView.setUint8(6, table === undefined ? 0 : flagTable)
  headerView.setUint8(7, (packet.hop << 4) | (packet.priority & 0xf))
  headerView.setUint16(8, bootId / 2 ** 32)
  headerView.setUint32(10, bootId)
  headerView.setUint16(14, sequence / 2 ** 32)
  headerView.setUint32(16, sequence)
  headerView.setUint16(20, packet.deadlineMs === 0 ? 0 : deadlineOf(packet.deadlineMs))
  headerView.setUint8(22, to)
  headerView.setUint8(23, from)
  headerView.setUint16(24, clusterTag)
  headerView.setUint32(26, epoch)
  headerView.setUint16(30, packet.slot)
  headerView.setUint32(32, packet.slotEpoch)
  headerView.setUint32(36, packet.term)
  writer.raw(encodedHeader)
  if (table !== undefined) {
    writer.u32(table.length)
    writer.raw(table)
  }
  ;(kind.payload as Field<unknown>).write(writer, packet.payload)
  const size = writer.length - start
  putU32(writer.target, start, size - lengthBytes)
  return size
}

/**
 * Decodes the frame at `start` (its length field) up to `end`. Throws BAD_FRAME when these bytes
 * are not a frame of this version. Throws UNKNOWN_KIND or BAD_PACKET with the header's `bootId`,
 * `sequence`, `to`, `from` as facts, so that the receiver can answer it.
 *
 * Byte fields are views only if they are at least a quarter of the memory that they would keep
 * alive. Otherwise they are copied, so that storing a message body does not retain a whole socket
 * buffer. The attached table is always a view.
 * @param isLent if true, the buffer will be overwritten, so all byte fields are copied.
 */
export function decodeFrame(buffer: Buffer, start: number, end: number, isLent = false): Frame {
  if (end - start < headerBytes)
    throw new RingsetError('BAD_FRAME', 'the frame is shorter than its header')
  const version = buffer[start + 4]!
  const flags = buffer[start + 6]!
  if (version !== frameVersion) {
    const text = `the frame has protocol version ${version}, not ${frameVersion}`
    throw new RingsetError('BAD_FRAME', text, { version })
  }
  if (flags > flagTable) throw new RingsetError('BAD_FRAME', 'unknown frame flags', { flags })
  const to = buffer[start + 22]!
  const from = buffer[start + 23]!
  const header = decodeHeader(buffer, start)
  const kind = kindByNumber[buffer[start + 5]!]
  let at = start + headerBytes
  let table: Buffer | undefined
  if (flags === flagTable) {
    const sizeBytes = end - at < 4 ? undefined : getU32(buffer, at)
    at += 4
    if (sizeBytes === undefined || sizeBytes > end - at) {
      throw refused('BAD_PACKET', header, to, from, 'the attached routing table is truncated')
    }
    table = buffer.subarray(at, at + sizeBytes)
    at += sizeBytes
  }
  if (kind === undefined) {
    throw refused('UNKNOWN_KIND', header, to, from, undefined, { kind: buffer[start + 5]! })
  }
  try {
    // Ignore any trailing bytes: they are fields added by a newer version.
    const copyBelowBytes = isLent ? buffer.length : buffer.buffer.byteLength >>> 2
    header.payload = kind.payload.read(reader.over(buffer, at, end, copyBelowBytes))
  } catch (error) {
    if (!(error instanceof RingsetError)) throw error
    throw refused(error.code, header, to, from, error.message, { ...error.facts, kind: kind.name })
  }
  header.kind = kind.name
  return { packet: header as Packet, to, from, table }
}

type OpenPacket = PacketHeader & { kind: KindName; payload: unknown }

function decodeHeader(buffer: Buffer, start: number): OpenPacket {
  const hopAndPriority = buffer[start + 7]!
  return {
    hop: hopAndPriority >>> 4,
    priority: hopAndPriority & 0xf,
    bootId: getU48(buffer, start + 8),
    sequence: getU48(buffer, start + 14),
    deadlineMs: getU16(buffer, start + 20),
    clusterTag: getU16(buffer, start + 24),
    epoch: getU32(buffer, start + 26),
    slot: getU16(buffer, start + 30),
    slotEpoch: getU32(buffer, start + 32),
    term: getU32(buffer, start + 36),
    kind: 'ERROR',
    payload: undefined
  }
}

/**
 * Rounds a deadline for the wire. A remaining time below 1 ms must not become 0, which means "no
 * deadline".
 */
function deadlineOf(deadlineMs: number): number {
  if (deadlineMs < 0) return 1
  return Math.min(Math.ceil(deadlineMs), maxDeadlineMs)
}

function refused(
  code: RingsetError['code'],
  header: PacketHeader,
  to: number,
  from: number,
  text?: string,
  facts: ErrorFacts = {}
): RingsetError {
  const { bootId, sequence, slot, slotEpoch, priority } = header
  return new RingsetError(code, text, {
    ...facts,
    bootId,
    sequence,
    slot,
    slotEpoch,
    priority,
    to,
    from
  })
}

/**
 * Splits a byte stream into frames. `push` a chunk, then call `next` until it returns false.
 * Whenever it returns true, the frame is in `buffer[start, end)`. A frame within one chunk is not
 * copied; other frames use at most twice their received size in memory. After an exception, the
 * stream is unusable and must be closed.
 */
export class FrameReader {
  /** Largest accepted frame, including the length field; may be changed between frames. */
  limitBytes: number
  buffer: Buffer = noBytes
  start = 0
  end = 0
  #chunk: Buffer = noBytes
  #chunkBytes = 0
  #at = 0
  #held: Buffer = noBytes
  #heldBytes = 0

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes
  }

  /** The number of bytes buffered for an incomplete frame. */
  get heldBytes(): number {
    return this.#heldBytes
  }

  /** Memory reserved for an incomplete frame. */
  get capacityBytes(): number {
    return this.#held.length
  }

  /** Adds the next chunk. The previous chunk must have been fully consumed. */
  push(chunk: Buffer, sizeBytes = chunk.length): void {
    this.#chunkBytes = sizeBytes
    this.#chunk = chunk
    this.#at = 0
  }

  /** Advances to the next frame. Throws FRAME_TOO_LARGE or BAD_FRAME for a bad length field. */
  next(): boolean {
    const isConsumed = this.#at === this.#chunkBytes
    if (!isConsumed && (this.#heldBytes === 0 ? this.#inChunk() : this.#acrossChunks())) return true
    this.buffer = noBytes
    this.#chunk = noBytes
    this.#chunkBytes = 0
    this.#at = 0
    return false
  }

  #inChunk(): boolean {
    const rest = this.#chunkBytes - this.#at
    if (rest >= lengthBytes) {
      const size = this.#checked(this.#chunk, this.#at)
      if (size <= rest) {
        this.buffer = this.#chunk
        this.start = this.#at
        this.#at += size
        this.end = this.#at
        return true
      }
    }
    if (rest > 0) this.#hold(rest)
    return false
  }

  #acrossChunks(): boolean {
    if (this.#heldBytes < lengthBytes) this.#holdUpTo(lengthBytes)
    if (this.#heldBytes < lengthBytes) return false
    const size = this.#checked(this.#held, 0)
    this.#holdUpTo(size)
    if (this.#heldBytes < size) return false
    this.buffer = this.#held
    this.start = 0
    this.end = size
    this.#held = noBytes
    this.#heldBytes = 0
    return true
  }

  #holdUpTo(totalBytes: number): void {
    const missing = totalBytes - this.#heldBytes
    const rest = this.#chunkBytes - this.#at
    this.#hold(Math.min(missing, rest))
  }

  #hold(bytes: number): void {
    const needed = this.#heldBytes + bytes
    if (needed > this.#held.length) {
      const larger = platformBytes.allocate(Math.max(64, needed, this.#held.length * 2))
      larger.set(this.#held.subarray(0, this.#heldBytes))
      this.#held = larger
    }
    this.#held.set(this.#chunk.subarray(this.#at, this.#at + bytes), this.#heldBytes)
    this.#heldBytes = needed
    this.#at += bytes
  }

  #checked(buffer: Buffer, at: number): number {
    const size = getU32(buffer, at) + lengthBytes
    if (size > this.limitBytes) {
      const limitBytes = this.limitBytes
      throw new RingsetError('FRAME_TOO_LARGE', undefined, { sizeBytes: size, limitBytes })
    }
    if (size < headerBytes)
      throw new RingsetError('BAD_FRAME', 'the frame is shorter than its header')
    return size
  }
}
