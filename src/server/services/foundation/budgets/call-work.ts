import { AsyncLocalStorage } from 'node:async_hooks'
import { Queue } from '@ringset/core/base/collections/queue.ts'
import { RingsetError } from '@ringset/core/base/errors.ts'
import { type WorkMeter, workOfValue } from '@ringset/core/protocol/work/work.ts'
import type { Account, Scheduled } from './account.ts'

/** The price of a request of a service to a set, in addition to the work that its answer states. */
export const stepBytes = 4 * 1024
/** A call that has not begun after this time is refused. */
export const waitMaxMs = 2_000

interface Step {
  readonly isRead: boolean
  readonly priceBytes: number
  start(): void
  fail(error: RingsetError): void
}

const current = new AsyncLocalStorage<CallWork | undefined>()
let lastNumber = 0

/**
 * The work of one call of a user or a key. Code that runs within `run`, also after an `await`,
 * finds it by `currentWork`. So an operation is charged and paced without knowing it (ADR 256).
 */
export class CallWork implements Scheduled {
  readonly number = ++lastNumber
  /** All of its work so far. */
  spentBytes = 0
  /** The answers of sets that it has got, and the answer that it has made. */
  heldBytes = 0
  /** Its requests to sets, and those of them that store a message. */
  requests = 0
  messages = 0
  readonly #account: Account
  readonly #steps = new Queue<Step>()
  #reads = 0
  /** Whether it is refused if its first request to a set would wait too long. */
  readonly #isRefusable: boolean
  #refusalTimer: NodeJS.Timeout | undefined
  #error: RingsetError | undefined
  #isRunning = false

  constructor(account: Account, isRefusable: boolean) {
    this.#account = account
    this.#isRefusable = isRefusable
  }

  get isReading(): boolean {
    return this.#reads > 0
  }

  get waitsToRead(): boolean {
    return this.#steps.peek()?.isRead === true
  }

  /** Whether `run` has begun and not ended. Timers that it has started may outlive it. */
  get isRunning(): boolean {
    return this.#isRunning
  }

  /** Charges the work of `call` to the account. `release` must follow. */
  async run<T>(call: () => Promise<T>): Promise<T> {
    this.#isRunning = true
    try {
      return await current.run(this, call)
    } finally {
      this.#isRunning = false
    }
  }

  /** Charges work that is done. */
  debit(bytes: number): void {
    this.spentBytes += bytes
    this.#account.debit(bytes)
  }

  /** Charges for data that stays in memory until `release`. */
  hold(bytes: number): void {
    this.debit(bytes)
    if (!this.#isRunning) return
    this.heldBytes += bytes
    this.#account.held(this, bytes)
  }

  /** The answer so far has been sent, or its connection has ended. */
  release(): void {
    const { heldBytes } = this
    this.heldBytes = 0
    this.#account.held(this, -heldBytes)
  }

  /** Ends `run` for a task that may never settle. Its further work is not charged. */
  abandon(): void {
    this.#isRunning = false
    this.release()
  }

  /** Rejects all further steps. Only for a call without effects, or one that has not begun. */
  cancel(error: RingsetError): void {
    this.#error ??= error
    clearTimeout(this.#refusalTimer)
    if (this.#steps.size > 0) this.#account.dequeue(this)
    while (this.#steps.size > 0) this.#steps.shift()!.fail(error)
  }

  /** Resolves when the account allows more work. Call it between the parts of a long task. */
  pace(): Promise<void> {
    return this.#step(false, 0)
  }

  /** Waits for data of an unknown size, as one of the few readers of the account. */
  async read<T>(receive: () => Promise<T>, priceBytes = 0): Promise<T> {
    await this.#step(true, priceBytes)
    try {
      return await receive()
    } finally {
      if (--this.#reads === 0) this.#account.readers--
      this.#account.wake()
    }
  }

  /** See `chargedRequest`. */
  async request<T>(isMessage: boolean, send: (meter: WorkMeter) => Promise<T>): Promise<T> {
    const meter = { bytes: 0 }
    const sendOnce = (): Promise<T> => {
      this.requests++
      if (isMessage) this.messages++
      return uncharged(() => send(meter))
    }
    try {
      const answer = await (isMessage
        ? this.#step(false, stepBytes).then(sendOnce)
        : this.read(sendOnce, stepBytes))
      this.hold(workOfValue(answer))
      return answer
    } finally {
      this.debit(meter.bytes)
    }
  }

  startStep(): boolean {
    const step = this.#steps.shift()!
    this.#begin(step)
    step.start()
    if (this.#steps.size > 0) return true
    clearTimeout(this.#refusalTimer)
    return false
  }

  #step(isRead: boolean, priceBytes: number): Promise<void> {
    if (this.#error !== undefined) return Promise.reject(this.#error)
    if (this.#steps.size === 0 && this.#account.admits(this, isRead)) {
      this.#begin({ isRead, priceBytes })
      return Promise.resolve()
    }
    return new Promise((start, fail) => {
      this.#steps.push({ isRead, priceBytes, start, fail })
      if (this.#steps.size > 1) return
      this.#account.enqueue(this)
      if (this.#isRefusable && this.requests === 0) {
        this.#refusalTimer = setTimeout(() => this.#refuse(), waitMaxMs)
      }
    })
  }

  #begin({ isRead, priceBytes }: Pick<Step, 'isRead' | 'priceBytes'>): void {
    if (isRead && this.#reads++ === 0) this.#account.readers++
    if (priceBytes > 0) this.debit(priceBytes)
  }

  #refuse(): void {
    if (this.requests === 0) this.cancel(overdrawn(this.#account))
  }
}

/** RATE_LIMITED, for a call that the account cannot begin in time. */
export function overdrawn({ debtMs }: Account): RingsetError {
  const text = 'earlier requests have caused too much work, or their answers are not read yet'
  return new RingsetError('RATE_LIMITED', text, { retryAfterMs: Math.max(debtMs, 1_000) })
}

/** Undefined outside the calls of users and keys. */
export function currentWork(): CallWork | undefined {
  const work = current.getStore()
  return work?.isRunning ? work : undefined
}

/**
 * Runs code that serves several callers, such as the filling of a shared cache, or code of the
 * roles. Otherwise the debt of the present caller would delay the others.
 */
export function uncharged<T>(run: () => T): T {
  return current.getStore() === undefined ? run() : current.run(undefined, run)
}

/**
 * Sends a request of a service to a set, when the budget of the present call allows it, and charges
 * its work and its answer. The requests of one call start in their order. Rejects with
 * RATE_LIMITED only if the call has sent no request yet.
 * @param isMessage it stores a message. Its answer is small, and a hook may delay it.
 */
export function chargedRequest<T>(
  isMessage: boolean,
  send: (meter: WorkMeter | undefined) => Promise<T>
): Promise<T> {
  return currentWork()?.request(isMessage, send) ?? send(undefined)
}
