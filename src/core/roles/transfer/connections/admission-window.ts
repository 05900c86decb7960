/** The window of a gateway whose queue was empty. */
export const firstWindow = 16
/** A set that stays slow still admits this many sign-ins at a time. */
const windowMin = 2
export const windowMax = 1_024
const decrease = 0.7
const increase = 0.05
/** An answer is late if it takes longer than this multiple of the usual time, plus the margin. */
const lateFactor = 1.5
export const lateMarginMs = 15
/** The usual time is the shortest one of the last one to two periods. */
const periodMs = 60_000
/** Rounds at the smallest window, after which their time counts as the usual one. */
const roundsToAdopt = 4
/** A late message pauses admission for at most this time, unless another one follows. */
const pauseMs = 250

/** The time that one kind of request takes while it waits in no queue. */
class UsualTime {
  #earlierMs = Number.POSITIVE_INFINITY
  #recentMs = Number.POSITIVE_INFINITY
  #periodEndMs = 0

  add(tookMs: number, nowMs: number): void {
    if (nowMs >= this.#periodEndMs) {
      this.#earlierMs = this.#recentMs
      this.#recentMs = tookMs
      this.#periodEndMs = nowMs + periodMs
    } else if (tookMs < this.#recentMs) this.#recentMs = tookMs
  }

  replace(usualMs: number): void {
    this.#earlierMs = this.#recentMs = usualMs
  }

  /** @param margins how many times the margin is allowed. */
  isLate(tookMs: number, margins = 1): boolean {
    const usualMs = Math.min(this.#earlierMs, this.#recentMs)
    return tookMs > lateFactor * usualMs + margins * lateMarginMs
  }
}

/**
 * How many sign-ins a gateway may have in progress (ADR 248).
 *
 * Sign-ins and messages share the queues on the way to the leader, and the processors. So the
 * window follows the delay, as in TCP Vegas (Brakmo, Peterson 1995): it grows while sign-ins take
 * their usual time, and shrinks when they take longer. The set then works at its capacity, whatever
 * that is, and a message finds short queues. A distant set or a slow disk has a long usual time,
 * and gets a large window.
 */
export class AdmissionWindow {
  #size = firstWindow
  /** The window doubles in each round until the first late one. */
  #isSlowStart = true
  readonly #signIns = new UsualTime()
  readonly #messages = new UsualTime()
  /** A round ends when a whole window of sign-ins is answered. */
  #round = { answers: 0, sumMs: 0 }
  #roundsAtMin = 0
  #pausedUntilMs = 0

  /** While the messages of connected users are late, sign-ins proceed one at a time. */
  sizeAt(nowMs: number): number {
    return nowMs < this.#pausedUntilMs ? 1 : Math.floor(this.#size)
  }

  /** No sign-in waits or is in progress. The capacity may be another one in the next storm. */
  restart(): void {
    this.#size = firstWindow
    this.#isSlowStart = true
    this.#round = { answers: 0, sumMs: 0 }
    this.#roundsAtMin = 0
  }

  /** The set has acknowledged a message. */
  messageAnswered(tookMs: number, nowMs: number): void {
    this.#messages.add(tookMs, nowMs)
    this.#pausedUntilMs = this.#messages.isLate(tookMs, 3) ? nowMs + pauseMs : 0
  }

  /** @param hasQueue further sign-ins wait, so a larger window would be used. */
  signInAnswered(tookMs: number, nowMs: number, hasQueue: boolean): void {
    this.#signIns.add(tookMs, nowMs)
    const round = this.#round
    round.sumMs += tookMs
    if (++round.answers < this.#size) return
    this.#round = { answers: 0, sumMs: 0 }
    const meanMs = round.sumMs / round.answers
    if (this.#signIns.isLate(meanMs)) this.#shrink(meanMs)
    else if (hasQueue && nowMs >= this.#pausedUntilMs) this.#grow()
  }

  #grow(): void {
    const step = this.#isSlowStart ? this.#size : Math.max(increase * this.#size, 1)
    this.#size = Math.min(this.#size + step, windowMax)
    this.#roundsAtMin = 0
  }

  #shrink(meanMs: number): void {
    this.#isSlowStart = false
    if (this.#size > windowMin) this.#size = Math.max(decrease * this.#size, windowMin)
    else if (++this.#roundsAtMin >= roundsToAdopt) {
      // Two sign-ins do not cause the delay. The leader has moved away, or the machine is busy.
      this.#signIns.replace(meanMs)
      this.#roundsAtMin = 0
    }
  }
}
