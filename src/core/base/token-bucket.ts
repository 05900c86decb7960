/** How a token bucket fills. Infinite values mean no limit. Its owner may change it. */
export interface Rate {
  readonly perSecond: number
  readonly capacity: number
}

/**
 * @param perSecond 0 = no limit.
 * @param burstMs the capacity is what is added in this time.
 */
export function rateOf(perSecond: number, burstMs: number): Rate {
  const limit = perSecond || Number.POSITIVE_INFINITY
  return { perSecond: limit, capacity: (limit * burstMs) / 1_000 }
}

/** After exactly `waitMs`, the sum of the tokens may be just below 1. */
const roundingError = 1e-9
const sweepMs = 5_000

/** A token bucket. A token stands for an event or a byte. All times are monotonic. */
export class TokenBucket {
  /** At `atMs`. Callers may subtract a cost, which can make it negative. */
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

  /** Takes up to `wanted` whole tokens, and returns their number. */
  take(nowMs: number, wanted = 1): number {
    this.refill(nowMs)
    const taken = Math.max(0, Math.min(wanted, Math.floor(this.tokens + roundingError)))
    this.tokens -= taken
    return taken
  }

  /** Time from `atMs` until there is a whole token. */
  get waitMs(): number {
    return this.tokens >= 1 ? 0 : Math.ceil(((1 - this.tokens) * 1_000) / this.#rate.perSecond)
  }
}

/** One token bucket per key, such as a uid. A key without a bucket counts as having a full one. */
export class TokenBuckets<B extends TokenBucket> {
  readonly #rate: Rate
  readonly #create: new (
    rate: Rate,
    nowMs: number
  ) => B
  readonly #keysMax: number | undefined
  /** With `keysMax`, in the order of the last use. */
  readonly #buckets = new Map<string, B>()
  #sweptAtMs = 0

  /**
   * @param keysMax above it, the key that was used longest ago is forgotten. Without it, the owner
   * must call `sweep`.
   */
  constructor(rate: Rate, create: new (rate: Rate, nowMs: number) => B, keysMax?: number) {
    this.#rate = rate
    this.#create = create
    this.#keysMax = keysMax
  }

  find(key: string): B | undefined {
    return this.#buckets.get(key)
  }

  /** The refilled bucket of the key. */
  of(key: string, nowMs: number): B {
    const known = this.#buckets.get(key)
    known?.refill(nowMs)
    if (known !== undefined && this.#keysMax === undefined) return known
    const bucket = known ?? new this.#create(this.#rate, nowMs)
    this.#buckets.delete(key)
    this.#buckets.set(key, bucket)
    if (this.#keysMax !== undefined && this.#buckets.size > this.#keysMax) {
      const [oldest] = this.#buckets.keys()
      this.#buckets.delete(oldest!)
    }
    return bucket
  }

  /**
   * Removes full buckets every few seconds.
   * @param isUnused whether a bucket has no other state.
   */
  sweep(nowMs: number, isUnused: (bucket: B) => boolean): void {
    if (nowMs - this.#sweptAtMs < sweepMs) return
    this.#sweptAtMs = nowMs
    this.#buckets.forEach((bucket, key) => {
      bucket.refill(nowMs)
      if (bucket.tokens >= this.#rate.capacity && isUnused(bucket)) this.#buckets.delete(key)
    })
  }
}
