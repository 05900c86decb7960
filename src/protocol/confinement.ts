/*
 * What a confined logic client may ask of the routers.
 *
 * A logic client talks to the routers directly, and they trust it like a node's own services. Its
 * certificate can instead name a tenant and scopes, like an API key. The node that hosts the router
 * then passes each request through `confine`, before the router sees it. It marks the request
 * of a tenant's client, so that the router can add the checks that need its rows, such as bans.
 *
 * Invariant: a request is refused unless this file has a rule for its kind. A rule names every uid,
 * group and room that the request reads or changes.
 */

import type { ErrorCode } from '@ringset/base'
import { findTenant, type RoutingTable, tenantOf } from '@ringset/routing-table'
import { isSuspended } from '@ringset/routing-table/access'
import { triedChange } from './packets/group-kinds.ts'
import type { PayloadOf, RequestWith } from './packets/kinds.ts'
import type { Packet } from './packets/packet.ts'
import { readSession } from './session.ts'

/** The scopes of API keys that a logic client can have. Exports and erasures need the API. */
export const clientScopes = [
  'messages:read',
  'messages:write',
  'groups:read',
  'groups:write',
  'rooms:read',
  'rooms:write',
  'users:read',
  'users:write'
] as const
type Scope = (typeof clientScopes)[number]

/** The limits in the certificate of a logic client. */
export interface Confinement {
  /** The id of its tenant, or an empty string for all tenants. */
  readonly tenant: string
  readonly scopes: readonly string[]
}

interface Demand<K extends RequestWith<'clients'>> {
  /** The client needs one of these. */
  readonly scopes: readonly Scope[]
  /** An empty uid stands for the back end itself. */
  readonly uids?: readonly string[]
  readonly sessions?: readonly string[]
  readonly names?: readonly string[]
  /** The fields with which the request is served instead. */
  readonly limited?: Partial<PayloadOf<K>> | undefined
}

interface Client {
  /** The prefix of its tenant, if it has one. */
  readonly prefix: string | undefined
  readonly scopes: readonly string[]
}

type Rules = {
  readonly [K in RequestWith<'clients'>]?: (payload: PayloadOf<K>, client: Client) => Demand<K>
}

const inSession =
  (scope: Scope) =>
  ({ uid, session }: { uid: string; session: string }) => ({
    scopes: [scope],
    uids: [uid],
    sessions: [session]
  })

const rules: Rules = {
  APPEND: ({ uid, session, header }) => ({
    // Only a node's services deliver scheduled messages.
    scopes: header?.permit === undefined ? ['messages:write'] : [],
    uids: [uid, header?.onBehalfOf ?? ''],
    sessions: [session]
  }),
  SEQUENCE: ({ name }) => ({ scopes: ['messages:write'], names: [name] }),
  HISTORY_READ: inSession('messages:read'),
  LATEST: ({ sessions }) => ({ scopes: ['messages:read'], sessions }),
  SEARCH: ({ uid, session }, { prefix }) => ({
    scopes: ['messages:read'],
    uids: [uid],
    sessions: session === '' ? [] : [session],
    limited: prefix === undefined ? undefined : { prefix }
  }),
  SEARCH_OPEN: ({ uid, sessions }) => ({ scopes: ['messages:read'], uids: [uid], sessions }),
  RETENTION: payload => inSession(payload.policy ? 'messages:write' : 'messages:read')(payload),

  GROUP_CHANGE(payload) {
    const { action, uids } = triedChange(payload)
    // A tenant may restrict anyone in its own groups.
    const named = ['remove', 'mute', 'decline'].includes(action) ? [] : uids
    const all = [payload.uid, ...named, ...(payload.extras?.add ?? [])]
    return { scopes: ['groups:write'], uids: all, sessions: [payload.session] }
  },
  GROUP_INFO: (payload, { scopes }) => ({
    ...inSession('groups:read')(payload),
    // Anyone with the invitation code can change the membership.
    limited: scopes.includes('groups:write') ? undefined : { isGuest: true }
  }),
  GROUP_MEMBERS: inSession('groups:read'),
  GROUP_READERS: ({ session }) => ({ scopes: ['groups:read'], sessions: [session] }),

  ROOM_PUBLISH: ({ room, uid }) => ({ scopes: ['rooms:write'], uids: [uid], names: [room] }),
  ROOM_CHANGE: ({ room }) => ({ scopes: ['rooms:write'], names: [room] }),
  ROOM_READ: ({ room }) => ({ scopes: ['rooms:read'], names: [room] }),

  // A change of a user begins with a lookup.
  LOOKUP: ({ uids }) => ({ scopes: ['users:read', 'users:write'], names: uids }),
  STORAGE: ({ uid }) => ({ scopes: ['users:read'], names: [uid] }),
  USER_CHANGE: ({ uid, change }, { prefix }) => ({
    scopes: ['users:write'],
    names: [uid],
    // A tenant cannot lift the operator's ban.
    limited:
      prefix !== undefined && (change === 'ban' || change === 'unban')
        ? { change: `tenant-${change}` }
        : undefined
  })
}

/** Returns the form in which a confined client's request may be served, or its refusal. */
export function confine(
  { tenant: id, scopes }: Confinement,
  table: RoutingTable | undefined,
  request: Packet
): Packet | ErrorCode {
  if (table === undefined) return 'NO_TABLE'
  const tenant = findTenant(table, id)
  if (id !== '' && tenant === undefined) return 'OUTSIDE_TENANT'
  if (tenant && isSuspended(table, tenant.prefix)) return 'TENANT_SUSPENDED'
  const rule = rules[request.kind as keyof Rules] as
    | ((payload: unknown, client: Client) => Demand<RequestWith<'clients'>>)
    | undefined
  const demand = rule?.(request.payload, { prefix: tenant?.prefix, scopes })
  if (!demand?.scopes.some(scope => scopes.includes(scope))) return 'SCOPE_MISSING'
  const { uids = [], sessions = [], names = [], limited } = demand
  const all = [...uids.filter(uid => uid !== ''), ...sessions.flatMap(namesIn), ...names]
  if (tenant && all.some(name => tenantOf(name, table)?.id !== id)) return 'OUTSIDE_TENANT'
  const served = limited
    ? ({ ...request, payload: { ...request.payload, ...limited } } as Packet)
    : request
  return tenant ? Object.assign({ confinedPrefix: tenant.prefix }, served) : served
}

/** The mark exists only in memory, so a peer can neither set nor omit it. */
type Confined = Packet & { readonly confinedPrefix?: string | undefined }

/** The prefix of the tenant to which the sender of a request is confined, if there is one. */
export const confinedPrefixOf = (request: Confined): string | undefined => request.confinedPrefix

/** A malformed session belongs to no tenant. */
function namesIn(session: string): readonly string[] {
  const parts = readSession(session)
  return parts?.type === 'p2p' ? parts.members : [parts?.routingKey ?? '']
}
