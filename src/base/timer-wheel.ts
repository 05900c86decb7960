/** The `wakeTick` of an entry that is not scheduled. */
export const unscheduled = -1

/** Fields that a `TimerWheel` keeps in its entries. Initialize them to 0 and `unscheduled`. */
export interface WheelEntry {
  /** Wake-up time; set by `schedule`. */
  wakeAtMs: number
  /** The tick whose bucket holds the entry's valid reference, or `unscheduled`. */
  wakeTick: number
}

/** The minimum number of references before the wheel is compacted. */
const compactionMin = 4_096

/**
 * Hashed timing wheel (Varghese, Lauck 1987): O(1) to set, move and cancel, driven by ticks. A
 * moved or cancelled entry leaves an invalid reference, which is dropped when its bucket is due.
 * Such references keep their entries in memory, so they are also dropped when too many accumulate.
 */
export class TimerWheel<T extends WheelEntry> {
  readonly #buckets: T[][] = []
  readonly #tickMs: number
  #tick: number
  #references = 0
  #compactAt = compactionMin

  /**
   * @param tickMs the timer resolution.
   * @param bucketCount the number of buckets. Entries due later than `tickMs × bucketCount` wait
   *   for more than one revolution.
   */
  constructor(nowMs: number, tickMs = 10, bucketCount = 1024) {
    this.#tickMs = tickMs
    this.#tick = Math.floor(nowMs / tickMs)
    for (let i = 0; i < bucketCount; i++) this.#buckets.push([])
  }

  /** Wakes `entry` at the first `advance` at or after `atMs`; replaces an earlier wake-up time. */
  schedule(entry: T, atMs: number): void {
    entry.wakeAtMs = atMs
    const wanted = Math.ceil(atMs / this.#tickMs)
    const tick = Math.min(Math.max(wanted, this.#tick + 1), this.#tick + this.#buckets.length - 1)
    if (entry.wakeTick === tick) return
    entry.wakeTick = tick
    this.#buckets[tick % this.#buckets.length]!.push(entry)
    if (++this.#references > this.#compactAt) this.#compact()
  }

  /** The number of valid and invalid references. */
  get references(): number {
    return this.#references
  }

  #compact(): void {
    const count = this.#buckets.length
    for (const [at, bucket] of this.#buckets.entries()) {
      const valid = bucket.filter(
        ({ wakeTick }) => wakeTick !== unscheduled && wakeTick % count === at
      )
      this.#buckets[at] = valid
      this.#references -= bucket.length - valid.length
    }
    this.#compactAt = Math.max(2 * this.#references, compactionMin)
  }

  cancel(entry: T): void {
    entry.wakeTick = unscheduled
  }

  /** Calls `due` once for each entry that is due; `due` may schedule it again. */
  advance(nowMs: number, due: (entry: T) => void): void {
    const target = Math.floor(nowMs / this.#tickMs)
    const count = this.#buckets.length
    const rounds = Math.min(target - this.#tick, count)
    // After a stall longer than one revolution, visit each bucket only once.
    this.#tick = Math.max(this.#tick, target - count)
    for (let i = 0; i < rounds; i++) {
      this.#tick++
      const at = this.#tick % count
      const bucket = this.#buckets[at]!
      if (bucket.length === 0) continue
      this.#buckets[at] = []
      this.#references -= bucket.length
      for (const entry of bucket) {
        if (entry.wakeTick === unscheduled || entry.wakeTick % count !== at) continue
        entry.wakeTick = unscheduled
        if (entry.wakeAtMs > nowMs) this.schedule(entry, entry.wakeAtMs)
        else due(entry)
      }
    }
  }
}
