/** The time constant of the average. Background work yields within about this time. */
const averageMs = 500

/** A moving average of the requests that a leader receives for its slots. */
export class RequestRate {
  /** The requests since the last `perSecond`. Counting them must be cheap. */
  count = 0
  #rate = 0
  #atMs = 0

  perSecond(nowMs: number): number {
    const passedMs = nowMs - this.#atMs
    if (passedMs <= 0) return this.#rate
    const weight = 1 - Math.exp(-passedMs / averageMs)
    this.#rate += weight * ((1_000 * this.count) / passedMs - this.#rate)
    this.count = 0
    this.#atMs = nowMs
    return this.#rate
  }
}
