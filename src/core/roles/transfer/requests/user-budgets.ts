import { restMs } from '#base/collections/tick-list.ts'
import { type Rate, rateOf, TokenBucket, TokenBuckets } from '#base/token-bucket.ts'
import { prices } from '#protocol/work/work.ts'

/** The capacity of a token bucket is the amount that is added in this time. */
const burstMs = 2_000
/** Work that would wait longer is refused. */
const waitMaxMs = 2_000
/**
 * Cost of the work of one user that starts without a pause, and the time until more may start. A
 * burst would occupy the event loop of each process on its way.
 */
const sliceBytes = 256 * 1024
const sliceMs = 20
/** Weight of the latest piece of work in the moving average. */
const smoothing = 1 / 4

export interface BudgetOptions<T> {
  /** 0 = no limit. */
  readonly bytesPerSecond: number
  /** Maximum number of simultaneous pieces of work of one user; the others wait. */
  readonly atOnce: number
  /** False when the work is no longer needed; otherwise `finished` must follow. */
  start(work: T): boolean
}

interface Waiting<T> {
  readonly work: T
  readonly costBytes: number
}

/** The remaining budget of one user, and the work that waits for more. */
class Budget<T> extends TokenBucket {
  active = 0
  waiting: Waiting<T>[] = []
  waitingBytes = 0
  meanBytes = prices.request
  /** Start of the present slice, and the cost of the work in it. */
  sliceAtMs = 0
  sliceUsedBytes = 0
  /** Refused work was asked to retry before this time. */
  promisedMs = 0
  starting = false
}

/**
 * Limits the work of each user over all connections of the gateway with a token bucket per user, in
 * bytes. The last piece of work may overdraw it. Further work waits in order for up to two seconds;
 * work that would wait longer is refused.
 */
export class UserBudgets<T> {
  readonly #options: BudgetOptions<T>
  readonly #rate: Rate
  readonly #budgets: TokenBuckets<Budget<T>>
  /** Users with waiting work. */
  readonly #delayed = new Set<Budget<T>>()

  #sweepAtMs = 0

  constructor(options: BudgetOptions<T>) {
    this.#options = options
    this.#rate = rateOf(options.bytesPerSecond, burstMs)
    this.#budgets = new TokenBuckets(this.#rate, Budget<T>)
  }

  /** Expected cost of a piece of work whose cost is known only afterwards. */
  expectedBytes(uid: string): number {
    return this.#budgets.find(uid)?.meanBytes ?? prices.request
  }

  /** 0, or the number of milliseconds until there is room for work of this cost. */
  retryAfterMs(uid: string, costBytes: number, nowMs: number): number {
    const { bytesPerSecond } = this.#options
    if (bytesPerSecond === 0) return 0
    const budget = this.#budgets.of(uid, nowMs)
    const waitMs = ((budget.waitingBytes - budget.tokens) * 1_000) / bytesPerSecond
    if (waitMs <= waitMaxMs) return 0
    // Each refused piece gets its own retry time: if all retried together, most would be refused
    // again.
    const atMs = Math.max(budget.promisedMs, nowMs + waitMs - waitMaxMs)
    budget.promisedMs = atMs + (costBytes * 1_000) / bytesPerSecond
    return Math.ceil(atMs - nowMs)
  }

  /**
   * Starts the work now, or when its turn comes.
   *
   * @param first before all waiting work
   */
  run(uid: string, work: T, costBytes: number, nowMs: number, first = false): void {
    const budget = this.#budgets.of(uid, nowMs)
    if (first) budget.waiting.unshift({ work, costBytes })
    else budget.waiting.push({ work, costBytes })
    budget.waitingBytes += costBytes
    this.#startDue(budget)
  }

  /** Work has ended. Its expected cost was `expectedBytes`, the real one is `costBytes`. */
  finished(uid: string, expectedBytes: number, costBytes: number, nowMs: number): void {
    const budget = this.#budgets.of(uid, nowMs)
    budget.active--
    budget.tokens += expectedBytes - costBytes
    budget.sliceUsedBytes += costBytes - expectedBytes
    budget.meanBytes += smoothing * (costBytes - budget.meanBytes)
    this.#startDue(budget)
  }

  /** Removes all waiting work. */
  withdraw(uid: string): readonly T[] {
    const budget = this.#budgets.find(uid)
    if (budget === undefined) return []
    const { waiting } = budget
    budget.waiting = []
    budget.waitingBytes = 0
    this.#delayed.delete(budget)
    return waiting.map(({ work }) => work)
  }

  /** Starts work that waited for the budget of its user. */
  tick(nowMs: number): number {
    if (this.#delayed.size > 0) {
      for (const budget of this.#delayed) {
        budget.refill(nowMs)
        this.#startDue(budget)
      }
    }
    if (nowMs >= this.#sweepAtMs) {
      this.#sweepAtMs = nowMs + restMs
      Object.assign(this.#rate, rateOf(this.#options.bytesPerSecond, burstMs))
      this.#budgets.sweep(nowMs, ({ active, waiting }) => active === 0 && waiting.length === 0)
    }
    return 0
  }

  #startDue(budget: Budget<T>): void {
    // Work may end before `start` returns.
    if (budget.starting) return
    budget.starting = true
    const { atOnce, start } = this.#options
    while (budget.active < atOnce && this.#mayStart(budget)) {
      const next = budget.waiting.shift()
      if (next === undefined) break
      budget.waitingBytes -= next.costBytes
      budget.active++
      budget.tokens -= next.costBytes
      budget.sliceUsedBytes += next.costBytes
      if (start(next.work)) continue
      budget.active--
      budget.tokens += next.costBytes
      budget.sliceUsedBytes -= next.costBytes
    }
    budget.starting = false
    if (budget.waiting.length > 0) this.#delayed.add(budget)
    else this.#delayed.delete(budget)
  }

  #mayStart(budget: Budget<T>): boolean {
    if (this.#options.bytesPerSecond === 0) return true
    if (budget.atMs - budget.sliceAtMs >= sliceMs) {
      budget.sliceAtMs = budget.atMs
      budget.sliceUsedBytes = 0
    }
    return budget.sliceUsedBytes < sliceBytes && budget.tokens > 0
  }
}
