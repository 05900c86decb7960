export const pieceLimits = { free: 1_024, averageBytes: 64 } as const

/**
 * Bounds the number of chunks in an HTTP message. Each chunk costs a callback and a buffer, so 256
 * KiB in chunks of one byte would occupy the event loop for more than half a second.
 */
export class PieceBudget {
  #pieces: number = pieceLimits.free

  /** Counts a chunk. Returns false if the chunks have been too small on average. */
  take(sizeBytes: number): boolean {
    this.#pieces += sizeBytes / pieceLimits.averageBytes - 1
    return this.#pieces >= 0
  }
}
