import type { ByteWriter } from '@ringset/core/base/bytes.ts'

/** Provides buffers for frames, and reuses them when the socket has sent the bytes. */
export interface WriterPool {
  /** @param busy whether much data is expected, so that a large buffer is better. */
  takeWriter(busy: boolean): ByteWriter
}

/**
 * At this size, data is written before the end of the turn and in one call. Larger writes would
 * save few system calls.
 */
export const pieceBytes = 64 * 1024

/** Frames waiting for their socket, in order, in chunks of about 64 KiB or one frame. */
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

/** Frames that wait while the socket accepts no data. */
export class HeldFrames {
  readonly urgent = new FrameQueue()
  readonly bulk = new FrameQueue()
}
