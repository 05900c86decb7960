import { Tally } from '#base/collections/tally.ts'
import { RoundTrip } from '#base/retry/round-trip.ts'
import { emptyHash, extendHash, hashValue } from '#base/text-hash.ts'

/** Queueing delays above which signals are dropped, and reads wait. */
const signalDelayMs = 25
const deferDelayMs = 75
/** Queueing delays above which messages are refused, for the lowest and the highest `rankOf`. */
const lowestRankDelayMs = 150
const highestRankDelayMs = 300
/** Each user passes through all ranks in this time. */
const rankPeriodMs = 10_000
/** Below this many unanswered requests, nothing is refused and the capacity is not measured. */
const shortQueue = 64
/**
 * At most this many requests of one user count towards the queue length. The queues on the way to
 * the set are fair, so further requests delay only that user.
 */
const countedPerUser = 32
/** Answers per millisecond, before any were measured. */
const firstCapacity = 5
/** Time constant of the moving average of the capacity. */
const averageMs = 1_000
/**
 * A set that has not answered for this number of ticks is unavailable, not overloaded. Ticks do not
 * count the time in which this process was too busy to read answers.
 */
const silentTicksMax = 10
/** A refused connection waits this long, and twice as long if it is then refused again. */
const firstPauseMs = 125
const repeatedPauseMaxMs = 1_000
const pauseMaxMs = 10_000

/** The messages of a connection to one set are refused for some time. */
export interface Pause {
  readonly load: SetLoad
  readonly untilMs: number
  readonly backoffMs: number
}

/** The part of a connection that admission needs. */
export interface Sender {
  readonly uid: string
  pause: Pause | undefined
}

/**
 * Load shedding at a gateway: estimates the queueing delay of one set, and decides which requests
 * to admit. As the delay grows, signals such as typing are dropped first, then reads are deferred,
 * and finally the messages of more and more users are refused.
 *
 * The delay follows from Little's law: unanswered requests divided by the rate of answers. This
 * covers all queues on the way, and rises before any answer is late. The mean time spent in the
 * operator's hook is subtracted, because refusing requests would not shorten it.
 */
export class SetLoad {
  readonly roundTrip = new RoundTrip()
  /** Requests in their first attempt, by user. */
  readonly #requests = new Tally()
  /** Their sum, with at most `countedPerUser` of each user. */
  #queued = 0
  /** Answers per millisecond while the queue is not short. */
  #capacity = firstCapacity
  /** The number of answers since the last tick. */
  #answers = 0
  /** The moving average of the time for which requests wait for the hook. */
  #hookMs = 0
  #wasLong = false
  #tickedAtMs: number
  #silentTicks = 0
  /** The end of the schedule over which the retries of refused connections are spread. */
  #nextRetryAtMs = 0

  constructor(nowMs: number) {
    this.#tickedAtMs = nowMs
  }

  /** How long a new request would wait; 0 while the set is unavailable. */
  get delayMs(): number {
    if (this.#queued < shortQueue || this.isSilent) return 0
    return Math.max(0, this.#queued / this.#capacity - this.#hookMs)
  }

  get isSilent(): boolean {
    return this.#silentTicks >= silentTicksMax
  }

  get admitsSignals(): boolean {
    return this.delayMs <= signalDelayMs
  }

  get admitsDeferrable(): boolean {
    return this.delayMs <= deferDelayMs
  }

  /**
   * 0 if a message is admitted, otherwise the time until its sender may retry. Until then all its
   * messages are refused, because they could only be out of order.
   */
  retryAfterMs(sender: Sender, nowMs: number): number {
    const { pause } = sender
    if (pause?.load === this && nowMs < pause.untilMs) return Math.ceil(pause.untilMs - nowMs)
    if (pause?.load === this) sender.pause = undefined
    if (this.#queued < shortQueue) return 0
    // In a fair queue, a user with twice as many requests waits twice as long.
    const weight = Math.max(1, this.#requests.get(sender.uid) / countedPerUser)
    const leastRank =
      (weight * this.delayMs - lowestRankDelayMs) / (highestRankDelayMs - lowestRankDelayMs)
    if (leastRank <= 0 || leastRank <= rankOf(sender.uid, nowMs)) return 0
    const doubledMs = 2 * (pause?.backoffMs ?? 0)
    const backoffMs = Math.min(Math.max(doubledMs, firstPauseMs), repeatedPauseMaxMs)
    // However many connections are refused, they return at half the capacity at most.
    const nextRetryAtMs = Math.max(this.#nextRetryAtMs, nowMs) + 2 / this.#capacity
    this.#nextRetryAtMs = Math.min(nextRetryAtMs, nowMs + pauseMaxMs)
    const pauseMs = Math.ceil(Math.max(backoffMs, this.#nextRetryAtMs - nowMs))
    sender.pause = { load: this, untilMs: nowMs + pauseMs, backoffMs }
    return pauseMs
  }

  /** The first attempt of a request begins. */
  entered(uid: string): void {
    const userRequests = this.#requests.add(uid, 1)
    if (userRequests > countedPerUser) return
    this.#queued++
    if (this.#queued >= shortQueue) this.#wasLong = true
  }

  /** The first attempt of a request has ended. */
  left(uid: string): void {
    const userRequests = this.#requests.add(uid, -1)
    if (userRequests < countedPerUser) this.#queued--
  }

  /**
   * The set has answered any attempt.
   * @param hookMs for how long the request has waited for the hook.
   */
  answered(hookMs = 0): void {
    this.#hookMs += (hookMs - this.#hookMs) / shortQueue
    this.#answers++
    this.#silentTicks = 0
  }

  tick(nowMs: number): void {
    const passedMs = nowMs - this.#tickedAtMs
    if (passedMs <= 0) return
    if (this.#answers === 0 && this.#queued > 0) this.#silentTicks++
    if (this.#wasLong && !this.isSilent) {
      // One stall must not replace the whole average.
      const weight = Math.min(passedMs / averageMs, 1 / 4)
      this.#capacity += weight * (this.#answers / passedMs - this.#capacity)
    }
    this.#tickedAtMs = nowMs
    this.#answers = 0
    this.#wasLong = this.#queued >= shortQueue
  }
}

/**
 * A user's priority under overload, from 0 (refused first) to 1. Serving some users completely
 * wastes less than serving all users partly (DAGOR: Zhou et al., 2018). The rank falls with time
 * and wraps around, so that no user is refused for long.
 */
function rankOf(uid: string, nowMs: number): number {
  return 1 - ((hashValue(extendHash(emptyHash, uid)) / 2 ** 32 + nowMs / rankPeriodMs) % 1)
}
