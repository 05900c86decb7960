/**
 * The pause after a slice of work in a busy set, as a multiple of the slice's duration. On a busy
 * CPU slices take longer, so background work backs off by itself.
 */
const pauseFactor = 3
/** Requests per second from which a set counts as busy. Below that, the pauses shrink linearly. */
const busyRate = 200
/** Shorter pauses are added up, because a waiting worker is woken only by the next tick. */
const pauseMinMs = 20
const pauseMaxMs = 1_000
/** Timeout of a slice, so that a worker which never calls `end` cannot block the others. */
const sliceMaxMs = 1_000

/**
 * Throttles the background work of moves, which is copying slots that are still served and deleting
 * slots that have left, to protect the latency of other users. Work runs in slices, one
 * at a time, each followed by a pause that grows with the users' load. Several small slots share a
 * slice, so that the total pause depends on the amount of data and not on the number of slots.
 */
export class BackgroundWork {
  readonly #workers = new Set<object>()
  /** The sum of the shares of all workers that have joined the current slice. */
  #used = 0
  #beganMs = 0
  #untilMs = Number.NEGATIVE_INFINITY
  #owedMs = 0
  readonly #ownRate: () => number
  #source = { rate: 0, untilMs: 0 }

  /** @param ownRate returns the requests per second that this set serves. */
  constructor(ownRate: () => number) {
    this.#ownRate = ownRate
  }

  /** Records the request rate of a set that is being read from. */
  noteSource(nowMs: number, rate: number): void {
    const source = this.#source
    if (rate >= source.rate || nowMs >= source.untilMs)
      this.#source = { rate, untilMs: nowMs + sliceMaxMs }
  }

  /** How busy this set and its sources are, from 0 to 1. */
  load(nowMs: number): number {
    const sourceRate = nowMs < this.#source.untilMs ? this.#source.rate : 0
    return Math.min(Math.max(this.#ownRate(), sourceRate) / busyRate, 1)
  }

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
    const load = this.load(nowMs)
    this.#owedMs += (nowMs - this.#beganMs) * pauseFactor * load
    const pauseMs = load === 1 || this.#owedMs >= pauseMinMs ? this.#owedMs : 0
    this.#owedMs -= pauseMs
    this.#untilMs = nowMs + Math.min(pauseMs, pauseMaxMs)
  }
}
