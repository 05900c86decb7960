const sharedBytes = 1_024

/** Memory for bytes that are used at once. It keeps its views, which cost as much as a row. */
export class Scratch {
  readonly #memory = Buffer.allocUnsafeSlow(sharedBytes)
  readonly #views = new Array<Buffer | undefined>(sharedBytes + 1).fill(undefined)

  /** Bytes with an arbitrary content, valid until the next call. */
  take(sizeBytes: number): Buffer {
    if (sizeBytes > sharedBytes) return Buffer.allocUnsafe(sizeBytes)
    this.#views[sizeBytes] ??= this.#memory.subarray(0, sizeBytes)
    return this.#views[sizeBytes]
  }
}
