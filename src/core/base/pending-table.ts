import { TimerWheel, type WheelEntry } from './timer-wheel.ts'

/** Number of consecutive sequences that are kept without a map. */
const ringSize = 1_024

export interface PendingEntry extends WheelEntry {
  readonly sequence: number
}

/**
 * Requests that wait for a response, by sequence, each with a wake-up time. Optimised for the usual
 * case that a response arrives before the first, common timeout: such an entry is stored in a ring
 * buffer and allocates nothing.
 */
export class PendingTable<T extends PendingEntry> {
  #size = 0
  readonly #firstMs: number
  /** Entries with their first timeout; they time out in the order of their sequences. */
  readonly #young = new Array<T | undefined>(ringSize).fill(undefined)
  /** The ring has only sequences from `#oldest` to `#newest`. */
  #oldest = 0
  #newest = 0
  readonly #old = new Map<number, T>()
  readonly #wheel: TimerWheel<T>

  /** @param firstMs the common timeout of `wakeFirst`. */
  constructor(nowMs: number, firstMs: number) {
    this.#firstMs = firstMs
    this.#wheel = new TimerWheel<T>(nowMs)
  }

  /** Number of entries. */
  get size(): number {
    return this.#size
  }

  get(sequence: number): T | undefined {
    const young = this.#young[sequence % ringSize]
    return young?.sequence === sequence ? young : this.#old.get(sequence)
  }

  /** A copy, oldest first, so that entries may be added and removed during the iteration. */
  values(): T[] {
    const values = [...this.#old.values()]
    for (let sequence = this.#oldest; sequence <= this.#newest; sequence++) {
      const entry = this.#young[sequence % ringSize]
      if (entry !== undefined) values.push(entry)
    }
    return values
  }

  /** Adds an entry with the next sequence; `wakeFirst` or `wake` follows in the same turn. */
  add(entry: T): void {
    for (; this.#oldest <= entry.sequence - ringSize; this.#oldest++) {
      const displaced = this.#young[this.#oldest % ringSize]
      if (displaced !== undefined) this.wake(displaced, displaced.wakeAtMs)
    }
    entry.wakeAtMs = Number.POSITIVE_INFINITY
    this.#young[entry.sequence % ringSize] = entry
    this.#newest = entry.sequence
    this.#size++
  }

  /** Wakes the entry after the common timeout. */
  wakeFirst(entry: T, nowMs: number): void {
    const atMs = nowMs + this.#firstMs
    // Reusing the first timeout would break the order that `advance` relies on.
    const first = entry.wakeAtMs === Number.POSITIVE_INFINITY
    if (first && this.#young[entry.sequence % ringSize] === entry) entry.wakeAtMs = atMs
    else this.wake(entry, atMs)
  }

  /** Wakes the entry at any other time; replaces an earlier wake-up time. */
  wake(entry: T, atMs: number): void {
    this.#age(entry)
    this.#wheel.schedule(entry, atMs)
  }

  /** False when there was no such entry. */
  delete(entry: T): boolean {
    const at = entry.sequence % ringSize
    if (this.#young[at] === entry) this.#young[at] = undefined
    else {
      this.#wheel.cancel(entry)
      if (!this.#old.delete(entry.sequence)) return false
    }
    this.#size--
    return true
  }

  /** Calls `due` for each entry that is due; it stays in the table until it is deleted. */
  advance(nowMs: number, due: (entry: T) => void): void {
    while (this.#oldest <= this.#newest) {
      const entry = this.#young[this.#oldest % ringSize]
      if (entry !== undefined && entry.wakeAtMs > nowMs) break
      this.#oldest++
      if (entry === undefined) continue
      this.#age(entry)
      due(entry)
    }
    this.#wheel.advance(nowMs, due)
  }

  #age(entry: T): void {
    const at = entry.sequence % ringSize
    if (this.#young[at] !== entry) return
    this.#young[at] = undefined
    this.#old.set(entry.sequence, entry)
  }
}
