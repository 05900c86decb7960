/*
 * One caller's remaining allowance under one rate limit. A `Limiter` (limiter.ts) creates a budget
 * for each caller, and serves its queue.
 *
 * A rate alone does not protect other callers: a burst within the rate can still block the event
 * loop or fill the memory. So a budget limits up to four things:
 * - the rate, with a token bucket;
 * - the cost per *turn*, which is an iteration of the event loop or a time slice of `turnMs`;
 * - the requests in progress, each of which occupies a *seat*;
 * - the memory that those requests hold.
 *
 * The cost of most work is known only afterwards. So work may overdraw the bucket, and later work
 * waits until the refill has paid that debt.
 *
 * Invariants:
 * - Work is refused only before it starts (`take`, `enter`, `admit`). `charge` never fails.
 * - Queued work starts only while both the rate limit and the per-turn limit allow it. It starts in
 *   order of rank, except that a waiter which is not ready may be overtaken.
 */

import { type LimitAction, type RingsetError, TokenBucket } from '@ringset/base'
import type { LimitRule } from './limit-table.ts'

/**
 * Work that would wait longer than this for its budget is refused before it begins.
 * @limit Connections: longest delay imposed by the work limit (ms) → `RATE_LIMITED`, with the retry
 * time; a PING is always delayed instead
 */
export const waitMaxMs = 2_000
/** A caller is considered bursting once it has used this fraction of its token bucket. */
const burstShare = 1 / 4
/** The weight of the latest cost in `meanCost`. */
const smoothing = 1 / 4
/** The retry delay for a caller that is at its concurrency limit. */
const seatRetryMs = 1_000

/**
 * How the work of one caller is spread over time, in addition to its rate limit. Each user of a
 * `Limiter` sets the fields that it can enforce. A missing field sets no limit.
 */
export interface Pacing {
  /** The concurrency limit per caller. Each request in progress occupies one *seat*. */
  readonly seats?: number
  /** The cost that one caller may incur per turn. The last piece of work may exceed it. */
  readonly turnCost?: number
  /** The minimum duration of a turn. It applies only while a rate limit is set. */
  readonly turnMs?: number
  /** A caller in a burst pauses for this long after each full turn. */
  readonly burstPauseMs?: number
  /** The maximum number of a caller's waiters that start in one turn. */
  readonly startsPerTurn?: number
  /**
   * When a caller's requests hold more memory than this, only the request that holds the most may
   * continue.
   */
  readonly heldBytes?: number
}

/** Work that waits for a budget. */
export interface Waiter {
  /** The priority. Lower ranks start first, and equal ranks start in arrival order. */
  readonly rank: number
  /** The expected cost. `admit` uses the sum over the queue to estimate the waiting time. */
  readonly cost: number
  /**
   * Whether the waiter has the seat or memory that it needs. Later waiters overtake it while this
   * returns false. If omitted, the waiter just waits for a free seat.
   */
  isReady?(): boolean
  /** Starts the work after it has left the queue. It must charge its own cost, and may requeue. */
  start(): void
}

/** What a budget needs from its `Limiter`. */
export interface BudgetOwner {
  readonly rule: LimitRule
  readonly pacing: Pacing
  /** The number of the current turn; undefined if only `turnMs` ends a turn. */
  readonly turn: number | undefined
  nowMs(): number
  charged(cost: number): void
  /** Asks the limiter to call `serve` on this budget in a later turn. */
  wake(budget: Budget): void
  report(budget: Budget, action: LimitAction): void
  refusal(retryAfterMs: number): RingsetError
}

/** One caller's state under one limit: its token bucket, requests in progress and queue. */
export class Budget {
  readonly caller: string
  /** The moving average of the actual costs passed to `end`; 0 before the first one. */
  meanCost = 0
  readonly #owner: BudgetOwner
  readonly #rate = { perSecond: Infinity, capacity: Infinity }
  readonly #bucket: TokenBucket
  #amount = 0
  #usedSeats = 0
  #waiting: Waiter[] = []
  #waitingCost = 0
  #holders: Map<object, number> | undefined
  #heldBytes = 0
  #turn: number | undefined
  #turnCost = 0
  #turnEndMs = 0
  /** The earliest retry time that `admit` can give to the next refused request. */
  #nextRetryAtMs = 0
  #isServing = false

  constructor(caller: string, owner: BudgetOwner, amount: number) {
    this.caller = caller
    this.#owner = owner
    this.#bucket = new TokenBucket(this.#rate, owner.nowMs())
    this.setAmount(amount)
  }

  /** Sets the caller's allowance per period. 0 means no limit. */
  setAmount(amount: number): void {
    if (amount === this.#amount) return
    const { periodMs, burstMs = periodMs } = this.#owner.rule
    const allowed = amount || Infinity
    this.#amount = amount
    this.#rate.perSecond = (allowed * 1_000) / periodMs
    // Keep the capacity at 1 or more. A bucket that cannot hold one token would refuse every
    // request.
    this.#rate.capacity = Math.max(1, (allowed * burstMs) / periodMs)
    this.#bucket.add(amount === 0 ? Infinity : 0)
  }

  /** Adds the tokens for the time that has passed, and begins a new turn if one is due. */
  refresh(): void {
    const { turn, pacing } = this.#owner
    const nowMs = this.#owner.nowMs()
    this.#bucket.refill(nowMs)
    if (nowMs < this.#turnEndMs || (turn !== undefined && turn === this.#turn)) return
    this.#turn = turn
    this.#turnCost = 0
    this.#turnEndMs = nowMs + (Number.isFinite(this.#rate.perSecond) ? (pacing.turnMs ?? 0) : 0)
  }

  /** Whether both the rate limit and the per-turn limit allow more work. */
  get hasRoom(): boolean {
    return this.#bucket.tokens > 0 && this.#turnCost < (this.#owner.pacing.turnCost ?? Infinity)
  }

  get hasSeat(): boolean {
    return this.#usedSeats < (this.#owner.pacing.seats ?? Infinity)
  }

  /** Whether more than three quarters of the seats are in use. */
  get isCrowded(): boolean {
    return this.#usedSeats > (3 / 4) * (this.#owner.pacing.seats ?? Infinity)
  }

  /** The time until the bucket has a token again. */
  get debtMs(): number {
    return this.#bucket.waitMs
  }

  /** The memory that the requests in progress hold. */
  get heldBytes(): number {
    return this.#heldBytes
  }

  /** The time until the bucket holds `cost` tokens; 0 if it does now. */
  waitMsAfter(cost: number): number {
    const { tokens } = this.#bucket
    return cost <= tokens ? 0 : ((cost - tokens) * 1_000) / this.#rate.perSecond
  }

  get hasWaiters(): boolean {
    return this.#waiting.length > 0
  }

  /** Whether the caller has running or queued work. */
  get isBusy(): boolean {
    return this.#usedSeats > 0 || this.#heldBytes > 0 || this.hasWaiters
  }

  /** Whether this budget is equivalent to a new one, and can therefore be evicted. */
  get isUnused(): boolean {
    const isFull = this.#bucket.tokens >= this.#rate.capacity
    return isFull && this.#turnCost === 0 && !this.isBusy
  }

  /**
   * Charges work, even if that overdraws the bucket. A negative cost is a refund.
   * @param turnCost how much of the cost counts towards the current turn's limit.
   */
  charge(cost: number, turnCost = cost): void {
    const { pacing } = this.#owner
    const turnMax = pacing.turnCost ?? Infinity
    const bucket = this.#bucket
    const fillsTurn = this.#turnCost < turnMax && this.#turnCost + turnCost >= turnMax
    bucket.add(-cost)
    this.#turnCost += turnCost
    this.#owner.charged(cost)
    if (!fillsTurn || pacing.burstPauseMs === undefined) return
    // Pause a caller that sends a burst, so that other users get time on the event loop.
    const isInBurst = bucket.tokens < (1 - burstShare) * this.#rate.capacity
    if (isInBurst) this.#turnEndMs = bucket.atMs + pacing.burstPauseMs
  }

  /** Charges the cost and returns 0 if the bucket has a token. Otherwise returns `debtMs`. */
  tryTake(cost = 1): number {
    const { debtMs } = this
    if (debtMs === 0) this.charge(cost)
    else this.report('refused')
    return debtMs
  }

  /** Like `tryTake`, but throws RATE_LIMITED with `retryAfterMs`. */
  take(cost = 1): void {
    const retryAfterMs = this.tryTake(cost)
    if (retryAfterMs > 0) throw this.#owner.refusal(retryAfterMs)
  }

  /**
   * Takes a token and a seat (a concurrency permit). Call `leave` to release the seat. Throws
   * RATE_LIMITED.
   */
  enter(): void {
    if (!this.hasSeat) throw this.refuse(seatRetryMs)
    this.take()
    this.#usedSeats++
  }

  /** Takes a seat for work that was admitted, and charges its expected cost. */
  begin(expectedCost: number): void {
    this.#usedSeats++
    this.charge(expectedCost)
  }

  /** Frees the seat taken by `begin`, corrects the charge, and starts any waiting work. */
  end(expectedCost: number, cost: number): void {
    this.#usedSeats--
    this.charge(cost - expectedCost)
    this.meanCost += smoothing * (cost - this.meanCost)
    this.serve()
  }

  /** Frees a seat. Waiting work starts in a later turn. */
  leave(): void {
    this.#usedSeats--
    if (this.hasWaiters) this.#owner.wake(this)
  }

  /**
   * Admission check for new work, before it has any effect. Returns 0 if it would wait at most
   * `waitMaxMs`, and otherwise the time after which the caller may retry.
   */
  admit(expectedCost: number): number {
    const { perSecond } = this.#rate
    const nowMs = this.#bucket.atMs
    const waitMs = this.waitMsAfter(this.#waitingCost)
    if (waitMs <= waitMaxMs) return 0
    // Each refused request gets its own retry time: if all retried together, most would be refused
    // again.
    const atMs = Math.max(this.#nextRetryAtMs, nowMs + waitMs - waitMaxMs)
    this.#nextRetryAtMs = atMs + (expectedCost * 1_000) / perSecond
    this.report('refused')
    return Math.ceil(atMs - nowMs)
  }

  /** Reports a refusal, and returns a RATE_LIMITED error. */
  refuse(retryAfterMs: number): RingsetError {
    this.report('refused')
    return this.#owner.refusal(retryAfterMs)
  }

  /** Reports to operators that this caller hit the limit. */
  report(action: LimitAction): void {
    this.#owner.report(this, action)
  }

  /** Records how much memory a request holds. Pass 0 when the request finishes. */
  hold(holder: object, sizeBytes: number): void {
    this.#holders ??= new Map()
    const changeBytes = sizeBytes - (this.#holders.get(holder) ?? 0)
    this.#heldBytes += changeBytes
    if (sizeBytes > 0) this.#holders.set(holder, sizeBytes)
    else this.#holders.delete(holder)
    if (this.#holders.size === 0) this.#heldBytes = 0
    if (changeBytes < 0 && this.hasWaiters) this.#owner.wake(this)
  }

  /**
   * Whether a request may use more memory. Above the limit, only the request that holds the most
   * may continue. It can then finish and free its memory, which prevents a deadlock.
   */
  mayHold(holder: object): boolean {
    if (this.#heldBytes <= (this.#owner.pacing.heldBytes ?? Infinity)) return true
    const ownBytes = this.#holders!.get(holder) ?? 0
    for (const sizeBytes of this.#holders!.values()) if (sizeBytes > ownBytes) return false
    return true
  }

  /** Whether a waiter with a lower rank could start now. New work must not overtake it. */
  hasReadyBefore(rank: number): boolean {
    return this.#waiting.some(waiter => waiter.rank < rank && (waiter.isReady?.() ?? this.hasSeat))
  }

  /**
   * Queues work by its rank. `serve` starts it when the rate limit and the per-turn limit allow.
   */
  enqueue(waiter: Waiter): void {
    const at = this.#waiting.findLastIndex(other => other.rank <= waiter.rank) + 1
    this.#waiting.splice(at, 0, waiter)
    this.#waitingCost += waiter.cost
    if (this.#bucket.tokens <= 0) this.report('delayed')
    this.#owner.wake(this)
  }

  /** Removes one waiter, or all of them, and returns those that were removed. */
  withdraw(only?: Waiter): Waiter[] {
    const isRemoved = (waiter: Waiter): boolean => only === undefined || waiter === only
    const removed = this.#waiting.filter(isRemoved)
    this.#waiting = this.#waiting.filter(waiter => !isRemoved(waiter))
    for (const { cost } of removed) this.#waitingCost -= cost
    return removed
  }

  /** Starts as many waiters as the budget allows. Returns whether any were started. */
  serve(): boolean {
    // Guard against reentry: work that ends inside its `start` calls `serve` again.
    if (this.#isServing) return false
    this.#isServing = true
    const startsMax = this.#owner.pacing.startsPerTurn ?? Infinity
    let starts = 0
    for (; starts < startsMax && this.hasWaiters; starts++) {
      this.refresh()
      const waiter = this.hasRoom ? this.#takeReady() : undefined
      if (waiter === undefined) break
      waiter.start()
    }
    this.#isServing = false
    return starts > 0
  }

  #takeReady(): Waiter | undefined {
    const waiting = this.#waiting
    const at = waiting.findIndex(waiter => waiter.isReady?.() ?? true)
    const waiter = waiting[at]
    if (waiter === undefined || (waiter.isReady === undefined && !this.hasSeat)) return undefined
    if (at === 0) waiting.shift()
    else waiting.splice(at, 1)
    this.#waitingCost = waiting.length === 0 ? 0 : this.#waitingCost - waiter.cost
    return waiter
  }
}
