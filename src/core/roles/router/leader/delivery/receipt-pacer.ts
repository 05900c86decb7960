import { TokenBucket } from '#base/token-bucket.ts'

/** While the set has requests, a backlog of receipts shrinks at this rate. */
const backlogPerSecond = 150
/** Unused allowance is kept up to this number, because receipts become due in groups. */
const allowanceMax = 500
/** Messages wait while receipts are stored, so a tick stores only a few. */
const storesPerTick = 12
const urgentStoresPerTick = 64
/** With this many commands in progress, requests are queueing, and receipts wait. */
const busyCommands = 64
/** A set without a request for this long has no message that a receipt could delay. */
const idleMs = 100

/** What the leader's log is doing: see `Proposals`. */
interface LogActivity {
  readonly pending: number
  readonly requestCount: number
}

/**
 * Decides how many due receipts a leader may store. The receipts of a burst of messages become due
 * together, and storing them at once would repeat the burst. So the pace follows the current
 * traffic: each new receipt allows one store, which keeps up with any steady load, and a small
 * constant rate works off the backlog.
 */
export class ReceiptPacer {
  readonly #allowance = new TokenBucket({ perSecond: backlogPerSecond, capacity: allowanceMax }, 0)
  #requestCount = 0
  #idleAtMs = 0

  /** A new receipt will have to be stored. */
  arrived(): void {
    this.#allowance.add(1)
  }

  /** A receipt has been proposed to the log. */
  stored(): void {
    this.#allowance.tokens = Math.max(this.#allowance.tokens - 1, 0)
  }

  /**
   * The number of receipts that this tick may store.
   * @param isUrgent whether receipts can no longer yield, because there are too many or they are
   *   too old.
   */
  tick(nowMs: number, { pending, requestCount }: LogActivity, isUrgent: boolean): number {
    if (requestCount !== this.#requestCount) this.#idleAtMs = nowMs + idleMs
    this.#requestCount = requestCount
    this.#allowance.refill(nowMs)
    if (isUrgent) return urgentStoresPerTick
    if (pending >= busyCommands) return 0
    // Only full batches are stored, since each log entry has a cost of its own.
    return nowMs >= this.#idleAtMs || this.#allowance.tokens >= storesPerTick ? storesPerTick : 0
  }
}
