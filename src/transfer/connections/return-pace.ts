/** The period over which the sign-in rate is measured. It is longer than any sign-in burst. */
const periodMs = 20_000
/**
 * The fraction of the measured rate that reconnecting devices may use. The rest is reserved for
 * connected users.
 */
const usedShare = 0.7
/** The sign-in queue absorbs any burst that it can admit within this time. */
const absorbedMs = 1_000

/**
 * Computes the window over which idle devices reconnect after their gateway fails (ADR 310). The
 * sign-in queue cannot throttle the work that precedes it: accepting a connection, its handshake
 * and token validation. The window therefore spreads their arrival to match the rate at which they
 * can be admitted.
 */
export class ReturnPace {
  #perSecond: number
  #periodEndMs = 0
  #admitted = 0

  /**
   * Begins with an estimated rate.
   * @param perSecond the estimated number of sign-ins per second that this gateway can handle.
   */
  constructor(perSecond: number) {
    this.#perSecond = perSecond
  }

  /** Counts a sign-in. The estimate is raised if the gateway has sustained a higher rate. */
  admitted(nowMs: number): void {
    if (nowMs >= this.#periodEndMs) {
      this.#periodEndMs = nowMs + periodMs
      this.#admitted = 0
    }
    this.#perSecond = Math.max(this.#perSecond, (usedShare * 1_000 * ++this.#admitted) / periodMs)
  }

  spreadMs(connections: number): number {
    return Math.floor(Math.max((1_000 * connections) / this.#perSecond - absorbedMs, 0))
  }
}
