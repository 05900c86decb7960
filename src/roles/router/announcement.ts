import type { PayloadOf } from '../../protocol/packets/kinds.ts'
import type { RouterOptions } from './router-options.ts'

/** The announcement of a router to the arbiters. */
export function announcementOf(
  { setId, replicaId, identity }: RouterOptions,
  bootId: number,
  stopping: boolean
): PayloadOf<'ANNOUNCE'> {
  return {
    role: 'router',
    id: `${setId}/${replicaId}`,
    setId,
    nodeId: identity.nodeId,
    bootId,
    address: identity.address,
    clientAddresses: [],
    version: identity.version,
    stopping
  }
}
