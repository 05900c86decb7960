/**
 * Token bucket with `perSecond` tokens per second. It starts with one token and holds at most those
 * of one second, so that a pause is not followed by a burst.
 */
export class TokenBucket {
  readonly #perSecond: number
  #free = 1
  #atMs: number

  /**
   * @param perSecond undefined: no limit.
   * @param nowMs monotonic, as for `pass`.
   */
  constructor(perSecond: number | undefined, nowMs: number) {
    this.#perSecond = perSecond ?? Number.POSITIVE_INFINITY
    this.#atMs = nowMs
  }

  /**
   * Takes up to `wanted` tokens.
   * @returns the number of operations that may start now.
   */
  pass(wanted: number, nowMs: number): number {
    if (this.#perSecond === Number.POSITIVE_INFINITY) return wanted
    const grown = this.#free + ((nowMs - this.#atMs) / 1_000) * this.#perSecond
    this.#free = Math.min(grown, Math.max(1, this.#perSecond))
    this.#atMs = nowMs
    const passing = Math.min(wanted, Math.floor(this.#free))
    this.#free -= passing
    return passing
  }
}
