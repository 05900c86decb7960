import { setTimeout as sleep } from 'node:timers/promises'
import { backoffMs, type Log, RingsetError, withJitter } from '@ringset/base'
import type { SinkConfig } from '@ringset/control/config'
import type { DeliveryAttempt } from '@ringset/net/proto/control'
import type { Plain } from '@ringset/net/rpc'
import type {
  AnswerKind,
  EventOutcome,
  PayloadOf,
  RequestKind,
  SinkProgress
} from '@ringset/protocol/packets'
import type { Sink } from './sink.ts'
import type { UnreadReminders } from './unread-reminders.ts'

/** Sends a request to a set's leader. Rejects with the error code. */
export type CallSet = <K extends RequestKind>(
  setId: string,
  kind: K,
  payload: PayloadOf<K>
) => Promise<PayloadOf<AnswerKind<K>>>

/** One delivery of a batch. */
export type Attempt = Plain<DeliveryAttempt>

export interface ExporterOptions {
  readonly setId: string
  readonly bootId: number
  readonly config: SinkConfig
  readonly sink: Sink
  readonly log: Log
  readonly call: CallSet
  /** Set for a sink with `unreadAfterMs`. */
  readonly reminders?: UnreadReminders | undefined
  isPaused(): boolean
  /** See `Sink.check`. */
  check(): Promise<void> | undefined
  onAttempt(attempt: Attempt): void
}

type Batch = PayloadOf<'EVENTS_PULL_OK'>

const renewMs = 1_000
/** The delay after a small batch, which lets more events accumulate. */
const gatherMs = 50
const idleMaxMs = 400
const retryMs = { min: 200, max: 30_000, asked: 300_000 } as const
/** The receiver check intervals. Failing checks back off up to `failed`. */
const checkEveryMs = { failed: 60_000, passed: 3_600_000 } as const
const errorCharacters = 150

/**
 * Delivers the events of one set to one sink, while it holds the lease from the set's leader. Each
 * lane serves its own slots, one batch at a time. A failed batch is reread before the next attempt,
 * so that it excludes messages that were recalled in the meantime.
 */
export class Exporter {
  readonly #options: ExporterOptions
  readonly #stop = new AbortController()
  /** For each lane, the error of its last attempt. */
  readonly #errors: string[]
  #hasLease = false
  #warning = ''
  #failedChecks = 0
  #checkAtMs = 0
  #upkeepAtMs = 0

  constructor(options: ExporterOptions) {
    this.#options = options
    this.#errors = Array.from({ length: options.config.concurrency }, () => '')
    void this.#keepLease()
    for (const lane of this.#errors.keys()) void this.#runLane(lane)
  }

  /** A batch in progress is not acknowledged, so the next exporter retries it. */
  stop(): void {
    this.#stop.abort()
  }

  async #keepLease(): Promise<void> {
    const { setId, bootId, config, call, log } = this.#options
    do {
      const error = this.#errors.find(text => text !== '') ?? ''
      const request = { sink: config.id, bootId, error, warning: this.#warning }
      const answer = await call(setId, 'EVENTS_LEASE', request).catch(() => undefined)
      const hasLease = answer?.granted === true
      if (hasLease !== this.#hasLease)
        log.info('exporter_lease', { sink: config.id, setId, hasLease })
      if (answer?.granted === false) this.#errors.fill('')
      this.#hasLease = hasLease
      if (hasLease && performance.now() >= this.#checkAtMs) void this.#check()
      if (hasLease) void this.#upkeep()
    } while (await this.#wait(renewMs))
  }

  async #upkeep(): Promise<void> {
    const { config, log, sink, isPaused } = this.#options
    if (isPaused() || performance.now() < this.#upkeepAtMs) return
    this.#upkeepAtMs = Number.POSITIVE_INFINITY
    const reason = await sink.upkeep?.().then(() => undefined, reasonOf)
    if (this.#stop.signal.aborted) return
    if (reason !== undefined) log.warn('sink_upkeep_failed', { sink: config.id, reason })
    this.#upkeepAtMs = reason === undefined ? 0 : performance.now() + checkEveryMs.failed
  }

  /**
   * Checks the receiver. Deliveries do not wait for the result, because most events may get through
   * even if the check fails.
   */
  async #check(): Promise<void> {
    const { config, log, check, isPaused } = this.#options
    if (isPaused() || this.#stop.signal.aborted) return
    this.#checkAtMs = Number.POSITIVE_INFINITY
    const reason = (await check()?.then(() => '', reasonOf)) ?? ''
    if (this.#stop.signal.aborted) return
    if (reason !== '' && reason !== this.#warning)
      log.warn('sink_check_failed', { sink: config.id, reason })
    this.#warning = reason
    this.#failedChecks = reason === '' ? 0 : this.#failedChecks + 1
    const retryMs = Math.min(renewMs * this.#failedChecks, checkEveryMs.failed)
    this.#checkAtMs = performance.now() + (retryMs || checkEveryMs.passed)
  }

  async #runLane(lane: number): Promise<void> {
    const { setId, bootId, config, call, isPaused } = this.#options
    const { id: sink, concurrency: lanes, batchEvents: limit } = config
    const delayMs = config.unreadAfterMs || undefined
    let delivered: SinkProgress[] = []
    let outcomes: EventOutcome[] = []
    let failures = 0
    let pauseMs = 0
    while (await this.#wait(pauseMs)) {
      pauseMs = Math.max(backoffMs(1, pauseMs, idleMaxMs), gatherMs)
      if (delivered.length === 0 && (!this.#hasLease || isPaused())) continue
      const request = { sink, bootId, lane, lanes, limit, delivered, outcomes, delayMs }
      const batch = await call(setId, 'EVENTS_PULL', request).catch(() => undefined)
      if (batch === undefined || this.#stop.signal.aborted) continue
      delivered = []
      outcomes = []
      // Clear the error if nothing is pending, because a replay may have skipped the events that
      // failed.
      if (batch.progress.length === 0) this.#errors[lane] = ''
      if (batch.progress.length === 0 || isPaused()) continue
      const result = await this.#deliver(lane, batch)
      if ('outcomes' in result) {
        delivered = batch.progress
        outcomes = result.outcomes
        failures = 0
        const isScan = (batch.events.at(-1)?.position ?? 0) === 0
        pauseMs = isScan || batch.events.length >= limit / 2 ? 0 : gatherMs
      } else {
        const ownMs = backoffMs(failures++, retryMs.min, retryMs.max)
        pauseMs = Math.max(
          withJitter(ownMs, Math.random()),
          Math.min(result.askedMs, retryMs.asked)
        )
      }
    }
  }

  /** Delivers a batch. On failure, returns the backoff that the receiver requested, or 0. */
  async #deliver(
    lane: number,
    batch: Batch
  ): Promise<{ outcomes: EventOutcome[] } | { askedMs: number }> {
    const { setId: set, config, sink, log, onAttempt, reminders } = this.#options
    const atMs = Date.now()
    const note = (events: number, error: string): void => {
      const facts = { sink: config.id, set, events }
      if (error !== this.#errors[lane]) {
        if (error === '') log.info('sink_recovered', facts)
        else log.warn('sink_failed', { ...facts, reason: error })
      }
      this.#errors[lane] = error
      onAttempt({ ...facts, atMs, durationMs: Math.max(Date.now() - atMs, 0), error })
    }
    try {
      const events = reminders ? await reminders.of(batch.events) : batch.events
      const result = await sink.deliver(events, batch.progress)
      const delivery = typeof result === 'number' ? { events: result, outcomes: [] } : result
      const outcomes = this.#outcomesOf(batch, delivery.outcomes)
      if (delivery.events + outcomes.length > 0) note(delivery.events, '')
      return { outcomes }
    } catch (error) {
      if (!this.#stop.signal.aborted) note(batch.events.length, reasonOf(error))
      return { askedMs: error instanceof RingsetError ? Number(error.facts.retryAfterMs ?? 0) : 0 }
    }
  }

  /** Returns the outcomes that the leader stores along with the acknowledgement. */
  #outcomesOf({ resent = [] }: Batch, reported: readonly EventOutcome[]): EventOutcome[] {
    const { config, log } = this.#options
    const refused = reported.filter(({ outcome }) => outcome === 'refused')
    if (refused.length > 0) {
      const { reason } = refused[0]!
      log.warn('sink_refused_events', { sink: config.id, events: refused.length, reason })
    }
    const accepted = resent.map(at => ({ ...at, outcome: 'resent' as const, reason: '' }))
    const last = new Map(
      [...accepted, ...reported].map(place => [`${place.slot} ${place.position}`, place])
    )
    return [...last.values()]
  }

  /** Sleeps, and returns false if the exporter has stopped. */
  async #wait(delayMs: number): Promise<boolean> {
    const { signal } = this.#stop
    if (delayMs > 0) await sleep(delayMs, undefined, { ref: false })
    return !signal.aborted
  }
}

/** An error's message and its cause's message, as one short line. */
export function reasonOf(error: unknown): string {
  const texts: string[] = []
  for (let at = error; at instanceof Error && texts.length < 3; at = at.cause) {
    texts.push(at.message || (at as { code?: string }).code || at.name)
  }
  return (texts.join(': ') || String(error)).slice(0, errorCharacters).toWellFormed()
}
