/*
 * The commands that record how far a member of a direct conversation has read (`readTo`) and
 * received (`deliveredTo`) its messages. Each member's set keeps both members' cursors in the
 * session's row. Changes travel through the outbox, and channel-commands.ts merges them.
 *
 * Invariants: these commands only move a cursor forward, so a retry is harmless, and never beyond
 * the newest message. Reading a message implies having received it.
 */

import { struct, u8, u16, uint } from '@ringset/base/encoding'
import { namesOfSession, parseSession } from '@ringset/protocol'
import { session } from '@ringset/protocol/packets'
import { slotOfKey } from '@ringset/routing-table'
import type { RouterState } from '#conversation/router-state.ts'
import { ownerCommand } from '#conversation/router-state.ts'
import { commandError, type Handler, owned, routing } from '#kernel/state/commands/command.ts'
import { advanceCursor } from '#kernel/state/sessions/read-cursors.ts'
import { stateMessage } from '#kernel/state/sessions/session-state.ts'
import { PairParticipant } from './pair-participant.ts'
import { readStateOf } from './participant.ts'

/**
 * The fields of both commands: the last message that a member has received or read. `position` is
 * the member's index in the session id.
 */
const layout = struct({
  ...owned,
  ...routing,
  homeSlot: u16(),
  session,
  position: u8(),
  msgid: uint()
})

const plan: NonNullable<Handler<RouterState>['plan']> = ({ state, rows, attempt }, reader) => {
  const { homeSlot, session } = layout.read(reader)
  attempt(() => state.sessions.get(rows, homeSlot, session))
}

/** The commands that advance a session member's cursors. */
export const cursorCommands = {
  /** Advances the read cursor, and informs the other member's set. `slot` is the reader's slot. */
  read: ownerCommand({
    number: 20,
    isHousekeeping: false,
    names: ({ session, position }) => [namesOfSession(session)[position]!],
    layout,
    plan,
    apply(state, command, entry) {
      const { rows, space } = entry
      const { homeSlot, session, localMembers, targetSets, position } = command
      const row = state.sessions.get(rows, homeSlot, session)
      const { msgid } = command
      const member = row.state.members[position]!
      // Ignore a msgid beyond the newest message instead of capping it. With a cap, each retry
      // would mark the messages that have arrived since as read.
      if (msgid <= member.readTo || msgid > row.latest)
        return readStateOf(new PairParticipant(row, position))
      // Refuse the change while the other member's slot is sealed for a move, because its new set
      // would miss the change.
      if (state.members.sealed(rows, session, localMembers, space)) {
        return commandError('SLOT_SEALED')
      }
      advanceCursor(rows, row, position, msgid)
      member.deliveredTo = Math.max(member.deliveredTo, member.readTo)
      state.changed(row, localMembers)
      const parts = parseSession(session)
      if (parts.type === 'p2p') {
        const fact = { session, uid: parts.members[position]!, msgid: member.readTo }
        state.hooks.read?.(entry, command.slot, fact)
      }
      if (targetSets.length > 0) state.queue(rows, row, 0, stateMessage(row), targetSets)
      return readStateOf(new PairParticipant(row, position))
    }
  }),

  /**
   * Records that one of the member's devices has all messages up to `msgid`. `slot` is the slot of
   * either member in this set.
   */
  receipt: ownerCommand({
    number: 22,
    isHousekeeping: true,
    // The leader may have chosen the slot of either member.
    names: ({ slot, session }, space) =>
      namesOfSession(session).some(uid => slotOfKey(uid, space) === slot)
        ? []
        : namesOfSession(session),
    layout,
    plan,
    apply(state, command, { rows, space }) {
      const { homeSlot, session, localMembers, targetSets, position } = command
      const row = state.sessions.get(rows, homeSlot, session)
      const msgid = Math.min(command.msgid, row.latest)
      const member = row.state.members[position]!
      if (msgid <= member.deliveredTo) return { done: true }
      if (state.members.sealed(rows, session, localMembers, space)) {
        return commandError('SLOT_SEALED')
      }
      member.deliveredTo = msgid
      state.changed(row, localMembers & (1 << (1 - position)), true)
      if (targetSets.length > 0) state.queue(rows, row, 0, stateMessage(row), targetSets)
      return { done: true }
    }
  })
}
