import type { ErrorCode } from '@ringset/base/error-codes/error-codes.ts'
import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import { keyIn } from '@ringset/protocol/records/declaration.ts'
import { teamRecords } from '@ringset/protocol/records/team-records.ts'
import { isPermanentBan } from '@ringset/protocol/revocations/retirement.ts'
import type { RouterParts } from '#leader/admission.ts'
import { userOf } from '../../conversations/leader/user-views.ts'

const tombstoneKey = keyIn(teamRecords.tombstone)

/** Whether a uid of this set belongs to an erased user or a deleted bot. */
export function isRetired(parts: RouterParts, uid: string): boolean {
  const { rows } = parts
  const { access, erasures, records } = parts.machine
  const user = userOf(parts, uid)
  const bannedSinceMs = access.bannedSinceMs(rows, user.slot, uid)
  if (bannedSinceMs === 0) return false
  return isPermanentBan({
    bannedSinceMs,
    isBeingErased: erasures.of(rows, user) !== undefined,
    erasedAtMs: erasures.finishedAtMs(rows, user),
    hasTombstone: records.get(rows, { slot: user.slot, owner: uid }, tombstoneKey) !== undefined
  })
}

/**
 * Returns the reason to refuse an unban, if any. Retiring a uid counts as a user change. So a
 * retirement that is logged but not yet applied makes the command fail, unless `after` already
 * counts it.
 */
export function unbanRefusal(
  parts: RouterParts,
  { uid, change, after }: PayloadOf<'USER_CHANGE'>
): ErrorCode | undefined {
  if (change !== 'unban' && change !== 'tenant-unban') return undefined
  if (isRetired(parts, uid)) return 'UID_RETIRED'
  const applied = parts.machine.access.changes(parts.rows, userOf(parts, uid).slot, uid)
  return after > applied ? 'USER_CHANGED' : undefined
}
