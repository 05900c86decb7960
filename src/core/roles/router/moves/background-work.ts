/**
 * The pause after a piece of work is this many times as long as the piece: when processors are
 * busy, pieces take longer and are less frequent.
 */
const pauseFactor = 3
const pauseMaxMs = 1_000
/** A piece without an end is ignored after this time, so that it does not block other work. */
const pieceMaxMs = 1_000

/**
 * Schedules background work: copying slots that are still served, and deleting rows of slots that
 * left. It allows one piece at a time, with pauses, to limit the effect on other users.
 */
export class BackgroundWork {
  #worker: object | undefined
  #beganMs = 0
  #untilMs = Number.NEGATIVE_INFINITY

  /** Whether a piece may begin now. A worker may always begin its own piece again. */
  begin(worker: object, nowMs: number): boolean {
    if (nowMs < this.#untilMs && this.#worker !== worker) return false
    this.#worker = worker
    this.#beganMs = nowMs
    this.#untilMs = nowMs + pieceMaxMs
    return true
  }

  /** Ends a piece of work that is complete, or was cancelled. */
  end(worker: object, nowMs: number): void {
    if (this.#worker !== worker) return
    this.#worker = undefined
    this.#untilMs = nowMs + Math.min((nowMs - this.#beganMs) * pauseFactor, pauseMaxMs)
  }
}
