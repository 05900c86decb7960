import { AdaptiveWindow, Baseline, type WindowRule } from './adaptive-window.ts'

/** The parameters of the window. Even a persistently slow set admits `min` concurrent sign-ins. */
export const signInRule = {
  first: 16,
  min: 2,
  /** Concurrent sign-ins per gateway. At the limit: further sign-ins wait. */
  max: 1_024,
  increase: 0.05,
  decrease: 0.7,
  roundsToAdopt: 4
} as const satisfies WindowRule
/** A response is late if it takes longer than this multiple of the baseline, plus the margin. */
const lateFactor = 1.5
/**
 * Tolerated sign-in latency above 1.5 times the baseline. At the limit: the concurrency limit is
 * reduced.
 */
export const lateMarginMs = 15
const baselinePeriodMs = 60_000
/** After a message is acknowledged late, sign-ins proceed one at a time for at most this long. */
const pauseMs = 250

/**
 * Whether a response is late.
 * @param margins a multiplier for `lateMarginMs`.
 */
const isLate = (tookMs: number, { latencyMs }: Baseline, margins = 1): boolean =>
  tookMs > lateFactor * latencyMs + margins * lateMarginMs

/**
 * An adaptive limit on the sign-ins that a gateway has in progress. It keeps a reconnection storm
 * from delaying the messages of connected users, which share the same queues and CPUs.
 *
 * The window adapts to the latency, as in TCP Vegas (Brakmo and Peterson, 1995): it grows while
 * sign-ins take their usual time, and shrinks when they take longer. The set then works at its
 * capacity, with short queues. A distant set or a slow disk has a high baseline latency, and gets a
 * large window.
 */
export class SignInWindow {
  readonly #window = new AdaptiveWindow(signInRule)
  readonly #signIns = new Baseline(baselinePeriodMs)
  readonly #messages = new Baseline(baselinePeriodMs)
  /**
   * Statistics for the current round, which ends when a full window of sign-ins has been answered.
   */
  #round = { answers: 0, sumMs: 0 }
  #pausedUntilMs = 0

  /** Returns the window size. It drops to 1 while connected users' messages are delayed. */
  sizeAt(nowMs: number): number {
    return nowMs < this.#pausedUntilMs ? 1 : Math.floor(this.#window.size)
  }

  /**
   * Resets the window when no sign-in is queued or in progress, because the capacity may be
   * different in the next storm.
   */
  restart(): void {
    this.#window.restart()
    this.#round = { answers: 0, sumMs: 0 }
  }

  /**
   * Records that the set acknowledged a message.
   * @param tookMs the latency, excluding time spent waiting for a hook.
   */
  messageAnswered(tookMs: number, nowMs: number): void {
    this.#messages.add(tookMs, nowMs)
    this.#pausedUntilMs = isLate(tookMs, this.#messages, 3) ? nowMs + pauseMs : 0
  }

  /**
   * Records the latency of a sign-in.
   * @param hasQueue whether more sign-ins are waiting, so that a larger window would be used.
   */
  signInAnswered(tookMs: number, nowMs: number, hasQueue: boolean): void {
    this.#signIns.add(tookMs, nowMs)
    const round = this.#round
    round.sumMs += tookMs
    if (++round.answers < this.#window.size) return
    this.#round = { answers: 0, sumMs: 0 }
    const meanMs = round.sumMs / round.answers
    if (!isLate(meanMs, this.#signIns)) {
      this.#window.succeeded(hasQueue && nowMs >= this.#pausedUntilMs)
    } else if (this.#window.congested()) {
      // The delay persists at the smallest window, so it has another cause, such as a more distant
      // leader. Accept it as the new baseline.
      this.#signIns.replace(meanMs)
    }
  }
}
