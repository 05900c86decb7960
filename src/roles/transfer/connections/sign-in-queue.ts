import { RingsetError } from '../../../base/errors.ts'
import type { RoleEnv } from '../../../protocol/role.ts'
import type { Connection } from './connection.ts'

/** Registrations in progress at a set that answers at once. Each ms of its distance adds one. */
export const registrationsMin = 32
const distanceMaxMs = 300
/** A client gives up after 8 s, and a registration may take some of them. */
export const signInWaitMs = 4_000
/** A connection is refused at once if it would wait longer, unless the queue is short. */
const expectedWaitMaxMs = 2_500
const shortQueue = 256
const retryAfterMaxMs = 60_000
/** The rate is measured over this time. */
const periodMs = 1_000

interface Waiting {
  readonly untilMs: number
  readonly register: (onDone: () => void) => void
}

/**
 * Lets few connections register at a time, so that a storm of them does not fill the queues in
 * front of messages. Those that cannot wait get a time at which the set will have room (ADR 245).
 */
export class SignInQueue {
  readonly #env: RoleEnv
  readonly #refuse: (connection: Connection, error: RingsetError) => void
  /** Oldest first. */
  readonly #waiting = new Map<Connection, Waiting>()
  #running = 0
  #isStarting = false
  /** Registrations per ms while some had to wait. */
  #rate = 1
  /** The fastest registration since none had to wait. */
  #fastestMs: number | undefined
  #period = { sinceMs: 0, done: 0, wasBusy: false }
  #answeredAtMs = Number.NEGATIVE_INFINITY
  /** Refused connections were asked to return before this time. */
  #promisedMs = 0

  constructor(env: RoleEnv, refuse: (connection: Connection, error: RingsetError) => void) {
    this.#env = env
    this.#refuse = refuse
  }

  /** @param register calls `onDone` when the set has answered, or has failed to. */
  add(connection: Connection, register: Waiting['register']): void {
    const nowMs = this.#env.nowMs()
    const { size } = this.#waiting
    if (size >= shortQueue && size >= this.#rate * expectedWaitMaxMs) {
      this.#refuse(connection, this.#refusal(nowMs))
      return
    }
    this.#waiting.set(connection, { untilMs: nowMs + signInWaitMs, register })
    this.#start()
  }

  remove(connection: Connection): void {
    this.#waiting.delete(connection)
  }

  tick(nowMs: number): void {
    const { sinceMs, done, wasBusy } = this.#period
    if (nowMs - sinceMs >= periodMs) {
      if (wasBusy && done > 0) this.#rate = (this.#rate + done / (nowMs - sinceMs)) / 2
      this.#period = { sinceMs: nowMs, done: 0, wasBusy: this.#waiting.size > 0 }
    }
    if (this.#waiting.size === 0) {
      this.#period.wasBusy = false
      if (this.#running === 0) this.#fastestMs = undefined
      return
    }
    for (const [connection, { untilMs }] of this.#waiting) {
      if (untilMs > nowMs) break
      this.#waiting.delete(connection)
      this.#refuse(connection, this.#refusal(nowMs))
    }
  }

  #start(): void {
    // A registration may fail at once.
    if (this.#isStarting) return
    this.#isStarting = true
    for (const [connection, { register }] of this.#waiting) {
      if (this.#running >= registrationsMin + Math.min(this.#fastestMs ?? 0, distanceMaxMs)) break
      this.#waiting.delete(connection)
      this.#running++
      const startedMs = this.#env.nowMs()
      register(() => this.#done(startedMs))
    }
    this.#isStarting = false
  }

  #done(startedMs: number): void {
    const nowMs = this.#env.nowMs()
    const tookMs = nowMs - startedMs
    this.#running--
    if (tookMs < signInWaitMs) {
      this.#answeredAtMs = nowMs
      this.#period.done++
      this.#fastestMs = Math.min(this.#fastestMs ?? tookMs, tookMs)
    }
    this.#start()
  }

  /** After OVERLOADED a client waits longer, which must not delay it after an outage. */
  #refusal(nowMs: number): RingsetError {
    this.#env.metrics.count('transfer_shed_requests_total')
    if (nowMs - this.#answeredAtMs > expectedWaitMaxMs) return new RingsetError('SET_UNAVAILABLE')
    const nextMs = Math.max(this.#promisedMs, nowMs + expectedWaitMaxMs) + 1 / this.#rate
    this.#promisedMs = Math.min(nextMs, nowMs + retryAfterMaxMs)
    // A client waits up to twice as long.
    const retryAfterMs = Math.ceil(0.6 * (this.#promisedMs - nowMs))
    return new RingsetError('OVERLOADED', undefined, { retryAfterMs })
  }
}
