import { type ErrorCode, TokenBucket } from '@ringset/base'

/**
 * The send rate of all stalled sessions together, in bytes. It is a quarter of what a gateway reads
 * from one user by default, so that their retries do not delay other messages on the connection.
 */
const retryRate = { perSecond: 16 * 1024, capacity: 64 * 1024 }
/** What the gateway's rate limit counts besides the body: a fixed cost, and the other fields. */
const messageCostBytes = 256

/** The errors that a gateway reports for a set that does not answer. */
const silences: readonly ErrorCode[] = ['SET_UNAVAILABLE', 'TIMEOUT', 'UNREACHABLE', 'NO_LEADER']

/**
 * Keeps the sessions of an unavailable set from using up a connection (I-5). A client has no
 * routing table, so it learns from the gateway's errors which sessions are *stalled*. Their
 * unacknowledged messages do not count towards the outbox's window, and they take turns to retry at
 * a low rate. Each acknowledgement refills that allowance, so a set that is back gets full speed.
 */
export class StalledQueues<Queue> {
  /** The number and the total body size of the stalled queues' unacknowledged messages. */
  messages = 0
  sizeBytes = 0
  readonly #stalled = new Set<Queue>()
  /** The stalled queues that wait for their turn, oldest first. */
  readonly #parked = new Set<Queue>()
  readonly #bucket: TokenBucket

  constructor(nowMs: number) {
    this.#bucket = new TokenBucket(retryRate, nowMs)
  }

  get hasParked(): boolean {
    return this.#parked.size > 0
  }

  has(queue: Queue): boolean {
    return this.#stalled.has(queue)
  }

  /** Stalls a queue if the error shows that its set does not answer. */
  refused(queue: Queue, code: ErrorCode, unacked: readonly { body: Buffer }[]): void {
    if (this.has(queue) || !silences.includes(code)) return
    this.#stalled.add(queue)
    for (const { body } of unacked) this.count(queue, 1, body.length)
  }

  /** Ends a queue's stall. @param isAnswered whether its set has answered. */
  release(queue: Queue, unacked: readonly { body: Buffer }[], isAnswered: boolean): void {
    if (!this.has(queue)) return
    for (const { body } of unacked) this.count(queue, -1, body.length)
    this.#stalled.delete(queue)
    this.#parked.delete(queue)
    if (isAnswered) this.#bucket.add(retryRate.capacity)
  }

  /** Records that a message has entered (1) or left (-1) the window of a queue. */
  count(queue: Queue, step: 1 | -1, sizeBytes: number): void {
    if (!this.has(queue)) return
    this.messages += step
    this.sizeBytes += step * sizeBytes
  }

  sent(queue: Queue, sizeBytes: number): void {
    // The cap keeps one large message from delaying the next retry for a minute.
    const costBytes = Math.min(sizeBytes + messageCostBytes, retryRate.capacity)
    if (this.has(queue)) this.#bucket.add(-costBytes)
  }

  /** Returns true if the queue must not send until `next` returns it. */
  park(queue: Queue, nowMs: number): boolean {
    if (!this.has(queue) || this.#hasTokens(nowMs)) return false
    this.#parked.add(queue)
    return true
  }

  /** Takes the parked queue whose turn has come, if there is one. */
  next(nowMs: number): Queue | undefined {
    if (!this.hasParked || !this.#hasTokens(nowMs)) return undefined
    const [queue] = this.#parked
    this.#parked.delete(queue!)
    return queue
  }

  #hasTokens(nowMs: number): boolean {
    this.#bucket.refill(nowMs)
    return this.#bucket.tokens > 0
  }
}
