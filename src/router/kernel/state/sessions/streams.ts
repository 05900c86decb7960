/*
 * Keeps a sender's messages in the order in which they were sent. A client has many messages in
 * flight, and retries can reorder them. So its `SendWindow` numbers them within a *stream* (one run
 * of the client), and names in `after` the unacknowledged predecessor of each. The router buffers
 * nothing: append.ts refuses a message that comes too early, and the client retries it.
 *
 * Invariants: the stored position of a remembered stream only grows, and a message is stored only
 * once that position has reached its `after`.
 */

import type { ErrorCode } from '@ringset/base'
import type { ByteReader, ByteWriter } from '@ringset/base/encoding'
import type { AppendOrder } from '@ringset/protocol'

/** The number of streams remembered per device and session. Each browser tab has its own stream. */
export const streamsMax = 8
/**
 * After a connection first writes to a session, older connections of its device are refused for
 * this long, which far exceeds a gateway's retries. The refusal is not permanent, because `connSeq`
 * may come from a clock that was set back.
 */
export const fenceMs = 300_000

interface Stream {
  readonly id: number
  position: number
}

/** Tracks how far one sender's ordered streams to one session have been stored. */
export interface Streams {
  /** The last stored position of each stream. The stream that wrote last is at the end. */
  streams: Stream[]
  /** The connection that wrote last, and the time of its first message. */
  connSeq: number
  connSinceMs: number
}

/** Returns an error code unless the new message is next in its stream. */
export function orderRefusal(
  row: Streams,
  { stream, position, after, connSeq }: AppendOrder,
  wallMs: number
): ErrorCode | undefined {
  const stored = row.streams.findLast(({ id }) => id === stream)?.position ?? 0
  if (position <= stored) return 'DUPLICATE_EXPIRED'
  const isFenced = connSeq < row.connSeq && Math.abs(wallMs - row.connSinceMs) < fenceMs
  return isFenced || after > stored ? 'OUT_OF_ORDER' : undefined
}

/** Records a message as stored. The message must have passed `orderRefusal`. */
export function advanceStream(
  row: Streams,
  { stream, position, connSeq }: AppendOrder,
  wallMs: number
): void {
  if (connSeq !== row.connSeq) {
    row.connSeq = connSeq
    row.connSinceMs = wallMs
  }
  const newest = row.streams.at(-1)
  if (newest?.id === stream) newest.position = position
  else row.streams = withNewest(row.streams, { id: stream, position })
}

function withNewest(streams: readonly Stream[], newest: Stream): Stream[] {
  if (streams.length === 0) return [newest]
  return [...streams.filter(({ id }) => id !== newest.id), newest].slice(-streamsMax)
}

export function readStreams(row: Streams, reader: ByteReader): void {
  const count = reader.u8()
  row.streams = new Array<Stream>(count)
  if (count === 0) return
  row.connSeq = reader.varint()
  row.connSinceMs = reader.varint()
  for (let i = 0; i < count; i++) row.streams[i] = { id: reader.u48(), position: reader.varint() }
}

export function writeStreams({ streams, connSeq, connSinceMs }: Streams, writer: ByteWriter): void {
  writer.u8(streams.length)
  if (streams.length === 0) return
  writer.varint(connSeq)
  writer.varint(connSinceMs)
  for (const stream of streams) {
    writer.u48(stream.id)
    writer.varint(stream.position)
  }
}
