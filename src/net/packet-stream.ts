/*
 * Turns a byte `Transport` into a stream of packets, for client connections and links between
 * nodes. A system call for each small packet would be expensive, so the frames of one event-loop
 * turn are encoded into a pooled buffer and written together (`WriteTurn`).
 *
 * Invariants:
 * - Frames are never interleaved. They keep their order, except that urgent ones overtake the
 *   others while the transport is full.
 * - The stream does not bound its backlog. Its owner must watch `backlogBytes`.
 */

import { ByteWriter } from '@ringset/core/base/bytes.ts'
import { Queue } from '@ringset/core/base/collections/queue.ts'
import { RingsetError } from '@ringset/core/base/errors.ts'
import {
  decodeFrame,
  encodeFrame,
  type Frame,
  FrameReader
} from '@ringset/core/protocol/packets/frame.ts'
import { isUrgent, mayWait, type Packet } from '@ringset/core/protocol/packets/packet.ts'
import type { TableView } from '@ringset/core/protocol/table/table-view.ts'
import { type FrameQueue, HeldFrames, pieceBytes, type WriterPool } from './frame-queue.ts'
import type { Transport, TransportOwner } from './transports/transport.ts'

/** The sender's routing table stamp, included in each frame. */
export type FrameStamp = Pick<TableView, 'clusterTag' | 'epoch'>

/** A larger writer is not kept for the next turn. */
const keptWriterBytes = 2 * pieceBytes
const keptWriters = 256
/** Encoded frames of this size are written at once. A copy for each receiver would cost more. */
const sharedBytes = 2 * 1024

/** Calls a function at the end of the current event loop turn. */
export type TurnEnd = (run: () => void) => void

/**
 * Collects the streams with data to write, and writes each of them once per event-loop turn.
 * Writers are shared: an idle stream has none.
 */
export class WriteTurn implements WriterPool {
  readonly #due = new Queue<PacketStream>()
  #isScheduled = false
  readonly #schedule: TurnEnd
  readonly #spare: ByteWriter[] = []
  readonly #run = (): void => {
    this.#isScheduled = false
    this.flush()
  }

  constructor(schedule: TurnEnd) {
    this.#schedule = schedule
  }

  add(stream: PacketStream): void {
    this.#due.push(stream)
    if (!this.#isScheduled) this.#schedule(this.#run)
    this.#isScheduled = true
  }

  /** Writes the collected data now instead of at the end of the turn. */
  flush(): void {
    for (let left = this.#due.size; left > 0; left--) this.#due.shift()?.flush()
  }

  /** @param busy whether much data is expected, so that a large buffer is better. */
  takeWriter(busy: boolean): ByteWriter {
    return this.#spare.pop() ?? new ByteWriter(busy ? keptWriterBytes : 512)
  }

  giveWriter(writer: ByteWriter): void {
    if (writer.length > keptWriterBytes || this.#spare.length >= keptWriters) return
    writer.reset()
    this.#spare.push(writer)
  }
}

/**
 * Handles the events of a stream. `onFrame` must not throw: that is a broken invariant and is not
 * caught.
 */
export interface StreamOwner {
  onFrame(frame: Frame): void
  /** Data has arrived, to be read or discarded. 0 bytes: a control frame of the transport. */
  onPiece?(sizeBytes: number): void
  /** UNKNOWN_KIND or BAD_PACKET, with the ids of the packet as facts. The stream continues. */
  onRefused(error: RingsetError): void
  /** BAD_FRAME or FRAME_TOO_LARGE. The stream reads no more; the owner must close it. */
  onGarbage(error: RingsetError): void
  /** The connection is closed. Called once. */
  onClosed(): void
}

/**
 * Sends and receives frames over a transport. When `discarding` is set, incoming data is dropped.
 *
 * While the transport accepts data, frames are sent in the order of `send`. Otherwise they wait in
 * two queues. Each time the transport is empty, it receives all urgent frames and then one chunk of
 * the others. Urgent frames therefore wait only for data that is already in the transport, and the
 * others still make progress.
 */
export class PacketStream implements TransportOwner {
  transport: Transport
  readonly owner: StreamOwner
  discarding = false
  #reading = true
  /** Data that arrived while reading was stopped, after the data in `#reader`. */
  #unread: Buffer[] = []
  readonly #turn: WriteTurn
  readonly #reader: FrameReader
  #writer: ByteWriter | undefined
  /** Whether the end of this turn writes `#writer`. */
  #isDue = false
  #held: HeldFrames | undefined
  /** The owner calls `flush` regularly, so packets that `mayWait` cause no write. */
  isFlushedRegularly = false
  /** The bytes of all frames that `send` has queued. */
  sentBytes = 0

  /** @param limitBytes largest frame that is accepted before `authenticated`. */
  constructor(transport: Transport, owner: StreamOwner, turn: WriteTurn, limitBytes: number) {
    this.transport = transport
    this.owner = owner
    this.#turn = turn
    this.#reader = new FrameReader(limitBytes)
    transport.owner = this
  }

  /** The peer is authenticated. @param limitBytes largest accepted frame from now on. */
  authenticated(limitBytes: number): void {
    this.#reader.limitBytes = limitBytes
    this.transport.authenticated?.()
  }

  /** Bytes that the operating system has not accepted yet. */
  get backlogBytes(): number {
    const held = this.#held
    const heldBytes = held === undefined ? 0 : held.urgent.bytes + held.bulk.bytes
    return (this.#writer?.length ?? 0) + heldBytes + this.transport.pendingBytes
  }

  /** The waiting urgent bytes. */
  get urgentBytes(): number {
    return this.#held?.urgent.bytes ?? 0
  }

  /**
   * Queues one frame, with `table` if given, until the end of the turn or until the transport
   * accepts data. Returns false when the transport is closed or the frame is larger than
   * `limitBytes`.
   */
  send(
    packet: Packet,
    to: number,
    from: number,
    { clusterTag, epoch }: FrameStamp,
    limitBytes: number,
    table?: Buffer
  ): boolean {
    if (!this.transport.writable) return false
    const writer = this.#open(packet)
    const start = writer.length
    const sizeBytes = encodeFrame(writer, packet, to, from, clusterTag, epoch, table)
    if (sizeBytes > limitBytes) {
      writer.truncate(start)
      return false
    }
    this.sentBytes += sizeBytes
    return true
  }

  /**
   * Queues bytes that consist of whole frames and never change. Returns false when the transport is
   * closed.
   */
  sendEncoded(frames: Buffer): boolean {
    const { transport } = this
    if (!transport.writable) return false
    const isIdle = this.#writer === undefined && this.#held === undefined && !transport.full
    if (isIdle && frames.length >= sharedBytes) transport.write(frames)
    else this.#open(undefined).raw(frames)
    return true
  }

  #open(packet: Packet | undefined): ByteWriter {
    const open = this.#writer
    const writer = open !== undefined && open.length < pieceBytes ? open : this.#writerFor(packet)
    if (this.#isDue || writer !== this.#writer) return writer
    if (this.isFlushedRegularly && packet !== undefined && mayWait(packet)) return writer
    this.#isDue = true
    this.#turn.add(this)
    return writer
  }

  #writerFor(packet: Packet | undefined): ByteWriter {
    if (this.#writer !== undefined) this.flush()
    if (this.#held !== undefined || this.transport.full) {
      this.#held ??= new HeldFrames()
      const urgent = packet !== undefined && isUrgent(packet)
      return (urgent ? this.#held.urgent : this.#held.bulk).open(this.#turn, !urgent)
    }
    this.#writer = this.#turn.takeWriter(this.transport.pendingBytes > 0)
    return this.#writer
  }

  flush(): void {
    const writer = this.#writer
    if (writer === undefined) return
    this.#writer = undefined
    this.#isDue = false
    this.#write(writer)
  }

  #write(writer: ByteWriter): void {
    const { transport } = this
    if (writer.length === 0 || !transport.writable) {
      this.#turn.giveWriter(writer)
      return
    }
    transport.write(writer.finish())
    // Reuse the buffer only if the transport has finished with it.
    if (transport.pendingBytes === 0) this.#turn.giveWriter(writer)
  }

  #writeAll(queue: FrameQueue): void {
    for (let piece = queue.take(); piece !== undefined; piece = queue.take()) this.#write(piece)
  }

  drained(): void {
    const held = this.#held
    if (held === undefined) return
    do {
      this.#writeAll(held.urgent)
      const piece = held.bulk.take()
      if (piece === undefined) {
        this.#held = undefined
        return
      }
      this.#write(piece)
    } while (!this.transport.full)
  }

  /**
   * Sends the queued data, then closes. Incoming data is discarded. The owner destroys the stream
   * if the peer does not close it.
   */
  finish(): void {
    this.discarding = true
    this.flush()
    if (this.#held !== undefined) {
      this.#writeAll(this.#held.urgent)
      this.#writeAll(this.#held.bulk)
      this.#held = undefined
    }
    this.transport.reading = true
    this.transport.end()
  }

  /** Closes the stream immediately. `onClosed` follows as usual. */
  destroy(): void {
    this.discarding = true
    this.transport.destroy()
  }

  closed(): void {
    this.discarding = true
    this.owner.onClosed()
  }

  /** Size of the latest frame, even during `onFrame` and `onRefused`. */
  get frameBytes(): number {
    return this.#reader.end - this.#reader.start
  }

  /**
   * Stops or resumes reading: backpressure. While it is stopped, the owner gets no frames, not even
   * those that have already arrived. They are lost if the connection closes.
   */
  setReading(reading: boolean): void {
    this.#reading = reading
    if (reading) this.#readOn()
    this.transport.reading = this.#reading || this.discarding
  }

  received(chunk: Buffer): void {
    this.owner.onPiece?.(chunk.length)
    if (this.discarding) return
    if (!this.#reading) {
      this.#unread.push(chunk)
      return
    }
    this.#reader.push(chunk)
    this.#readOn()
  }

  /**
   * Like `received`, for a buffer that is overwritten after the call. The owner must not pause
   * reading on such a transport, because unread frames would remain in that buffer.
   */
  receivedLent(buffer: Buffer, sizeBytes: number): void {
    if (this.discarding) return
    this.owner.onPiece?.(sizeBytes)
    this.#reader.push(buffer, sizeBytes)
    this.#readOn(buffer)
  }

  #readOn(lent?: Buffer): void {
    while (this.#reading && !this.discarding) {
      const frame = this.#next(lent)
      if (frame !== 'none') {
        if (frame !== undefined) this.owner.onFrame(frame)
        continue
      }
      const chunk = this.#unread.shift()
      if (chunk === undefined) return
      this.#reader.push(chunk)
    }
  }

  /** Undefined for a frame that is refused. */
  #next(lent: Buffer | undefined): Frame | 'none' | undefined {
    const reader = this.#reader
    try {
      if (!reader.next()) return 'none'
      return decodeFrame(reader.buffer, reader.start, reader.end, reader.buffer === lent)
    } catch (error) {
      if (!(error instanceof RingsetError)) throw error
      if (error.code === 'BAD_FRAME' || error.code === 'FRAME_TOO_LARGE') this.failed(error)
      else this.owner.onRefused(error)
      return undefined
    }
  }

  failed(error: RingsetError): void {
    this.discarding = true
    this.owner.onGarbage(error)
  }
}
