import { atOnce, type Background, type WorkKind } from './turn-budget.ts'

/** An idle component is polled again after this time, so new work need not be announced. */
export const restMs = 100

/** A component of a role with timeouts or background work. */
export interface Ticking {
  /** Set if the tick is background work, which waits for the next tick if a turn has no time. */
  readonly workKind?: WorkKind
  /** @returns the time until the component needs its next tick; 0 means every tick. */
  tick(nowMs: number): number
}

/** Ticks a role's components, each only when it is due. */
export class TickList {
  readonly #parts: readonly Ticking[]
  readonly #dueAtMs: Float64Array
  readonly #background: Background
  /** The components that have waited for one tick. None waits for two. */
  readonly #postponed = new Set<Ticking>()

  /** @param parts the components, in call order. */
  constructor(parts: readonly Ticking[], background = atOnce) {
    this.#background = background
    this.#parts = parts
    this.#dueAtMs = new Float64Array(parts.length)
  }

  tick(nowMs: number): void {
    // Round down, because small integers need no heap allocation.
    const wholeMs = Math.floor(nowMs)
    for (let i = 0; i < this.#parts.length; i++) {
      if (wholeMs >= this.#dueAtMs[i]!)
        this.#dueAtMs[i] = wholeMs + this.#tick(this.#parts[i]!, nowMs)
    }
  }

  #tick(part: Ticking, nowMs: number): number {
    if (part.workKind === undefined) return part.tick(nowMs)
    if (this.#postponed.delete(part) || !this.#background.isSpent) {
      return this.#background.measure(part.workKind, () => part.tick(nowMs))
    }
    this.#postponed.add(part)
    return 0
  }

  /** Makes every component receive the next tick. */
  wake(): void {
    this.#dueAtMs.fill(0)
  }
}
