import { errorCodes, type Random } from '@ringset/base'
import { type Packet, packet } from '@ringset/protocol/packets'
import type { ClientLink, Outgoing } from '@ringset/sdk/internal/client'
import type { SimContext } from '../context.ts'
import { SimFailure } from '../invariants/invariants.ts'
import { pick } from '../swarm.ts'

interface Acknowledged {
  readonly session: string
  readonly clientMsgId: number
  readonly type: number
  readonly body: Buffer
  readonly msgid: number
}

/**
 * The first sequence number for retries. It is above any that a client uses for its own requests.
 */
const firstSequence = 2 ** 40

/**
 * Sends acknowledged messages again after a long time, like an application that was restored from a
 * backup. Each must get the same response as before, or be refused as too old. The checks of
 * received messages detect whether one was accepted twice.
 */
export class LateRetries {
  readonly #world: SimContext
  readonly #acknowledged: Acknowledged[] = []
  readonly #asked = new Map<number, Acknowledged>()

  constructor(world: SimContext) {
    this.#world = world
  }

  acknowledged({ session, clientMsgId, type, body }: Outgoing, msgid: number): void {
    this.#acknowledged.push({ session, clientMsgId, type, body, msgid })
  }

  /** Resends a few acknowledged messages, preferring the oldest. */
  send(link: ClientLink, random: Random): void {
    if (this.#acknowledged.length === 0) return
    for (let i = 0; i < 3; i++) {
      const early = this.#acknowledged.slice(0, 1 + random.below(this.#acknowledged.length))
      const repeated = pick(random, early)
      const { session, clientMsgId, type, body } = repeated
      const sequence = firstSequence + this.#asked.size
      this.#asked.set(sequence, repeated)
      link.send(packet('SEND', { clientMsgId, session, type, body }, { bootId: 1, sequence }))
    }
  }

  /**
   * @returns whether the packet is the response to a retry, in which case the client must not
   *   receive it.
   */
  takes(received: Packet): boolean {
    const repeated = this.#asked.get(received.sequence)
    if (repeated === undefined) return false
    const { marks } = this.#world
    if (received.kind === 'ACK') {
      const { msgid } = received.payload
      if (msgid !== repeated.msgid) {
        const text = `message ${repeated.clientMsgId} of ${repeated.session} got msgid ${repeated.msgid} first and ${msgid} when it was retried`
        throw new SimFailure('reassigned', text)
      }
      marks.hit('late repeat answered as before')
    } else if (received.kind === 'ERROR') {
      const { code } = received.payload
      if (code === errorCodes.DUPLICATE_EXPIRED.number) marks.hit('late repeat refused as too old')
    }
    return true
  }
}
