import { peerOf, readSession, routerEndpoint } from '@ringset/protocol'
import { type Packet, type PayloadOf, packet, priorities } from '@ringset/protocol/packets'
import type { RouteClient } from './route-client.ts'
import type { RouteEnv } from './route-types.ts'

/**
 * Sends a one-way packet to the set's leader, or to any of its routers if the leader is unknown.
 * Returns false if the packet was definitely dropped.
 */
export function postOnce(env: RouteEnv, route: RouteClient, setId: string, sent: Packet): boolean {
  const voters = (env.table().set(setId)?.routers ?? []).filter(({ role }) => role === 'voter')
  if (voters.length === 0) return false
  const any = voters[env.random.below(voters.length)]!
  return env.send(routerEndpoint(setId, route.leaderOf(setId) || any.replicaId), sent)
}

/**
 * Sends a signal, such as typing, without retries. It goes to the other member's set, or for a
 * group to the sender's set. Any router there can deliver it. Returns false if the signal was
 * definitely dropped.
 */
export function postSignal(
  env: RouteEnv,
  route: RouteClient,
  payload: PayloadOf<'SIGNAL'>
): boolean {
  const parts = readSession(payload.session)
  const peer = parts?.type === 'group' ? payload.uid : parts && peerOf(parts, payload.uid)
  const view = env.table()
  if (peer === undefined || view.epoch === 0) return false
  const setId = view.owner(view.slotOf(peer))?.setId
  const signal = packet('SIGNAL', payload, { priority: priorities.low })
  return setId !== undefined && postOnce(env, route, setId, signal)
}
