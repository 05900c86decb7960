import type { Budget } from './budget.ts'
import { Limiter, type LimiterEnv, type LimiterOptions } from './limiter.ts'

/**
 * Extra allowance for refused handler requests. Handler requests have a separate allowance, which
 * is the `handlerWork` amount plus this.
 */
const refusedBytesPerSecond = 2 * 1024 * 1024

/** The per-user rates in bytes per second. They may be updated in place; 0 means no limit. */
export interface SentRates {
  readonly userBytesPerSecond: number
  readonly userRequestBytesPerSecond: number
}

/**
 * Limits the bytes that each user sends. Requests to handlers use a separate allowance first, and
 * count against the `sentBytes` limit only when that is used up.
 */
export class SentBytes {
  readonly #sent: Limiter
  readonly #allowances: Limiter

  constructor(env: LimiterEnv, rates: SentRates, options: LimiterOptions = {}) {
    this.#sent = new Limiter('sentBytes', env, () => rates.userBytesPerSecond, options)
    this.#allowances = new Limiter('handlerBytes', env, () => {
      const amount = rates.userRequestBytesPerSecond
      return amount && amount + refusedBytesPerSecond
    })
  }

  of(uid: string): Budget {
    return this.#sent.of(uid)
  }

  /**
   * Charges a handler request to the separate allowance. Returns false if that is used up, in which
   * case the caller must charge `of(uid)`.
   */
  takeAllowance(uid: string, costBytes: number): boolean {
    const allowance = this.#allowances.of(uid)
    if (!allowance.hasRoom) return false
    allowance.charge(costBytes)
    return true
  }
}
