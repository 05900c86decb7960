import { list, struct, u16, uint } from '@ringset/base/encoding'
import { session, uid } from '@ringset/protocol/packets'
import { featureLevels } from '@ringset/routing-table'
import { arrivalCommand, arriving } from '../commands/slot-commands.ts'
import { command } from '../kernel-state.ts'
import { membersIn } from '../sessions/members.ts'

const level = featureLevels.streamedMoves

/** The commands of moves that follow a write log. The data itself arrives with `slotCommands`. */
export const streamingCommands = {
  /** Starts the write log of a slot that is moving out. `capacity` is its number of keys. */
  trackSlot: command({
    number: 246,
    isHousekeeping: true,
    level,
    layout: struct({ slot: u16(), move: uint(), capacity: uint() }),
    apply({ ownership, writeLog, index }, { capacity, ...tracked }, { rows }) {
      const state = ownership.state(rows, tracked.slot)
      const done = state === 'owned' || state === 'sealed'
      if (done) writeLog.start(rows, tracked, index, capacity)
      return { done }
    }
  }),

  /** Ends the write logs of slots whose moves are over. */
  untrackSlots: command({
    number: 247,
    isHousekeeping: true,
    level,
    layout: struct({ slots: list(struct({ slot: u16(), move: uint() })) }),
    apply({ writeLog }, { slots }, { rows }) {
      for (const tracked of slots) writeLog.stop(rows, tracked)
      return { done: true }
    }
  }),

  /** Like `buildOrder`, for a user of an arriving slot. */
  importOrder: arrivalCommand({
    number: 248,
    isHousekeeping: false,
    level,
    layout: struct({ ...arriving, uid, count: uint() }),
    apply({ rules }, { slot, uid, count }, entry) {
      rules.moves.buildOrder(entry, { slot, uid }, count)
    }
  }),

  /**
   * Marks direct sessions as missing from the index of the arriving slot's users, because the index
   * is about to be replaced by the older one of a lost set.
   */
  unlistSessions: arrivalCommand({
    number: 249,
    isHousekeeping: false,
    level,
    layout: struct({ ...arriving, sessions: list(session) }),
    apply(state, { slot, sessions }, { rows, space }) {
      for (const session of sessions) {
        const row = state.sessions.at(rows, session)
        row.localMembers &= ~membersIn(session, slot, space)
        state.sessions.touch(row)
      }
    }
  })
}
