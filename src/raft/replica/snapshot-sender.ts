import type { Log } from '@ringset/base'
import { crc32 } from '@ringset/base/encoding'
import type { RaftMessage, ReplicaId } from '../types.ts'
import { CatchUps } from './catch-up.ts'
import type { ReplicaStore, SnapshotSource } from './store.ts'

interface SenderPorts {
  readonly id: ReplicaId
  readonly store: ReplicaStore
  readonly log: Log
  chunkBytes(peer: ReplicaId): number
  term(): number
  /** False while this replica's rows must not spread. Streams then fail, and are tried again. */
  maySend(): boolean
  /** Calls `read` when a snapshot can be opened (see `HeldRows.whenStored`). */
  whenStored(read: () => void): void
  /** The index up to which a follower is known to have the log. */
  match(peer: ReplicaId): number
  send(message: RaftMessage): void
  wake(): void
  onEnd(peer: ReplicaId, ok: boolean, index: number): void
}

/**
 * Size of a snapshot chunk. At the limit: the rest follows in the next chunk; on a slow link it is
 * smaller.
 */
export const defaultChunkBytes = 128 * 1024
/** The number of stream ids per term. The counter wraps around at this value. */
export const streamsPerTerm = 0x10_0000
/** Ticks without a response before the sender asks which chunk the follower needs. */
const queryTicks = 30
/**
 * Ticks without a response before the stream is cancelled. The sender waits longer once the
 * follower has stored a chunk, because a new stream would repeat work.
 */
const giveUpTicks = { first: 500, later: 3_000 }
/**
 * How many responses may request the current or an earlier chunk before the sender cancels the
 * stream. Delayed responses are indistinguishable from such requests.
 */
const doubtsMax = 6
const noData = Buffer.alloc(0)

interface Stream {
  readonly source: SnapshotSource
  readonly snapshotId: number
  chunk: number
  crc: number
  /** The size of all chunks so far. */
  sizeBytes: number
  /** The current chunk, kept until it is acknowledged; undefined while the source reads. */
  data: Buffer | undefined
  last: boolean
  /** How many responses have asked for the current chunk or an earlier one. */
  doubts: number
  /** Whether a query has been sent since the current chunk was last transmitted. */
  isQueried: boolean
  ticksSinceSend: number
  ticksSinceAnswer: number
}

/**
 * Streams snapshots to followers that are behind the start of the log. Each follower gets one chunk
 * at a time, and can resume by chunk number.
 *
 * A chunk without a response may still be on its way, so a timeout never retransmits it. The sender
 * queries the follower instead, with an empty chunk whose number the follower cannot accept. The
 * query travels behind the chunk, so a follower that still asks for the chunk has not received it.
 */
export class SnapshotSender {
  readonly #ports: SenderPorts
  readonly #streams = new Map<ReplicaId, Stream>()
  /** Followers whose snapshot is not open yet. */
  readonly #wanted = new Set<ReplicaId>()
  readonly #catchUps: CatchUps
  #lastId = 0

  constructor(ports: SenderPorts) {
    this.#ports = ports
    this.#catchUps = new CatchUps(ports.match)
  }

  /**
   * The lowest log index needed by followers that are receiving or have just installed a snapshot.
   * Infinity if there are none.
   */
  logNeededFrom(): number {
    let lowest = this.#catchUps.neededFrom()
    for (const { source } of this.#streams.values()) lowest = Math.min(lowest, source.meta.index)
    return lowest
  }

  start(peer: ReplicaId): void {
    if (this.#streams.has(peer)) return
    if (!this.#ports.maySend()) {
      this.#ports.onEnd(peer, false, 0)
      return
    }
    this.#wanted.add(peer)
    this.#ports.whenStored(() => {
      if (this.#wanted.delete(peer)) this.#open(peer)
    })
  }

  #open(peer: ReplicaId): void {
    const source = this.#ports.store.openSnapshot()
    // The id of a stream is unique per leader and term, because a follower must never combine
    // chunks of two frozen views.
    this.#lastId = (this.#lastId + 1) % streamsPerTerm
    const snapshotId = this.#ports.term() * streamsPerTerm + this.#lastId
    const stream: Stream = {
      source,
      snapshotId,
      chunk: -1,
      crc: 0,
      sizeBytes: 0,
      data: undefined,
      last: false,
      doubts: 0,
      isQueried: false,
      ticksSinceSend: 0,
      ticksSinceAnswer: 0
    }
    this.#streams.set(peer, stream)
    this.#catchUps.end(peer)
    this.#ports.log.info('snapshot_send_started', { peer, index: source.meta.index })
    this.#next(peer, stream)
  }

  #next(peer: ReplicaId, stream: Stream): void {
    stream.data = undefined
    stream.source.next(this.#ports.chunkBytes(peer), ({ data, last }) => {
      if (this.#streams.get(peer) !== stream) return
      if (!this.#ports.maySend()) return this.#end(peer, stream, false, 0)
      stream.chunk += 1
      stream.crc = crc32(data, stream.crc)
      stream.sizeBytes += data.length
      stream.data = data
      stream.last = last
      stream.doubts = 0
      this.#sendChunk(peer, stream)
      this.#ports.wake()
    })
  }

  #sendChunk(peer: ReplicaId, stream: Stream): void {
    stream.isQueried = false
    this.#send(peer, stream, { chunk: stream.chunk, last: stream.last, data: stream.data! })
  }

  #query(peer: ReplicaId, stream: Stream): void {
    stream.isQueried = true
    this.#send(peer, stream, { chunk: stream.chunk + 2, last: false, data: noData })
  }

  #send(
    peer: ReplicaId,
    stream: Stream,
    content: { chunk: number; last: boolean; data: Buffer }
  ): void {
    stream.ticksSinceSend = 0
    this.#ports.send({
      type: 'snapshot',
      from: this.#ports.id,
      to: peer,
      term: this.#ports.term(),
      meta: stream.source.meta,
      snapshotId: stream.snapshotId,
      crc: stream.crc,
      ...content
    })
  }

  onAnswer(message: RaftMessage & { type: 'snapshotAnswer' }): void {
    const stream = this.#streams.get(message.from)
    if (stream === undefined || stream.snapshotId !== message.snapshotId) return
    stream.ticksSinceAnswer = 0
    if (message.installed) this.#end(message.from, stream, true, message.index)
    else if (stream.data === undefined) return
    else if (message.nextChunk === stream.chunk + 1 && !stream.last)
      this.#next(message.from, stream)
    else if (message.nextChunk >= stream.chunk && !stream.isQueried) return
    else if (stream.doubts++ === doubtsMax) {
      // Restart with a new view. The follower has rejected the chunk or lost earlier chunks, and a
      // frozen view cannot read a chunk twice.
      this.#end(message.from, stream, false, 0)
    } else if (message.nextChunk >= stream.chunk) {
      // A follower that has all chunks, but crashed before it switched, needs the last one again.
      this.#sendChunk(message.from, stream)
    } else {
      // This may be a late response to an earlier chunk, so query before retransmitting.
      this.#query(message.from, stream)
    }
  }

  tick(): void {
    this.#catchUps.tick()
    for (const [peer, stream] of this.#streams) {
      stream.ticksSinceSend += 1
      stream.ticksSinceAnswer += 1
      const limitTicks = stream.chunk > 0 ? giveUpTicks.later : giveUpTicks.first
      if (stream.ticksSinceAnswer > limitTicks) this.#end(peer, stream, false, 0)
      else if (stream.data !== undefined && stream.ticksSinceSend >= queryTicks) {
        this.#query(peer, stream)
      }
    }
  }

  stopAll(): void {
    for (const [, stream] of this.#streams) stream.source.close()
    this.#streams.clear()
    this.#wanted.clear()
    this.#catchUps.clear()
  }

  #end(peer: ReplicaId, stream: Stream, ok: boolean, index: number): void {
    stream.source.close()
    this.#streams.delete(peer)
    if (ok) this.#catchUps.begin(peer, stream.source.meta.index, this.#ports.store.lastIndex())
    const { chunk, sizeBytes } = stream
    this.#ports.log.info('snapshot_send_ended', { peer, ok, index, chunks: chunk + 1, sizeBytes })
    this.#ports.onEnd(peer, ok, index)
    this.#ports.wake()
  }
}
