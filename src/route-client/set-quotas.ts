import { type ErrorCode, TokenBucket } from '@ringset/base'

/**
 * The tokens earned per successful retry. With two, a backlog's retry rate doubles every round trip
 * as long as the retries succeed.
 */
const tokensPerSuccess = 2

/**
 * Limits blind retries to a fraction of the requests. A retry is blind if it was not prompted by a
 * new leader hint or table. This prevents retry storms. A small constant refill lets a quiet client
 * retry too.
 */
class RetryBudget {
  readonly #share: number
  readonly #bucket: TokenBucket

  constructor({ retryShare, retryFloorPerSecond, retryBurst }: RetryBudgetOptions, nowMs: number) {
    this.#share = retryShare
    this.#bucket = new TokenBucket({ perSecond: retryFloorPerSecond, capacity: retryBurst }, nowMs)
  }

  sent(): void {
    this.#bucket.add(this.#share)
  }

  /**
   * Records that a request succeeded after an attempt that failed with `code`. After a refusal,
   * this shows that the set is serving again, so more retries may follow. Otherwise a burst that
   * was refused for a moment would trickle into an idle set until its deadline. Success after a
   * timeout earns nothing: the retry may have duplicated the work of a set that is merely slow.
   */
  succeededAfter(code: ErrorCode): void {
    if (code !== 'TIMEOUT') this.#bucket.add(tokensPerSuccess)
  }

  /** Takes a token for a retry. Returns false if the retry must wait. */
  take(nowMs: number): boolean {
    return this.#bucket.take(nowMs) > 0
  }
}

/** Limits on the requests to one set. */
export interface SetQuota {
  /** Requests in flight or waiting. */
  pending: number
  /** The total size of the pending messages. Tracked only if a size limit is set. */
  heldBytes: number
  readonly budget: RetryBudget
}

export interface RetryBudgetOptions {
  /** Blind retries allowed per first send, see `RetryBudget`. */
  readonly retryShare: number
  readonly retryFloorPerSecond: number
  readonly retryBurst: number
}

/**
 * Separate limits per set, so that an unavailable set cannot use up the queue space and retries
 * that requests to other sets need (I-5 in docs/architecture.md).
 */
export class SetQuotas {
  readonly #options: RetryBudgetOptions
  readonly #quotas = new Map<string, SetQuota>()

  constructor(options: RetryBudgetOptions) {
    this.#options = options
  }

  /** Returns a set's quota. Requests whose set is still unknown use the empty set id. */
  of(setId: string, nowMs: number): SetQuota {
    const known = this.#quotas.get(setId)
    if (known !== undefined) return known
    const quota = { pending: 0, heldBytes: 0, budget: new RetryBudget(this.#options, nowMs) }
    this.#quotas.set(setId, quota)
    return quota
  }
}
