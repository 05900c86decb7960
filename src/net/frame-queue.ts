import type { ByteWriter } from '@ringset/base/encoding'

/** Provides buffers for frames, and reuses them when the socket has sent the bytes. */
export interface WriterPool {
  /** @param busy if true, a lot of data is expected, so a large buffer is preferred. */
  takeWriter(busy: boolean): ByteWriter
}

/**
 * Once this much data is queued, it is written in one call without waiting for the end of the event
 * loop turn. Larger writes would save few system calls.
 */
export const pieceBytes = 64 * 1024

/** A queue of frames to write, grouped into chunks of about 64 KiB or one larger frame. */
export class FrameQueue {
  readonly #pieces: ByteWriter[] = []
  /** Bytes of all chunks except the last, which may still grow. */
  #closedBytes = 0

  get bytes(): number {
    return this.#closedBytes + (this.#pieces.at(-1)?.length ?? 0)
  }

  /** The writer for the next frame. */
  open(pool: WriterPool, busy: boolean): ByteWriter {
    const last = this.#pieces.at(-1)
    if (last !== undefined && last.length < pieceBytes) return last
    this.#closedBytes += last?.length ?? 0
    const piece = pool.takeWriter(busy)
    this.#pieces.push(piece)
    return piece
  }

  /** Removes and returns the oldest chunk. */
  take(): ByteWriter | undefined {
    const piece = this.#pieces.shift()
    if (piece !== undefined && this.#pieces.length > 0) this.#closedBytes -= piece.length
    return piece
  }
}

/** Frames that are held back while the socket is full. */
export class HeldFrames {
  readonly urgent = new FrameQueue()
  readonly bulk = new FrameQueue()
}
