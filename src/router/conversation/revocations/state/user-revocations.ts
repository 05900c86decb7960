/* The records that a user's set adds to the revocation log. */

import {
  accountRecords,
  granted,
  keyIn,
  type RevocationKind,
  recordFields,
  revoked,
  teamRecords
} from '@ringset/protocol/records'
import { hasOperatorBan } from '@ringset/routing-table/access'
import type { RouterState } from '#conversation/router-state.ts'
import type { AppliedEntry } from '#kernel/state/commands/command.ts'
import type { UserRef } from '#kernel/state/sessions/sessions.ts'

/** Runs a change to a user's `Access` row, and logs any resulting ban, unban or sign-out. */
export function withRevocationLog<T>(
  { access, records, revocations }: RouterState,
  entry: AppliedEntry,
  { slot, uid: name }: UserRef,
  change: () => T
): T {
  const { rows, wallMs } = entry
  const log = (kind: RevocationKind, subject: string, isRevoked = true): void =>
    revocations.add(entry, slot, { kind, name, subject, ...(isRevoked ? revoked : granted) })
  const before = access.of(rows, slot, name, wallMs)
  const result = change()
  const after = access.of(rows, slot, name, wallMs)
  const { bannedSinceMs, isTenantBan, notBeforeMs, endedSignIns = [] } = after
  if (notBeforeMs > before.notBeforeMs) log('signOut', `${notBeforeMs}`)
  const revokedEarlier = new Set(before.endedSignIns)
  for (const id of endedSignIns) if (!revokedEarlier.has(id)) log('signIn', `${id}`)
  if (bannedSinceMs === before.bannedSinceMs && isTenantBan === before.isTenantBan) return result
  // A ban that enforces a deactivation must not outlast the deactivation when it is replayed.
  const deactivation = records.get(
    rows,
    { slot, owner: name },
    keyIn(teamRecords.deactivation, name)
  )
  if (deactivation === undefined) log('ban', '', bannedSinceMs > 0)
  else if (revocations.isBounded(rows) && hasOperatorBan(before) !== hasOperatorBan(after)) {
    // The expiry of a guest is enforced with a tenant's ban, so an operator's ban is a separate
    // decision, which outlasts an extension. Sets log it from cluster version 4.1 on.
    const { isExpiry, hasTenantBan } =
      recordFields(teamRecords.deactivation, deactivation.value) ?? {}
    if (isExpiry && hasTenantBan) log('ban', '', hasOperatorBan(after))
  }
  return result
}

export function logErasure(
  { erasureView: erasures, records, revocations }: RouterState,
  entry: AppliedEntry,
  { slot, uid: name }: UserRef
): void {
  const account = records.get(entry.rows, { slot, owner: name }, keyIn(accountRecords.account))
  const createdAtMs = account && recordFields(accountRecords.account, account.value)?.createdAtMs
  const subject = `${erasures.finishedAtMs(entry.rows, { slot, uid: name }) || ''}`
  revocations.add(entry, slot, { kind: 'erasure', name, subject, createdAtMs, ...revoked })
  // Log a ban too, so that the user stays locked out even if the operator declines to replay the
  // erasure itself.
  revocations.add(entry, slot, { kind: 'ban', name, subject: '', ...revoked })
}
