/**
 * Tracks something that is either up or down, such as a link or a lease, and hides the brief
 * recoveries of one that flaps. A recovery counts at once, unless the previous one ended within
 * `steadyMs`. In that case it counts only after it has lasted for `steadyMs`.
 */
export class FlapDamper {
  readonly #steadyMs: number
  #upSinceMs: number | undefined
  #wasBrief = false

  /** It begins as down. */
  constructor(steadyMs: number) {
    this.#steadyMs = steadyMs
  }

  /** Records the current state. Repeating a state has no effect. */
  set(isUp: boolean, nowMs: number): void {
    if (isUp) this.#upSinceMs ??= nowMs
    else if (this.#upSinceMs !== undefined) {
      this.#wasBrief = nowMs - this.#upSinceMs < this.#steadyMs
      this.#upSinceMs = undefined
    }
  }

  isUp(nowMs: number): boolean {
    if (this.#upSinceMs === undefined) return false
    return !this.#wasBrief || nowMs - this.#upSinceMs >= this.#steadyMs
  }
}
