import { TimerWheel, type WheelEntry } from './timer-wheel.ts'

/** How many consecutive sequence numbers fit in the ring buffer. */
const ringSize = 1_024

export interface PendingEntry extends WheelEntry {
  readonly sequence: number
}

/**
 * Pending requests, keyed by sequence number, each with a wake-up time. Optimised for the usual
 * case that a response arrives before the first, common timeout: such an entry is stored in a ring
 * buffer and allocates nothing.
 */
export class PendingTable<T extends PendingEntry> {
  #size = 0
  readonly #firstMs: number
  /** A ring buffer of the entries still on their first timeout. They expire in sequence order. */
  readonly #young = new Array<T | undefined>(ringSize).fill(undefined)
  /** The ring buffer holds only sequence numbers from `#oldest` to `#newest`. */
  #oldest = 0
  #newest = 0
  readonly #old = new Map<number, T>()
  readonly #wheel: TimerWheel<T>

  /** @param firstMs the timeout that `wakeFirst` applies to every entry. */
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

  /**
   * Returns a copy of the entries, oldest first, so that entries may be added and removed during
   * the iteration.
   */
  values(): T[] {
    const values = [...this.#old.values()]
    for (let sequence = this.#oldest; sequence <= this.#newest; sequence++) {
      const entry = this.#young[sequence % ringSize]
      if (entry !== undefined) values.push(entry)
    }
    return values
  }

  /**
   * Adds an entry with the next sequence number. The caller must call `wakeFirst` or `wake` in the
   * same event loop turn.
   */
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
    // Use the ring buffer only for an entry's first timeout, because `advance` relies on its
    // wake-up times being in order.
    const first = entry.wakeAtMs === Number.POSITIVE_INFINITY
    if (first && this.#young[entry.sequence % ringSize] === entry) entry.wakeAtMs = atMs
    else this.wake(entry, atMs)
  }

  /** Wakes the entry at `atMs`, replacing any previous wake-up time. */
  wake(entry: T, atMs: number): void {
    this.#age(entry)
    this.#wheel.schedule(entry, atMs)
  }

  /** Removes an entry. Returns false if it was not in the table. */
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

  /** Calls `due` for each entry that is due. Entries stay in the table until they are deleted. */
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
