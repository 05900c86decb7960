import { assert } from '#base/errors.ts'
import type { ReplicaId } from './types.ts'

/** Appends under way to one follower: a ring of (last index, bytes), oldest first. */
export class Inflight {
  /** A further limit of the bytes, which follows the speed of the link. */
  windowBytes = Number.POSITIVE_INFINITY
  readonly #limitMessages: number
  readonly #limitBytes: number
  readonly #indexes: number[] = []
  readonly #sizes: number[] = []
  #start = 0
  #count = 0
  #bytes = 0

  constructor(limitMessages: number, limitBytes: number) {
    this.#limitMessages = limitMessages
    this.#limitBytes = limitBytes
  }

  get count(): number {
    return this.#count
  }

  get bytes(): number {
    return this.#bytes
  }

  /** The bytes that may still be sent. */
  get roomBytes(): number {
    return Math.min(this.#limitBytes, this.windowBytes) - this.#bytes
  }

  full(): boolean {
    return this.#count >= this.#limitMessages || this.roomBytes <= 0
  }

  /** The caller must have checked `full`: a further append would overwrite the oldest one. */
  add(lastIndex: number, sizeBytes: number): void {
    assert(!this.full(), 'an append is sent only while the window has room')
    const at = (this.#start + this.#count) % this.#limitMessages
    this.#indexes[at] = lastIndex
    this.#sizes[at] = sizeBytes
    this.#count++
    this.#bytes += sizeBytes
  }

  /** The follower has everything up to `index`. */
  freeTo(index: number): void {
    while (this.#count > 0 && this.#indexes[this.#start]! <= index) this.freeFirst()
  }

  freeFirst(): void {
    if (this.#count === 0) return
    this.#bytes -= this.#sizes[this.#start]!
    this.#start = (this.#start + 1) % this.#limitMessages
    this.#count--
  }

  clear(): void {
    this.#start = 0
    this.#count = 0
    this.#bytes = 0
  }
}

type ProgressState = 'probe' | 'replicate' | 'snapshot'

/**
 * What the leader knows about one member. `probe`: the end of its log is an estimate, and one
 * append is sent at a time. `replicate`: appends are pipelined, `next` is ahead of `match`.
 * `snapshot`: it needs a snapshot and gets no appends.
 */
export class Progress {
  readonly id: ReplicaId
  readonly inflight: Inflight
  /** Up to this index, the member's log is durable and equal to the leader's. */
  match = 0
  /**
   * The highest index that the member acknowledged in this term while its acknowledgements counted.
   * Data loss at the member does not reset it.
   */
  acknowledged = 0
  /** First index of the next append; always > match. */
  next = 1
  state: ProgressState = 'probe'
  /** Probe only: an append is sent and not answered yet. */
  probeSent = false
  /**
   * Verify with an empty append that the last append arrived, although there is nothing more to
   * send.
   */
  verify = false
  /** There was a message from the member in this term, within the check-quorum interval. */
  active = false
  /**
   * Ticks since the last message from the member, or since the term began; meaningful while
   * leading.
   */
  silentTicks = 0
  /** The last commit did not need this member. A thrifty leader sends its entries in batches. */
  spare = false
  /** The last entry that was sent before the latest heartbeat. */
  sentBeforeHeartbeat = 0
  /** Highest commit index sent to the member. */
  sentCommit = 0
  /** Highest read round that the member answered. */
  round = 0
  /** The member reported in this term that it accepts leadership. */
  willing = false
  /** The member reported in this term that files on its disk are damaged. */
  damaged = false
  /**
   * The member's log failed its checks at start. It stores what it acknowledges but counts for no
   * majority.
   */
  quarantined = false
  /**
   * The member may have lost all data. It counts again once it has this entry, which was appended
   * after the loss became known.
   */
  healIndex = 0
  /** Token to answer once the other members have committed `healIndex`; 0 = none. */
  healToken = 0

  constructor(id: ReplicaId, limitMessages: number, limitBytes: number) {
    this.id = id
    this.inflight = new Inflight(limitMessages, limitBytes)
  }

  /** Resets everything, at the start of a term. */
  reset(next: number): void {
    this.match = 0
    this.acknowledged = 0
    this.next = next
    this.state = 'probe'
    this.probeSent = false
    this.verify = false
    this.active = false
    this.silentTicks = 0
    this.spare = false
    this.sentBeforeHeartbeat = 0
    this.sentCommit = 0
    this.round = 0
    this.willing = false
    this.damaged = false
    this.quarantined = false
    this.healIndex = 0
    this.healToken = 0
    this.inflight.clear()
  }

  markActive(): void {
    this.active = true
    this.silentTicks = 0
  }

  /** One more tick without a message from the member. */
  countSilentTick(checkQuorumTicks: number): void {
    this.silentTicks++
    if (this.silentTicks >= checkQuorumTicks) this.active = false
  }

  /** The member's log is damaged: entries that it acknowledged earlier may be lost. */
  quarantine(): void {
    this.quarantined = true
    this.match = 0
    this.#enter('probe')
  }

  becomeProbe(next: number): void {
    this.next = Math.max(next, this.match + 1)
    this.#enter('probe')
  }

  becomeReplicate(): void {
    this.next = this.match + 1
    this.#enter('replicate')
  }

  becomeSnapshot(): void {
    this.#enter('snapshot')
  }

  #enter(state: ProgressState): void {
    this.state = state
    this.probeSent = false
    this.verify = false
    this.inflight.clear()
  }

  /** An append was accepted. @returns whether `match` increased. */
  accepted(index: number): boolean {
    const moved = index > this.match
    if (moved) this.match = index
    if (index >= this.next) this.next = index + 1
    return moved
  }

  /**
   * An append was rejected at `rejected`; `hint` is the last index that may match.
   * @returns false when the answer is stale: the index is known to match, or the answer does not
   * belong to the outstanding probe.
   */
  rejectedAt(rejected: number, hint: number): boolean {
    if (rejected <= this.match) return false
    if (this.state === 'replicate') {
      this.becomeProbe(this.match + 1)
      return true
    }
    if (rejected !== this.next - 1) return false
    this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1)
    this.probeSent = false
    return true
  }
}
