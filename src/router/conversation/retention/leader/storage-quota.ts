import type { PayloadOf } from '@ringset/protocol/packets'
import type { Term } from '#conversation/term.ts'
import { storedOverheadBytes } from '../state/stored-bytes.ts'

/** The usage of a user in another set. */
interface Estimate {
  /** The usage last reported by the user's set. */
  usedBytes: number
  /** The bytes that this leader has accepted since it last queried the usage. */
  addedBytes: number
  askedAtMs: number
}

/** The maximum number of remote users whose usage is cached. The oldest entry is evicted first. */
export const estimatesMax = 100_000
const askEveryMs = 1_000

/**
 * Applies `limits.storedBytesPerUser`. Only the user's set knows the usage. A session's home set
 * queries it in the background, so no message waits for another set (I-5).
 */
export class StorageQuota {
  readonly #term: Term
  readonly #estimates = new Map<string, Estimate>()

  constructor(term: Term) {
    this.#term = term
  }

  /**
   * Whether a message of this size would exceed its sender's quota. If it fits, it is charged to
   * the quota.
   */
  isExceeded(uid: string, bodyBytes: number, { counts } = { counts: true }): boolean {
    const { env, machine, rows } = this.#term
    const quotaBytes = this.#term.limits.storedBytesPerUser
    if (quotaBytes === 0) return false
    const sizeBytes = bodyBytes + storedOverheadBytes
    const slot = env.table().slotOf(uid)
    if (machine.ownership.state(rows, slot) === 'owned') {
      return machine.storedBytes.of(rows, slot, uid) + sizeBytes > quotaBytes
    }
    const estimate = this.#estimateOf(uid)
    const isExceeded = estimate.usedBytes + estimate.addedBytes + sizeBytes > quotaBytes
    if (counts && !isExceeded) estimate.addedBytes += sizeBytes
    // Refresh the estimate less often for a user who is far below the quota.
    const isUncertain = 16 * estimate.addedBytes > quotaBytes - estimate.usedBytes
    const waitedMs = env.nowMs() - estimate.askedAtMs
    const isDue = isExceeded || isUncertain ? waitedMs >= askEveryMs : waitedMs >= 60 * askEveryMs
    if (isDue) this.#ask(uid, slot, estimate)
    return isExceeded
  }

  #estimateOf(uid: string): Estimate {
    const known = this.#estimates.get(uid)
    if (known !== undefined) return known
    if (this.#estimates.size >= estimatesMax)
      this.#estimates.delete(this.#estimates.keys().next().value!)
    const estimate = { usedBytes: 0, addedBytes: 0, askedAtMs: Number.NEGATIVE_INFINITY }
    this.#estimates.set(uid, estimate)
    return estimate
  }

  #ask(uid: string, slot: number, estimate: Estimate): void {
    const { env, calls } = this.#term
    const { setId, slotEpoch } = env.table().owner(slot)!
    const { addedBytes } = estimate
    estimate.askedAtMs = env.nowMs()
    calls.send(setId, 'STORAGE', { uid }, { slot, slotEpoch }, result => {
      if (typeof result === 'string') return
      estimate.usedBytes = result.usedBytes
      estimate.addedBytes = Math.max(estimate.addedBytes - addedBytes, 0)
    })
  }
}

export function storageOf(
  { env, limits, machine, rows }: Term,
  uid: string
): PayloadOf<'STORAGE_OK'> {
  const usedBytes = machine.storedBytes.of(rows, env.table().slotOf(uid), uid)
  return { usedBytes, quotaBytes: limits.storedBytesPerUser }
}
