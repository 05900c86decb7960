/** The parameters of an `AdaptiveWindow`. Sizes are in requests or bytes. */
export interface WindowRule {
  readonly first: number
  readonly min: number
  readonly max: number
  /** After slow start, the window grows by this fraction per round, and by at least 1. */
  readonly increase: number
  /** The factor by which the size is multiplied on congestion. */
  readonly decrease: number
  /**
   * After this many congested rounds at the smallest size, the window cannot be the cause, and
   * their latency becomes the baseline. Default: never.
   */
  readonly roundsToAdopt?: number
}

/** Tracks the latency without queueing, as the minimum over the last one to two periods. */
export class Baseline {
  readonly #periodMs: number
  #earlierMs = Infinity
  #recentMs = Infinity
  #periodEndMs = 0

  constructor(periodMs: number) {
    this.#periodMs = periodMs
  }

  /** The baseline latency; Infinity before the first sample. */
  get latencyMs(): number {
    return Math.min(this.#earlierMs, this.#recentMs)
  }

  add(latencyMs: number, nowMs: number): void {
    if (nowMs >= this.#periodEndMs) {
      this.#earlierMs = this.#recentMs
      this.#recentMs = latencyMs
      this.#periodEndMs = nowMs + this.#periodMs
    } else if (latencyMs < this.#recentMs) this.#recentMs = latencyMs
  }

  replace(latencyMs: number): void {
    this.#earlierMs = this.#recentMs = latencyMs
  }
}

/**
 * A limit that finds an unknown capacity by probing. As in TCP (RFC 5681), its size doubles in each
 * round until the first congestion (slow start). After that it grows slowly, and shrinks by a
 * factor on congestion. The owner defines a round and detects congestion. The owner must exclude
 * the latency of external systems, which a smaller window would not reduce.
 */
export class AdaptiveWindow {
  readonly #rule: WindowRule
  #size: number
  #isSlowStart = true
  #roundsAtMin = 0

  constructor(rule: WindowRule) {
    this.#rule = rule
    this.#size = rule.first
  }

  /** The window size, which may be fractional. */
  get size(): number {
    return this.#size
  }

  /** Discards the capacity estimate, and returns to slow start. */
  restart(): void {
    this.#size = this.#rule.first
    this.#isSlowStart = true
    this.#roundsAtMin = 0
  }

  /**
   * Records that requests were answered in time.
   * @param isUsed whether the window held any work back. The window grows only if it did, because
   *   light use says nothing about the capacity (RFC 7661).
   * @param answers the number of responses. Defaults to a whole round.
   */
  succeeded(isUsed: boolean, answers = this.#size): void {
    this.#roundsAtMin = 0
    if (!isUsed) return
    const size = this.#size
    const perRound = this.#isSlowStart ? size : Math.max(this.#rule.increase * size, 1)
    this.#size = Math.min(size + (perRound * answers) / size, this.#rule.max)
  }

  /**
   * Records a congested round. Returns true if its latency must become the new baseline.
   * @param used the amount that was in flight. Defaults to the whole window.
   */
  congested(used = this.#size, decrease = this.#rule.decrease): boolean {
    const { min, roundsToAdopt = Infinity } = this.#rule
    this.#isSlowStart = false
    this.#roundsAtMin = this.#size <= min ? this.#roundsAtMin + 1 : 0
    this.#size = Math.max(decrease * used, min)
    if (this.#roundsAtMin < roundsToAdopt) return false
    this.#roundsAtMin = 0
    return true
  }

  /** Sets the size for a reason unrelated to congestion, such as a full buffer. */
  resize(size: number): void {
    this.#size = size
  }
}
