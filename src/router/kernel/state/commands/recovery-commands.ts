import { list, struct, uint } from '@ringset/base/encoding'
import { isGroup, isNext } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import { session } from '@ringset/protocol/packets'
import { command } from '../kernel-state.ts'
import { timelineRow } from '../sessions/timelines.ts'
import { applyMessage } from './apply-message.ts'
import { sizedMessage } from './command.ts'
import { arrivalCommand, arriving, importGroupMessage } from './slot-commands.ts'

/**
 * The commands that read other sets' copies into a slot of a lost set, whose surviving replica may
 * lack acknowledged messages. See `ScannedArrival`.
 */
export const recoveryCommands = {
  /** Extends sessions of the slot with messages from the copies of another set. */
  importCopies: arrivalCommand({
    number: 224,
    isHousekeeping: false,
    layout: struct({ ...arriving, messages: list(struct({ session, message: sizedMessage })) }),
    apply(state, { slot, messages }, entry) {
      for (const { session, message } of messages) {
        const row = state.sessions.get(entry.rows, slot, session)
        const decoded = decodeMessage(message)
        if (isGroup(session)) importGroupMessage(state, entry, slot, row, message)
        else if (isNext(decoded, row.latest)) {
          applyMessage(state, entry, row, row.localMembers, decoded.msgid, timelineRow(message))
          state.gaps.filled(entry.rows, session, decoded.msgid)
        }
        const { isRunning } = state.resumption.ofGroup(entry.rows)
        if (isRunning) state.rules.moves.recovered(entry, row, message)
      }
    }
  }),

  /** Records that this set has relisted its sessions for the users recovered in this era. */
  relisted: command({
    number: 226,
    isHousekeeping: true,
    layout: struct({ era: uint() }),
    apply({ history }, { era }, { rows }) {
      history.setRelistedEra(rows, era)
      return { done: true }
    }
  })
}
