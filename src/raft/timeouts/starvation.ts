/** The process is starved if it has stalled this many times within `stallWindowMs`. */
const stallCount = 5
const stallWindowMs = 30_000
const factorMax = 8
/** The factor is halved after each interval of this length without starvation. */
const recoveryMs = 15_000
/** The window over which `recentElections` counts term changes. */
const electionWindowMs = 300_000
const electionsKept = 1_000

/**
 * Lengthens the timeouts of a replica whose own process stalls repeatedly, so that it does not
 * mistake its lack of CPU time for a failure of its peers. This is the local health multiplier of
 * Lifeguard (arXiv:1707.00788). A single long pause has no effect, and a healthy replica still
 * replaces a starved leader.
 */
export class Starvation {
  /** Multiplier for the election timeout and the check-quorum interval: 1, 2, 4 or 8. */
  factor = 1
  readonly #stallMs: number
  readonly #stallsAtMs: number[] = []
  readonly #electionsAtMs: number[] = []
  #tickAtMs: number
  #recoversAtMs = 0

  /**
   * Starts with a factor of 1.
   * @param stallMs the gap between two ticks above which the process counts as stalled.
   */
  constructor(nowMs: number, stallMs: number) {
    this.#tickAtMs = nowMs
    this.#stallMs = stallMs
  }

  tick(nowMs: number): void {
    const isStall = nowMs - this.#tickAtMs > this.#stallMs
    this.#tickAtMs = nowMs
    if (isStall) this.#stallsAtMs.push(nowMs)
    if (this.#stallsAtMs.length > stallCount) this.#stallsAtMs.shift()
    if (this.#isStarved) this.factor = Math.max(this.factor, 2)
    else if (this.factor > 1 && nowMs >= this.#recoversAtMs) this.factor /= 2
    else return
    this.#recoversAtMs = nowMs + recoveryMs
  }

  termChanged(): void {
    this.#electionsAtMs.push(this.#tickAtMs)
    if (this.#electionsAtMs.length > electionsKept) this.#electionsAtMs.shift()
    if (this.#isStarved) this.factor = Math.min(2 * this.factor, factorMax)
  }

  get recentElections(): number {
    const times = this.#electionsAtMs
    while (times.length > 0 && times[0]! < this.#tickAtMs - electionWindowMs) times.shift()
    return times.length
  }

  get #isStarved(): boolean {
    const stalls = this.#stallsAtMs
    return stalls.length === stallCount && this.#tickAtMs - stalls[0]! < stallWindowMs
  }
}
