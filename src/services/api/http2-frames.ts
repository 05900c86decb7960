import { PieceBudget, pieceLimits } from '@ringset/net/server'

const prefaceBytes = 24
const headerBytes = 9
const frameTypes = { data: 0, headers: 1 }
/** Each call is allowed this many DATA frames of any size, for its message and end of stream. */
const smallFramesPerCall = 3

/**
 * Tracks the frames that an HTTP/2 client sends (RFC 9113, section 4.1). The gRPC library buffers
 * each piece of an unfinished message, and reports none of them.
 */
export class Http2Frames {
  /** Set when the DATA frames have been too small: see `PieceBudget`. */
  isFragmented = false
  readonly #pieces = new PieceBudget()
  readonly #header = Buffer.alloc(headerBytes)
  #filledBytes = 0
  #skippedBytes = prefaceBytes

  /** Returns the size of the DATA frames that begin in this chunk. */
  take(chunk: Buffer): number {
    let dataBytes = 0
    for (let at = 0; at < chunk.length;) {
      const skipped = Math.min(this.#skippedBytes, chunk.length - at)
      this.#skippedBytes -= skipped
      const copied = chunk.copy(this.#header, this.#filledBytes, at + skipped)
      at += skipped + copied
      this.#filledBytes += copied
      if (this.#filledBytes === headerBytes) dataBytes += this.#beginFrame()
    }
    return dataBytes
  }

  #beginFrame(): number {
    const sizeBytes = this.#header.readUIntBE(0, 3)
    const type = this.#header[3]
    this.#filledBytes = 0
    this.#skippedBytes = sizeBytes
    if (type === frameTypes.headers) {
      this.#pieces.take((1 + smallFramesPerCall) * pieceLimits.averageBytes)
    }
    if (type !== frameTypes.data) return 0
    if (!this.#pieces.take(sizeBytes)) this.isFragmented = true
    return sizeBytes
  }
}
