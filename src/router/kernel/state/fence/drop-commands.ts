/*
 * The log commands with which a set drops its copy of a session that conflicts with the chosen
 * history of the session's home. The whole copy is dropped, because the conflicting messages may
 * have edited earlier ones, or changed the roster. The set pulls the copy again once the home is
 * serving. `dropCopies` proposes the commands in the order in which they are declared here.
 *
 * Invariants:
 * - One copy is dropped at a time, and no slot begins to arrive or is sealed meanwhile.
 * - A device is reset only after the copy is empty, so it cannot load the same messages again.
 * - Read cursors are rewound to the last common message, and no further.
 */

import { list, struct, u16, uint, type ValueOf } from '@ringset/base/encoding'
import { session, uid } from '@ringset/protocol/packets'
import { featureLevels, slotOfKey } from '@ringset/routing-table'
import type { AppliedEntry } from '../commands/command.ts'
import { clearSession, dropMessage } from '../commands/slot-commands.ts'
import type { KernelState } from '../kernel-state.ts'
import { command } from '../kernel-state.ts'
import { rewoundCursor } from '../sessions/read-cursors.ts'
import { messagesOf } from '../sessions/timelines.ts'

/** A conflicting copy. `forkMsgid` is the first msgid at which it differs from its home. */
const conflict = { slot: u16(), session, forkMsgid: uint() }
const conflictLayout = struct(conflict)

export const dropCommands = {
  /** Empties a copy. Its messages are invisible from then on. */
  dropCopy: command({
    number: 244,
    isHousekeeping: false,
    level: featureLevels.chosenHistory,
    layout: conflictLayout,
    apply(state, fields, entry) {
      const { rows } = entry
      if (state.resumption.ofGroup(rows).dropping !== undefined) return { done: false }
      const row = state.sessions.get(rows, fields.slot, fields.session)
      if (row.latest === 0) return { done: true }
      const cursors = [0, 1].map(at => rewoundCursor(rows, row, at, fields.forkMsgid - 1))
      beginDrop(state, entry, fields)
      for (const [at, cursor] of cursors.entries()) Object.assign(row.state.members[at]!, cursor)
      return { done: true }
    }
  }),

  /** Resets the devices that used the emptied copy, and rewinds their users' group cursors. */
  resetMembers: command({
    number: 245,
    isHousekeeping: false,
    level: featureLevels.chosenHistory,
    layout: struct({ uids: list(uid) }),
    apply(state, { uids }, entry) {
      const { rows, space } = entry
      const { dropping } = state.resumption.ofGroup(rows)
      if (dropping === undefined) return { done: true }
      const row = state.sessions.get(rows, dropping.slot, dropping.session)
      for (const uid of uids) {
        const slot = slotOfKey(uid, space)
        const listing = state.copies.listing(rows, slot, uid, row.session)
        if (listing.readTo >= dropping.forkMsgid) {
          state.copies.listings.touch(Object.assign(listing, { readTo: dropping.forkMsgid - 1 }))
        }
        state.rules.effects.reordered(row, uid)
        // Skip slots that are not owned. A set that is being resumed owns no slots yet, but it
        // resets all its devices anyway.
        if (state.ownership.state(rows, slot) !== 'owned') continue
        const slotEpoch = state.ownership.slotEpoch(rows, slot)
        state.resets.add(rows, { slot, uid }, { slotEpoch, index: state.index })
        state.rules.moves.reconnect(entry, { slot, uid })
      }
      return { done: true }
    }
  }),

  /** Deletes up to `limit` messages of the emptied copy. The drop finishes when none remain. */
  dropMessages: command({
    number: 234,
    isHousekeeping: false,
    layout: struct({ limit: uint() }),
    apply: (state, { limit }, entry) => dropSome(state, entry, limit)
  }),

  /** Appears only in logs from version 3.0.0. It could empty a home session as well as a copy. */
  dropDiverged: command({
    number: 233,
    isHousekeeping: false,
    layout: struct({ ...conflict, limit: uint() }),
    apply(state, { limit, ...fields }, entry) {
      beginDrop(state, entry, fields)
      return dropSome(state, entry, limit)
    }
  })
}

function beginDrop(state: KernelState, entry: AppliedEntry, at: ValueOf<typeof conflictLayout>) {
  const progress = state.resumption.ofGroup(entry.rows)
  const row = state.sessions.get(entry.rows, at.slot, at.session)
  const { first: next, latest: last, localMembers } = row
  state.resumption.touch(Object.assign(progress, { dropping: { ...at, next, last } }))
  clearSession(state, entry, row)
  row.localMembers = localMembers
}

function dropSome(state: KernelState, entry: AppliedEntry, limit: number): { done: true } {
  const { rows } = entry
  const progress = state.resumption.ofGroup(rows)
  const { dropping } = progress
  if (dropping === undefined) return { done: true }
  const row = state.sessions.get(rows, dropping.slot, dropping.session)
  state.resumption.touch(Object.assign(progress, { dropping: undefined }))
  let count = 0
  for (const message of messagesOf(rows, row, dropping.next, dropping.last)) {
    if (count++ === limit) {
      progress.dropping = { ...dropping, next: message.msgid }
      break
    }
    state.rules.moves.abandoned(entry, row, message, dropping)
    dropMessage(state, entry, row, message.msgid)
  }
  return { done: true }
}
