import { RetryBudget } from './retry-budget.ts'

/** Limits of the requests to one set. */
export interface SetQuota {
  /** Requests in flight or waiting. */
  pending: number
  /** Size of the messages among them, if there is a limit. */
  heldBytes: number
  readonly budget: RetryBudget
}

interface LaneOptions {
  readonly retryShare: number
  readonly retryFloorPerSecond: number
  readonly retryBurst: number
}

/**
 * Separate limits per set: an unavailable set uses up only its own share and its own retries (I-5).
 */
export class SetQuotas {
  readonly #options: LaneOptions
  readonly #quotas = new Map<string, SetQuota>()

  constructor(options: LaneOptions) {
    this.#options = options
  }

  /** @param setId empty for requests whose set is not known yet. */
  of(setId: string, nowMs: number): SetQuota {
    let quota = this.#quotas.get(setId)
    if (quota === undefined) {
      const { retryShare, retryFloorPerSecond, retryBurst } = this.#options
      const budget = new RetryBudget(nowMs, retryShare, retryFloorPerSecond, retryBurst)
      quota = { pending: 0, heldBytes: 0, budget }
      this.#quotas.set(setId, quota)
    }
    return quota
  }
}
