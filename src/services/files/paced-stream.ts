import { Readable, Transform } from 'node:stream'
import { RingsetError } from '@ringset/base'

export interface Pace {
  /** Timeout for the whole upload or download. */
  readonly totalMs?: number
  /** Called at the start, and then at least once per window while the transfer is active. */
  onProgress(): void
  onBytes?(sizeBytes: number): void
}

/** The window over which transfer speed is measured. */
const paceWindowMs = 30_000
/**
 * The minimum transfer rate. Slower clients could hold connections open at almost no cost.
 * @limit Files: minimum upload or download rate in bytes per second, averaged over 30 s →
 * `TRANSFER_TOO_SLOW`; a download is closed
 */
const minBytesPerSecond = 4_096

/**
 * Forwards the bytes of `source`. Fails with TRANSFER_TOO_SLOW, or with BAD_REQUEST if `source`
 * ends early. It does not destroy `source`, so that a request can still be answered.
 */
export function paced(source: Readable, { totalMs, onProgress, onBytes }: Pace): Readable {
  const windowBytes = (minBytesPerSecond * paceWindowMs) / 1_000
  let passedBytes = 0
  const meter = new Transform({
    transform(piece: Buffer, _, done) {
      passedBytes += piece.length
      onBytes?.(piece.length)
      if (passedBytes >= windowBytes) {
        passedBytes = 0
        window.refresh()
        onProgress()
      }
      done(null, piece)
    }
  })
  const fail = (): void => void meter.destroy(new RingsetError('TRANSFER_TOO_SLOW'))
  const window = setTimeout(fail, paceWindowMs)
  const total = totalMs === undefined ? undefined : setTimeout(fail, totalMs)
  const onClose = (): void => {
    if (!source.readableEnded)
      meter.destroy(new RingsetError('BAD_REQUEST', 'the content is truncated'))
  }
  // Ignore the error event. A consumer that attaches after a failure still sees the error.
  meter.on('error', () => {})
  meter.once('close', () => {
    clearTimeout(window)
    clearTimeout(total)
    source.unpipe(meter)
  })
  onProgress()
  if (source.destroyed) onClose()
  source.on('error', onClose).once('close', onClose).pipe(meter)
  return meter
}

/** Returns the first bytes of a stream, along with a new stream that yields the entire content. */
export async function peek(
  source: Readable,
  headBytes: number
): Promise<{ readonly head: Buffer; readonly content: Readable }> {
  const pieces: AsyncIterableIterator<Buffer> = source[Symbol.asyncIterator]()
  let head = Buffer.alloc(0)
  while (head.length < headBytes) {
    const { done, value } = await pieces.next()
    if (done) break
    head = Buffer.concat([head, value])
  }
  async function* all(): AsyncGenerator<Buffer> {
    yield head
    yield* pieces
  }
  return { head: head.subarray(0, headBytes), content: Readable.from(all(), { objectMode: false }) }
}
