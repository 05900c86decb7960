import { RingsetError } from '../../../base/errors.ts'
import type { ClientLinks } from '../../../protocol/client-links.ts'
import { packet } from '../../../protocol/packets/packet.ts'
import type { RoleEnv } from '../../../protocol/role.ts'
import type { Connection } from './connection.ts'

/** Registrations in progress at a set that answers at once. Each ms of its distance adds one. */
export const registrationsMin = 128
const distanceMaxMs = 300
/** A client gives up after 8 s, and a registration may take some of them. */
export const signInWaitMs = 3_000
/** QUEUED promises the next packet within this time. It is repeated well before. */
export const queuedMs = 60_000
const repeatMs = 40_000
/** A set that has answered no registration for this time is unavailable. */
const silentMs = 10_000
/** Connections that one tick notifies or refuses. */
const duePerTick = 256

const queued = packet('QUEUED', { withinMs: queuedMs })

/** Calls `onDone` with whether the set has answered. */
type Register = (onDone: (isAnswered: boolean) => void) => void
type Refuse = (connection: Connection, error: RingsetError) => void

/**
 * Lets few connections register at a time, so that a storm of them does not fill the queues in
 * front of messages. A client that understands QUEUED waits for its turn, because a refusal costs
 * almost as much as a success (ADR 245).
 */
export class SignInQueue {
  readonly #env: RoleEnv
  readonly #links: ClientLinks
  readonly #refuse: Refuse
  /** Oldest first. Clients that cannot wait long have every second turn. */
  readonly #patient = new Map<Connection, Register>()
  readonly #impatient = new Map<Connection, Register>()
  /** When connections need a packet, in that order: their first one, and later ones. */
  readonly #firstDue = new Map<Connection, number>()
  readonly #laterDue = new Map<Connection, number>()
  #running = 0
  #turns = 0
  #isStarting = false
  /** The fastest registration since none was in progress. */
  #fastestMs: number | undefined
  #answeredAtMs = Number.NEGATIVE_INFINITY

  constructor(env: RoleEnv, links: ClientLinks, refuse: Refuse) {
    this.#env = env
    this.#links = links
    this.#refuse = refuse
  }

  add(connection: Connection, canWait: boolean, register: Register): void {
    if (this.#running === 0) this.#fastestMs = undefined
    const queue = canWait ? this.#patient : this.#impatient
    queue.set(connection, register)
    this.#firstDue.set(connection, this.#env.nowMs() + signInWaitMs)
    this.#start()
  }

  remove(connection: Connection): void {
    this.#patient.delete(connection)
    this.#impatient.delete(connection)
    this.#firstDue.delete(connection)
    this.#laterDue.delete(connection)
  }

  tick(nowMs: number): void {
    if (this.#firstDue.size + this.#laterDue.size === 0) return
    const isServed = nowMs - this.#answeredAtMs < silentMs
    let room = duePerTick
    for (const due of [this.#firstDue, this.#laterDue]) {
      for (const [connection, atMs] of due) {
        const isDue = atMs <= nowMs || (!isServed && due === this.#laterDue)
        if (!isDue || room-- <= 0) break
        due.delete(connection)
        this.#prolong(connection, nowMs, isServed)
      }
    }
  }

  /** After OVERLOADED a client waits longer, which must not delay it after an outage. */
  #prolong(connection: Connection, nowMs: number, isServed: boolean): void {
    if (isServed && this.#patient.has(connection)) {
      this.#laterDue.set(connection, nowMs + repeatMs)
      this.#links.send(connection.connId, queued)
      return
    }
    this.remove(connection)
    this.#env.metrics.count('transfer_shed_requests_total')
    const facts = isServed ? { retryAfterMs: signInWaitMs } : {}
    this.#refuse(
      connection,
      new RingsetError(isServed ? 'OVERLOADED' : 'SET_UNAVAILABLE', undefined, facts)
    )
  }

  #start(): void {
    // A registration may fail at once.
    if (this.#isStarting) return
    this.#isStarting = true
    while (this.#running < registrationsMin + Math.min(this.#fastestMs ?? 0, distanceMaxMs)) {
      const [patient] = this.#patient
      const [impatient] = this.#impatient
      const next = this.#turns++ % 2 === 0 ? (impatient ?? patient) : (patient ?? impatient)
      if (next === undefined) break
      const [connection, register] = next
      const startedMs = this.#env.nowMs()
      this.remove(connection)
      this.#running++
      register(isAnswered => this.#done(startedMs, isAnswered))
    }
    this.#isStarting = false
  }

  #done(startedMs: number, isAnswered: boolean): void {
    this.#running--
    if (isAnswered) {
      this.#answeredAtMs = this.#env.nowMs()
      const tookMs = this.#answeredAtMs - startedMs
      this.#fastestMs = Math.min(this.#fastestMs ?? tookMs, tookMs)
    }
    this.#start()
  }
}
