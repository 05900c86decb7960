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

import { RingsetError } from '@ringset/base'
import { Queue } from '@ringset/base/collections'
import { ByteWriter } from '@ringset/base/encoding'
import {
  decodeFrame,
  encodeFrame,
  type Frame,
  FrameReader,
  isUrgent,
  mayWait,
  type Packet
} from '@ringset/protocol/packets'
import type { TableView } from '@ringset/routing-table'
import { type FrameQueue, HeldFrames, pieceBytes, type WriterPool } from './frame-queue.ts'
import type { Transport, TransportOwner } from './transports/transport.ts'

/** The sender's routing table stamp, included in each frame. */
export type FrameStamp = Pick<TableView, 'clusterTag' | 'epoch'>

/** The size of the largest writer that is kept for reuse. */
const keptWriterBytes = 2 * pieceBytes
const keptWriters = 256
/**
 * Pre-encoded frames of at least this size are written directly, which is cheaper than copying them
 * for each receiver.
 */
const sharedBytes = 2 * 1024

/** Calls a function at the end of the current event loop turn. */
export type TurnEnd = (run: () => void) => void

/**
 * Collects the streams with data to write, and writes each of them once per event-loop turn.
 * Writers are shared: an idle stream has none.
 */
export class WriteTurn implements WriterPool {
  readonly #due = new Queue<PacketStream>()
  readonly #early = new Queue<() => void>()
  #isScheduled = false
  readonly #schedule: TurnEnd
  readonly #spare: ByteWriter[] = []
  readonly #run = (): void => {
    this.#runEarly()
    this.#isScheduled = false
    this.flush()
  }

  constructor(schedule: TurnEnd) {
    this.#schedule = schedule
  }

  add(stream: PacketStream): void {
    this.#due.push(stream)
    this.#scheduleRun()
  }

  /** Calls `send` at the end of the turn, in time for its frames to be written with the others. */
  beforeWrite(send: () => void): void {
    this.#early.push(send)
    this.#scheduleRun()
  }

  #scheduleRun(): void {
    if (!this.#isScheduled) this.#schedule(this.#run)
    this.#isScheduled = true
  }

  #runEarly(): void {
    while (this.#early.size > 0) this.#early.shift()!()
  }

  /** Writes the collected data now instead of at the end of the turn. */
  flush(): void {
    this.#runEarly()
    for (let left = this.#due.size; left > 0; left--) this.#due.shift()?.flush()
  }

  /** @param busy if true, a lot of data is expected, so a large buffer is preferred. */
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
 * Handles the events of a stream. `onFrame` must not throw: an exception indicates a bug and is not
 * caught.
 */
export interface StreamOwner {
  onFrame(frame: Frame): void
  /** Called when data arrives, even if it is discarded. Size 0 means a transport control frame. */
  onPiece?(sizeBytes: number): void
  /** Called with UNKNOWN_KIND or BAD_PACKET, and the packet's ids as facts. Reading continues. */
  onRefused(error: RingsetError): void
  /** Called with BAD_FRAME or FRAME_TOO_LARGE. Reading stops; the owner must close the stream. */
  onGarbage(error: RingsetError): void
  /** Called once, when the connection has closed. */
  onClosed(): void
}

/**
 * Sends and receives frames over a transport. When `discarding` is set, incoming data is dropped.
 *
 * While the transport accepts data, frames are sent in the order of `send`. Otherwise they wait in
 * two queues. Each time the transport is empty, it receives all urgent frames and then one chunk of
 * bulk frames. Urgent frames therefore wait only for data that is already in the transport, and
 * bulk frames still make progress.
 */
export class PacketStream implements TransportOwner {
  transport: Transport
  readonly owner: StreamOwner
  discarding = false
  #reading = true
  /** Data that arrived while reading was paused. It follows the data in `#reader`. */
  #unread: Buffer[] = []
  readonly #turn: WriteTurn
  readonly #reader: FrameReader
  #writer: ByteWriter | undefined
  /** Whether `#writer` is scheduled to be flushed at the end of this event loop turn. */
  #isDue = false
  #held: HeldFrames | undefined
  /** If true, the owner calls `flush` regularly, so `mayWait` packets do not schedule a write. */
  isFlushedRegularly = false
  /** The bytes of all frames that `send` has queued. */
  sentBytes = 0

  /** @param limitBytes the maximum incoming frame size until `authenticated` is called. */
  constructor(transport: Transport, owner: StreamOwner, turn: WriteTurn, limitBytes: number) {
    this.transport = transport
    this.owner = owner
    this.#turn = turn
    this.#reader = new FrameReader(limitBytes)
    transport.owner = this
  }

  /**
   * Marks the peer as authenticated.
   * @param limitBytes the new maximum size of incoming frames.
   */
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

  /** The total size of the queued urgent frames. */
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
   * Queues complete, pre-encoded frames. The buffer must not be modified afterwards. Returns false
   * when the transport is closed.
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

  /** Closes the stream immediately. `onClosed` is still called afterwards. */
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
   * Pauses or resumes reading, to apply backpressure. While paused, the owner gets no frames, not
   * even those that have already arrived. They are lost if the connection closes.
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

  /** Returns the next frame, `none` if there is none, or undefined if the frame was refused. */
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
