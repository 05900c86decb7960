/** Up to this many keys with a zero count are kept without triggering a cleanup. */
const zerosKept = 1_024

/**
 * A counter per key, such as each user's pending requests. A key is kept when its count drops to 0,
 * because it is usually reused and deleting from a `Map` allocates. Zero-count keys are removed in
 * bulk once they are the majority.
 */
export class Tally {
  readonly #counts = new Map<string, number>()
  #zeros = 0

  get(key: string): number {
    return this.#counts.get(key) ?? 0
  }

  /** Adds `amount` to a key's count, and returns the new count. */
  add(key: string, amount: number): number {
    const before = this.#counts.get(key)
    const count = (before ?? 0) + amount
    this.#counts.set(key, count)
    if (before === 0) this.#zeros--
    if (count === 0 && ++this.#zeros > zerosKept + this.#counts.size / 2) this.#removeZeros()
    return count
  }

  #removeZeros(): void {
    this.#zeros = 0
    for (const [key, count] of this.#counts) if (count === 0) this.#counts.delete(key)
  }
}
