import { routerEndpoint } from '../../protocol/endpoint.ts'
import type { Packet } from '../../protocol/packets/packet.ts'
import type { RouteClient } from './route-client.ts'
import type { RouteEnv } from './route-types.ts'

/**
 * Sends a packet without an answer to a router of the set: the leader, or any other one while no
 * leader is known. False when the packet was certainly dropped.
 */
export function postOnce(env: RouteEnv, route: RouteClient, setId: string, sent: Packet): boolean {
  const voters = (env.table().set(setId)?.routers ?? []).filter(({ role }) => role === 'voter')
  if (voters.length === 0) return false
  const any = voters[env.random.below(voters.length)]!
  return env.send(routerEndpoint(setId, route.leaderOf(setId) || any.replicaId), sent)
}
