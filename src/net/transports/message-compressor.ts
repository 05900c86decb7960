import { constants, deflate } from 'node:zlib'

/**
 * Smaller messages are not compressed: that would spend 0.2 ms of event loop time to save less than
 * 4 KiB.
 */
const compressedMinBytes = 8 * 1024
/** Compression timeout. At the limit: the message is sent uncompressed. */
const waitMs = 50

/**
 * Compresses messages in another thread, one at a time. This limits the memory and the CPU time for
 * all connections of a gateway together.
 */
export class MessageCompressor {
  readonly #waitMs: number
  #busy = false

  /** @param longestMs how long to wait for compression before sending a message uncompressed. */
  constructor(longestMs = waitMs) {
    this.#waitMs = longestMs
  }

  /**
   * Starts compressing a message, and returns a function that skips the compression. Returns
   * undefined if the message is small or the compressor is busy; the caller then sends it as is.
   *
   * Otherwise `done` is called exactly once, asynchronously, with the zlib data. It gets a plain
   * copy instead if compression saves nothing, takes too long, or is skipped.
   */
  start(message: Buffer, done: (result: Buffer) => void): (() => void) | undefined {
    if (this.#busy || message.length < compressedMinBytes) return undefined
    this.#busy = true
    const copy = Buffer.from(message)
    let isDone = false
    const finish = (result: Buffer): void => {
      if (isDone) return
      isDone = true
      clearTimeout(timer)
      done(result)
    }
    const skip = (): void => finish(copy)
    // Skip the compression after a timeout. Disk operations use the same threads, so a slow disk
    // may delay the result.
    const timer = setTimeout(skip, this.#waitMs)
    const options = {
      level: constants.Z_BEST_SPEED,
      chunkSize: copy.length,
      maxOutputLength: copy.length
    }
    deflate(copy, options, (error, compressed) => {
      this.#busy = false
      // Copy the result: it is a view of a message-sized buffer, which a slow client would keep in
      // memory.
      finish(error === null ? Buffer.from(compressed) : copy)
    })
    return skip
  }
}
