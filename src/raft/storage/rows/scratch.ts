const sharedBytes = 1_024

/**
 * Scratch memory for short-lived bytes. Views are cached, because creating a view costs as much as
 * processing a row.
 */
export class Scratch {
  readonly #memory = Buffer.allocUnsafeSlow(sharedBytes)
  readonly #views = new Array<Buffer | undefined>(sharedBytes + 1).fill(undefined)

  /** Returns uninitialized bytes that are valid until the next call. */
  take(sizeBytes: number): Buffer {
    if (sizeBytes > sharedBytes) return Buffer.allocUnsafe(sizeBytes)
    this.#views[sizeBytes] ??= this.#memory.subarray(0, sizeBytes)
    return this.#views[sizeBytes]
  }
}
