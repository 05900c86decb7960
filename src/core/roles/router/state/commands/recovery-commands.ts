import { list, struct, uint } from '#base/fields.ts'
import { decodeMessage, encodeMessage } from '#protocol/content/stored-message.ts'
import { isBreak, isGap, isNext } from '#protocol/eras.ts'
import { type Message, name, session } from '#protocol/packets/layouts.ts'
import { isContent, plainHeader } from '#protocol/packets/message-header.ts'
import { isGroup } from '#protocol/session.ts'
import type { RouterState } from '../router-state.ts'
import type { SessionRow } from '../sessions/sessions.ts'
import { timelineRow } from '../sessions/timelines.ts'
import { announce } from './append.ts'
import { applyMessage } from './apply-message.ts'
import { type AppliedEntry, command, sizedMessage } from './command.ts'
import { arrivalCommand, arriving, importGroupMessage } from './slot-commands.ts'

/**
 * The commands that merge other sets' copies into a slot of a lost set, whose surviving replica may
 * lack acknowledged messages. See `SlotArrival`.
 */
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
        storeAgain(state, entry, row, message, { forkMsgid, targetSets })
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

/** Appends a message of another history to its session, with a new msgid and the present time. */
export function storeAgain(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  message: Message,
  { forkMsgid, targetSets }: { readonly forkMsgid: number; readonly targetSets: readonly string[] }
): void {
  const msgid = row.latest + 1
  const { thread: _, indexed: __, ...kept } = message.header ?? plainHeader
  const target = kept.target < forkMsgid ? kept.target : 0
  const header = { ...kept, target, ordinalOffset: msgid - row.state.ordinal - 1 }
  const stored = timelineRow(encodeMessage({ ...message, msgid, atMs: entry.wallMs, header }))
  applyMessage(state, entry, row, row.localMembers, msgid, stored)
  announce(state, entry, row, stored, targetSets, true)
}

/**
 * Whether two messages with one msgid are from two histories. A recall or a timer erases the body
 * of a message, but keeps its time.
 */
export function differ(a: Message, b: Message): boolean {
  if (isGap(a) || isGap(b)) return false
  const haveBodies = a.body.length > 0 && b.body.length > 0
  return a.atMs !== b.atMs || (haveBodies && !a.body.equals(b.body))
}
