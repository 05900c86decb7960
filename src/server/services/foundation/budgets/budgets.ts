import { setTimeout as pause } from 'node:timers/promises'
import { RingsetError } from '@ringset/core/base/errors.ts'
import { type Clock, type Metrics, noMetrics } from '@ringset/core/base/ports.ts'
import { type Rate, rateOf, TokenBucket } from '@ringset/core/base/token-bucket.ts'
import { Account, type AccountLimits } from './account.ts'
import { CallWork, overdrawn, waitMaxMs } from './call-work.ts'

/** The first bytes of a request are part of the price of a call. */
const freeInputBytes = 1024

/** The limits of a user or a bot at one node, apart from the rates of the configuration. */
export const userLimits = {
  turnBytes: 32 * 1024,
  readers: 4,
  heldBytes: 4 * 1024 * 1024,
  /** Received bytes may exceed their budget by this, so that the largest request succeeds. */
  overdraftBytes: 1024 * 1024,
  /** Further refusals are delayed, so that a client which ignores them causes little work. */
  refusalsPerSecond: 20,
  refusalPauseMaxMs: 5_000
} as const

/** A key has no budget of work, only a rate of calls. */
export const keyLimits: AccountLimits = {
  work: rateOf(0, 1),
  turnBytes: 1024 * 1024,
  readers: 256,
  heldBytes: 64 * 1024 * 1024
}

/** The capacity of a token bucket is the amount that is added in this time. */
const burstMs = 2_000
const refusalRate = rateOf(userLimits.refusalsPerSecond, 5_000)
/** Limit of the accounts; the one that was used longest ago is forgotten. */
const accountsMax = 20_000

/** The fields of `limits` in the configuration. They change in place. */
export interface BudgetRates {
  readonly readBytesPerSecondPerUser: number
  readonly sendBytesPerSecondPerUser: number
}

/** Gets the size of a request so far, before it is parsed. Throws to refuse the request. */
export type InputMeter = (totalBytes: number) => void

/** The account of a user, with the budgets that keys do not have. */
export class UserAccount extends Account {
  readonly #clock: Clock
  readonly #input: TokenBucket
  readonly #refusals: TokenBucket

  constructor(limits: AccountLimits, input: Rate, clock: Clock) {
    super(limits, clock)
    this.#clock = clock
    this.#input = new TokenBucket(input, clock.nowMs())
    this.#refusals = new TokenBucket(refusalRate, clock.nowMs())
  }

  /** Begins a call of a client. Throws RATE_LIMITED. */
  admit(): CallWork {
    if (this.debtMs > waitMaxMs) throw overdrawn(this)
    return new CallWork(this, true)
  }

  /**
   * Charges the bytes of one request as they arrive. The function throws RATE_LIMITED for a large
   * request while earlier ones are not paid, and beyond the overdraft. It then returns the charge,
   * so that one of several large requests succeeds. A small request is never refused.
   */
  meterInput(): InputMeter {
    const input = this.#input
    input.refill(this.#clock.nowMs())
    const isInDebt = input.tokens < 0
    let chargedBytes = 0
    return totalBytes => {
      const dueBytes = totalBytes - freeInputBytes
      if (dueBytes <= 0) return
      if (isInDebt) throw this.#sentTooMuch()
      input.tokens -= dueBytes - chargedBytes
      chargedBytes = dueBytes
      if (input.tokens >= -userLimits.overdraftBytes) return
      input.tokens += chargedBytes
      throw this.#sentTooMuch()
    }
  }

  /** Call it before a refusal for a limit is sent. */
  async delayRefusal(): Promise<void> {
    const refusals = this.#refusals
    if (refusals.take(this.#clock.nowMs()) > 0) return
    const { waitMs } = refusals
    if (waitMs < userLimits.refusalPauseMaxMs) refusals.tokens--
    await pause(Math.min(waitMs, userLimits.refusalPauseMaxMs), undefined, { ref: false })
  }

  /** Runs the check of a limit, and delays its refusal. */
  async limited<T>(check: () => T): Promise<T> {
    try {
      return check()
    } catch (error) {
      await this.delayRefusal()
      throw error
    }
  }

  #sentTooMuch(): RingsetError {
    const retryAfterMs = Math.max(this.#input.waitMs, 1_000)
    return new RingsetError('RATE_LIMITED', 'the user has sent too many bytes', { retryAfterMs })
  }
}

/** The accounts of users at one node. The server API, the entry points and MQTT share them. */
export class Budgets {
  readonly #limits: AccountLimits
  readonly #input: Rate
  readonly #clock: Clock
  /** In the order of their last use. */
  readonly #accounts = new Map<string, UserAccount>()

  constructor(rates: BudgetRates, clock: Clock, metrics: Metrics = noMetrics) {
    const work = liveRate(() => rates.readBytesPerSecondPerUser)
    this.#limits = { ...userLimits, work, metrics }
    this.#input = liveRate(() => rates.sendBytesPerSecondPerUser)
    this.#clock = clock
  }

  of(uid: string): UserAccount {
    const accounts = this.#accounts
    const account = accounts.get(uid) ?? new UserAccount(this.#limits, this.#input, this.#clock)
    accounts.delete(uid)
    accounts.set(uid, account)
    if (accounts.size > accountsMax) accounts.delete(accounts.keys().next().value!)
    return account
  }

  /** Undefined for a user who has caused no work recently. */
  find(uid: string): UserAccount | undefined {
    return this.#accounts.get(uid)
  }

  /** Runs work for a connected user. It waits for the budget, and is never refused. */
  run<T>(uid: string, task: (work: CallWork) => Promise<T>): Promise<T> {
    const work = new CallWork(this.of(uid), false)
    return work.run(() => task(work)).finally(() => work.release())
  }
}

function liveRate(perSecond: () => number): Rate {
  return {
    get perSecond() {
      return rateOf(perSecond(), burstMs).perSecond
    },
    get capacity() {
      return rateOf(perSecond(), burstMs).capacity
    }
  }
}
