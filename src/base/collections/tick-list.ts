/** An idle component is polled again after this time, so new work need not be announced. */
export const restMs = 100

/** A component of a role with timeouts or background work. */
export interface Ticking {
  /** @returns the time until the component needs its next tick; 0 means every tick. */
  tick(nowMs: number): number
}

/** Ticks a role's components, each only when it is due. */
export class TickList {
  readonly #parts: readonly Ticking[]
  readonly #dueAtMs: Float64Array

  /** @param parts the components, in call order. */
  constructor(parts: readonly Ticking[]) {
    this.#parts = parts
    this.#dueAtMs = new Float64Array(parts.length)
  }

  tick(nowMs: number): void {
    // Round down, because small integers need no heap allocation.
    const wholeMs = Math.floor(nowMs)
    for (let i = 0; i < this.#parts.length; i++) {
      if (wholeMs >= this.#dueAtMs[i]!) this.#dueAtMs[i] = wholeMs + this.#parts[i]!.tick(nowMs)
    }
  }

  /** Makes every component receive the next tick. */
  wake(): void {
    this.#dueAtMs.fill(0)
  }
}
