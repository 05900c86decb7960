/*
 * What a router shows to a user who does not participate in a conversation. Every port and service
 * reads through a router, so these decisions hold for all of them.
 */

import { isBotUid, isGroup, namesOfSession, readersOf, readSession } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import { isSharedBot, sameTenant } from '@ringset/routing-table'
import { exclusionOf } from '#conversation/groups/state/group-rules.ts'
import type { Host } from '#conversation/host.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { rulesOf } from '../state/session-rules.ts'

/**
 * Whether a request names a conversation of an isolated tenant in which its user has never taken
 * part. A user keeps access to messages that came from a back end or predate the isolation, and may
 * withdraw a request to join. The result does not depend on whether the conversation exists.
 *
 * The caller must have admitted the request, so that the rows are those of a leader.
 */
export function isOutsideTenant(host: Host, request: Packet): boolean {
  const { payload } = request
  if (!host.limits.isolatesTenants || !('uid' in payload && 'session' in payload)) return false
  const { uid, session } = payload
  const routingKey = readSession(session)?.routingKey
  // An empty uid means a back end, and an empty session means all of the user's conversations.
  if (uid === '' || routingKey === undefined || !isForeign(host, uid, session)) return false
  const { env, machine, rows } = host
  const row = machine.sessions.get(rows, env.table().slotOf(routingKey), session)
  const isLeaving = request.kind === 'GROUP_CHANGE' && request.payload.change.action === 'leave'
  if (isLeaving && machine.groups.info(rows, row).requests.includes(uid)) return false
  const user = { slot: env.table().slotOf(uid), uid }
  return rulesOf(session).participant(machine, rows, row, user) === undefined
}

/**
 * Whether a user may read all messages of a group without being a member. Only the home decides
 * this, because a copy may lack the newest settings. A bot reads only its own groups.
 */
export function mayVisit(host: Host, row: SessionRow, uid: string): boolean {
  const { env, machine, rows } = host
  const { groups, ownership } = machine
  if (!isGroup(row.session) || ownership.state(rows, row.slot) !== 'owned') return false
  if (isBotUid(uid) || isForeign(host, uid, row.session)) return false
  const { settings, dissolved } = groups.info(rows, row)
  if (readersOf(settings, dissolved) !== 'anyone') return false
  return exclusionOf({ groups, rows, group: row }, uid, env.wallMs()) === undefined
}

/** Whether tenant isolation separates a user from another user, a group or a room. */
export function isSeparated(host: Host, uid: string, name: string): boolean {
  return host.limits.isolatesTenants && !sameTenant(host.env.table().table!, uid, name)
}

function isForeign(host: Host, uid: string, session: string): boolean {
  const names = namesOfSession(session)
  if (!names.some(name => isSeparated(host, uid, name))) return false
  const users = isGroup(session) ? [uid] : names
  return !users.some(user => isSharedBot(host.env.table().table!, host.limits.sharedBots, user))
}
