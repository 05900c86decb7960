/**
 * The pause after a piece of work is this many times as long as the piece: when CPUs are busy,
 * pieces take longer and are less frequent.
 */
const pauseFactor = 3
const pauseMaxMs = 1_000
/** A piece without an end is ignored after this time, so that it does not block other work. */
const pieceMaxMs = 1_000

/**
 * Schedules background work: copying slots that are still served, and deleting rows of slots that
 * left. It allows one piece at a time, with pauses, to limit the effect on other users. Several
 * small slots share a piece, so that the pauses follow the data and not the number of slots.
 */
export class BackgroundWork {
  readonly #workers = new Set<object>()
  /** The sum of the shares of all workers that have joined the present piece. */
  #used = 0
  #beganMs = 0
  #untilMs = Number.NEGATIVE_INFINITY

  /**
   * Whether a worker may begin now. A worker may always begin its own piece again.
   * @param share the part of a piece that its work fills, up to 1.
   */
  begin(worker: object, nowMs: number, share = 1): boolean {
    if (nowMs >= this.#untilMs || (this.#workers.size === 1 && this.#workers.has(worker))) {
      this.#workers.clear()
      this.#used = 0
      this.#beganMs = nowMs
      this.#untilMs = nowMs + pieceMaxMs
    } else if (this.#workers.has(worker)) return true
    else if (this.#workers.size === 0 || this.#used + share > 1) return false
    this.#workers.add(worker)
    this.#used += share
    return true
  }

  /** Ends the work of a worker that is complete, or was cancelled. */
  end(worker: object, nowMs: number): void {
    if (!this.#workers.delete(worker) || this.#workers.size > 0) return
    this.#untilMs = nowMs + Math.min((nowMs - this.#beganMs) * pauseFactor, pauseMaxMs)
  }
}
