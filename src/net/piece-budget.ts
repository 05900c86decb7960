export const pieceLimits = { free: 1_024, averageBytes: 64 } as const

/**
 * Bounds the number of chunks in an HTTP message. Each chunk that arrives by itself costs a read, a
 * callback and a buffer, which for a few bytes is far more work than the sender has.
 */
export class PieceBudget {
  #pieces: number = pieceLimits.free

  /** Counts a chunk. Returns false if the chunks have been too small on average. */
  take(sizeBytes: number): boolean {
    this.#pieces += sizeBytes / pieceLimits.averageBytes - 1
    return this.#pieces >= 0
  }
}
