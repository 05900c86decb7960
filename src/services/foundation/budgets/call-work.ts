import { AsyncLocalStorage } from 'node:async_hooks'
import type { RingsetError } from '@ringset/base'
import { Queue } from '@ringset/base/collections'
import {
  type Budget,
  type Limiter,
  type TenantReads,
  type TenantWork,
  type Waiter,
  waitMaxMs
} from '@ringset/limits'
import { type Effect, type WorkMeter, workOfValue } from '@ringset/protocol/packets'

/** The fixed cost of a service's request to a set, added to the work reported in the response. */
export const stepBytes = 4 * 1024

/**
 * The estimate charged to the tenant's time slice when a step starts. The actual cost is charged
 * later.
 */
const stepTurnBytes = 8 * 1024

/** The user or key that a call is charged to. */
export interface Payer {
  readonly limiter: Limiter
  /** The name of the user's or key's budget in `limiter`. */
  readonly caller: string
  /** The per-tenant limit. If the process has one, the tenant is charged too. */
  readonly tenantWork: TenantWork | undefined
  readonly tenantReads: TenantReads
  readonly tenant: string
}

interface Step {
  readonly isRead: boolean
  readonly priceBytes: number
  start(): void
  fail(error: RingsetError): void
}

const current = new AsyncLocalStorage<CallWork | undefined>()
let lastNumber = 0

/**
 * Tracks the work of one call from a user or key. Code that runs within `run`, even after an
 * `await`, can access it through `currentWork`. So an operation is charged and paced transparently
 * (ADR 310).
 */
export class CallWork implements Waiter {
  /**
   * The call's priority. The oldest call resumes first, so that few responses are incomplete at any
   * time.
   */
  readonly rank = ++lastNumber
  /** Always 0, because the cost of a step is known only after it has run. */
  readonly cost = 0
  /** The call's total work so far. */
  spentBytes = 0
  /** The memory held by responses from sets and by the call's own response. */
  heldBytes = 0
  /**
   * The number of requests that the call has sent to sets, and how many of them store a message.
   */
  requests = 0
  messages = 0
  /** The call's side effects so far: see `afterEffect`. */
  effect: Effect | undefined
  /** Whether the caller is close to its limit on concurrent calls. */
  hasFewCallsLeft = (): boolean => false
  readonly #payer: Payer
  readonly #steps = new Queue<Step>()
  /**
   * The number of reads in progress. While the call has any, it occupies one seat in the budget.
   */
  #reads = 0
  #isRefusable = true
  #refusalTimer: NodeJS.Timeout | undefined
  #error: RingsetError | undefined
  #isRunning = false

  /** Until `accept` or its first request to a set, the call is refused if a step waits too long. */
  constructor(payer: Payer) {
    this.#payer = payer
  }

  get #budget(): Budget {
    return this.#payer.limiter.of(this.#payer.caller)
  }

  /**
   * Accepts the call, after which the rate limit can delay it but not reject it. Must be called
   * before the call's first side effect.
   */
  accept(): void {
    this.#isRefusable = false
    clearTimeout(this.#refusalTimer)
  }

  /** Whether `run` has begun and not ended. Timers that it has started may outlive it. */
  get isRunning(): boolean {
    return this.#isRunning
  }

  /** Charges the work of `call` to the budget. The caller must call `release` afterwards. */
  async run<T>(call: () => Promise<T>): Promise<T> {
    this.#isRunning = true
    try {
      return await current.run(this, call)
    } finally {
      this.#isRunning = false
    }
  }

  /** Charges for completed work. */
  debit(bytes: number): void {
    this.spentBytes += bytes
    this.#payer.tenantWork?.charge(this.#payer.tenant, bytes)
    this.#budget.charge(bytes)
  }

  /** Charges for data that stays in memory until `release`. */
  hold(bytes: number): void {
    this.debit(bytes)
    if (!this.#isRunning) return
    this.heldBytes += bytes
    this.#budget.hold(this, this.heldBytes)
  }

  /** Releases held memory once the response so far is sent or its connection closes. */
  release(): void {
    if (this.heldBytes > 0) this.#budget.hold(this, 0)
    this.heldBytes = 0
  }

  /** Ends `run` for a task that may never settle. Its further work is not charged. */
  abandon(): void {
    this.#isRunning = false
    this.release()
  }

  /**
   * Rejects all further steps. Use this only if the call has no side effects or has not started.
   */
  cancel(error: RingsetError): void {
    this.#error ??= error
    clearTimeout(this.#refusalTimer)
    if (this.#steps.size > 0) this.#budget.withdraw(this)
    while (this.#steps.size > 0) this.#steps.shift()!.fail(error)
  }

  /** Resolves when the budget allows more work. Call it between the parts of a long task. */
  pace(): Promise<void> {
    return this.#step(false, 0)
  }

  /** Waits for data of an unknown size, occupying one of the budget's few seats. */
  async read<T>(receive: () => Promise<T>, priceBytes = 0): Promise<T> {
    await this.#step(true, priceBytes)
    try {
      return await receive()
    } finally {
      if (--this.#reads === 0) this.#budget.leave()
    }
  }

  /** See `chargedRequest`. */
  async request<T>(
    isMessage: boolean,
    send: (meter: WorkMeter, isCrowded: () => boolean) => Promise<T>
  ): Promise<T> {
    const meter: WorkMeter = { bytes: 0 }
    const sendOnce = (): Promise<T> => {
      this.accept()
      this.requests++
      if (isMessage) this.messages++
      return uncharged(() => send(meter, this.#isCrowded))
    }
    try {
      const answer = await (isMessage
        ? this.#step(false, stepBytes).then(sendOnce)
        : this.read(() => this.#asTenantRead(sendOnce), stepBytes))
      this.hold(workOfValue(answer))
      return answer
    } finally {
      this.debit(meter.bytes)
      if (this.effect !== 'data') this.effect = meter.effect ?? this.effect
    }
  }

  /** Whether other calls of the payer lack a seat that this one may hold. */
  readonly #isCrowded = (): boolean => {
    const { tenant, tenantReads } = this.#payer
    return this.hasFewCallsLeft() || this.#budget.isCrowded || tenantReads.hasWaiting(tenant)
  }

  #asTenantRead<T>(send: () => Promise<T>): Promise<T> {
    const { tenant, tenantReads } = this.#payer
    const sendUnlessCancelled = async () => (this.#error ? Promise.reject(this.#error) : send())
    return new Promise(resolve => {
      tenantReads.run(tenant, end => resolve(sendUnlessCancelled().finally(end)))
    })
  }

  isReady(): boolean {
    return this.#mayBegin(this.#budget, this.#steps.peek()!.isRead)
  }

  start(): void {
    const budget = this.#budget
    do {
      this.#begin(this.#steps.shift()!)
    } while (this.#steps.size > 0 && budget.hasRoom && this.isReady())
    if (this.#steps.size > 0) budget.enqueue(this)
    else clearTimeout(this.#refusalTimer)
  }

  #mayBegin(budget: Budget, isRead: boolean): boolean {
    return (!isRead || this.#reads > 0 || budget.hasSeat) && budget.mayHold(this)
  }

  /** A step waits first for its tenant, in arrival order, and then for its user or key. */
  #step(isRead: boolean, priceBytes: number): Promise<void> {
    return new Promise((start, fail) => {
      const step = { isRead, priceBytes, start, fail }
      const queue = this.#payer.tenantWork?.queueOf(this.#payer.tenant)
      if (queue === undefined) return this.#offer(step)
      const pass = (): void => {
        queue.charge(0, stepTurnBytes)
        this.#offer(step)
      }
      queue.enqueue({ rank: 0, cost: 0, start: pass })
    })
  }

  /** Starts a step, or queues it for the budget of the user or key. */
  #offer(step: Step): void {
    const budget = this.#budget
    const isNext = this.#steps.size === 0 && budget.hasRoom && this.#mayBegin(budget, step.isRead)
    if (this.#error !== undefined) step.fail(this.#error)
    else if (isNext && !budget.hasReadyBefore(this.rank)) this.#begin(step)
    else {
      this.#steps.push(step)
      if (this.#steps.size > 1) return
      budget.enqueue(this)
      if (this.#isRefusable) this.#refusalTimer = setTimeout(() => this.#refuse(), waitMaxMs)
    }
  }

  #begin({ isRead, priceBytes, start }: Step): void {
    if (isRead && this.#reads++ === 0) this.#budget.begin(0)
    if (priceBytes > 0) this.debit(priceBytes)
    start()
  }

  /**
   * Refuses the call only if it has hit a limit, and not if the set or this machine is just slow.
   */
  #refuse(): void {
    const budget = this.#budget
    if (budget.debtMs === 0 && budget.mayHold(this)) this.#refusalTimer?.refresh()
    else this.cancel(budget.refuse(Math.max(budget.debtMs, 1_000)))
  }
}

/** The work of the current call. Undefined outside the calls of users and keys. */
export function currentWork(): CallWork | undefined {
  const work = current.getStore()
  return work?.isRunning ? work : undefined
}

/**
 * Runs code without charging the current caller. Use it for role code, and for work that serves
 * several callers, such as filling a shared cache. Otherwise the debt of the current caller would
 * delay the others.
 */
export function uncharged<T>(run: () => T): T {
  return current.getStore() === undefined ? run() : current.run(undefined, run)
}

/**
 * Sends a service's request to a set, when the budget of the current call allows it, and charges
 * its work and its response. The requests of one call start in order. Rejects with RATE_LIMITED
 * only if the call is not accepted yet.
 * @param isMessage true if the request stores a message. Such a response is small, and a hook may
 * delay it.
 */
export function chargedRequest<T>(
  isMessage: boolean,
  send: (meter: WorkMeter | undefined, isCrowded?: () => boolean) => Promise<T>
): Promise<T> {
  return currentWork()?.request(isMessage, send) ?? send(undefined)
}
