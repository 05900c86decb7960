/** A part without work is polled again after this time, so new work need not be announced. */
export const restMs = 100

/** A part of a role with timeouts or background work. */
export interface Ticking {
  /** @returns the time until the part needs the next tick; 0 for each tick. */
  tick(nowMs: number): number
}

/** Gives a tick only to those parts of a role that have asked for it. */
export class TickList {
  readonly #parts: readonly Ticking[]
  readonly #dueAtMs: Float64Array

  /** @param parts in the order of their calls. */
  constructor(parts: readonly Ticking[]) {
    this.#parts = parts
    this.#dueAtMs = new Float64Array(parts.length)
  }

  tick(nowMs: number): void {
    // Whole numbers of this size need no allocation.
    const wholeMs = Math.floor(nowMs)
    for (let i = 0; i < this.#parts.length; i++) {
      if (wholeMs >= this.#dueAtMs[i]!) this.#dueAtMs[i] = wholeMs + this.#parts[i]!.tick(nowMs)
    }
  }

  /** All parts get the next tick. */
  wake(): void {
    this.#dueAtMs.fill(0)
  }
}
