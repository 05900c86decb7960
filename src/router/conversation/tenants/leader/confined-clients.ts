/*
 * The limits of a tenant's logic client that depend on a set's state. The node has already checked
 * the names and the scopes, for which the routing table suffices: see `confine`.
 */

import type { ErrorCode } from '@ringset/base'
import { checkUid } from '@ringset/protocol'
import { messageKinds, type Packet } from '@ringset/protocol/packets'
import type { Term } from '#conversation/term.ts'
import { roleOf } from '#conversation/users/state/account-id.ts'

/** Throws BAD_UID. */
export function confinedRefusal(
  term: Term,
  request: Packet,
  prefix: string
): ErrorCode | undefined {
  // A finished erasure is no longer in the routing table, and the certificate is still valid.
  if (term.machine.tenants.rulesOf(term.rows, prefix).isErased) return 'TENANT_ERASED'
  if (request.kind === 'USER_CHANGE')
    return isOperator(term, request.payload.uid) ? 'SCOPE_MISSING' : undefined
  // The notices from other sets do not tell who has imposed a ban, so the tenant's own bans count.
  for (const uid of authorsOf(request)) {
    if (uid === '') continue
    checkUid(uid)
    if (term.admission.hasBan(uid)) return 'BANNED'
  }
  return undefined
}

/** The users in whose name a request writes. Recalls stay possible, for moderation. */
function authorsOf({ kind, payload }: Packet): readonly string[] {
  if (kind === 'APPEND') {
    const { uid, header } = payload
    return header?.kind === messageKinds.recall ? [] : [uid, header?.onBehalfOf ?? '']
  }
  const writes = kind === 'GROUP_CHANGE' || kind === 'ROOM_PUBLISH'
  return writes || (kind === 'RETENTION' && payload.policy) ? [payload.uid] : []
}

/** Whether a user of this set has a role in the console, which covers the whole cluster. */
function isOperator({ env, limits, machine, rows }: Term, uid: string): boolean {
  checkUid(uid)
  const user = { slot: env.table().slotOf(uid), owner: uid }
  return limits.operators.includes(uid) || roleOf(machine.records, rows, user) !== 'none'
}
