import { eraMessages } from '@ringset/protocol'
import { type Invariants, SimFailure } from '../invariants/invariants.ts'

interface Stored {
  /** The message number, which increases in call order. */
  readonly number: number
  readonly msgid: number
}

/**
 * Checks that the messages of one device or back end to one session are stored in the order of the
 * calls. This includes messages that were abandoned, and those of earlier runs of a device.
 */
export class SendingOrder {
  /** The stored messages in ascending order, by sender, session and era. */
  readonly #stored = new Map<string, Stored[]>()

  readonly #invariants: Invariants | undefined

  constructor(invariants?: Invariants) {
    this.#invariants = invariants
  }

  /** Records an acknowledged or received message, and checks its order. */
  stored(sender: string, session: string, number: number, msgid: number): void {
    if (this.#invariants?.mayFork) return
    // A message that was lost with its set may be stored again in the next era.
    const key = `${sender} ${session} ${Math.floor(msgid / eraMessages)}`
    const known = this.#stored.get(key) ?? []
    this.#stored.set(key, known)
    const at = known.findLastIndex(stored => stored.number <= number)
    if (known[at]?.number === number) return
    known.splice(at + 1, 0, { number, msgid })
    const before = known[at]?.msgid ?? 0
    const after = known[at + 2]?.msgid ?? Number.POSITIVE_INFINITY
    // Other checks report a msgid that is assigned to two messages.
    if (before <= msgid && msgid <= after) return
    throw new SimFailure(
      'sending-order',
      `${sender} sent the messages ${before}, ${msgid} and ${after} of ${session} in this order`
    )
  }
}
