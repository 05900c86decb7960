import { bool, list, struct, uint, type ValueOf } from '@ringset/base/encoding'
import { decodeMessage, encodeMessage, messageTypes } from '@ringset/protocol/content'
import { emoji, messageKinds, name, session, uid } from '@ringset/protocol/packets'
import { storedRow } from '@ringset/raft'
import { ownerCommand } from '#conversation/router-state.ts'
import { appendOwnMessage, beginEra } from '#kernel/state/commands/append.ts'
import { namesIn, owned } from '#kernel/state/commands/command.ts'
import { getMessage } from '#kernel/state/sessions/timelines.ts'
import { erasesReactions, senderTombstone, tombstoneKey, tombstoneRows } from './tombstones.ts'

/** An archived message to recall or, if `emoji` is set, to remove reactions from. */
const withdrawal = struct({ target: uint(), withheld: bool(), emoji })
export type Withdrawal = ValueOf<typeof withdrawal>

const done = { done: true }

/** The commands that keep routers and archive consistent: see docs/operate/archive.md. */
export const archiveCommands = {
  /** Stores tombstones for these messages. Must be logged before they expire. */
  keepTombstones: ownerCommand({
    number: 141,
    isHousekeeping: true,
    names: namesIn.session,
    layout: struct({ ...owned, session, msgids: list(uint()) }),
    apply(_, { slot, session, msgids }, { rows }) {
      for (const msgid of msgids) {
        const stored = getMessage(rows, slot, session, msgid)
        const key = stored && tombstoneKey({ slot, session }, decodeMessage(stored))
        if (key !== undefined) rows.put(key, storedRow(tombstoneRows, stored!))
      }
      return done
    }
  }),

  /** Like `eraseMessages`, for messages that the leader has found in the archive. */
  eraseArchived: ownerCommand({
    number: 142,
    isHousekeeping: false,
    names: namesIn.session,
    layout: struct({
      ...owned,
      targetSets: list(name),
      session,
      uid,
      withdrawals: list(withdrawal),
      hasGaps: bool()
    }),
    apply(state, { slot, targetSets, session, uid, withdrawals, hasGaps }, entry) {
      const { recall, unreaction } = messageKinds
      const row = state.sessions.get(entry.rows, slot, session)
      if (hasGaps) {
        const tombstone = senderTombstone(uid, entry.wallMs)
        entry.rows.put(
          tombstoneKey(row, tombstone)!,
          storedRow(tombstoneRows, encodeMessage(tombstone))
        )
      }
      for (const { target, withheld, emoji } of withdrawals) {
        const isDone = [...state.amendments.late.after(entry.rows, row, target, 0)].some(
          amendment =>
            emoji === ''
              ? amendment.header!.kind === recall
              : amendment.from === uid && erasesReactions(amendment)
        )
        if (isDone) continue
        beginEra(state, entry, row, targetSets)
        const message = {
          from: uid,
          clientMsgId: 0,
          type: messageTypes.text,
          body: Buffer.from(emoji),
          kind: emoji === '' ? recall : unreaction,
          target,
          withheld: withheld || undefined,
          late: []
        }
        appendOwnMessage(state, entry, row, message, targetSets)
      }
      return { latest: row.latest }
    }
  })
}
