import { list, struct, uint } from '#base/fields.ts'
import { decodeMessage, encodeMessage } from '#protocol/content/stored-message.ts'
import { isBreak, isNext } from '#protocol/eras.ts'
import { type Message, name, session } from '#protocol/packets/layouts.ts'
import { isContent, plainHeader } from '#protocol/packets/message-header.ts'
import { isGroup } from '#protocol/session.ts'
import { timelineRow } from '../sessions/timelines.ts'
import { announce } from './append.ts'
import { applyMessage } from './apply-message.ts'
import { command, sizedMessage } from './command.ts'
import { arrivalCommand, arriving, importGroupMessage } from './slot-commands.ts'

/** The commands with which the recovery of a lost set keeps what any copy has: see ADR 321. */
export const recoveryCommands = {
  /** Extends sessions of the slot with messages from the copies of another set. */
  importCopies: arrivalCommand({
    number: 224,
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
      }
    }
  }),

  /**
   * Appends messages whose msgids another history has used too, after the break of their session.
   * `forkMsgid` is the first such msgid: references to later ones no longer hold.
   */
  appendDiverged: arrivalCommand({
    number: 225,
    layout: struct({
      ...arriving,
      session,
      forkMsgid: uint(),
      targetSets: list(name),
      messages: list(sizedMessage)
    }),
    apply(state, { slot, session, forkMsgid, targetSets, messages }, entry) {
      const row = state.sessions.get(entry.rows, slot, session)
      for (const message of messages.map(decodeMessage)) {
        const msgid = row.latest + 1
        const { thread: _, indexed: __, ...kept } = message.header ?? plainHeader
        const target = kept.target < forkMsgid ? kept.target : 0
        const header = { ...kept, target, ordinalOffset: msgid - row.state.ordinal - 1 }
        const stored = timelineRow(encodeMessage({ ...message, msgid, atMs: entry.wallMs, header }))
        applyMessage(state, entry, row, row.localMembers, msgid, stored)
        announce(state, entry, row, stored, targetSets, true)
      }
    }
  }),

  /** The sessions of this set are listed for the users of the recovery with this era. */
  relisted: command({
    number: 226,
    layout: struct({ era: uint() }),
    apply({ history }, { era }, { rows }) {
      history.setRelistedEra(rows, era)
      return { done: true }
    }
  })
}

/** Whether `appendDiverged` can store a message: it is content, and has not been erased. */
export function canBeStoredAgain(message: Message): boolean {
  return isContent(message) && !isBreak(message) && message.header?.status === undefined
}
