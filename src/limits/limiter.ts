/*
 * Per-caller rate limiting.
 *
 * All callers of a process (users, API keys, addresses) share one event loop, so one busy caller
 * could delay all others. A `Limiter` applies one rule of limit-table.ts, and gives each caller its
 * own `Budget` (budget.ts): a token bucket, a concurrency limit and a queue.
 *
 * Code that accepts requests calls `of(caller)`. It then either takes a token and refuses the
 * request if there is none, or enqueues the work. The limiter starts queued work in *turns*, which
 * are iterations of the event loop if it has a `schedule` function. Delays and refusals are
 * reported to the metrics under the rule's name.
 *
 * Invariants:
 * - Work waits only for its own caller's budget, never behind another caller.
 * - A budget with running or queued work is never evicted. Below `budgetsMax`, a budget is
 *   evicted only when its bucket is full again, so eviction gives the caller no extra tokens.
 * - `tick` visits only budgets with queued work, so idle callers cost no CPU time.
 *
 * docs/internals/rate-limiting.md shows where each limit applies.
 */

import { type Live, type Metrics, present, RingsetError } from '@ringset/base'
import { Budget, type BudgetOwner, type Pacing } from './budget.ts'
import { type FeatureLimit, type LimitName, limitTable } from './limit-table.ts'
import { hiddenCaller } from './limited-callers.ts'

/** Once there are this many budgets, idle ones are evicted even if their buckets are not full. */
const budgetsMax = 100_000
/** How often queued work is checked again while it waits for tokens or for its next turn. */
const retryMs = 5

/** A limiter's clock and reporting dependencies. */
export interface LimiterEnv {
  /** The time of a monotonic clock. */
  nowMs(): number
  readonly metrics: Metrics
}

/** The `LimiterEnv` of a service. */
export function limiterEnv(parts: {
  readonly clock: { nowMs(): number }
  readonly metrics: Metrics
}): LimiterEnv {
  return { nowMs: () => parts.clock.nowMs(), metrics: parts.metrics }
}

export interface LimiterOptions extends Pacing {
  /**
   * Runs a function after a delay, or in the next event loop turn if the delay is 0. If omitted,
   * the owner must call `tick` to start queued work.
   */
  schedule?(run: () => void, afterMs: number): void
  /** The name of a counter to which each `tick` adds the accumulated costs. */
  readonly metric?: string
}

/** Applies one rate limit, with a separate `Budget` for each caller. */
export class Limiter {
  readonly #env: LimiterEnv
  readonly #amount: Live<number>
  readonly #options: LimiterOptions
  readonly #owner: BudgetOwner & { turn: number | undefined }
  readonly #budgets = new Map<string, Budget>()
  /** The cursor of the incremental scan for budgets to evict. */
  #sweep = this.#budgets.values()
  /** The budgets with waiters. */
  readonly #delayed = new Set<Budget>()
  #unreportedCost = 0
  #isTurnScheduled = false
  #isRetryScheduled = false

  /**
   * Creates a limiter for a rule.
   * @param amount each caller's allowance per period. 0 means no limit.
   */
  constructor(
    limit: LimitName | FeatureLimit,
    env: LimiterEnv,
    amount: Live<number>,
    options: LimiterOptions = {}
  ) {
    const rule: FeatureLimit =
      typeof limit === 'string' ? { name: limit, ...limitTable[limit] } : limit
    this.#env = env
    this.#amount = amount
    this.#options = options
    this.#owner = {
      rule,
      pacing: options,
      turn: options.schedule === undefined ? undefined : 0,
      nowMs: () => env.nowMs(),
      charged: cost => {
        this.#unreportedCost += cost
        this.#scheduleTurn()
      },
      wake: budget => {
        this.#delayed.add(budget)
        this.#scheduleTurn()
      },
      report: ({ caller }, action) => {
        const shownName = rule.hidesCallers ? hiddenCaller : caller.split('\n', 1)[0]!
        env.metrics.limited(rule, shownName, action)
      },
      refusal: retryAfterMs =>
        new RingsetError('RATE_LIMITED', `the limit on ${rule.counts} has been reached`, {
          retryAfterMs
        })
    }
  }

  /**
   * Returns a caller's refreshed budget. An unused budget may be evicted, so do not keep one beyond
   * the current turn unless it has a seat or a waiter.
   * @param caller the caller's name, whose length must be bounded. Reports show only its first
   *   line.
   * @param amount overrides the limiter's amount, for a caller whose work never waits.
   */
  of(caller: string, amount = present(this.#amount)): Budget {
    const known = this.#budgets.get(caller)
    if (known !== undefined) {
      known.setAmount(amount)
      known.refresh()
      return known
    }
    // Each new budget lets the limiter evict up to two others, so that the number of budgets tracks
    // the number of active callers.
    this.#evictNextIfIdle()
    this.#evictNextIfIdle()
    const budget = new Budget(caller, this.#owner, amount)
    budget.refresh()
    this.#budgets.set(caller, budget)
    return budget
  }

  /** The number of callers that the limiter tracks. */
  get size(): number {
    return this.#budgets.size
  }

  /** Begins the next turn, and starts the waiting work that fits in it. */
  tick(): void {
    const { schedule, metric } = this.#options
    if (this.#owner.turn !== undefined) this.#owner.turn++
    if (metric !== undefined && this.#unreportedCost > 0) {
      this.#env.metrics.count(metric, this.#unreportedCost)
      this.#unreportedCost = 0
    }
    if (this.#delayed.size === 0) return
    let waitsForTime = false
    for (const budget of this.#delayed) {
      budget.setAmount(present(this.#amount))
      const hasStarted = budget.serve()
      if (!budget.hasWaiters) this.#delayed.delete(budget)
      else if (hasStarted) this.#scheduleTurn()
      else waitsForTime ||= !budget.hasRoom
    }
    if (schedule === undefined || !waitsForTime || this.#isRetryScheduled) return
    this.#isRetryScheduled = true
    schedule(this.#retry, retryMs)
  }

  #scheduleTurn(): void {
    if (this.#isTurnScheduled || this.#options.schedule === undefined) return
    this.#isTurnScheduled = true
    this.#options.schedule(this.#nextTurn, 0)
  }

  readonly #nextTurn = (): void => {
    this.#isTurnScheduled = false
    this.tick()
  }

  readonly #retry = (): void => {
    this.#isRetryScheduled = false
    if (!this.#isTurnScheduled) this.tick()
  }

  #evictNextIfIdle(): void {
    let budget = this.#sweep.next().value
    if (budget === undefined) {
      this.#sweep = this.#budgets.values()
      budget = this.#sweep.next().value
      if (budget === undefined) return
    }
    budget.refresh()
    const mayEvict = this.#budgets.size >= budgetsMax ? !budget.isBusy : budget.isUnused
    if (mayEvict) this.#budgets.delete(budget.caller)
  }
}
