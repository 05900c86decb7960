import { type ErrorCode, errorCodes } from '../../../base/error-codes/error-codes.ts'
import { RingsetError } from '../../../base/errors.ts'
import { TimerWheel, type WheelEntry } from '../../../base/timer-wheel.ts'
import type { PayloadOf } from '../../../protocol/packets/kinds.ts'
import { hardLimits } from '../../../protocol/packets/layouts.ts'
import { refusal } from '../../../roles/route/message-refusal.ts'
import { notSent } from '../client-ended.ts'

/** The result of a message: its permanent position in its session, or an error. */
export type SendResult = PayloadOf<'ACK'> | RingsetError

export interface OutboxOptions {
  /**
   * Limit of unacknowledged messages per session. The router remembers 64 ids per device and
   * session.
   */
  readonly perSession: number
  /** Limit of all unacknowledged messages. */
  readonly total: number
  /** No further message is sent while the unacknowledged bodies have at least this size. */
  readonly totalBytes: number
  /** Limit of waiting messages. Above it, messages are rejected. */
  readonly queued: number
  /** Time without an acknowledgement after which a message is sent again on the same connection. */
  readonly repeatMs: number
}

export const defaultOutboxOptions: OutboxOptions = {
  perSession: 32,
  total: 1_000,
  totalBytes: 1024 * 1024,
  queued: 100_000,
  repeatMs: 8_000
}

/**
 * Limit of messages of a session from the oldest unacknowledged one. Below the windows of the
 * router, which are 64 ids and 255 keys.
 */
const sendWindow = 48
const minBackoffMs = 100
const maxBackoffMs = 5_000

export class Outgoing implements WheelEntry {
  wakeAtMs = 0
  wakeTick = -1
  readonly session: string
  readonly type: number
  readonly body: Buffer
  /** Time of the call, by the wall clock. */
  readonly atMs: number
  readonly key: string | undefined
  readonly deadlineAtMs: number
  readonly onDone: (result: SendResult) => void
  /** Assigned at the first transmission unless the message has a key. Retries keep it. */
  clientMsgId: number
  /** Number of messages of its session that were sent before it. */
  place = 0
  sequence = 0
  /**
   * `waiting`: for its first transmission. `due`: must be sent now. `sent`: waits for its ACK.
   * `backoff`: is sent again later.
   */
  phase: 'waiting' | 'due' | 'sent' | 'backoff' = 'waiting'
  failures = 0
  /** The last error after which the message is sent again. */
  refusedWith: ErrorCode | undefined
  everSent = false
  /**
   * Number of transmissions that may have taken effect. While it is above 0, the message must not
   * end with an error that rules this out.
   */
  inDoubt = 0

  constructor(
    session: string,
    type: number,
    body: Buffer,
    deadlineAtMs: number,
    onDone: (result: SendResult) => void,
    keyId = 0,
    { atMs = 0, key }: { readonly atMs?: number; readonly key?: string | undefined } = {}
  ) {
    this.clientMsgId = keyId
    this.session = session
    this.type = type
    this.body = body
    this.atMs = atMs
    this.key = key
    this.deadlineAtMs = deadlineAtMs
    this.onDone = onDone
  }
}

interface SessionQueue {
  readonly waiting: Outgoing[]
  /** Index of the first remaining message in `waiting`. */
  head: number
  readonly unacked: Outgoing[]
  nextId: number
  /** Number of messages sent so far. */
  sent: number
}

/**
 * The messages to send. Each is sent again with the same id, over any number of connections, until
 * it is acknowledged, rejected permanently, or past its deadline. The ids of a session have no gaps
 * and stay in the window that the router remembers. While a message waits for its retry, the later
 * ones of its session wait too, so that they keep their order.
 */
export class Outbox {
  readonly #options: OutboxOptions
  readonly #wheel: TimerWheel<Outgoing>
  readonly #queues = new Map<string, SessionQueue>()
  readonly #bySequence = new Map<number, Outgoing>()
  /** Queues that may have a message for its first transmission. */
  readonly #ready = new Set<SessionQueue>()
  #due: Outgoing[] = []
  #queued = 0
  #unackedBytes = 0
  /** First id of a new queue. */
  #baseId: number
  #highestId: number
  /** The ids from here on are not reserved yet. */
  #idCeiling: number
  /** The largest message that the gateway accepts. */
  #bodyLimitBytes: number = hardLimits.bodyBytes

  /**
   * @param firstId the first id to use.
   * @param idCeiling the first id that must not be used until `raiseCeiling`.
   */
  constructor(nowMs: number, firstId: number, idCeiling: number, options: OutboxOptions) {
    this.#options = options
    this.#wheel = new TimerWheel<Outgoing>(nowMs, 50, 64)
    this.#baseId = firstId
    this.#highestId = firstId - 1
    this.#idCeiling = idCeiling
  }

  /** Assigns a range of ids to an outbox that was created without ids and has sent nothing. */
  startIds(firstId: number, idCeiling: number): void {
    this.#baseId = firstId
    this.#highestId = firstId - 1
    for (const queue of this.#queues.values()) queue.nextId = firstId
    this.raiseCeiling(idCeiling)
  }

  get unacked(): number {
    return this.#bySequence.size
  }

  get bodyLimitBytes(): number {
    return this.#bodyLimitBytes
  }

  get queued(): number {
    return this.#queued
  }

  /** Remaining ids below the ceiling. */
  get idsLeft(): number {
    return this.#idCeiling - 1 - this.#highestId
  }

  get idCeiling(): number {
    return this.#idCeiling
  }

  raiseCeiling(idCeiling: number): void {
    this.#idCeiling = Math.max(this.#idCeiling, idCeiling)
    for (const queue of this.#queues.values()) if (queue.waiting.length > 0) this.#ready.add(queue)
  }

  /**
   * Rejects the message with OVERLOADED when too many are waiting. Otherwise `onDone` is called
   * later, exactly once.
   */
  add(item: Outgoing): void {
    if (this.#queued >= this.#options.queued) {
      item.onDone(new RingsetError('OVERLOADED', 'too many messages are waiting to be sent'))
      return
    }
    let queue = this.#queues.get(item.session)
    if (!queue) {
      queue = { waiting: [], head: 0, unacked: [], nextId: this.#baseId, sent: 0 }
      this.#queues.set(item.session, queue)
    }
    queue.waiting.push(item)
    this.#queued++
    this.#ready.add(queue)
    this.#wheel.schedule(item, item.deadlineAtMs)
  }

  /**
   * Sends all messages that may be sent now.
   * @param send returns false when the connection accepts no more data. All messages then wait, to
   * keep their order.
   */
  pump(nowMs: number, newSequence: () => number, send: (item: Outgoing) => boolean): void {
    const due = this.#due
    this.#due = []
    for (const [i, item] of due.entries()) {
      if (item.phase !== 'due' || this.#transmit(item, nowMs, send)) continue
      this.#due = due.slice(i)
      return
    }
    for (const queue of this.#ready) {
      while (!this.#isFull() && this.#isReady(queue)) {
        const item = queue.waiting[queue.head++]!
        this.#queued--
        if (item.clientMsgId === 0) {
          item.clientMsgId = queue.nextId++
          this.#highestId = Math.max(this.#highestId, item.clientMsgId)
        }
        item.place = queue.sent++
        item.sequence = newSequence()
        queue.unacked.push(item)
        this.#bySequence.set(item.sequence, item)
        this.#unackedBytes += item.body.length
        if (this.#transmit(item, nowMs, send)) continue
        this.#due.push(item)
        return
      }
      // The queue becomes ready again when one of its messages ends or the ceiling rises.
      if (!this.#isReady(queue)) this.#ready.delete(queue)
      this.#tidy(queue)
      if (this.#isFull()) break
    }
  }

  acked(sequence: number, ack: PayloadOf<'ACK'>): void {
    const item = this.#bySequence.get(sequence)
    if (item && ack.clientMsgId === item.clientMsgId) this.#finish(item, ack)
  }

  /** An ERROR with the sequence of a message. Returns false when the sequence is unknown. */
  refused(
    nowMs: number,
    sequence: number,
    code: ErrorCode,
    text: string,
    retryAfterMs: number
  ): boolean {
    const item = this.#bySequence.get(sequence)
    if (!item) return false
    const { outcome, retry } = errorCodes[code]
    // The error belongs to one transmission. The results of the others remain unknown.
    if (outcome === 'not-done' && item.inDoubt > 0) item.inDoubt--
    if (!retry) {
      this.#giveUp(item, new RingsetError(code, text))
      return true
    }
    const backoffMs = Math.min(minBackoffMs * 2 ** Math.min(item.failures++, 10), maxBackoffMs)
    item.phase = 'backoff'
    item.refusedWith = code
    const atMs = nowMs + Math.max(backoffMs, retryAfterMs)
    this.#wheel.schedule(item, Math.min(atMs, item.deadlineAtMs))
    return true
  }

  /** After a reconnect, all unacknowledged messages are sent again in the order of their ids. */
  reconnected(bodyLimitBytes: number): void {
    this.#bodyLimitBytes = bodyLimitBytes
    this.#due = [...this.#bySequence.values()]
    for (const item of this.#due) item.phase = 'due'
  }

  /** Handles deadlines and retries. Returns true when `pump` must be called. */
  tick(nowMs: number): boolean {
    this.#wheel.advance(nowMs, item => {
      if (nowMs >= item.deadlineAtMs) {
        const code = item.everSent ? 'TIMEOUT' : 'UNREACHABLE'
        const { refusedWith: reason } = item
        const facts = reason === undefined ? {} : { reason }
        this.#finish(item, new RingsetError(code, 'not acknowledged before its deadline', facts))
      } else {
        const { unacked } = this.#queues.get(item.session)!
        const next = unacked.find(one => one === item || one.phase === 'backoff')!
        if (next !== item) {
          this.#wheel.schedule(item, Math.min(next.wakeAtMs, item.deadlineAtMs))
          return
        }
        item.phase = 'due'
        this.#due.push(item)
        // The deadline must also end a message that finds no connection.
        this.#wheel.schedule(item, item.deadlineAtMs)
      }
    })
    return this.#due.length > 0 || this.#ready.size > 0
  }

  /** All messages without an acknowledgement, in the order of `add` within a session. */
  *items(): Iterable<Outgoing> {
    for (const { unacked, waiting, head } of this.#queues.values()) {
      yield* unacked
      yield* waiting.slice(head)
    }
  }

  /** Ends a message. Has no effect if it has already ended. */
  cancel(item: Outgoing, error: RingsetError): void {
    this.#finish(item, error)
  }

  /** Ends all messages with `error`. */
  cancelAll(error: RingsetError): void {
    for (const item of [...this.items()]) this.#giveUp(item, error)
  }

  #giveUp(item: Outgoing, error: RingsetError): void {
    this.#finish(item, item.inDoubt > 0 ? refusal(error, true) : notSent(error))
  }

  #isFull(): boolean {
    const { total, totalBytes } = this.#options
    return this.#bySequence.size >= total || this.#unackedBytes >= totalBytes
  }

  #isReady(queue: SessionQueue): boolean {
    const next = queue.waiting[queue.head]
    if (next === undefined) return false
    if (next.clientMsgId === 0 && queue.nextId >= this.#idCeiling) return false
    if (queue.unacked.length >= this.#options.perSession) return false
    if (queue.unacked.some(({ phase }) => phase === 'backoff')) return false
    const oldest = queue.unacked[0]
    return !oldest || queue.sent < oldest.place + sendWindow
  }

  /** False when the connection accepts no more data. The message stays `due`. */
  #transmit(item: Outgoing, nowMs: number, send: (item: Outgoing) => boolean): boolean {
    if (item.body.length > this.#bodyLimitBytes) {
      // The gateway would close the connection after each attempt.
      this.#giveUp(item, new RingsetError('BODY_TOO_LARGE'))
      return true
    }
    if (!send(item)) {
      item.phase = 'due'
      this.#wheel.schedule(item, item.deadlineAtMs)
      return false
    }
    item.phase = 'sent'
    item.everSent = true
    item.inDoubt++
    this.#wheel.schedule(item, Math.min(nowMs + this.#options.repeatMs, item.deadlineAtMs))
    return true
  }

  #finish(item: Outgoing, result: SendResult): void {
    const queue = this.#queues.get(item.session)
    this.#wheel.cancel(item)
    if (queue && item.sequence === 0) {
      const at = queue.waiting.indexOf(item, queue.head)
      if (at < 0) return
      // Usually the first message ends. This avoids a slow `splice` when many end in order.
      if (at === queue.head) queue.head++
      else queue.waiting.splice(at, 1)
      this.#queued--
    } else if (queue) {
      if (!this.#bySequence.delete(item.sequence)) return
      this.#unackedBytes -= item.body.length
      queue.unacked.splice(queue.unacked.indexOf(item), 1)
    }
    item.sequence = 0
    item.phase = 'sent'
    if (queue) {
      if (queue.head < queue.waiting.length) this.#ready.add(queue)
      this.#tidy(queue, item.session)
    }
    item.onDone(result)
  }

  /**
   * Limits the memory of queues and removes empty ones. Ids of a session may have gaps but must not
   * decrease.
   */
  #tidy(queue: SessionQueue, session?: string): void {
    if (queue.head === queue.waiting.length) {
      queue.waiting.length = 0
      queue.head = 0
      this.#ready.delete(queue)
    } else if (queue.head > 1_024) {
      queue.waiting.splice(0, queue.head)
      queue.head = 0
    }
    if (session === undefined || queue.waiting.length > 0 || queue.unacked.length > 0) return
    if (this.#queues.size <= this.#options.total) return
    this.#queues.delete(session)
    this.#baseId = Math.max(this.#baseId, queue.nextId)
  }
}
