import type { EndpointId } from '@ringset/protocol'

/**
 * Decides whether a new leader may serve before the witnesses have confirmed its log (see
 * fence.ts). A replica starts cold, because its disk may be an old copy. It becomes *warm* when it
 * has finished waiting for the witnesses as a leader, or has followed one leader for longer than
 * that wait can take. So an ordinary election never waits for another Raft group.
 */
export class WarmUp {
  isWarm = false
  /**
   * Whether the whole set may have just started. It ends when this replica has finished a wait as
   * the leader, or hears from a replica that is not blind. Unlike warmth, it survives a partition.
   */
  isBlind = true
  readonly #waitMs: number
  readonly #linked = new Set<EndpointId>()
  #term = 0
  #sinceMs = 0

  /** Starts cold. @param waitMs the longest time that a leader waits for its witnesses. */
  constructor(waitMs: number) {
    this.#waitMs = waitMs
  }

  /**
   * Records the term in which the replica follows a leader.
   * @param term the leader's term, or 0 if the replica is not following a leader.
   */
  follows(term: number, nowMs: number): void {
    if (term !== this.#term || this.isBlind) {
      this.#term = term
      this.#sinceMs = nowMs
    } else if (term !== 0 && nowMs - this.#sinceMs > 2 * this.#waitMs) this.isWarm = true
  }

  /**
   * Records that the link to another replica has opened or broken. Losing all links makes the
   * replica cold again, because that is the only sign that the process was restored from a memory
   * snapshot.
   */
  onPeer(peer: EndpointId, up: boolean): void {
    if (up) this.#linked.add(peer)
    else if (this.#linked.delete(peer) && this.#linked.size === 0) {
      this.isWarm = false
      this.#term = 0
    }
  }
}
