/*
 * Decides whether a user may make a request. Every way in passes here: gateways call `authorize`
 * for devices and MQTT clients, and `UserGateway` calls it for HTTP clients, bots and services.
 *
 * The names in a request are enough to decide, so no row is read, and the decision stands while a
 * set is down. What depends on data, such as membership and roles, is decided by the routers.
 */

import { RingsetError } from '@ringset/base'
import { hasTenants, isSharedBot, sameTenant, type Tenants } from '@ringset/routing-table'
import { type Action, actionRefusal, allows, type Policy } from '@ringset/routing-table/access'
import { triedChange } from './packets/group-kinds.ts'
import type { PayloadOf, RequestWith } from './packets/kinds.ts'
import { type MessageHeader, messageKinds } from './packets/message-header.ts'
import type { Packet } from './packets/packet.ts'
import { probePrefix } from './records/directory-records.ts'
import { readSession } from './session.ts'

/**
 * What a request does: an action, which the policy must allow, or one of these, which it cannot
 * deny.
 * - `own`: it concerns only the user's own data.
 * - `read`: it reads a conversation, or changes the user's own state in it.
 * - `inspect`: it asks about the present state of a group.
 * - `other`: it is none of these. Guests cannot make it.
 */
export type Use = Action | 'own' | 'read' | 'inspect' | 'other'

const amendments: Readonly<Record<number, Action>> = {
  [messageKinds.edit]: 'edit',
  [messageKinds.recall]: 'recall',
  [messageKinds.reaction]: 'react',
  [messageKinds.unreaction]: 'react',
  [messageKinds.pin]: 'pin',
  [messageKinds.unpin]: 'pin'
}

/** The edit that adds a link preview is part of sending. Only services can send such an edit. */
const ofMessage = ({ header }: { readonly header?: MessageHeader | undefined }): Use =>
  (header && !header.previewOf && amendments[header.kind]) || 'send'
/** An empty session means all of the user's conversations. */
const ofOneOrAll = ({ session }: { session: string }): Use => (session ? 'read' : 'own')

/**
 * The packets that a gateway serves for a client, and the requests that a service can make for one.
 */
export type UserKind =
  | RequestWith<'gateways'>
  | 'PING'
  | 'PUSH_ACK'
  | 'WATCH'
  | 'HISTORY'
  | 'SEND'
  | 'SIGNAL'
  | 'APPEND_CHECK'
  | 'ROOM_JOIN'
  | 'ROOM_LEAVE'
  | 'ROOM_SEND'
  | 'REQUEST'

export const uses: { readonly [K in UserKind]: Use | ((payload: PayloadOf<K>) => Use) } = {
  PING: 'own',
  PUSH_ACK: 'own',
  WATCH: 'own',
  CONVERSATIONS: 'own',
  MENTIONS: 'own',
  VISIBILITY: 'own',
  PRIVACY: 'own',
  STORAGE: 'own',
  THREADS: ofOneOrAll,
  SEARCH: ofOneOrAll,

  HISTORY: 'read',
  HISTORY_READ: 'read',
  READ: 'read',
  SETTINGS: 'read',
  PINS: 'read',
  REACTIONS: 'read',
  THREAD: 'read',
  THREAD_MARK: 'read',
  RETENTION: ({ policy }) => (policy === undefined ? 'read' : 'manage'),

  GROUP_INFO: 'inspect',
  GROUP_MEMBERS: 'inspect',
  READ_BY: 'inspect',

  SEND: ofMessage,
  APPEND: ofMessage,
  APPEND_CHECK: ofMessage,
  SIGNAL: 'send',
  GROUP_CHANGE: ({ change: { action } }) =>
    action === 'create' || action === 'join' || action === 'leave' || action === 'delete'
      ? action
      : 'manage',
  ROOM_JOIN: 'join',
  ROOM_SEND: 'send',
  ROOM_PUBLISH: 'send',

  ROOM_LEAVE: 'other',
  SEARCH_OPEN: 'other',
  REQUEST: 'other',
  // Only gateways send these.
  REGISTER: 'other',
  UNREGISTER: 'other',
  SYNC: 'other',
  CONTACTS: 'other',
  ONLINE: 'other',
  GROUP_ORIGIN: 'other',
  GUEST_SCOPE: 'other'
}

export function useOf({ kind, payload }: Packet): Use {
  const use = (uses[kind as UserKind] ?? 'other') as Use | ((payload: unknown) => Use)
  return typeof use === 'function' ? use(payload) : use
}

/**
 * Returns the form in which a user's request may be served, or its refusal.
 * @param table the tenants that confine their users; undefined without `cluster.isolateTenants`.
 */
export function authorize(
  policy: Policy,
  table: Tenants | undefined,
  uid: string,
  received: Packet,
  sharedBots: readonly string[] = []
): Packet | RingsetError {
  const use = useOf(received)
  const isIsolated =
    table !== undefined && hasTenants(table) && !isSharedBot(table, sharedBots, uid)
  const request = isIsolated
    ? withinTenant(
        name => sameTenant(table, uid, name),
        other => isSharedBot(table, sharedBots, other),
        received,
        use
      )
    : received
  if (request === undefined) return new RingsetError('OUTSIDE_TENANT')
  if (use === 'own' || use === 'read' || use === 'inspect' || use === 'other') return request
  // The message path does not parse the session unless a rule depends on it.
  if (policy.length === 1 && policy[0]!.allow.includes(use)) return request
  const names = placeOf(request)
  const isOwnNotes = names.length === 2 && names.every(name => name === uid)
  if (isOwnNotes || isTestTraffic(uid, names, request)) return request
  return actionRefusal(policy, use, names.length === 1 ? names[0]! : '') ?? request
}

/**
 * Whether a user must not learn that a group exists, unless the group admits that user. Those who
 * may create or join a group would learn it by trying.
 */
export function hidesGroup(policy: Policy, uid: string, session: string): boolean {
  const parts = readSession(session)
  if (parts?.type !== 'group') return false
  const name = parts.routingKey
  if (uid.startsWith(probePrefix) && name.startsWith(probePrefix)) return false
  return !allows(policy, 'create', name) && !allows(policy, 'join', name)
}

/** Whether an outsider's refusal differs between a missing group and a closed one. */
export const revealsGroup = ({ code, facts }: RingsetError): boolean =>
  ['GROUP_NOT_FOUND', 'INVITE_INVALID'].includes(`${facts.reason ?? code}`)

/** The users with which restarts and drills check a cluster may do anything among themselves. */
function isTestTraffic(uid: string, place: readonly string[], request: Packet): boolean {
  const changed = request.kind === 'GROUP_CHANGE' ? triedChange(request.payload).uids : []
  return place.length > 0 && [uid, ...place, ...changed].every(name => name.startsWith(probePrefix))
}

/** Restricts a request to the user's tenant. Returns undefined if it must be refused. */
function withinTenant(
  isOwn: (name: string) => boolean,
  isShared: (uid: string) => boolean,
  received: Packet,
  use: Use
): Packet | undefined {
  // Names from other tenants in these two lists are dropped, and the rest of the request is served.
  if (received.kind === 'WATCH') {
    const uids = received.payload.uids.filter(isOwn)
    return { ...received, payload: { ...received.payload, uids } }
  }
  if (received.kind === 'SEARCH_OPEN') {
    const sessions = received.payload.sessions.filter(session => {
      const parts = readSession(session)
      return parts?.type === 'group' && isOwn(parts.routingKey)
    })
    return { ...received, payload: { ...received.payload, sessions } }
  }
  // What a user may read of an earlier conversation with another tenant depends on its data.
  const isPastRead = use === 'read' && received.kind !== 'RETENTION'
  if (isPastRead || use === 'own' || use === 'other' || use === 'leave') return received
  if (received.kind === 'GROUP_CHANGE') {
    const { action, role, uids } = triedChange(received.payload)
    const admits = action === 'role' ? role === 'owner' : action === 'create' || action === 'add'
    if (admits && !uids.every(uid => isOwn(uid) || isShared(uid))) return undefined
  }
  const place = placeOf(received)
  const isPair = place.length === 2
  return place.every(name => isOwn(name) || (isPair && isShared(name))) ? received : undefined
}

/** The room, the group or the two users that a packet names. A malformed name is refused later. */
function placeOf({ payload }: Packet): readonly string[] {
  if ('room' in payload) return [payload.room]
  const parts = 'session' in payload ? readSession(payload.session) : undefined
  if (parts === undefined) return []
  return parts.type === 'p2p' ? parts.members : [parts.routingKey]
}
