import { assert } from '@ringset/base'
import type { ReplicaId } from './types.ts'

/**
 * The appends that the leader has sent to one follower, and that the follower has not acknowledged.
 *
 * In the state `replicate` the leader does not wait for a response before it sends the next append.
 * This window limits how far it may get ahead, in messages and in bytes, so that a slow follower
 * cannot fill the memory of the leader or its link. The window is a ring of (last index, bytes),
 * oldest first.
 */
export class Inflight {
  /** A second limit on the bytes in flight. The host adjusts it to the speed of the link. */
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

  /** The bytes that may still be sent. It is negative if the last append has exceeded the limit. */
  get roomBytes(): number {
    return Math.min(this.#limitBytes, this.windowBytes) - this.#bytes
  }

  full(): boolean {
    return this.#count >= this.#limitMessages || this.roomBytes <= 0
  }

  /**
   * Records an append that ends at `lastIndex`. The caller must have checked `full`, because an
   * additional append would overwrite the oldest one in the ring, and must add appends in index
   * order, because `freeTo` stops at the first append that is not acknowledged.
   */
  add(lastIndex: number, sizeBytes: number): void {
    assert(!this.full(), 'an append is sent only while the window has room')
    const newest = (this.#start + this.#count - 1) % this.#limitMessages
    assert(
      this.#count === 0 || this.#indexes[newest]! < lastIndex,
      'appends are added in index order'
    )
    const at = (this.#start + this.#count) % this.#limitMessages
    this.#indexes[at] = lastIndex
    this.#sizes[at] = sizeBytes
    this.#count++
    this.#bytes += sizeBytes
  }

  /** Frees the appends that end at or before `index`, which the follower has acknowledged. */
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
 * What the leader knows about the log of one member, and how it sends entries to it. The leader
 * keeps a `Progress` for each voter and learner, including itself. `state` is one of three:
 *
 * - `probe`: the leader does not know where the member's log stops matching its own. It sends one
 *   append, and waits. A rejection lowers `next`; an acceptance leads to `replicate`. Each term
 *   begins in this state.
 * - `replicate`: the logs match up to `match`. The leader sends new entries without waiting, within
 *   the window `inflight`. A rejection or a broken link leads back to `probe`.
 * - `snapshot`: the member needs entries that the leader has compacted. It gets a snapshot and no
 *   appends. When the transfer ends, the state returns to `probe`.
 *
 * For example, with match = 7 and next = 12 in `replicate`, the entries up to 7 are on the member's
 * disk, 8 to 11 are in flight, and 12 is the next one to send.
 */
export class Progress {
  readonly id: ReplicaId
  readonly inflight: Inflight
  /**
   * Up to this index, the member's log is durable and equal to the leader's. The commit index is
   * the highest `match` that a majority has reached. Within a term it only increases, unless the
   * member reports that it has lost data.
   */
  match = 0
  /**
   * The highest index that the member acknowledged in this term while its acknowledgements counted.
   * Unlike `match`, it survives a loss of data at the member, so that `Vouching` can detect that
   * loss.
   */
  acknowledged = 0
  /**
   * The first index of the next append; always above `match`.
   *
   * In `replicate`, the entries between `match` and `next` are in flight: `next` advances when an
   * append is sent, not when it is answered. In `probe` it is a guess, and the entry before it is
   * the one that the member checks. In `snapshot` it is not used, and is set again afterwards.
   */
  next = 1
  state: ProgressState = 'probe'
  /**
   * In the `probe` state, whether an append is awaiting its response. The leader sends no further
   * entries until then.
   */
  probeSent = false
  /**
   * Whether the leader must send the member an append, even one without entries. The leader sets
   * this on a heartbeat response if the member lacks entries that were sent. If those entries were
   * lost, the member rejects the new append, and the leader sends them again.
   */
  verify = false
  /** Whether the member has been heard from in this term, within the check-quorum interval. */
  active = false
  /**
   * The number of ticks since the last message from the member, or since the term began. Only a
   * leader counts them.
   */
  silentTicks = 0
  /**
   * Whether the last commit was reached without this member. A thrifty leader then saves packets by
   * sending its entries in one batch with the next heartbeat.
   */
  spare = false
  /**
   * The last entry that was sent before the latest heartbeat. If the response to that heartbeat
   * arrives while `match` is lower, an append may have been lost.
   */
  sentBeforeHeartbeat = 0
  /**
   * The highest commit index sent to the member. Announcing a newer one may take an empty append.
   */
  sentCommit = 0
  /** The highest round of linearizable reads that the member has answered: see `Reads`. */
  round = 0
  /** Whether the member has reported in this term that it is willing to lead. */
  willing = false
  /** Whether the member has reported damaged files in this term. */
  damaged = false
  /**
   * Whether the member's log failed its checks at startup. The member stores what it acknowledges,
   * but does not count toward a quorum until it has caught up: see quarantine.ts.
   */
  quarantined = false
  /**
   * If the member may have lost all its data, the index that it must reach to count toward a quorum
   * again. That entry was appended after the loss became known.
   */
  healIndex = 0
  /**
   * The token of the member's pending heal request, or 0. The leader responds once the other
   * members have committed `healIndex`.
   */
  healToken = 0

  constructor(id: ReplicaId, limitMessages: number, limitBytes: number) {
    this.id = id
    this.inflight = new Inflight(limitMessages, limitBytes)
  }

  /**
   * Forgets all that is known about the member, at the start of a term.
   * @param next the initial guess for `next`, which is the index after the leader's last entry.
   */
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

  /** Counts a tick without a message from the member. */
  countSilentTick(checkQuorumTicks: number): void {
    this.silentTicks++
    if (this.silentTicks >= checkQuorumTicks) this.active = false
  }

  /**
   * Excludes the member from quorums, because its log is damaged: entries that it has acknowledged
   * may be lost.
   */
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

  /**
   * Records that the member has accepted an append that ends at `index`. Responses may arrive late
   * or twice, so a lower index changes nothing.
   * @returns whether `match` has increased, so that the commit index may advance.
   */
  accepted(index: number): boolean {
    const moved = index > this.match
    if (moved) this.match = index
    if (index >= this.next) this.next = index + 1
    return moved
  }

  /**
   * Records that the member has rejected an append, because its log has no matching entry at
   * `rejected`. The next append begins earlier.
   * @param hint the last index that may match. It lets the leader skip a whole run of conflicting
   * entries.
   * @returns false if the response is stale: the index is known to match, or the response does not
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
