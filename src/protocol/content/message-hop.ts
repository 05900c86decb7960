import { errorCodeOf } from '@ringset/base'
import type { Message } from '../packets/layouts.ts'
import type { Packet } from '../packets/packet.ts'
import { decodeMessage } from './stored-message.ts'

/**
 * A packet on the path of a message, as its receiver saw it. Only the label of the content is kept.
 * Drills and the simulation record these hops, so that a message can be traced afterwards.
 */
export interface MessageHop {
  readonly atMs: number
  /** The node that hosts the endpoint `to`. */
  readonly node: string
  readonly from: string
  readonly to: string
  readonly kind: string
  /** The idempotency id, which a response shares with its request. */
  readonly id: string
  /** The epoch of the sender's routing table. */
  readonly epoch: number
  readonly term: number
  /** The session of the message. A response has none. */
  readonly session?: string
  /** The label at the start of a test message's body, such as `17` or `m17`. */
  readonly label?: string | undefined
  readonly msgid?: number
  readonly duplicate?: boolean
  /** The position of the message in a channel between two sets. */
  readonly position?: number
  readonly error?: string
}

/**
 * Environment variable naming the directory in which a node with `cluster.faultControl` records its
 * hops.
 */
export const hopFolderVariable = 'RINGSET_HOP_FOLDER'

type Place = Pick<MessageHop, 'atMs' | 'node' | 'from' | 'to'>
type Details = Omit<MessageHop, keyof Place | 'kind' | 'id' | 'epoch' | 'term'>

/** Returns one hop per message in the packet, one for a response, and none for other packets. */
export function messageHops(place: Place, packet: Packet): MessageHop[] {
  const { kind, bootId, sequence, epoch, term } = packet
  return detailsOf(packet).map(details => {
    return { ...place, kind, id: `${bootId}/${sequence}`, epoch, term, ...details }
  })
}

function detailsOf(packet: Packet): Details[] {
  switch (packet.kind) {
    case 'APPEND':
      return [{ session: packet.payload.session, label: labelOf(packet.payload.body) }]
    case 'APPEND_OK':
      return [{ msgid: packet.payload.msgid, duplicate: packet.payload.duplicate }]
    case 'CHANNEL':
      return packet.payload.items.map(({ session, message }, i) => {
        const position = packet.payload.firstPosition + i
        return { ...identityOf(session, decodeMessage(message)), position }
      })
    case 'CHANNEL_OK':
      return [{ position: packet.payload.position }]
    case 'DELIVER':
      return packet.payload.items.flatMap(({ page }) =>
        page.messages.map(message => identityOf(page.session, message))
      )
    case 'ERROR':
      return [{ error: errorCodeOf(packet.payload.code) }]
    default:
      return []
  }
}

function identityOf(session: string, { msgid, body }: Message): Details {
  return { session, msgid, label: labelOf(body) }
}

function labelOf(body: Buffer): string | undefined {
  return /^m?\d{1,15}(?= |$)/.exec(body.toString('latin1', 0, 17))?.[0]
}
