import { TokenBucket } from '@ringset/base'
import { batchShare } from '@ringset/protocol/packets'
import { tableLimits } from '@ringset/routing-table'
import { batchesOf, type PlannedMove } from './move-sizes.ts'

/** See `CarryOptions`. */
interface WindowLimits {
  readonly atOnce?: number | undefined
  readonly batchesAtOnce?: number | undefined
  readonly perSecond?: number | undefined
}

/** Decides which moves of a plan begin next. */
export class MoveWindow {
  /** The moves that have not begun. */
  readonly waiting: PlannedMove[]
  readonly #limits: WindowLimits
  readonly #bucket: TokenBucket

  constructor(plan: readonly PlannedMove[], limits: WindowLimits) {
    const { perSecond = Number.POSITIVE_INFINITY } = limits
    this.waiting = [...plan]
    this.#limits = limits
    // One move starts immediately, and a pause is not followed by a burst.
    const rate = { perSecond, capacity: Math.max(1, perSecond) }
    const tokens = Number.isFinite(perSecond) ? 1 : perSecond
    this.#bucket = new TokenBucket(rate, performance.now(), tokens)
  }

  /** Removes the moves that may begin now from `waiting`, and returns them. */
  take(underWay: readonly PlannedMove[]): PlannedMove[] {
    const wanted = Math.min(this.#room(underWay), this.waiting.length)
    return this.waiting.splice(0, this.#bucket.take(performance.now(), wanted))
  }

  #room(underWay: readonly PlannedMove[]): number {
    const { atOnce, batchesAtOnce = tableLimits.moves } = this.#limits
    if (atOnce !== undefined) return atOnce - underWay.length
    let batches = batchesOf(underWay)
    // Wait for more room, because each start creates a new epoch and only slots that start together
    // can share a batch.
    if (batches > batchesAtOnce / 2) return 0
    let count = 0
    while (count < this.waiting.length && batches < batchesAtOnce) {
      batches += batchShare(this.waiting[count++]!.sizeBytes)
    }
    return count
  }
}
