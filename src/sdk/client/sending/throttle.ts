/** The transmission credits granted per response, and the maximum number of unused credits. */
const creditsPerAnswer = 4
const creditsMax = 64
/** Without a response, one more transmission is allowed after this long. */
const probeMs = 1_000
/** The time that an overloaded set may need for a message that it admits. */
const answerMs = 750
/** The set is assumed to stay overloaded for this long after a pause. */
const overloadLastsMs = 2_000
/** If more sessions than this are refused, all sessions are throttled. */
const sessionsMax = 10_000

/**
 * Limits transmissions after an overload: none during the pause, then a slow start as in TCP. If
 * one of several sets is overloaded, it applies only to the sessions that this set has refused
 * (I-5).
 */
export class Throttle {
  #sessions: Set<string> | 'all' | undefined
  #credits = 0
  /** When the next probe message may be sent if there are no credits. */
  #probeAtMs = 0
  /** True until the first send after a refusal. Earlier responses do not indicate recovery. */
  #isPaused = false
  #overloadEndMs = 0

  /** @param session the session to throttle, or undefined for all sessions. */
  pause(untilMs: number, session: string | undefined): void {
    const sessions = this.#sessions ?? new Set()
    const isAll = session === undefined || sessions === 'all' || sessions.size >= sessionsMax
    this.#sessions = isAll ? 'all' : sessions.add(session)
    this.#credits = 0
    this.#probeAtMs = untilMs
    this.#isPaused = true
    this.#overloadEndMs = untilMs + overloadLastsMs
  }

  end(): void {
    this.#sessions = undefined
  }

  covers(session: string): boolean {
    return this.#sessions === 'all' || this.#sessions?.has(session) === true
  }

  /** Whether sending is currently blocked for the throttled sessions. */
  isClosed(nowMs: number): boolean {
    return this.#sessions !== undefined && this.#credits === 0 && nowMs < this.#probeAtMs
  }

  /** Whether the overload would probably delay the response to a message beyond its deadline. */
  isTooLate(session: string, deadlineAtMs: number, nowMs: number): boolean {
    return nowMs < this.#overloadEndMs && deadlineAtMs - nowMs < answerMs && this.covers(session)
  }

  sent(session: string, nowMs: number): void {
    if (!this.covers(session)) return
    this.#credits = Math.max(this.#credits - 1, 0)
    this.#probeAtMs = nowMs + probeMs
    this.#isPaused = false
  }

  /** Called when a message receives its final response. */
  answered(session: string): void {
    if (this.#isPaused || !this.covers(session)) return
    this.#credits += creditsPerAnswer
    if (this.#credits >= creditsMax) this.end()
  }
}
