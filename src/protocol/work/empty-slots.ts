import type { PayloadOf } from '../packets/kinds.ts'

/** The number of requests that skip scanning ahead after a scan found no empty slot. */
const pauseRequests = 64

/**
 * Lets a scan over all slots skip those with no matching rows. A router that answers NAMES or
 * USER_ROOMS for one slot can also scan its next slots.
 */
export class EmptySlots {
  /** For each scanned slot, whether it was empty. */
  readonly #scanned = new Map<number, boolean>()
  #pausedRequests = 0

  /** Whether the slot's owner has found nothing in it since the scan began. */
  has(slot: number): boolean {
    return this.#scanned.get(slot) === true
  }

  /** The `scansAhead` field for the next request. Call it once for each request. */
  scansAhead(slot: number): true | undefined {
    return (this.#pausedRequests-- <= 0 && !this.#scanned.has(slot)) || undefined
  }

  take({ scanned }: Pick<PayloadOf<'NAMES_OK'>, 'scanned'>): void {
    if (scanned === undefined) return
    for (const { slot, isEmpty } of scanned) this.#scanned.set(slot, isEmpty)
    if (!scanned.some(({ isEmpty }) => isEmpty)) this.#pausedRequests = pauseRequests
  }
}
