/** The keys of consecutive batches. */
interface Run {
  /**
   * The hashes of the keys. Undefined once they have been discarded, in which case the run may
   * contain any key.
   */
  hashes: Set<number> | undefined
  lastBatch: number
  sizeBytes: number
}

/**
 * The number of runs per write buffer. There are several, because a run can only be dropped as a
 * whole.
 */
const runsPerBuffer = 4
/**
 * The maximum number of runs that keep their hashes. Two write buffers hold fewer. More runs remain
 * only while the manifest cannot be read.
 */
const runsMax = 8 * runsPerBuffer
/** Truncates hashes to 30 bits, which V8 stores without allocating. */
const hashMask = 0x3fff_ffff

/**
 * The hashes of the keys that were written or deleted, and may not be in the tables yet. There are
 * no false negatives, and the false positive rate is about 1 in 10,000.
 */
export class RecentKeys {
  readonly #runBytes: number
  /** Oldest first. */
  readonly #runs: Run[] = []

  constructor(writeBufferBytes: number) {
    this.#runBytes = writeBufferBytes / runsPerBuffer
  }

  /**
   * Records a batch's keys. Must be called before the batch is written.
   * @param batch the batch's sequence number, which must increase with each call.
   */
  add(batch: number, hashes: readonly number[], sizeBytes: number): void {
    const runs = this.#runs
    if (runs.length === 0 || runs.at(-1)!.sizeBytes >= this.#runBytes) {
      runs.push({ hashes: new Set(), lastBatch: batch, sizeBytes: 0 })
      if (runs.length > runsMax) {
        runs.shift()
        runs[0]!.hashes = undefined
      }
    }
    const run = runs.at(-1)!
    for (const hash of hashes) run.hashes!.add(hash & hashMask)
    run.lastBatch = batch
    run.sizeBytes += sizeBytes
  }

  mayHave(hash: number): boolean {
    const runs = this.#runs
    for (let i = runs.length - 1; i >= 0; i--) {
      if (runs[i]!.hashes?.has(hash & hashMask) !== false) return true
    }
    return false
  }

  /** The batches after which `forget` would have an effect, newest first. */
  ends(): number[] {
    return this.#runs.map(({ lastBatch }) => lastBatch).reverse()
  }

  /** Call once this batch and all earlier ones have been flushed to tables. */
  forget(batch: number): void {
    const runs = this.#runs
    while (runs.length > 0 && runs[0]!.lastBatch <= batch) runs.shift()
  }
}
