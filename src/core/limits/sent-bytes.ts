import type { Budget } from './budget.ts'
import { Limiter, type LimiterEnv, type LimiterOptions } from './limiter.ts'

/**
 * Requests to handlers have an allowance of their own: the amount of `handlerWork`, and this much
 * for requests that are refused.
 */
const refusedBytesPerSecond = 2 * 1024 * 1024

/** The two settings in bytes per second, which may change in place; 0 = no limit. */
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

  /** Charges a request to a handler to the allowance. False if the caller must charge `of(uid)`. */
  takeAllowance(uid: string, costBytes: number): boolean {
    const allowance = this.#allowances.of(uid)
    if (!allowance.hasRoom) return false
    allowance.charge(costBytes)
    return true
  }
}
