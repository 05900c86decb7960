/*
 * Distinguishes an overloaded set from a busy one. A long queue alone proves nothing: callers who
 * wait for their responses form a *standing* queue, whose length equals the number of callers.
 * Refusing them only adds retries. Arrivals above the capacity form a *growing* queue, which only
 * refusals can stop.
 *
 * So the detector watches the high-water mark of the queue. A standing queue sets it once, and a
 * growing queue raises it repeatedly, however slowly. Once messages are refused, the queue no
 * longer shows the load. The end of an overload is therefore determined by the *demand*: an
 * estimate of the length that the queue would have without refusals.
 */

/** The burst size that a gateway always queues, summed over all sets, however slow they are. */
const burstRequests = 576
/** A queue is harmless up to this delay, even if it grows. */
const harmlessDelayMs = 250
/**
 * Above this delay, a queue longer than `burstRequests` counts as overload even if it does not
 * grow.
 */
const standingDelayMaxMs = 700
/** Growth counts as a *rise* if it exceeds the high-water mark by this factor. Less is noise. */
const riseFactor = 1.25
/** Growth within this time counts as one rise, because a burst takes a moment to arrive. */
const riseMs = 50
const risesForOverload = 3
/** The rise count is reset after this long without a long queue. */
const forgetMs = 10_000
/** The demand is averaged over this period, which spans the usual pauses of refused callers. */
const demandPeriodMs = 2_000

/** A gateway's pending requests to one set. */
export interface ObservedQueue {
  readonly requests: number
  /** The number of users with a pending request. */
  readonly users: number
  /** The number of the gateway's pending requests to the other available sets. */
  otherRequests(): number
  /** The time that the set needs to answer this number of requests. */
  drainMs(requests: number): number
}

/** Decides when load shedding begins and ends. `SetLoad` decides whom it affects. */
export class OverloadDetector {
  #isOverloaded = false
  readonly #queue: ObservedQueue
  #highWaterMark = 0
  #rises = 0
  #riseEndMs = 0
  #forgetAtMs = 0
  /** The length of the current demand period, and the time that requests and users spent in it. */
  #period = emptyPeriod()

  constructor(queue: ObservedQueue) {
    this.#queue = queue
  }

  get isOverloaded(): boolean {
    return this.#isOverloaded
  }

  /** Examines the queue before a message is added. */
  observe(nowMs: number): void {
    if (this.#isOverloaded) return
    const { requests } = this.#queue
    const delayMs = this.#queue.drainMs(requests)
    const exceedsBurst =
      delayMs > harmlessDelayMs && requests + this.#queue.otherRequests() > burstRequests
    const isLong = exceedsBurst || delayMs > standingDelayMaxMs
    const hasExpired = nowMs >= this.#forgetAtMs
    if (hasExpired) this.#rises = this.#highWaterMark = 0
    if (hasExpired || isLong) this.#forgetAtMs = nowMs + forgetMs
    if (!isLong || nowMs < this.#riseEndMs) {
      this.#highWaterMark = Math.max(this.#highWaterMark, requests)
    } else if (requests > riseFactor * this.#highWaterMark) {
      this.#highWaterMark = requests
      this.#rises++
      this.#riseEndMs = nowMs + riseMs
    }
    const isTooLong = exceedsBurst && delayMs > standingDelayMaxMs
    this.#isOverloaded = isTooLong || this.#rises >= risesForOverload
  }

  /** Records that a connection was refused and will back off for `pauseMs`. */
  paused(pauseMs: number): void {
    this.#period.pausedMs += pauseMs
  }

  /** Leaves the overloaded state if a whole period's demand would have fitted in the queue. */
  tick(nowMs: number, passedMs: number): void {
    if (!this.#isOverloaded) return
    const period = this.#period
    period.lengthMs += passedMs
    period.requestMs += passedMs * this.#queue.requests
    period.otherMs += passedMs * this.#queue.otherRequests()
    period.userMs += passedMs * this.#queue.users
    if (period.lengthMs < demandPeriodMs) return
    this.#period = emptyPeriod()
    // A user who waits for each response has one request in flight. If the admitted users have more
    // than one, they are working off a backlog, which their clients' slow start partly hides.
    const requestsPerUser = period.userMs > 0 ? period.requestMs / period.userMs : 1
    const heldPerUser = requestsPerUser ** 2
    const demand = (period.requestMs + period.pausedMs * heldPerUser) / period.lengthMs
    const gatewayDemand = demand * (1 + period.otherMs / Math.max(period.requestMs, 1))
    if (gatewayDemand > burstRequests && this.#queue.drainMs(demand) > standingDelayMaxMs) return
    this.#isOverloaded = false
    // The paused callers now return. If the queue outgrows their demand, the estimate was wrong.
    this.#highWaterMark = demand
    this.#rises = risesForOverload - 1
    this.#forgetAtMs = nowMs + forgetMs
  }
}

function emptyPeriod() {
  return { lengthMs: 0, requestMs: 0, otherMs: 0, userMs: 0, pausedMs: 0 }
}
