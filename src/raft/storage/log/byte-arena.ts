import { platformBytes } from '@ringset/base/encoding'

/**
 * Larger buffers are allocated separately, so that little of a slab is wasted when one does not
 * fit.
 */
const sharedBelowBytes = 4096
const slabBytes = 64 * 1024

/**
 * Copies small, long-lived buffers into separate slabs. Node slices small buffers from a shared
 * pool, and each of them keeps its whole pool in memory: a thousand of them can cost many
 * kilobytes each. Here consecutive buffers share a slab, which is freed when none of its buffers is
 * referenced.
 */
export class ByteArena {
  #slab = Buffer.alloc(0)
  #usedBytes = 0

  /** Returns a copy, or the buffer itself if it fills at least half of its memory. */
  keep(bytes: Buffer): Buffer {
    const length = bytes.length
    if (length >= sharedBelowBytes) {
      return bytes.buffer.byteLength > 2 * length ? platformBytes.own(bytes) : bytes
    }
    if (length > this.#slab.length - this.#usedBytes) {
      this.#slab = Buffer.allocUnsafeSlow(slabBytes)
      this.#usedBytes = 0
    }
    const start = this.#usedBytes
    this.#usedBytes += length
    const kept = this.#slab.subarray(start, this.#usedBytes)
    kept.set(bytes)
    return kept
  }
}
