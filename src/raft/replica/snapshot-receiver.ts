import { type Log, RingsetError } from '@ringset/base'
import { crc32 } from '@ringset/base/encoding'
import type { HardState, Membership, RaftMessage, ReplicaId, SnapshotMeta } from '../types.ts'
import { streamsPerTerm } from './snapshot-sender.ts'
import type { ReplicaStore } from './store.ts'

interface ReceiverPorts {
  readonly id: ReplicaId
  readonly store: ReplicaStore
  readonly log: Log
  hardState(): HardState
  /**
   * Whether the replica needs this snapshot. False if its log already covers the snapshot, because
   * installing it would discard later entries that the replica has acknowledged.
   */
  needed(meta: SnapshotMeta): boolean
  send(message: RaftMessage): void
  wake(): void
  onInstalled(meta: SnapshotMeta): void
  /** Returns the usable disk space in bytes, excluding the reserve. Default: unlimited. */
  readonly spareBytes?: (() => number) | undefined
}

/** The snapshot id while no snapshot is being received. */
const noSnapshot = -1

type Chunk = RaftMessage & { type: 'snapshot' }

/**
 * Receives a snapshot from the leader (`SnapshotSender`), chunk by chunk. The chunks are stored
 * beside the live rows, and one atomic write switches to them after the last chunk. A crash or a
 * cancelled transfer therefore leaves the old state intact.
 */
export class SnapshotReceiver {
  readonly #ports: ReceiverPorts
  #snapshotId = noSnapshot
  #nextChunk = 0
  #crc = 0
  #crcKnown = false
  /** The bytes of the current snapshot that this replica has received since it started. */
  #receivedBytes = 0
  /** Free disk space when the snapshot began. */
  #roomBytes = 0
  /** The free disk space required for the next snapshot, after an earlier one ran out of space. */
  #neededBytes = 0
  #waitsForRoom = false
  /** The snapshot whose chunk is being written. That chunk's response also answers queries. */
  #storing: number | undefined
  /** Whether the write that switches to the snapshot is in progress. */
  finishing = false

  constructor(ports: ReceiverPorts) {
    this.#ports = ports
  }

  onChunk(message: Chunk, commit: number): void {
    if (this.finishing) return
    if (message.meta.index <= commit) {
      this.#answer(message, message.chunk + 1, true, commit)
      return
    }
    if (this.#isOlder(message) || !this.#checkRoomOrCancel()) return
    if (message.snapshotId !== this.#snapshotId) this.#begin(message)
    if (message.chunk === this.#nextChunk) this.#store(message)
    // All chunks survived a crash, but the switch to the snapshot was lost.
    else if (message.last && message.chunk === this.#nextChunk - 1) this.#finish(message)
    else if (this.#storing !== message.snapshotId) this.#answer(message, this.#nextChunk, false, 0)
  }

  /** Deletes the log and all rows atomically, by installing the state before the first entry. */
  installEmpty(membership: Membership, done: (hardState: HardState) => void): void {
    const { store, wake } = this.#ports
    const hardState = { ...this.#ports.hardState(), commit: 0 }
    this.finishing = true
    this.#snapshotId = noSnapshot
    store.beginInstall({ index: 0, term: 0, membership }, 0)
    store.finishInstall(hardState, () => {
      this.finishing = false
      done(hardState)
      wake()
    })
  }

  /**
   * Whether a chunk belongs to an earlier snapshot. A late chunk of a cancelled snapshot must not
   * end the current one.
   */
  #isOlder({ snapshotId }: Chunk): boolean {
    const ahead = this.#snapshotId - snapshotId
    return ahead > 0 && ahead < streamsPerTerm / 2
  }

  /**
   * Checks the free disk space, and cancels the current snapshot if there is too little, because a
   * full disk would stop the process. The chunk then gets no response, and the leader retries.
   */
  #checkRoomOrCancel(): boolean {
    const { spareBytes, store, log } = this.#ports
    const neededBytes = this.#snapshotId === noSnapshot ? this.#neededBytes : 0
    if (spareBytes === undefined || spareBytes() > neededBytes) {
      this.#waitsForRoom = false
      return true
    }
    if (this.#waitsForRoom) return false
    this.#waitsForRoom = true
    // Estimate the space for the next attempt from what this attempt used. Allow for LevelDB's
    // overhead, but at most twice the received bytes: other writers may have filled the disk.
    const usedBytes = Math.max(
      this.#receivedBytes,
      Math.min(this.#roomBytes, 2 * this.#receivedBytes)
    )
    this.#neededBytes = Math.max(this.#neededBytes, Math.ceil(1.1 * usedBytes))
    this.#snapshotId = noSnapshot
    store.dropInstall()
    log.error('snapshot_has_no_room', { neededBytes: this.#neededBytes })
    return false
  }

  #begin(message: Chunk): void {
    this.#nextChunk = this.#ports.store.beginInstall(message.meta, message.snapshotId)
    this.#snapshotId = message.snapshotId
    this.#storing = undefined
    this.#receivedBytes = 0
    this.#roomBytes = this.#ports.spareBytes?.() ?? 0
    this.#crc = 0
    // After a restart the checksum of the earlier chunks is unknown. Each chunk has its own check.
    this.#crcKnown = this.#nextChunk === 0
    this.#ports.log.info('snapshot_receive_started', {
      from: message.from,
      index: message.meta.index,
      held: this.#nextChunk
    })
  }

  #store(message: Chunk): void {
    const crc = crc32(message.data, this.#crc)
    const sound = !this.#crcKnown || crc === message.crc
    try {
      if (!sound)
        throw new RingsetError('DATA_DAMAGED', 'a snapshot chunk failed checksum verification')
      this.#storing = message.snapshotId
      this.#ports.store.installChunk(message.chunk, message.data, () => this.#onStored(message))
    } catch (error) {
      this.#storing = undefined
      this.#ports.log.warn('snapshot_chunk_refused', { from: message.from, error: String(error) })
      return
    }
    this.#crc = message.crc
    this.#crcKnown = true
    this.#receivedBytes += message.data.length
    this.#nextChunk += 1
    if (message.last) this.#finish(message)
  }

  /**
   * Acknowledges a chunk once the store has accepted it, so at most one chunk is queued for disk.
   */
  #onStored(message: Chunk): void {
    if (message.snapshotId !== this.#snapshotId) return
    this.#storing = undefined
    if (message.last) return
    this.#answer(message, message.chunk + 1, false, 0)
    this.#ports.wake()
  }

  #finish(message: Chunk): void {
    this.#neededBytes = 0
    if (!this.#ports.needed(message.meta)) {
      this.#snapshotId = noSnapshot
      this.#ports.store.dropInstall()
      this.#answer(message, message.chunk + 1, true, message.meta.index)
      return
    }
    this.finishing = true
    const hardState = { ...this.#ports.hardState(), commit: message.meta.index }
    this.#ports.store.finishInstall(hardState, () => {
      this.finishing = false
      this.#snapshotId = noSnapshot
      this.#ports.log.info('snapshot_installed', { index: message.meta.index })
      this.#ports.onInstalled(message.meta)
      this.#answer(message, message.chunk + 1, true, message.meta.index)
      this.#ports.wake()
    })
  }

  #answer(message: Chunk, nextChunk: number, installed: boolean, index: number): void {
    this.#ports.send({
      type: 'snapshotAnswer',
      from: this.#ports.id,
      to: message.from,
      term: message.term,
      snapshotId: message.snapshotId,
      nextChunk,
      installed,
      index
    })
  }
}
