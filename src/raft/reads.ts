import type { ReplicaId } from './types.ts'

/** Reads waiting for confirmation. At the limit: `NO_LEADER` or `OVERLOADED`; retried. */
const maxPendingReads = 65_536

/** The `from` of a read that this replica's own host has requested. No replica has this id. */
export const localReader: ReplicaId = 0

interface ReadBatch {
  readonly round: number
  readonly index: number
  readonly reads: readonly PendingRead[]
}

interface PendingRead {
  readonly token: number
  /** The replica that requested the read by message, or `localReader`. */
  readonly from: ReplicaId
}

/** A read that is linearizable once everything up to `index` is applied. */
export interface ConfirmedRead {
  readonly token: number
  readonly from: ReplicaId
  readonly index: number
}

/**
 * Implements ReadIndex (§6.4) in rounds. Reads that arrive together share the leader's next round
 * number, which its heartbeats carry. Answers to round r from a majority confirm all reads of
 * rounds ≤ r. The leader chooses the number and never repeats it within a term, so a late response
 * to an earlier round cannot confirm a later read.
 */
export class Reads {
  #round = 0
  #count = 0
  #arrived: PendingRead[] = []
  #batches: ReadBatch[] = []

  get round(): number {
    return this.#round
  }

  /** The number of reads that are waiting for a new round. */
  get waiting(): number {
    return this.#arrived.length
  }

  get pending(): boolean {
    return this.#batches.length > 0
  }

  /** Adds a read to the next round. @returns false if too many reads are pending. */
  add(token: number, from: ReplicaId): boolean {
    if (this.#count >= maxPendingReads) return false
    this.#count++
    this.#arrived.push({ token, from })
    return true
  }

  /**
   * Starts a round for all waiting reads. `index` is the leader's commit index, which must cover an
   * entry of its own term.
   */
  open(index: number): void {
    this.#round++
    this.#batches.push({ round: this.#round, index, reads: this.#arrived })
    this.#arrived = []
  }

  /** Confirms the reads of all rounds up to `round`, which a majority has answered. */
  confirm(round: number, to: ConfirmedRead[]): void {
    let done = 0
    while (done < this.#batches.length && this.#batches[done]!.round <= round) {
      const batch = this.#batches[done++]!
      for (const read of batch.reads) {
        to.push({ token: read.token, from: read.from, index: batch.index })
      }
      this.#count -= batch.reads.length
    }
    if (done > 0) this.#batches.splice(0, done)
  }

  /**
   * Drops all reads, because this replica has lost its leadership. The round number is kept,
   * because it must never repeat.
   */
  drop(to: number[]): void {
    for (const batch of this.#batches) {
      for (const read of batch.reads) if (read.from === localReader) to.push(read.token)
    }
    for (const read of this.#arrived) if (read.from === localReader) to.push(read.token)
    this.#batches = []
    this.#arrived = []
    this.#count = 0
  }
}
