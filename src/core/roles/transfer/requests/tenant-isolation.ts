import type { Packet } from '#protocol/packets/packet.ts'
import { readSession } from '#protocol/session.ts'
import type { RoutingTable } from '#protocol/table/table.ts'
import { sameTenant } from '#protocol/table/tenants.ts'

/*
 * What a gateway does for `cluster.isolateTenants`. The tenant of a user, group or room follows
 * from its name, so no other process is asked.
 */

/**
 * These concern only what the user has received: from a back end, or before the isolation. All
 * other requests must stay within the tenant, also those of later releases.
 */
const ownDataKinds = new Set<Packet['kind']>([
  'HISTORY',
  // A service sends this form of HISTORY for a user.
  'HISTORY_READ',
  'READ',
  'SETTINGS',
  'PINS',
  'REACTIONS',
  'THREAD',
  'THREAD_MARK',
  'THREADS',
  'SEARCH',
  'ROOM_LEAVE'
])

/** The packet as the gateway may serve it; undefined if it must be refused. */
export function withinTenant(
  table: Pick<RoutingTable, 'tenants'>,
  uid: string,
  received: Packet
): Packet | undefined {
  if (table.tenants.length === 0 || ownDataKinds.has(received.kind)) return received
  const isOwn = (name: string): boolean => sameTenant(table, uid, name)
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
  if (received.kind === 'GROUP_CHANGE') {
    const { action, uids } = received.payload.change
    if (action === 'leave') return received
    if ((action === 'create' || action === 'add') && !uids.every(isOwn)) return undefined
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
