import { TokenBucket } from '@ringset/base'

/** The rate at which a receipt backlog is drained while the set is serving requests. */
const backlogPerSecond = 150
/** The maximum unused allowance that can accumulate. Receipts become due in bursts. */
const allowanceMax = 500
/** The maximum receipts stored per tick. It is small, because storing receipts delays messages. */
const storesPerTick = 12
/**
 * Overdue receipts stored per tick. At the limit: the remaining receipts follow in the next tick.
 */
const urgentStoresPerTick = 64
/** The number of pending commands at which the log counts as busy, so that receipts wait. */
const busyCommands = 64
/** The time without requests after which a set is idle, so that receipts delay no messages. */
const idleMs = 100

/** The current load on the leader's log; see `Proposals`. */
interface LogActivity {
  readonly pending: number
  readonly requestCount: number
}

/**
 * Decides how many due receipts a leader may store. The receipts of a burst of messages become due
 * together, and storing them at once would repeat the burst. So the pace follows the current
 * traffic: each new receipt allows one receipt to be stored, which keeps up with any steady load,
 * and a small constant rate works off the backlog.
 */
export class ReceiptPacer {
  readonly #allowance = new TokenBucket({ perSecond: backlogPerSecond, capacity: allowanceMax }, 0)
  #requestCount = 0
  #idleAtMs = 0

  /** Called for each new receipt that will need to be stored. */
  arrived(): void {
    this.#allowance.add(1)
  }

  /** Called when a receipt is proposed to the log. */
  stored(): void {
    this.#allowance.tokens = Math.max(this.#allowance.tokens - 1, 0)
  }

  /**
   * Returns the number of receipts that this tick may store.
   * @param isUrgent whether receipts can no longer be postponed, because there are too many or they
   *   are too old.
   */
  tick(nowMs: number, { pending, requestCount }: LogActivity, isUrgent: boolean): number {
    if (requestCount !== this.#requestCount) this.#idleAtMs = nowMs + idleMs
    this.#requestCount = requestCount
    this.#allowance.refill(nowMs)
    if (isUrgent) return urgentStoresPerTick
    if (pending >= busyCommands) return 0
    // Store only full batches, because each log entry has a fixed overhead.
    return nowMs >= this.#idleAtMs || this.#allowance.tokens >= storesPerTick ? storesPerTick : 0
  }
}
