/**
 * The pause after a slice of work, as a multiple of the slice's duration. On a busy CPU slices take
 * longer, so background work backs off by itself.
 */
const pauseFactor = 3
const pauseMaxMs = 1_000
/** Timeout of a slice, so that a worker which never calls `end` cannot block the others. */
const sliceMaxMs = 1_000

/**
 * Throttles the background work of moves, which is copying slots that are still served and deleting
 * slots that have left, to protect the latency of other users. Work runs in slices, one
 * at a time, each followed by a pause. Several small slots share a slice, so that the total pause
 * depends on the amount of data and not on the number of slots.
 */
export class BackgroundWork {
  readonly #workers = new Set<object>()
  /** The sum of the shares of all workers that have joined the current slice. */
  #used = 0
  #beganMs = 0
  #untilMs = Number.NEGATIVE_INFINITY

  /**
   * Tries to start or join a slice. A worker that is already in the slice always succeeds.
   * @param share the fraction of a slice that the work needs, up to 1.
   * @returns false if the worker must try again later.
   */
  begin(worker: object, nowMs: number, share = 1): boolean {
    if (nowMs >= this.#untilMs || (this.#workers.size === 1 && this.#workers.has(worker))) {
      this.#workers.clear()
      this.#used = 0
      this.#beganMs = nowMs
      this.#untilMs = nowMs + sliceMaxMs
    } else if (this.#workers.has(worker)) return true
    else if (this.#workers.size === 0 || this.#used + share > 1) return false
    this.#workers.add(worker)
    this.#used += share
    return true
  }

  /** Called when a worker finishes or is cancelled. */
  end(worker: object, nowMs: number): void {
    if (!this.#workers.delete(worker) || this.#workers.size > 0) return
    this.#untilMs = nowMs + Math.min((nowMs - this.#beganMs) * pauseFactor, pauseMaxMs)
  }
}
