/** Weights of a new sample in the mean and in the deviation. */
const alpha = 1 / 8
const beta = 1 / 4

/** Estimates the time until a response from measured round trips, as in RFC 6298. */
export class RoundTrip {
  /** Undefined before the first sample. */
  #meanMs: number | undefined
  #deviationMs = 0

  /** The smoothed round trip; 0 before the first sample. */
  get meanMs(): number {
    return this.#meanMs ?? 0
  }

  /**
   * Records a round-trip time. Do not sample retried requests, because the response may belong to
   * either attempt.
   */
  sample(tookMs: number): void {
    if (this.#meanMs === undefined) {
      this.#meanMs = tookMs
      this.#deviationMs = tookMs / 2
      return
    }
    this.#deviationMs += beta * (Math.abs(tookMs - this.#meanMs) - this.#deviationMs)
    this.#meanMs += alpha * (tookMs - this.#meanMs)
  }

  /**
   * The time after which a response is overdue. It is at least twice the mean, because the
   * responses of one batch have equal round trips and hide the deviation between batches.
   */
  timeoutMs(minMs: number, maxMs: number): number {
    const { meanMs } = this
    return Math.min(Math.max(meanMs + Math.max(4 * this.#deviationMs, meanMs), minMs), maxMs)
  }
}
