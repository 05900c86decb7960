/*
 * Guest-related side effects of commands. These functions have an effect only after a guest record
 * was written.
 */

import { erasureTask, type RecordChange, recordKey } from '@ringset/protocol/packets'
import { encodeValue, guestKey, keyIn, recordFields, teamRecords } from '@ringset/protocol/records'
import type { RecordOwner } from '#conversation/records/state/records.ts'
import type { RouterState } from '#conversation/router-state.ts'
import type { AppliedEntry } from '#kernel/state/commands/command.ts'
import { disconnect } from './user-commands.ts'

/**
 * Syncs a user's `Access` row with the user's guest record, in the entry that writes the record. A
 * gateway learns that a user is a guest only at sign-in, so existing connections are closed. After
 * a demotion clients reconnect; after an invitation the connections belong to someone else, and are
 * kicked. They are also closed when an erasure deletes the record, which must not act as a
 * promotion.
 */
export function followGuestRecord(
  state: RouterState,
  entry: AppliedEntry,
  write: RecordOwner & { readonly changes: readonly RecordChange[] }
): void {
  const { slot, owner: uid, changes } = write
  const key = guestKey(uid)
  if (!changes.some(change => change.key === key)) return
  const { access, records } = state
  const stored = records.get(entry.rows, write, key)
  const endsConnections = stored
    ? !access.isGuest(entry.rows, slot, uid)
    : records.get(entry.rows, write, recordKey('shared', erasureTask, '')) !== undefined
  if (endsConnections) {
    const isDemotion = stored && recordFields(teamRecords.guest, stored.value)?.keeps !== undefined
    disconnect(state, entry, { slot, uid }, isDemotion ? 'role-changed' : 'kicked')
  }
  access.setGuest(entry.rows, slot, uid, stored && expiryOf(stored.value))
}

/** A value without a valid time counts as expired. */
function expiryOf(value: Buffer): number {
  const { untilMs = -1 } = recordFields(teamRecords.guest, value) ?? {}
  return Number.isSafeInteger(untilMs) && untilMs >= 0 ? untilMs : 1
}

/**
 * Called when a user gains a group. For a guest, it schedules a task that marks the group. Back
 * ends can add a guest without going through a service, so only the guest's set sees every
 * addition.
 */
export function noteNewGroup(state: RouterState, entry: AppliedEntry, user: RecordOwner): void {
  if (!state.access.isGuest(entry.rows, user.slot, user.owner)) return
  const task = { value: encodeValue({}), dueAtMs: entry.wallMs, isTask: true }
  state.records.put(entry, user, keyIn(teamRecords.guestChange), task)
}
