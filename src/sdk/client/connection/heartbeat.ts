const startMs = 30_000
const growth = 1.5
const shrink = 0.8
/** At least two ticks fit into the time after which a gateway closes an idle connection. */
const rareMs = 90_000

/**
 * Adaptive heartbeat interval: it grows while connections survive it, and settles below the last
 * good value after a failure. Middleboxes drop idle connections after a timeout that they do not
 * announce.
 */
export class Heartbeat {
  #minMs = startMs
  #maxMs = startMs
  #intervalMs = startMs
  #goodMs = 0
  /** A failed interval is not tried again. */
  #ceilingMs = Number.POSITIVE_INFINITY

  /** Set while timers run only once a minute, as in hidden tabs of browsers. */
  ticksRarely = false

  get intervalMs(): number {
    const wantedMs = this.ticksRarely ? Math.max(this.#intervalMs, rareMs) : this.#intervalMs
    return Math.round(Math.min(Math.max(wantedMs, this.#minMs), this.#maxMs))
  }

  /** Sets the limits of the server. */
  bounds(minMs: number, maxMs: number): void {
    this.#minMs = Math.max(minMs, 1)
    this.#maxMs = Math.max(maxMs, this.#minMs)
  }

  /** A heartbeat after a whole idle interval got a response. */
  survived(): void {
    this.#goodMs = this.intervalMs
    this.#intervalMs = Math.min(this.intervalMs * growth, this.#ceilingMs)
  }

  /** A heartbeat got no response. */
  failed(): void {
    this.#ceilingMs = Math.max(this.#minMs, this.intervalMs * shrink)
    this.#intervalMs = Math.min(this.#goodMs || this.intervalMs, this.#ceilingMs)
  }
}
