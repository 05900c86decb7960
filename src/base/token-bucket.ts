/** A token bucket's refill rate and capacity, which may change. Infinity means no limit. */
export interface Rate {
  readonly perSecond: number
  readonly capacity: number
}

/** A floating-point tolerance: after exactly `waitMs`, the token count may be just below 1. */
const roundingError = 1e-9

/** A token bucket. A token stands for an event or a byte. All times are monotonic. */
export class TokenBucket {
  /** The token count at `atMs`. Callers may subtract a cost, which can make it negative. */
  tokens: number
  atMs: number
  readonly #rate: Rate

  constructor(rate: Rate, nowMs: number, tokens = rate.capacity) {
    this.#rate = rate
    this.tokens = tokens
    this.atMs = nowMs
  }

  /** Adds the tokens for the time since the last call. */
  refill(nowMs: number): void {
    if (nowMs > this.atMs) {
      const { perSecond, capacity } = this.#rate
      this.tokens = Math.min(this.tokens + ((nowMs - this.atMs) * perSecond) / 1_000, capacity)
    }
    this.atMs = nowMs
  }

  add(tokens: number): void {
    this.tokens = Math.min(this.tokens + tokens, this.#rate.capacity)
  }

  /** Takes up to `wanted` whole tokens, and returns how many were taken. */
  take(nowMs: number, wanted = 1): number {
    this.refill(nowMs)
    const taken = Math.max(0, Math.min(wanted, Math.floor(this.tokens + roundingError)))
    this.tokens -= taken
    return taken
  }

  /** Time from `atMs` until there is a whole token. */
  get waitMs(): number {
    if (this.tokens + roundingError >= 1) return 0
    return Math.ceil(((1 - this.tokens) * 1_000) / this.#rate.perSecond)
  }
}
