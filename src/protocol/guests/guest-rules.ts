/*
 * The requests that a guest may make (ADR 209). They follow from what permissions.ts says that a
 * request does, and the policy applies to guests too.
 *
 * Gateways and services apply the rules in two steps. `scopeQuestion` lists the conversations that
 * a request names, the guest's set answers, and `withinScope` turns the response into a decision.
 */

import type { ErrorCode } from '@ringset/base'
import type { PayloadOf } from '../packets/kinds.ts'
import type { Packet } from '../packets/packet.ts'
import { type Use, useOf } from '../permissions.ts'
import { isGroup, isUid, p2pSession } from '../session.ts'

export type GuestScope = PayloadOf<'GUEST_SCOPE_OK'>

/**
 * The permission that a guest's request requires. `own` requests concern only the guest's data and
 * are always allowed. For `readable` and `writable`, the conversation must be in the scope's list
 * of that name. Undefined means that the request is always refused.
 */
type Need = 'own' | 'readable' | 'writable' | undefined

const needs: { readonly [U in Use]?: Need } = {
  own: 'own',
  read: 'readable',
  // Users can recall their own messages even after the conversation is closed to new messages.
  recall: 'readable',
  leave: 'readable',
  inspect: 'writable',
  send: 'writable',
  edit: 'writable',
  react: 'writable',
  pin: 'writable'
}

/** A scope has no rooms. */
const needOf = (request: Packet): Need =>
  'room' in request.payload ? undefined : needs[useOf(request)]

const sessionOf = ({ payload }: Packet): string => ('session' in payload ? payload.session : '')

/** Builds the scope query needed to authorize a guest's request. */
export function scopeQuestion(uid: string, request: Packet): PayloadOf<'GUEST_SCOPE'> {
  if (request.kind === 'WATCH') return presenceQuestion(uid, request.payload.uids)
  const need = needOf(request)
  return { uid, sessions: need && need !== 'own' ? [sessionOf(request)] : [], uids: [] }
}

/** Builds the scope query that `mayWatch` needs for these users. */
export function presenceQuestion(uid: string, others: readonly string[]): PayloadOf<'GUEST_SCOPE'> {
  return { uid, sessions: others.filter(isUid).map(other => p2pSession(uid, other)), uids: [] }
}

/** Whether a guest may see a user's presence, which requires permission to write to that user. */
export function mayWatch({ writable }: GuestScope, uid: string, other: string): boolean {
  return isUid(other) && writable.includes(p2pSession(uid, other))
}

/** The error for an out-of-scope conversation. It does not reveal whether the name exists. */
export const scopeRefusal = (session: string): ErrorCode =>
  isGroup(session) ? 'NOT_MEMBER' : 'USER_UNKNOWN'

/**
 * Restricts a request to the guest's scope, or returns an error.
 * @param scope the response to the `scopeQuestion` of this request.
 */
export function withinScope(uid: string, request: Packet, scope: GuestScope): Packet | ErrorCode {
  if (!scope.isGuest) return request
  const need = needOf(request)
  if (need === undefined) return 'FORBIDDEN'
  const session = sessionOf(request)
  if (need !== 'own' && !scope[need].includes(session)) return scopeRefusal(session)
  if (request.kind === 'GROUP_INFO') {
    return { ...request, payload: { ...request.payload, isGuest: true } }
  }
  if (request.kind !== 'WATCH') return request
  const uids = request.payload.uids.filter(other => mayWatch(scope, uid, other))
  return { ...request, payload: { ...request.payload, uids } }
}
