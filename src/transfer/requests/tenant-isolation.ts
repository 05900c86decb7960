import type { Packet } from '@ringset/protocol/packets/packet.ts'
import { readSession } from '@ringset/protocol/session.ts'
import type { RoutingTable } from '@ringset/routing-table/table.ts'
import { sameTenant } from '@ringset/routing-table/tenants.ts'

/*
 * What a gateway does for `cluster.isolateTenants`: it refuses the requests with which a user would
 * act in another tenant. The names in a request are enough to decide this, so no hook, quota or
 * other set is involved. What a user may read depends on the data, and the routers decide it (ADR
 * 209).
 */

/** These requests act in a conversation or a room, or ask about its current state. */
const actingKinds = new Set<Packet['kind']>([
  'SEND',
  'APPEND',
  'APPEND_CHECK',
  'SIGNAL',
  'RETENTION',
  'GROUP_CHANGE',
  'GROUP_INFO',
  'GROUP_MEMBERS',
  'READ_BY',
  'ROOM_JOIN',
  'ROOM_SEND',
  'ROOM_PUBLISH'
])

/** Restricts a packet to the user's tenant. Returns undefined if the packet must be refused. */
export function withinTenant(
  table: Pick<RoutingTable, 'tenants'>,
  uid: string,
  received: Packet
): Packet | undefined {
  if (table.tenants.length === 0) return received
  const isOwn = (name: string): boolean => sameTenant(table, uid, name)
  // Names from other tenants in these two lists are dropped, and the rest of the request is served.
  if (received.kind === 'WATCH') {
    return { ...received, payload: { uids: received.payload.uids.filter(isOwn) } }
  }
  if (received.kind === 'SEARCH_OPEN') {
    const sessions = received.payload.sessions.filter(session => {
      const parts = readSession(session)
      return parts?.type === 'group' && isOwn(parts.routingKey)
    })
    return { ...received, payload: { ...received.payload, sessions } }
  }
  if (!actingKinds.has(received.kind)) return received
  if (received.kind === 'GROUP_CHANGE') {
    const { action, role, uids } = received.payload.change
    if (action === 'leave') return received
    const admits = action === 'role' ? role === 'owner' : action === 'create' || action === 'add'
    if (admits && !uids.every(isOwn)) return undefined
  }
  return placeOf(received).every(isOwn) ? received : undefined
}

/** The room, the group or the two users that a packet names. A malformed name is refused later. */
function placeOf({ payload }: Packet): readonly string[] {
  if ('room' in payload) return [payload.room]
  const parts = 'session' in payload ? readSession(payload.session) : undefined
  if (parts === undefined) return []
  return parts.type === 'p2p' ? parts.members : [parts.routingKey]
}
