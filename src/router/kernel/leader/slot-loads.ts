const halfLifeMs = 60_000
const reportedMax = 512

/** Counts the messages that a replica stores while it leads, for `ringset set autoscale`. */
export class SlotLoads {
  total = 0
  /** The decayed message count of each recently active slot. */
  readonly #recent = new Map<number, number>()
  #agedAtMs = 0

  count(slot: number): void {
    this.total++
    this.#recent.set(slot, (this.#recent.get(slot) ?? 0) + 1)
  }

  /** Decays the weight of earlier messages. Call this every few seconds. */
  age(nowMs: number): void {
    const factor = 2 ** ((this.#agedAtMs - nowMs) / halfLifeMs)
    this.#agedAtMs = nowMs
    for (const [slot, count] of this.#recent) {
      if (count < 0.1) this.#recent.delete(slot)
      else this.#recent.set(slot, count * factor)
    }
  }

  /** The busiest of the slots that the set still owns, with their share of its messages. */
  shares(owns: (slot: number) => boolean): [slot: number, share: number][] {
    const owned = [...this.#recent].filter(([slot]) => owns(slot)).sort((a, b) => b[1] - a[1])
    const sum = owned.reduce((sum, [, count]) => sum + count, 0)
    return owned.slice(0, reportedMax).map(([slot, count]) => [slot, count / sum])
  }
}
