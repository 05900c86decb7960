/*
 * The client's send queue. When an acknowledgement is missing, the client cannot know whether its
 * message was stored. So it retries under the same `clientMsgId`, over any number of connections,
 * and the router deduplicates. Each session has its own queue and a `SendWindow` of messages in
 * flight, which keeps their order. The outbox does no I/O: its owner calls `pump` and `tick`.
 *
 * Invariants:
 * - A message keeps its id. New ids stay below `idCeiling`, which the owner raises after it has
 *   reserved them, so that a restarted client does not reuse one.
 * - Each message completes exactly once: acknowledged, refused for good, cancelled, or at its
 *   deadline. Under overload, a backlogged message may fail shortly before its deadline.
 * - While an attempt may have taken effect (`inDoubt`), a refusal is not reported as "not sent".
 * - Sessions whose set does not answer leave the shared window to the others: see `StalledQueues`.
 */

import { backoffMs, type ErrorCode, errorCodes, RingsetError } from '@ringset/base'
import {
  Link,
  LinkedSet,
  SmallMap,
  TimerWheel,
  unscheduled,
  type WheelEntry
} from '@ringset/base/collections'
import type { MessageOrder } from '@ringset/protocol'
import { hardLimits, type MessageHeader, type PayloadOf } from '@ringset/protocol/packets'
import { isOutage, refusal } from '@ringset/route-client/message-refusal.ts'
import { OrderedMessage, SendWindow } from '@ringset/route-client/send-window.ts'
import { notSent } from '../client-ended.ts'
import { StalledQueues } from './stalled-queues.ts'
import { Throttle } from './throttle.ts'

/** A message's result: its permanent position in its session, or an error. */
export type SendResult = PayloadOf<'ACK'> | RingsetError

export interface OutboxOptions {
  /**
   * The limit on the unacknowledged messages of all sessions that are not stalled. A session may
   * use half of what the other sessions leave free.
   */
  readonly total: number
  /** Sending pauses while the unacknowledged bodies total at least this size. */
  readonly totalBytes: number
  /**
   * The maximum number of waiting and stalled messages. Further messages are rejected, and those of
   * a stalled session already at half of it.
   */
  readonly queued: number
  /** Time without an acknowledgement after which a message is resent on the same connection. */
  readonly repeatMs: number
}

export const defaultOutboxOptions: OutboxOptions = {
  /**
   * @limit SDK and chat page: unacknowledged messages of all sessions whose sets answer; one
   * session may have as many as remain free → further messages wait
   */
  total: 1_000,
  /** Total size of unacknowledged message bodies. At the limit: further messages wait. */
  totalBytes: 1024 * 1024,
  /**
   * @limit SDK and chat page: waiting messages; half as many for a session whose set does not
   * answer → `OVERLOADED`
   */
  queued: 100_000,
  repeatMs: 8_000
}

const minBackoffMs = 100
const maxBackoffMs = 5_000
/**
 * While a set is down, the backoff is capped at this time per unacknowledged message. A few
 * messages are thus retried quickly, and many do not exhaust the user's rate limit.
 */
const outageMsPerMessage = 100
/** Up to this many messages, a linear scan in each tick costs less than the timer wheel. */
const searchedMax = 16

type Details = Partial<Pick<Outgoing, 'atMs' | 'key' | 'header'>>

type OnDone = (result: SendResult, item: Outgoing) => void

export class Outgoing extends OrderedMessage implements WheelEntry {
  wakeAtMs = 0
  wakeTick = unscheduled
  readonly waitingLink: Link<Outgoing> = new Link(this)
  readonly recentLink: Link<Outgoing> = new Link(this)
  readonly session: string
  readonly type: number
  readonly body: Buffer
  readonly header: MessageHeader | undefined
  /** Time of the call, by the wall clock. */
  readonly atMs: number
  readonly key: string | undefined
  readonly deadlineAtMs: number
  readonly onDone: OnDone
  /** Assigned at the first transmission unless the message has a key. Retries keep it. */
  clientMsgId: number
  /** The request's sequence number, or 0 before the first transmission. */
  sequence = 0
  failures = 0
  /** Whether the message was delayed, so that its sender may not have seen earlier messages. */
  isDeferred = false
  /** The most recent retryable error. */
  refusedWith: ErrorCode | undefined
  /** Called when `refusedWith` has changed. */
  onRefused: ((session: string) => void) | undefined
  /**
   * Number of transmissions that may have taken effect. While it is above 0, the message must not
   * fail with an error that claims it was not sent.
   */
  inDoubt = 0

  constructor(
    session: string,
    type: number,
    body: Buffer,
    deadlineAtMs: number,
    onDone: OnDone,
    keyId = 0,
    { atMs = 0, key, header }: Details = {}
  ) {
    super()
    this.clientMsgId = keyId
    this.session = session
    this.type = type
    this.body = body
    this.header = header
    this.atMs = atMs
    this.key = key
    this.deadlineAtMs = deadlineAtMs
    this.onDone = onDone
  }
}

/** Returns false when the connection accepts no more data. */
type Send = (item: Outgoing, order: MessageOrder, nowMs: number) => boolean

class SessionQueue {
  readonly waiting = new LinkedSet<Outgoing>()
  readonly window: SendWindow<Outgoing>
  readonly readyLink: Link<SessionQueue> = new Link(this)
  nextId: number
  /** When the message at the head of the window was last acknowledged. */
  progressAtMs = Number.NEGATIVE_INFINITY

  constructor(window: SendWindow<Outgoing>, nextId: number) {
    this.window = window
    this.nextId = nextId
  }
}

/** The messages that are waiting to be sent or acknowledged. */
export class Outbox {
  readonly #options: OutboxOptions
  readonly #stream: number
  readonly #wheel: TimerWheel<Outgoing>
  /** Messages that are not in the wheel yet. Most complete before they have to enter it. */
  readonly #recent = new LinkedSet<Outgoing>()
  #tickAtMs = 0
  readonly #queues = new Map<string, SessionQueue>()
  readonly #bySequence = new SmallMap<number, Outgoing>()
  /** The queues that may contain a message that has not been sent yet. */
  readonly #ready = new LinkedSet<SessionQueue>()
  /** Queues that may have a message to send again. */
  readonly #due = new Set<SessionQueue>()
  readonly #throttle = new Throttle()
  /** Queues that are waiting for the throttle to allow sending. */
  readonly #throttled = new Set<SessionQueue>()
  readonly #stalled: StalledQueues<SessionQueue>
  #highestPosition = 0
  #queued = 0
  #unackedBytes = 0
  /** First id of a new queue. */
  #baseId: number
  #highestId: number
  /** The lowest id that is not reserved yet. */
  #idCeiling: number
  /** The largest message that the gateway accepts. */
  #bodyLimitBytes: number = hardLimits.bodyBytes

  /**
   * @param stream the stream id; see `MessageOrder`.
   * @param firstId the first id to use.
   * @param idCeiling the exclusive upper bound on ids, until `raiseCeiling` is called.
   */
  constructor(
    nowMs: number,
    stream: number,
    firstId: number,
    idCeiling: number,
    options: OutboxOptions
  ) {
    this.#stream = stream
    this.#options = options
    this.#wheel = new TimerWheel<Outgoing>(nowMs, 50, 64)
    this.#stalled = new StalledQueues(nowMs)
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
    for (const queue of this.#queues.values()) this.#offer(queue)
  }

  /**
   * Rejects the message with OVERLOADED when too many are waiting. Otherwise `onDone` is called
   * later, exactly once.
   */
  add(item: Outgoing): void {
    const known = this.#queues.get(item.session)
    const share = known !== undefined && this.#stalled.has(known) ? 1 / 2 : 1
    if (this.#queued + this.#stalled.messages >= share * this.#options.queued) {
      item.onDone(new RingsetError('OVERLOADED', 'too many messages are waiting to be sent'), item)
      return
    }
    const queue = known ?? this.#newQueue(item.session)
    queue.waiting.add(item.waitingLink)
    this.#queued++
    this.#offer(queue)
    this.#recent.add(item.recentLink)
    this.#wake(item, item.deadlineAtMs)
  }

  /** Sends all messages that may be sent now, retries first. */
  pump(nowMs: number, newSequence: () => number, send: Send): void {
    if (this.#throttled.size > 0 && !this.#throttle.isClosed(nowMs)) {
      for (const queue of this.#throttled) this.#due.add(queue)
      this.#throttled.clear()
    }
    for (let queue = this.#stalled.next(nowMs); queue; queue = this.#stalled.next(nowMs)) {
      this.#due.add(queue)
      if (!this.#repeatQueue(queue, nowMs, send)) return
    }
    for (const queue of this.#due) if (!this.#repeatQueue(queue, nowMs, send)) return
    for (let queue = this.#ready.first; queue; queue = this.#ready.first) {
      while (!this.#isFull() && this.#isReady(queue)) {
        const item = queue.waiting.first!
        if (this.#parkIfThrottled(queue, item, nowMs)) break
        if (this.#shedIfTooLate(item, nowMs)) continue
        queue.waiting.delete(item.waitingLink)
        this.#queued--
        if (item.clientMsgId === 0) {
          item.clientMsgId = queue.nextId++
          this.#highestId = Math.max(this.#highestId, item.clientMsgId)
        }
        item.sequence = newSequence()
        queue.window.add(item)
        this.#highestPosition = Math.max(this.#highestPosition, item.position)
        this.#bySequence.set(item.sequence, item)
        this.#unackedBytes += item.body.length
        this.#stalled.count(queue, 1, item.body.length)
        if (this.#transmit(queue, item, nowMs, send)) continue
        this.#due.add(queue)
        return
      }
      if (this.#isFull()) return
      // The queue becomes ready again when one of its messages completes or the ceiling rises.
      this.#ready.delete(queue.readyLink)
    }
  }

  acked(nowMs: number, sequence: number, ack: PayloadOf<'ACK'>): void {
    const item = this.#bySequence.get(sequence)
    if (item?.clientMsgId !== ack.clientMsgId) return
    this.#throttle.answered(item.session)
    const queue = this.#queues.get(item.session)!
    if (queue.window.messages[0] === item) queue.progressAtMs = nowMs
    this.#stalled.release(queue, queue.window.messages, true)
    this.#finish(item, ack)
  }

  /** Handles an ERROR response to a message. Returns false if the sequence number is unknown. */
  refused(
    nowMs: number,
    sequence: number,
    code: ErrorCode,
    text: string,
    retryAfterMs: number
  ): boolean {
    const item = this.#bySequence.get(sequence)
    if (!item) return false
    if (code === 'OVERLOADED' || code === 'SET_OVERLOADED') {
      this.#throttle.pause(nowMs + retryAfterMs, code === 'OVERLOADED' ? undefined : item.session)
    } else if (!errorCodes[code].retry) this.#throttle.answered(item.session)
    const { outcome, retry } = errorCodes[code]
    // The error covers only one transmission. Other transmissions may still have taken effect.
    if (outcome === 'not-done' && item.inDoubt > 0) item.inDoubt--
    if (!retry) {
      this.#giveUp(item, new RingsetError(code, text))
      return true
    }
    // Retry without backoff, as soon as its predecessor has been resent or has ended.
    if (code === 'OUT_OF_ORDER' && item.after > 0) {
      this.#makeDue(item)
      return true
    }
    item.isDeferred = true
    const limitMs = isOutage(code, retryAfterMs) ? outageMsPerMessage * this.unacked : maxBackoffMs
    const ownMs = Math.min(backoffMs(item.failures++, minBackoffMs, maxBackoffMs), limitMs)
    const queue = this.#queues.get(item.session)!
    queue.window.failed(item, 'backoff')
    this.#stalled.refused(queue, code, queue.window.messages)
    const isNew = item.refusedWith !== code
    item.refusedWith = code
    if (isNew) item.onRefused?.(item.session)
    const atMs = nowMs + Math.max(ownMs, retryAfterMs)
    this.#wake(item, Math.min(atMs, item.deadlineAtMs))
    return true
  }

  /** Resends all unacknowledged messages after a reconnect. */
  reconnected(bodyLimitBytes: number): void {
    this.#bodyLimitBytes = bodyLimitBytes
    this.#throttle.end()
    for (const queue of this.#queues.values()) {
      queue.window.restart()
      this.#due.add(queue)
    }
  }

  /** Marks all current messages as deferred, because they had to wait for a connection. */
  deferAll(): void {
    for (const item of this.items()) item.isDeferred = true
  }

  /** Handles deadlines and retries. Returns true when `pump` must be called. */
  tick(nowMs: number): boolean {
    this.#tickAtMs = nowMs
    const recent = this.#recent
    if (this.#queued + this.unacked > searchedMax || recent.find(this.#isDue) !== undefined) {
      for (let item = recent.first; item; item = recent.first) {
        recent.delete(item.recentLink)
        this.#wake(item, item.wakeAtMs)
      }
    }
    this.#wheel.advance(nowMs, this.#onWake)
    const hasParked = this.#throttled.size > 0 || this.#stalled.hasParked
    return this.#due.size > 0 || !this.#ready.isEmpty || hasParked
  }

  /** All messages without an acknowledgement, in the order of `add` within a session. */
  *items(): Iterable<Outgoing> {
    for (const { window, waiting } of this.#queues.values()) {
      yield* window.messages
      yield* waiting.toArray()
    }
  }

  /** Fails a message. Does nothing if it has already completed. */
  cancel(item: Outgoing, error: RingsetError): void {
    this.#finish(item, error)
  }

  /** Fails all messages with `error`. */
  cancelAll(error: RingsetError): void {
    for (const item of [...this.items()]) this.#giveUp(item, error)
  }

  #newQueue(session: string): SessionQueue {
    const window = new SendWindow<Outgoing>(this.#stream, this.#highestPosition)
    const queue = new SessionQueue(window, this.#baseId)
    this.#queues.set(session, queue)
    return queue
  }

  /** Lets the next `pump` look at the waiting messages of the queue. */
  #offer(queue: SessionQueue): void {
    if (queue.waiting.isEmpty) this.#ready.delete(queue.readyLink)
    else this.#ready.add(queue.readyLink)
  }

  /** Resends a queue's due messages. Returns false if the connection accepts no more data. */
  #repeatQueue(queue: SessionQueue, nowMs: number, send: Send): boolean {
    for (let item = queue.window.nextDue(); item; item = queue.window.nextDue()) {
      if (this.#parkIfThrottled(queue, item, nowMs)) break
      if (this.#shedIfTooLate(item, nowMs)) continue
      if (!this.#transmit(queue, item, nowMs, send)) return false
    }
    this.#due.delete(queue)
    this.#offer(queue)
    return true
  }

  #wake(item: Outgoing, atMs: number): void {
    if (item.recentLink.isListed) item.wakeAtMs = atMs
    else this.#wheel.schedule(item, atMs)
  }

  readonly #isDue = (item: Outgoing): boolean => item.wakeAtMs <= this.#tickAtMs

  readonly #onWake = (item: Outgoing): void => {
    const nowMs = this.#tickAtMs
    if (nowMs >= item.deadlineAtMs) {
      const unsent = this.#throttle.covers(item.session) ? 'OVERLOADED' : 'UNREACHABLE'
      const code = item.transmission > 0 ? 'TIMEOUT' : unsent
      const { refusedWith: reason } = item
      const facts = reason === undefined ? {} : { reason }
      this.#finish(
        item,
        new RingsetError(code, 'the message was not acknowledged before its deadline', facts)
      )
      return
    }
    // If earlier messages are still being acknowledged, this one is probably queued behind them.
    const repeatAtMs = this.#queues.get(item.session)!.progressAtMs + this.#options.repeatMs
    item.isDeferred = true
    if (item.phase !== 'sent' || nowMs >= repeatAtMs) this.#makeDue(item)
    else this.#wake(item, Math.min(repeatAtMs, item.deadlineAtMs))
  }

  #parkIfThrottled(queue: SessionQueue, { session }: Outgoing, nowMs: number): boolean {
    if (this.#stalled.park(queue, nowMs)) return true
    if (!this.#throttle.isClosed(nowMs) || !this.#throttle.covers(session)) return false
    this.#throttled.add(queue)
    return true
  }

  /**
   * Sheds the oldest message of a backlog if its response would come too late. Otherwise an
   * overloaded set would spend its capacity on messages that are about to time out.
   */
  #shedIfTooLate(item: Outgoing, nowMs: number): boolean {
    if (!this.#throttle.isTooLate(item.session, item.deadlineAtMs, nowMs)) return false
    if (item.inDoubt > 0 || this.#queued + this.unacked === 1) return false
    this.#finish(item, new RingsetError('OVERLOADED', 'the set cannot respond before the deadline'))
    return true
  }

  #makeDue(item: Outgoing): void {
    const queue = this.#queues.get(item.session)!
    queue.window.failed(item, 'due')
    this.#due.add(queue)
    // The deadline also applies to a message that never gets a connection.
    this.#wake(item, item.deadlineAtMs)
  }

  #giveUp(item: Outgoing, error: RingsetError): void {
    this.#finish(item, item.inDoubt > 0 ? refusal(error, true) : notSent(error))
  }

  #isFull(): boolean {
    const usedBytes = this.#unackedBytes - this.#stalled.sizeBytes
    return this.#free <= 0 || usedBytes >= this.#options.totalBytes
  }

  /** The number of messages that the shared window still has room for. */
  get #free(): number {
    return this.#options.total - this.#bySequence.size + this.#stalled.messages
  }

  #isReady(queue: SessionQueue): boolean {
    const next = queue.waiting.first
    if (next === undefined) return false
    if (next.clientMsgId === 0 && queue.nextId >= this.#idCeiling) return false
    const { window, nextId } = queue
    if (window.messages.length >= this.#free) return false
    return window.admits(next.clientMsgId || nextId)
  }

  /** Returns false if the connection accepts no more data. The message then stays `due`. */
  #transmit(queue: SessionQueue, item: Outgoing, nowMs: number, send: Send): boolean {
    if (item.body.length > this.#bodyLimitBytes) {
      // Fail the message locally, because the gateway would close the connection on every attempt.
      this.#giveUp(item, new RingsetError('BODY_TOO_LARGE'))
      return true
    }
    const order = queue.window.orderOf(item)
    if (!send(item, order, nowMs)) {
      this.#wake(item, item.deadlineAtMs)
      return false
    }
    queue.window.sent(item, order)
    this.#stalled.sent(queue, item.body.length)
    item.inDoubt++
    this.#wake(item, Math.min(nowMs + this.#options.repeatMs, item.deadlineAtMs))
    this.#throttle.sent(item.session, nowMs)
    return true
  }

  #finish(item: Outgoing, result: SendResult): void {
    const queue = this.#queues.get(item.session)
    if (queue === undefined) return
    if (queue.waiting.delete(item.waitingLink)) this.#queued--
    else if (this.#bySequence.get(item.sequence) === item) {
      this.#bySequence.delete(item.sequence)
      this.#unackedBytes -= item.body.length
      this.#stalled.count(queue, -1, item.body.length)
      queue.window.remove(item, !(result instanceof RingsetError))
      if (queue.window.messages.length > 0) this.#due.add(queue)
    } else return
    this.#recent.delete(item.recentLink)
    this.#wheel.cancel(item)
    item.sequence = 0
    this.#offer(queue)
    this.#dropIfEmpty(queue, item.session)
    item.onDone(result, item)
  }

  /**
   * Drops an empty queue if there are too many. Raising `#baseId` keeps the session's ids from
   * going back when it gets a new queue; gaps are allowed.
   */
  #dropIfEmpty(queue: SessionQueue, session: string): void {
    if (!queue.waiting.isEmpty || queue.window.messages.length > 0) return
    this.#stalled.release(queue, [], false)
    if (this.#queues.size <= this.#options.total) return
    this.#queues.delete(session)
    this.#baseId = Math.max(this.#baseId, queue.nextId)
  }
}
