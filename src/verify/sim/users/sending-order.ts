import { SimFailure } from '../invariants/invariants.ts'

/**
 * Checks that the messages of one device to one session are stored in the order in which they were
 * sent.
 */
export class SendingOrder {
  readonly #device: string
  /** Session → msgids in the order of sending; 0 = not acknowledged. */
  readonly #msgids = new Map<string, number[]>()

  constructor(device: string) {
    this.#device = device
  }

  /** Returns the place of a new message for `stored`. */
  sent(session: string): number {
    const msgids = this.#msgids.get(session)
    if (msgids === undefined) this.#msgids.set(session, [0])
    return msgids === undefined ? 0 : msgids.push(0) - 1
  }

  stored(session: string, place: number, msgid: number): void {
    const msgids = this.#msgids.get(session)!
    msgids[place] = msgid
    const before = msgids.findLast((one, at) => at < place && one > 0) ?? 0
    const after = msgids.find((one, at) => at > place && one > 0) ?? Number.POSITIVE_INFINITY
    if (before < msgid && msgid < after) return
    throw new SimFailure(
      'sending-order',
      `${this.#device} sent the messages ${before}, ${msgid} and ${after} of ${session} in this order`
    )
  }
}
