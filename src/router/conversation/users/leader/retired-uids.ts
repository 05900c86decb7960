import type { ErrorCode } from '@ringset/base'
import type { PayloadOf } from '@ringset/protocol/packets'
import { isPermanentBan, keyIn, teamRecords } from '@ringset/protocol/records'
import type { Host } from '#conversation/host.ts'
import { userOf } from '#conversation/messages/leader/user-views.ts'

const tombstoneKey = keyIn(teamRecords.tombstone)

/** Whether a uid of this set belongs to an erased user or a deleted bot. */
export function isRetired(host: Host, uid: string): boolean {
  const { rows } = host
  const { access, erasureView: erasures, records } = host.machine
  const user = userOf(host, uid)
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
 * Whether this set has a notice that a user of any set, or that user's tenant, was erased. Not even
 * a back end may then write as that user, because the erasure has already passed.
 */
export function isErased({ env, machine, rows }: Host, uid: string): boolean {
  if (machine.tenants.rulesOf(rows, uid).isErased) return true
  return machine.lockOuts.stateOf(rows, uid, env.table().table!) === 'erased'
}

/** Whether a user, group or room belongs to an erased tenant. Nothing would delete its new data. */
export function hasErasedTenant({ machine, rows }: Host, names: readonly string[]): boolean {
  for (const name of names) if (machine.tenants.rulesOf(rows, name).isErased) return true
  return false
}

/**
 * Returns the reason to refuse an unban, if any. Retiring a uid counts as a user change. So a
 * retirement that is logged but not yet applied makes the command fail, unless `after` already
 * counts it.
 */
export function unbanRefusal(
  host: Host,
  { uid, change, after }: PayloadOf<'USER_CHANGE'>
): ErrorCode | undefined {
  if (change !== 'unban' && change !== 'tenant-unban') return undefined
  if (isRetired(host, uid)) return 'UID_RETIRED'
  const applied = host.machine.access.changes(host.rows, userOf(host, uid).slot, uid)
  return after > applied ? 'USER_CHANGED' : undefined
}
