/* The commands that store notices and track their delivery: see lock-outs.ts. */

import { list, struct, uint } from '@ringset/base/encoding'
import {
  type LockOutNotice,
  lockOutNotice,
  noticesPerPacket,
  uid as uidField
} from '@ringset/protocol/packets'
import { encodeValue, isPermanentBan, keyIn, teamRecords } from '@ringset/protocol/records'
import { featureLevels } from '@ringset/routing-table'
import type { RouterState } from '#conversation/router-state.ts'
import { type AppliedEntry, commandsFor, namesIn, owned } from '#kernel/state/commands/command.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import type { UserRef } from '#kernel/state/sessions/sessions.ts'

import { nobodyInformed, round } from './lock-outs.ts'

const { command, ownerCommand } = commandsFor<RouterState>()

/** The notice for a user of this set. */
export function noticeOf(
  { access, erasureView }: RouterState,
  rows: RowReader,
  user: UserRef
): LockOutNotice {
  const { slot, uid } = user
  const changes = access.changes(rows, slot, uid)
  const bannedSinceMs = access.bannedSinceMs(rows, slot, uid)
  if (bannedSinceMs === 0) return { uid, changes, state: 'admitted' }
  const isErased = isPermanentBan({
    bannedSinceMs,
    isBeingErased: erasureView.of(rows, user) !== undefined,
    erasedAtMs: erasureView.finishedAtMs(rows, user),
    hasTombstone: false
  })
  return { uid, changes, state: isErased ? 'erased' : 'banned' }
}

const pendingKey = (uid: string): string => keyIn(teamRecords.pendingNotice, uid)

/** Whether some set may lack the current notice of a user of this set. */
export function isNoticePending(
  { records }: RouterState,
  rows: RowReader,
  { slot, uid }: UserRef
): boolean {
  return records.get(rows, { slot, owner: uid }, pendingKey(uid)) !== undefined
}

/** Called by each entry that changes `noticeOf`. */
export function queueNotice(state: RouterState, entry: AppliedEntry, { slot, uid }: UserRef): void {
  if (!state.lockOuts.isQueueing(entry.rows)) return
  const content = { value: encodeValue({}), dueAtMs: 0, isTask: false }
  state.records.put(entry, { slot, owner: uid }, pendingKey(uid), content)
  state.listener.noticeQueued?.()
}

const level = featureLevels.lockOutNotices

export const lockOutCommands = {
  /** Executes LOCK_OUTS. */
  storeNotices: command({
    number: 181,
    level,
    isHousekeeping: true,
    layout: struct({ history: uint(), notices: list(lockOutNotice, noticesPerPacket) }),
    example: { history: 7, notices: [{ uid: 'ann', state: 'banned', changes: 2 }] },
    apply({ lockOuts }, { history, notices }, { rows }) {
      for (const notice of notices) lockOuts.store(rows, notice, history)
      return {}
    }
  }),

  /** Records that all sets have the notice with this count of changes. */
  confirmNotice: ownerCommand({
    number: 182,
    level,
    isHousekeeping: true,
    names: namesIn.uid,
    layout: struct({ ...owned, uid: uidField, changes: uint() }),
    apply({ access, records }, { slot, uid, changes }, entry) {
      const done = access.changes(entry.rows, slot, uid) === changes
      if (done) records.put(entry, { slot, owner: uid }, pendingKey(uid), undefined)
      return { done }
    }
  }),

  /** Sets `LockOuts.informed`. From the first such entry on, the set queues notices. */
  setInformed: command({
    number: 183,
    level,
    isHousekeeping: true,
    layout: round,
    example: nobodyInformed,
    apply({ lockOuts }, fields, { rows }) {
      lockOuts.setInformed(rows, fields)
      return {}
    }
  })
}
