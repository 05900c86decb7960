import { bool, list, struct, u16, uint, type ValueOf } from '@ringset/base/fields.ts'
import { messageTypes } from '@ringset/protocol/content/message-check.ts'
import { decodeMessage, encodeMessage } from '@ringset/protocol/content/stored-message.ts'
import { emoji } from '@ringset/protocol/packets/conversation-layouts.ts'
import { name, session, uid } from '@ringset/protocol/packets/layouts.ts'
import { messageKinds } from '@ringset/protocol/packets/message-header.ts'
import { storedRow } from '@ringset/raft'
import { appendOwnMessage, beginEra } from '#state/commands/append.ts'
import { command, namesIn, owned, ownerCommand } from '#state/commands/command.ts'
import { getMessage } from '#state/sessions/timelines.ts'
import { erasesReactions, senderTombstone, tombstoneKey, tombstoneRows } from './tombstones.ts'

/** An archived message to recall or, if `emoji` is set, to remove reactions from. */
const withdrawal = struct({ target: uint(), withheld: bool(), emoji })
export type Withdrawal = ValueOf<typeof withdrawal>

const done = { done: true }

/** The commands that keep routers and archive consistent: see docs/operate/archive.md. */
export const archiveCommands = {
  /**
   * Starts refilling the archive from these slots, because it is new or is missing data that their
   * cursors in `generation` have already passed.
   */
  refillArchive: command({
    number: 140,
    layout: struct({
      sink: name,
      slots: list(struct({ slot: u16(), generation: uint(), isBehind: bool() }))
    }),
    apply({ journal, ownership, retention }, { sink, slots }, { rows, wallMs }) {
      for (const { slot, generation, isBehind } of slots) {
        if (ownership.state(rows, slot) !== 'owned' || !journal.isArchive(rows, sink)) continue
        const cursor = journal.cursor(rows, slot, sink)
        if (cursor.generation !== generation) continue
        const use = retention.archiveUse(rows, slot)
        // Record the time only for an archive that was already in use. A new archive is also
        // behind, but has lost nothing.
        const behindAtMs = isBehind && use.isUsed ? wallMs : use.behindAtMs
        retention.archiveUses.touch(Object.assign(use, { isUsed: true, behindAtMs }))
        if (!isBehind) continue
        journal.setCursor(rows, slot, { ...cursor, generation: generation + 1, scanAfter: '' })
        journal.grown.add(slot)
      }
      return done
    }
  }),

  /** Stores tombstones for these messages. Must be logged before they expire. */
  keepTombstones: ownerCommand({
    number: 141,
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
