import type { Clock, Metrics } from '@ringset/core/base/ports.ts'
import { type Rate, TokenBucket } from '@ringset/core/base/token-bucket.ts'

/** The limits of one actor at one node. Their owner may change the rates. */
export interface AccountLimits {
  /** In bytes of work: see `prices`. */
  readonly work: Rate
  /** Work in one turn of the event loop. The last step may exceed it. */
  readonly turnBytes: number
  /** Calls that wait for reads at once. The size of an answer is known only when it arrives. */
  readonly readers: number
  /** Answers in progress. Above it, only the call with the most bytes continues. */
  readonly heldBytes: number
  /** Gets the work as `user_work_bytes_total`. */
  readonly metrics?: Metrics
}

/**
 * An actor who has used this share of the capacity of its bucket pauses after each full turn.
 * Otherwise a burst would be in each of the turns that the message of another user needs.
 */
const burstShare = 1 / 4
const burstPauseMs = 5

/** A call, as its account schedules it. */
export interface Scheduled {
  /** Rises with the time of arrival. */
  readonly number: number
  readonly heldBytes: number
  /** Whether it is among the `readers`. */
  readonly isReading: boolean
  /** Whether its next step needs to be among them. */
  readonly waitsToRead: boolean
  /** Starts its next step. False if it has no further one that waits. */
  startStep(): boolean
}

/**
 * The budget of one actor at one node, and the calls that wait for it (ADR 256). The oldest call
 * that may continue is first, so that few answers are incomplete at any time.
 */
export class Account {
  /** The number of calls that are reading. Call `wake` after lowering it. */
  readers = 0
  readonly #limits: AccountLimits
  readonly #clock: Clock
  readonly #bucket: TokenBucket
  /** Ascending by number. */
  #waiting: Scheduled[] = []
  readonly #holders = new Set<Scheduled>()
  #heldBytes = 0
  #turnBytes = 0
  #isTurnScheduled = false
  #timer: NodeJS.Timeout | undefined

  constructor(limits: AccountLimits, clock: Clock) {
    this.#limits = limits
    this.#clock = clock
    this.#bucket = new TokenBucket(limits.work, clock.nowMs())
  }

  /** The time until the work so far is paid. */
  get debtMs(): number {
    this.#bucket.refill(this.#clock.nowMs())
    return this.#bucket.waitMs
  }

  /** Whether the budget and the present turn allow more work. */
  get hasRoom(): boolean {
    return this.#turnBytes < this.#limits.turnBytes && this.debtMs === 0
  }

  /** Charges work that is done. It may overdraw the budget. */
  debit(bytes: number): void {
    this.#bucket.refill(this.#clock.nowMs())
    this.#bucket.tokens -= bytes
    this.#turnBytes += bytes
    this.wake()
  }

  /** The `heldBytes` of a call have changed by this amount. */
  held(call: Scheduled, changeBytes: number): void {
    this.#heldBytes += changeBytes
    if (call.heldBytes > 0) this.#holders.add(call)
    else this.#holders.delete(call)
    if (changeBytes < 0 && this.#waiting.length > 0) this.wake()
  }

  /** Whether the call may take a step now. */
  admits(call: Scheduled, isRead: boolean): boolean {
    const hasPriority = (other: Scheduled): boolean =>
      other.number < call.number && this.#allows(other, other.waitsToRead)
    return this.#allows(call, isRead) && !this.#waiting.some(hasPriority)
  }

  #allows(call: Scheduled, isRead: boolean): boolean {
    if (isRead && !call.isReading && this.readers >= this.#limits.readers) return false
    if (!this.hasRoom) return false
    if (this.#heldBytes <= this.#limits.heldBytes) return true
    for (const other of this.#holders) if (other.heldBytes > call.heldBytes) return false
    return true
  }

  /** Calls `startStep` in later turns, until it returns false. */
  enqueue(call: Scheduled): void {
    const at = this.#waiting.findLastIndex(other => other.number < call.number) + 1
    if (this.#waiting[at] !== call) this.#waiting.splice(at, 0, call)
    this.wake()
  }

  dequeue(call: Scheduled): void {
    this.#waiting = this.#waiting.filter(other => other !== call)
  }

  /** Examines the waiting calls in the next turn. */
  readonly wake = (): void => {
    if (this.#isTurnScheduled) return
    this.#isTurnScheduled = true
    setImmediate(this.#endTurn)
  }

  readonly #endTurn = (): void => {
    const { work, turnBytes } = this.#limits
    const isInBurst = this.#bucket.tokens < (1 - burstShare) * work.capacity
    if (isInBurst && this.#turnBytes >= turnBytes) setTimeout(this.#nextTurn, burstPauseMs)
    else this.#nextTurn()
  }

  /** It serves one call, because the work of a step is known only afterwards. */
  readonly #nextTurn = (): void => {
    this.#isTurnScheduled = false
    this.#limits.metrics?.count('user_work_bytes_total', this.#turnBytes)
    this.#turnBytes = 0
    if (this.#waiting.length === 0) return
    clearTimeout(this.#timer)
    const { debtMs } = this
    if (debtMs > 0) {
      this.#timer = setTimeout(this.wake, debtMs).unref()
      return
    }
    const call = this.#waiting.find(one => this.#allows(one, one.waitsToRead))
    if (call === undefined) return
    let hasMore = call.startStep()
    while (hasMore && this.#allows(call, call.waitsToRead)) hasMore = call.startStep()
    if (!hasMore) this.dequeue(call)
    this.wake()
  }
}
