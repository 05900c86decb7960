/** An election timeout must cover two synced writes: the candidate's, and then a voter's. */
const writesPerTimeout = 2
const factorMax = 32

/**
 * Lengthens the election timeout of a replica whose synced writes are slow. Otherwise each election
 * would be abandoned before its votes are on disk. A single slow write has no effect.
 */
export class DiskDelay {
  factor = 1
  readonly #electionMs: number
  #lastMs = 0

  constructor(electionMs: number) {
    this.#electionMs = electionMs
  }

  /**
   * Records the duration of a synced write.
   * @param writeMs total latency, including time queued behind earlier writes.
   */
  synced(writeMs: number): void {
    const repeatedMs = Math.min(writeMs, this.#lastMs)
    this.#lastMs = writeMs
    const needed = Math.floor((writesPerTimeout * repeatedMs) / this.#electionMs)
    this.factor = Math.min(Math.max(needed, 1), factorMax)
  }
}
