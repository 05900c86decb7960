import type { ReplicaId } from '../types.ts'

/** A follower may stall for this many ticks (30 s) before the log is no longer kept for it. */
const stallTicksMax = 1_500

interface CatchUp {
  /** The index up to which the follower has the log. */
  index: number
  /** The leader's last index at the time when the follower installed its snapshot. */
  readonly untilIndex: number
  ticks: number
}

/**
 * Retains the log for followers that have installed a snapshot and still lack the entries appended
 * during its transmission. Without those entries the follower would need another snapshot, and then
 * another.
 */
export class CatchUps {
  readonly #match: (peer: ReplicaId) => number
  readonly #peers = new Map<ReplicaId, CatchUp>()

  /**
   * Creates an empty tracker.
   * @param match returns the index up to which a follower is known to hold the log.
   */
  constructor(match: (peer: ReplicaId) => number) {
    this.#match = match
  }

  begin(peer: ReplicaId, index: number, untilIndex: number): void {
    this.#peers.set(peer, { index, untilIndex, ticks: 0 })
  }

  /** Stops keeping the log for a follower that has caught up, or gets another snapshot. */
  end(peer: ReplicaId): void {
    this.#peers.delete(peer)
  }

  clear(): void {
    this.#peers.clear()
  }

  tick(): void {
    for (const [peer, one] of this.#peers) {
      const match = this.#match(peer)
      one.ticks = match > one.index ? 0 : one.ticks + 1
      one.index = Math.max(one.index, match)
      if (one.index >= one.untilIndex || one.ticks > stallTicksMax) this.end(peer)
    }
  }

  /**
   * The match index of the follower that is furthest behind, which still needs the entries after
   * it. Infinity if no follower is catching up.
   */
  neededFrom(): number {
    let lowest = Number.POSITIVE_INFINITY
    for (const { index } of this.#peers.values()) lowest = Math.min(lowest, index)
    return lowest
  }
}
