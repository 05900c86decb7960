import { workOfDecoding } from '@ringset/protocol/content'
import { type Packet, prices } from '@ringset/protocol/packets'

/**
 * Estimates the work that a successful request causes after its response, or for other users. The
 * request's meter misses this work, so the actor is charged for it in advance (ADR 310).
 */
export function laterWorkOf(request: Packet): number {
  if (request.kind === 'APPEND') {
    return (workOfDecoding(request.payload) / prices.value) * prices.contentValue
  }
  if (request.kind !== 'GROUP_CHANGE') return 0
  const { uids, settings } = request.payload.change
  const characters = (settings.title?.length ?? 0) + (settings.description?.length ?? 0)
  return uids.length * prices.namedMember + characters * prices.searchedCharacter
}
