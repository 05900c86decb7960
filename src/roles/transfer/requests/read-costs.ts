import type { Page } from '../../../protocol/packets/layouts.ts'
import type { Packet } from '../../../protocol/packets/packet.ts'
import { messageCostBytes } from './user-budgets.ts'

/** Cost of one session or user that a router examines for CONVERSATIONS, WATCH or PRESENCE. */
export const examinedCostBytes = 64

/** Cost of a read in the budget of its user. */
export function answerCostBytes(request: Packet, payload: Packet['payload']): number {
  if (request.kind === 'WATCH') {
    return messageCostBytes + examinedCostBytes * request.payload.uids.length
  }
  if ('messages' in payload) return pageCostBytes(payload as Page)
  if (!('conversations' in payload)) return messageCostBytes
  const { conversations, total } = payload
  // The router examines all sessions of the user for each page.
  const messages = conversations.map(({ message }) => message)
  return pageCostBytes({ messages }) + examinedCostBytes * total
}

export function pageCostBytes({ messages }: Pick<Page, 'messages'>): number {
  let bytes = messageCostBytes
  for (const { body } of messages) bytes += body.length + messageCostBytes
  return bytes
}
