import { RingsetError } from '@ringset/base'
import { SignInWindow } from '@ringset/limits'
import type { ClientLinks, RoleEnv } from '@ringset/protocol'
import { packet } from '@ringset/protocol/packets'
import type { Connection } from './connection.ts'

/**
 * How long a sign-in is queued before it gets QUEUED or a refusal. A client gives up after 8 s, and
 * the registration may need part of that time.
 */
export const signInWaitMs = 3_000
/**
 * QUEUED tells the client to expect the next packet within this time. QUEUED is resent well before
 * then.
 */
export const queuedMs = 60_000
const repeatMs = 40_000
/** A client gets QUEUED immediately if this many windows of sign-ins are ahead of it. */
const longQueueWindows = 4
/** The maximum number of connections notified or refused per tick. */
const duePerTick = 256

const queued = packet('QUEUED', { withinMs: queuedMs, mayHurry: true })

/**
 * The priority of a queued sign-in.
 * - `urgent`: a user is waiting for the connection, or the client has something to send.
 * - `impatient`: the client does not understand QUEUED, or cannot pass it on.
 * - `idle`: all others.
 */
export type Urgency = 'urgent' | 'impatient' | 'idle'

/**
 * The weighted round-robin order of the priority classes. No class may starve, because any client
 * can claim any class.
 */
const turns: readonly Urgency[] = ['urgent', 'impatient', 'urgent', 'impatient', 'urgent', 'idle']

/** Registers a connection, and tells `onDone` whether the set responded. */
type Register = (onDone: (isAnswered: boolean) => void) => void

export interface SignInPorts {
  /** Whether the set's leader has answered this gateway recently. */
  isSetWorking(): boolean
  refuse(connection: Connection, error: RingsetError): void
}

/**
 * The single queue in which sign-ins wait for the `SignInWindow`. A client that understands QUEUED
 * keeps its place while the set is available, because a refusal costs almost as much as a success
 * (ADR 310).
 */
export class SignInQueue {
  readonly #env: RoleEnv
  readonly #links: ClientLinks
  readonly #ports: SignInPorts
  readonly #window = new SignInWindow()
  /** One FIFO queue per priority class. */
  readonly #queues: Readonly<Record<Urgency, Map<Connection, Register>>> = {
    urgent: new Map(),
    impatient: new Map(),
    idle: new Map()
  }
  /**
   * When each waiting connection is due its first packet, or a follow-up packet, earliest first. A
   * client that can wait stays here while it is being registered.
   */
  readonly #firstDue = new Map<Connection, number>()
  readonly #laterDue = new Map<Connection, number>()
  #running = 0
  #turn = 0
  #isStarting = false

  constructor(env: RoleEnv, links: ClientLinks, ports: SignInPorts) {
    this.#env = env
    this.#links = links
    this.#ports = ports
  }

  /** The number of queued sign-ins. */
  get size(): number {
    const { urgent, impatient, idle } = this.#queues
    return urgent.size + impatient.size + idle.size
  }

  add(connection: Connection, urgency: Urgency, register: Register): void {
    const nowMs = this.#env.nowMs()
    if (this.#running + this.size === 0) this.#window.restart()
    const isLong = this.size >= longQueueWindows * this.#window.sizeAt(nowMs)
    this.#queues[urgency].set(connection, register)
    if (isLong && urgency !== 'impatient') this.#promise(connection, nowMs)
    else this.#firstDue.set(connection, nowMs + signInWaitMs)
    this.#start()
  }

  /** Raises a sign-in's priority to `urgent`. Does nothing if the connection is not queued. */
  hurry(connection: Connection): void {
    const { idle, urgent } = this.#queues
    const register = idle.get(connection)
    if (register !== undefined && idle.delete(connection)) urgent.set(connection, register)
  }

  remove(connection: Connection): void {
    for (const queue of Object.values(this.#queues)) queue.delete(connection)
    this.#firstDue.delete(connection)
    this.#laterDue.delete(connection)
  }

  /** Records how long this gateway's set took to acknowledge a connected user's message. */
  messageAnswered(tookMs: number): void {
    this.#window.messageAnswered(tookMs, this.#env.nowMs())
  }

  tick(nowMs: number): void {
    if (this.#firstDue.size + this.#laterDue.size === 0) return
    this.#start()
    const isSetWorking = this.#ports.isSetWorking()
    let room = duePerTick
    for (const due of [this.#firstDue, this.#laterDue]) {
      for (const [connection, atMs] of due) {
        const isDue = atMs <= nowMs || (!isSetWorking && due === this.#laterDue)
        if (!isDue || room-- <= 0) break
        due.delete(connection)
        if (isSetWorking && !this.#queues.impatient.has(connection))
          this.#promise(connection, nowMs)
        else this.#refuse(connection, isSetWorking)
      }
    }
  }

  #promise(connection: Connection, nowMs: number): void {
    this.#laterDue.set(connection, nowMs + repeatMs)
    this.#links.send(connection.connId, queued)
  }

  /**
   * Refuses a sign-in. OVERLOADED makes a client back off longer, so it is not used in an outage.
   */
  #refuse(connection: Connection, isSetWorking: boolean): void {
    this.remove(connection)
    this.#env.metrics.count('transfer_shed_requests_total')
    const error = isSetWorking
      ? new RingsetError('OVERLOADED', undefined, { retryAfterMs: signInWaitMs })
      : new RingsetError('SET_UNAVAILABLE')
    this.#ports.refuse(connection, error)
  }

  #start(): void {
    // A registration may fail synchronously. Its capacity is not reused until the next call, so
    // that one refusal cannot drain the whole queue.
    if (this.#isStarting) return
    this.#isStarting = true
    const startedMs = this.#env.nowMs()
    const room = this.#window.sizeAt(startedMs) - this.#running
    for (let left = Math.min(room, this.size); left > 0 && this.size > 0; left--) {
      const queue = this.#nextQueue()
      const [connection, register] = queue.entries().next().value!
      if (queue === this.#queues.impatient) this.remove(connection)
      else queue.delete(connection)
      this.#running++
      register(isAnswered => this.#done(connection, startedMs, isAnswered))
    }
    this.#isStarting = false
  }

  #nextQueue(): Map<Connection, Register> {
    const { urgent, impatient, idle } = this.#queues
    this.#turn = (this.#turn + 1) % turns.length
    return (
      [this.#queues[turns[this.#turn]!], urgent, impatient].find(({ size }) => size > 0) ?? idle
    )
  }

  #done(connection: Connection, startedMs: number, isAnswered: boolean): void {
    const nowMs = this.#env.nowMs()
    this.#running--
    this.remove(connection)
    if (isAnswered) this.#window.signInAnswered(nowMs - startedMs, nowMs, this.size > 0)
    this.#start()
  }
}
