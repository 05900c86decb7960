import { backoffMs, type Log, type LogFacts } from '@ringset/base'
import { isContent, type Message } from '@ringset/protocol/packets'
import type { Delivery } from '../api.ts'
import { isThenable } from '../promises.ts'
import { ReceivedMessage } from './received-message.ts'

const firstRetryMs = 1_000
const maxRetryMs = 60_000
/** A listener call is logged as slow after this long, and again whenever its duration doubles. */
const slowMs = 30_000
/**
 * The maximum number of processed messages without saved cursors. A crash delivers them again, so
 * this must be less than the number of idempotency keys that routers remember.
 */
export const unsavedMax = 100

/**
 * Processes a message: it is done when the call returns, or when its promise resolves. After an
 * exception or a rejection, the consumer is called again.
 */
export type Consumer = (message: Delivery) => unknown

export interface DeliveriesOptions {
  readonly log: Log
  readonly nowMs: () => number
  /** Persists the cursors; undefined without a store. */
  readonly save: (() => Promise<void>) | undefined
  /** Called before the consumers for every kind of message, possibly more than once. */
  readonly onMessage?: (session: string, message: Message, isFormer?: boolean) => void
  /** Called when a `pending` message has been processed. */
  readonly onSettled: (session: string) => void
}

/** One consumer's attempts to process one message. */
interface Run {
  readonly consumer: Consumer
  attempt: number
  /** False while waiting for the next attempt. */
  running: boolean
  startedAtMs: number
  /** Start of the next attempt, or when to log that the current one is slow. */
  dueAtMs: number
}

/** A message that is not processed yet. */
interface Pending {
  readonly session: string
  readonly message: Message
  /**
   * The unfinished runs. Undefined if delivery has not started, because there was no consumer or
   * deliveries were paused.
   */
  runs: Run[] | undefined
  /** Whether any consumer has processed the message. */
  processed: boolean
  /** Whether it was received before a reset, so that the cluster may no longer have it. */
  isFormer?: boolean
}

type Unfinished = { readonly error: unknown } | { readonly promise: PromiseLike<unknown> }

/** Calls a consumer. Returns undefined if it succeeded synchronously. */
function call(consumer: Consumer, pending: Pending, attempt: number): Unfinished | undefined {
  try {
    const result = consumer(new ReceivedMessage(pending.session, pending.message, attempt))
    return isThenable(result) ? { promise: result } : undefined
  } catch (error) {
    return { error }
  }
}

/**
 * Delivers each content message to all consumers. It is processed when all have succeeded. After a
 * failure, that consumer gets it again with exponential backoff. Only the session of the message
 * waits.
 */
export class Deliveries {
  readonly #options: DeliveriesOptions
  readonly #consumers = new Set<Consumer>()
  /** Keyed by session. A session has at most one delivery at a time. */
  readonly #pending = new Map<string, Pending>()
  /** The number of messages processed since the cursors were last saved. */
  #unsavedCount = 0
  #saving = false
  #closing = false
  #onIdle: (() => void) | undefined

  constructor(options: DeliveriesOptions) {
    this.#options = options
  }

  /** Adds a consumer. It receives future messages, and any that were waiting for a consumer. */
  add(consumer: Consumer): void {
    this.#consumers.add(consumer)
    // Defer, so that consumers added in the same turn receive the same messages.
    queueMicrotask(() => this.tick())
  }

  /**
   * Removes a consumer. A message that no other consumer has processed waits for the next consumer.
   */
  remove(consumer: Consumer): void {
    this.#consumers.delete(consumer)
    for (const pending of this.#pending.values()) {
      const run = pending.runs?.find(run => run.consumer === consumer && !run.running)
      if (run !== undefined) this.#dropRun(pending, run)
    }
  }

  /**
   * Delivers a session's next message. Returns `done` if it was processed synchronously, or
   * `pending` if `onSettled` will be called later.
   */
  offer(session: string, message: Message): 'done' | 'pending' {
    const pending: Pending = { session, message, runs: undefined, processed: false }
    if (this.#unsavedCount >= unsavedMax) this.#save()
    if (this.#start(pending)) {
      this.#unsavedCount++
      return 'done'
    }
    this.#pending.set(session, pending)
    return 'pending'
  }

  /** Call when the cluster was replaced, restored or rolled back. */
  reset(): void {
    for (const pending of this.#pending.values()) pending.isFormer = true
  }

  tick(): void {
    if (this.#pending.size === 0) return
    const now = this.#options.nowMs()
    for (const pending of this.#pending.values()) {
      if (pending.runs === undefined) {
        if (this.#start(pending)) this.#settleMessage(pending)
        continue
      }
      for (const run of [...pending.runs]) {
        if (now < run.dueAtMs) continue
        if (run.running) this.#reportSlowRun(pending, run, now)
        else if (!this.#consumers.has(run.consumer)) this.#dropRun(pending, run)
        else if (!this.#isPaused && this.#attempt(pending, run)) this.#onRunSuccess(pending, run)
      }
    }
  }

  /** Stops starting deliveries. Resolves when the running consumers have finished. */
  close(): Promise<void> {
    this.#closing = true
    return new Promise(resolve => {
      this.#onIdle = resolve
      this.#checkIdle()
    })
  }

  get #isPaused(): boolean {
    return this.#closing || this.#saving
  }

  /** Starts a delivery. Returns true if the message was processed synchronously. */
  #start(pending: Pending): boolean {
    if (this.#isPaused || this.#consumers.size === 0) return false
    this.#options.onMessage?.(pending.session, pending.message, pending.isFormer)
    if (!isContent(pending.message)) return true
    for (const consumer of this.#consumers) {
      const outcome = call(consumer, pending, 1)
      if (outcome === undefined) {
        pending.processed = true
        continue
      }
      const run: Run = { consumer, attempt: 1, running: true, startedAtMs: 0, dueAtMs: 0 }
      pending.runs ??= []
      pending.runs.push(run)
      this.#follow(pending, run, outcome)
    }
    return pending.runs === undefined
  }

  /** Makes one attempt. Returns true if the consumer succeeded synchronously. */
  #attempt(pending: Pending, run: Run): boolean {
    run.running = true
    const outcome = call(run.consumer, pending, ++run.attempt)
    if (outcome !== undefined) this.#follow(pending, run, outcome)
    return outcome === undefined
  }

  #follow(pending: Pending, run: Run, outcome: Unfinished): void {
    if ('error' in outcome) {
      this.#onRunFailure(pending, run, outcome.error)
      return
    }
    run.startedAtMs = this.#options.nowMs()
    run.dueAtMs = run.startedAtMs + slowMs
    Promise.resolve(outcome.promise).then(
      () => this.#onRunSuccess(pending, run),
      error => {
        this.#onRunFailure(pending, run, error)
        if (!this.#consumers.has(run.consumer)) this.#dropRun(pending, run)
      }
    )
  }

  #onRunFailure(pending: Pending, run: Run, error: unknown): void {
    const { attempt } = run
    const retryInMs = backoffMs(attempt - 1, firstRetryMs, maxRetryMs)
    run.running = false
    run.dueAtMs = this.#options.nowMs() + retryInMs
    if (this.#consumers.has(run.consumer)) {
      const facts = { attempts: attempt, retryInMs, error: `${error}` }
      this.#warn('client_delivery_failed', pending, facts)
    }
    this.#checkIdle()
  }

  #onRunSuccess(pending: Pending, run: Run): void {
    pending.processed = true
    this.#dropRun(pending, run)
  }

  #dropRun(pending: Pending, run: Run): void {
    const { runs = [] } = pending
    runs.splice(runs.indexOf(run), 1)
    if (runs.length > 0) return
    if (pending.processed) this.#settleMessage(pending)
    else pending.runs = undefined
    this.#checkIdle()
  }

  #settleMessage({ session }: Pending): void {
    this.#unsavedCount++
    this.#pending.delete(session)
    this.#options.onSettled(session)
  }

  /**
   * Stops further deliveries until the cursors are saved. They also resume if saving fails, which
   * the store logs.
   */
  #save(): void {
    const { save } = this.#options
    this.#unsavedCount = 0
    if (save === undefined || this.#saving) return
    const saved = (): void => {
      this.#saving = false
      this.tick()
    }
    this.#saving = true
    save().then(saved, saved)
  }

  #reportSlowRun(pending: Pending, run: Run, now: number): void {
    const forMs = now - run.startedAtMs
    run.dueAtMs = now + forMs
    this.#warn('client_listener_slow', pending, { forMs: Math.round(forMs) })
  }

  #warn(event: string, { session, message }: Pending, facts: LogFacts): void {
    this.#options.log.warn(event, { session, msgid: message.msgid, ...facts })
  }

  #checkIdle(): void {
    if (this.#onIdle === undefined) return
    for (const { runs = [] } of this.#pending.values()) if (runs.some(run => run.running)) return
    this.#onIdle()
  }
}
