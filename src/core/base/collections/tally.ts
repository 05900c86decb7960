/** This many keys with the count 0 are always kept. */
const zerosKept = 1_024

/**
 * A count for each key, such as the unanswered requests of a user. A key stays while its count is
 * 0, because it usually is used again, and a `Map` allocates for deletions. Such keys are removed
 * together when they are the majority.
 */
export class Tally {
  readonly #counts = new Map<string, number>()
  #zeros = 0

  get(key: string): number {
    return this.#counts.get(key) ?? 0
  }

  /** Returns the new count. */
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
