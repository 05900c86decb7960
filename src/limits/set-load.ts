import { backoffMs, RoundTrip } from '@ringset/base'
import { Tally } from '@ringset/base/collections'
import { emptyHash, extendHash, hashValue } from '@ringset/base/encoding'
import { type ObservedQueue, OverloadDetector } from './overload-detector.ts'

/** The queueing delays above which signals are dropped and reads are deferred, respectively. */
const signalDelayMs = 25
/** Queueing delay at which reads are deferred. At the limit: reads wait in the gateway. */
const deferDelayMs = 75
/** The share of a standing queue that reads may fill at any delay, so that they do not starve. */
const deferrableShare = 1 / 8
/** Delays above which an overloaded set refuses messages, for the lowest and highest `rankOf`. */
const lowestRankDelayMs = 150
/**
 * Queueing delay at which an overloaded set's highest-ranked user is refused. At the limit:
 * `OVERLOADED`; the client pauses.
 */
const highestRankDelayMs = 300
/** The period in which each user's rank cycles through its whole range. */
const rankPeriodMs = 10_000
/** Below this many unanswered requests, nothing is refused and the capacity is not measured. */
const shortQueue = 64
/**
 * At most this many requests of one user count towards the queue length. The queues on the way to
 * the set are fair, so further requests delay only that user.
 */
const countedPerUser = 32
/** The initial capacity estimate, in responses per millisecond. */
const firstCapacity = 5
/** The minimum responses and duration before a measurement replaces the initial estimate. */
const firstSampleAnswers = 16
const firstSampleMs = 100
/** Time constant of the capacity's moving average. */
const averageMs = 1_000
/**
 * A set that is silent for this many ticks, and for its usual round-trip time, is considered
 * unavailable rather than overloaded. Counting ticks excludes time in which this process was too
 * busy to read responses.
 */
const silentTicksMax = 10
/**
 * The longest stall of an overloaded set that is not treated as an outage. Mistaking a stall for an
 * outage would turn off load shedding.
 */
const stallMaxMs = 2_000
/** A refused connection waits this long, and twice as long if it is then refused again. */
const firstPauseMs = 125
const repeatedPauseMaxMs = 1_000
/** Client pause after an overload refusal. At the limit: the client tries one message. */
const pauseMaxMs = 10_000

/** A period during which a connection's messages to one set are refused. */
export interface Pause {
  readonly load: SetLoad
  readonly untilMs: number
  /** The number of pauses in a row, including this one. */
  readonly count: number
}

/** The part of a connection that admission control needs. */
export interface Sender {
  readonly uid: string
  pause: Pause | undefined
}

/**
 * Load shedding at a gateway: estimates the queueing delay of one set, and decides which requests
 * to admit. As the delay grows, signals such as typing are dropped first, then reads are deferred.
 * Messages queue up until `OverloadDetector` finds an overload. Then just enough users have their
 * messages refused to keep the queue short.
 *
 * The delay follows from Little's law: unanswered requests divided by the rate of responses. This
 * covers all queues on the way, and increases before any response is late. The mean time spent in
 * the operator's hook is subtracted, because refusing requests would not shorten it.
 */
export class SetLoad implements ObservedQueue {
  readonly roundTrip = new RoundTrip()
  readonly #allLoads: readonly SetLoad[]
  readonly #detector = new OverloadDetector(this)
  /** The numbers of queued requests, users with queued requests, and deferrable requests. */
  requests = 0
  users = 0
  #deferrable = 0
  /** The number of queued requests per user. */
  readonly #byUser = new Tally()
  /** The queue length, counting at most `countedPerUser` requests per user. */
  #queued = 0
  /** The estimated capacity in responses per millisecond, measured only while the queue is long. */
  #capacity = firstCapacity
  /** The time and responses measured during the first `averageMs` with a long queue. */
  #measuredMs = 0
  #measuredAnswers = 0
  /** The number of responses since the last tick. */
  #answers = 0
  /** The moving average of the time for which requests wait for the hook. */
  #hookMs = 0
  #wasLong = false
  #tickedAtMs: number
  #silentTicks = 0
  #silentMs = 0
  /** The latest retry time handed out so far, used to stagger refused connections' retries. */
  #nextRetryAtMs = 0

  /** @param allLoads the loads of all sets at this gateway. */
  constructor(nowMs: number, allLoads: readonly SetLoad[] = []) {
    this.#allLoads = allLoads
    this.#tickedAtMs = nowMs
  }

  /** How long a new request would wait; 0 while the set is unavailable. */
  get delayMs(): number {
    if (this.#queued < shortQueue || this.isSilent) return 0
    return this.drainMs(this.#queued)
  }

  drainMs(requests: number): number {
    return Math.max(0, requests / this.#capacity - this.#hookMs)
  }

  otherRequests(): number {
    let sum = 0
    for (const load of this.#allLoads) if (load !== this && !load.isSilent) sum += load.requests
    return sum
  }

  get isOverloaded(): boolean {
    return this.#detector.isOverloaded
  }

  get isSilent(): boolean {
    if (this.#silentTicks < silentTicksMax) return false
    return (
      this.#silentMs >= (this.isOverloaded ? stallMaxMs : this.roundTrip.timeoutMs(0, stallMaxMs))
    )
  }

  /** Whether the set is silent, and has been for at least this long. */
  isSilentFor(durationMs: number): boolean {
    return this.#silentMs >= durationMs && this.isSilent
  }

  get admitsSignals(): boolean {
    return this.delayMs <= signalDelayMs
  }

  get admitsDeferrable(): boolean {
    if (this.delayMs <= deferDelayMs) return true
    return !this.#detector.isOverloaded && this.#deferrable < deferrableShare * this.#queued
  }

  /**
   * Returns 0 if a message is admitted, or else how long its sender must wait. Until then, all
   * messages from that sender are refused, because they would be out of order.
   */
  retryAfterMs(sender: Sender, nowMs: number): number {
    const { pause } = sender
    if (pause?.load === this && nowMs < pause.untilMs) return Math.ceil(pause.untilMs - nowMs)
    if (pause?.load === this) sender.pause = undefined
    if (this.#queued < shortQueue || this.isSilent) return 0
    this.#detector.observe(nowMs)
    if (!this.#detector.isOverloaded) return 0
    // In a fair queue, a user with twice as many requests waits twice as long.
    const weight = Math.max(1, this.#byUser.get(sender.uid) / countedPerUser)
    const leastRank =
      (weight * this.delayMs - lowestRankDelayMs) / (highestRankDelayMs - lowestRankDelayMs)
    if (leastRank <= 0 || leastRank <= rankOf(sender.uid, nowMs)) return 0
    const earlierPauses = pause?.count ?? 0
    const leastMs = backoffMs(earlierPauses, firstPauseMs, repeatedPauseMaxMs)
    // Stagger the retries, so that refused connections return at no more than half the capacity.
    const nextRetryAtMs = Math.max(this.#nextRetryAtMs, nowMs) + 2 / this.#capacity
    this.#nextRetryAtMs = Math.min(nextRetryAtMs, nowMs + pauseMaxMs)
    const pauseMs = Math.ceil(Math.max(leastMs, this.#nextRetryAtMs - nowMs))
    sender.pause = { load: this, untilMs: nowMs + pauseMs, count: earlierPauses + 1 }
    this.#detector.paused(pauseMs)
    return pauseMs
  }

  /** Records that a request joined the queue. */
  entered(uid: string, isDeferrable = false): void {
    const userRequests = this.#byUser.add(uid, 1)
    this.requests++
    if (userRequests === 1) this.users++
    if (isDeferrable) this.#deferrable++
    if (userRequests > countedPerUser) return
    this.#queued++
    if (this.#queued >= shortQueue) this.#wasLong = true
  }

  /** Records that a request finished, or is no longer waiting for the set's capacity. */
  left(uid: string, isDeferrable = false): void {
    const userRequests = this.#byUser.add(uid, -1)
    this.requests--
    if (userRequests === 0) this.users--
    if (isDeferrable) this.#deferrable--
    if (userRequests < countedPerUser) this.#queued--
  }

  /**
   * Records a response from the set, to any attempt of a request.
   * @param hookMs how long the request waited for the hook.
   */
  answered(hookMs = 0): void {
    this.#hookMs += (hookMs - this.#hookMs) / shortQueue
    this.#answers++
    this.#silentTicks = this.#silentMs = 0
  }

  tick(nowMs: number): void {
    const passedMs = nowMs - this.#tickedAtMs
    if (passedMs <= 0) return
    if (this.#answers === 0 && this.#queued > 0) {
      this.#silentTicks++
      this.#silentMs += passedMs
    }
    if (this.#wasLong && !this.isSilent) this.#measureCapacity(passedMs)
    this.#detector.tick(nowMs, passedMs)
    this.#tickedAtMs = nowMs
    this.#answers = 0
    this.#wasLong = this.#queued >= shortQueue
  }

  /**
   * Updates the capacity estimate. Starts with a plain mean, because a moving average would take
   * seconds to move away from the initial guess.
   */
  #measureCapacity(passedMs: number): void {
    if (this.#measuredMs >= averageMs) {
      // Cap the weight, so that a single stall cannot dominate the average.
      const weight = Math.min(passedMs / averageMs, 1 / 4)
      this.#capacity += weight * (this.#answers / passedMs - this.#capacity)
      return
    }
    this.#measuredMs += passedMs
    this.#measuredAnswers += this.#answers
    if (this.#measuredMs < firstSampleMs || this.#measuredAnswers < firstSampleAnswers) return
    this.#capacity = this.#measuredAnswers / this.#measuredMs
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
