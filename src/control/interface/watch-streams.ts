import type { ServerWritableStream } from '@grpc/grpc-js'
import { RingsetError } from '@ringset/base'
import type { ControlSource, NodeObservation } from './control-source.ts'

const leastEveryMs = 10
const mostEveryMs = 60_000
/** Calls that watch a node. At the limit: `OVERLOADED`. */
const watchersMax = 32

/**
 * Streams the state of this node to its watchers, each at its own interval. Slow readers miss
 * states.
 */
export class WatchStreams {
  readonly #source: ControlSource
  readonly #ends = new Set<() => void>()

  constructor(source: ControlSource) {
    this.#source = source
  }

  /** Throws USAGE, OVERLOADED. */
  open(call: ServerWritableStream<{ readonly everyMs: number }, NodeObservation>): void {
    const { everyMs } = call.request
    if (everyMs < leastEveryMs || everyMs > mostEveryMs) {
      throw new RingsetError('USAGE', `the interval must be ${leastEveryMs} to ${mostEveryMs} ms`)
    }
    if (this.#ends.size >= watchersMax) {
      throw new RingsetError('OVERLOADED', `${watchersMax} clients are already watching this node`)
    }
    const show = (): void => {
      if (!call.writableNeedDrain) call.write(this.#source.sight())
    }
    const timer = setInterval(show, everyMs)
    const forget = (): void => {
      clearInterval(timer)
      this.#ends.delete(end)
    }
    const end = (): void => {
      forget()
      call.end()
    }
    this.#ends.add(end)
    call.once('cancelled', forget)
    call.once('error', forget)
    show()
  }

  /** Closes all streams. */
  close(): void {
    for (const end of this.#ends) end()
  }
}
