import type { EndpointId } from '#protocol/endpoint.ts'

/**
 * Tells whether a replica knows that its set was checked since it could last have gone back in
 * time. Only then may it serve as a leader before the witnesses have answered, so an ordinary
 * election never waits for another group.
 */
export class WarmUp {
  isWarm = false
  readonly #waitMs: number
  readonly #linked = new Set<EndpointId>()
  #term = 0
  #sinceMs = 0

  /** Begins as not warm. @param waitMs a leader has ended its check after this time. */
  constructor(waitMs: number) {
    this.#waitMs = waitMs
  }

  /** Notes the term in which the replica follows a leader. @param term 0 if it follows none. */
  follows(term: number, nowMs: number): void {
    if (term !== this.#term) {
      this.#term = term
      this.#sinceMs = nowMs
    } else if (term !== 0 && nowMs - this.#sinceMs > 2 * this.#waitMs) this.isWarm = true
  }

  /**
   * The link to another replica of the set has opened or broken. A process that is resumed from a
   * snapshot of its memory notices only that all its links break.
   */
  onPeer(peer: EndpointId, up: boolean): void {
    if (up) this.#linked.add(peer)
    else if (this.#linked.delete(peer) && this.#linked.size === 0) {
      this.isWarm = false
      this.#term = 0
    }
  }
}
