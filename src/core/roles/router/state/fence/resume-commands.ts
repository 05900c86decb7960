import { list, struct, text, u16, uint } from '#base/fields.ts'
import { hardLimits, name, session } from '#protocol/packets/layouts.ts'
import { decodeRow, encodeRow } from '#raft/replica/row-format.ts'
import { type AppliedEntry, command } from '../commands/command.ts'
import { canBeStoredAgain, carryOver, differ, isDeparture } from '../commands/forked-messages.ts'
import { restateSome } from '../commands/group-commands.ts'
import { clearSession, dropMessage } from '../commands/slot-commands.ts'
import { MessageFiles } from '../records/message-files.ts'
import type { RouterState } from '../router-state.ts'
import { messagesOf, readMessage } from '../sessions/timelines.ts'
import { setAsideKey, setAsideRows } from './resumption-state.ts'

/**
 * The log commands with which a rolled-back set resumes from the history that an operator has
 * chosen. `SetResumption` and `SessionMerge` explain the procedure.
 */
export const resumeCommands = {
  /**
   * Closes the set for the merge, begins a new era of msgids and lifts the fence. It is the first
   * command of the refounded Raft group. `slots`: those that the routing table gives this set.
   */
  resume: command({
    number: 232,
    layout: struct({ index: uint(), epoch: uint(), era: uint(), slots: list(u16()) }),
    apply(state, { index, epoch, era, slots }, { rows, space }) {
      const { ownership, eras, formerLogs, channels, gaps, divisions, history, resumption } = state
      ownership.resume(rows, space.slotCount, new Set(slots), epoch)
      for (const slot of ownership.slotsIn(rows, 'gone')) divisions.forget(rows, slot)
      for (const slot of slots) {
        eras.raise(rows, slot, era)
        formerLogs.resumed(rows, slot, epoch)
      }
      // Outboxes and gaps may name messages of abandoned histories. Afterwards, each session is
      // announced and compared with its home again.
      for (const targetSet of channels.targetSets(rows)) {
        channels.acknowledge(rows, targetSet, channels.outbox(rows, targetSet).last)
      }
      for (const session of [...gaps.all(rows).keys()]) gaps.close(rows, session)
      history.liftFence(rows)
      history.setRelistedEra(rows, 0)
      resumption.touch(Object.assign(resumption.ofGroup(rows), { index, epoch, isRunning: true }))
      return { done: true }
    }
  }),

  /**
   * Empties a session that another set contradicts, and deletes up to `limit` of its messages.
   * `dropMessages` deletes the rest.
   */
  dropDiverged: command({
    number: 233,
    layout: struct({ slot: u16(), session, forkMsgid: uint(), limit: uint() }),
    apply(state, { limit, ...diverged }, entry) {
      const progress = state.resumption.ofGroup(entry.rows)
      const row = state.sessions.get(entry.rows, diverged.slot, diverged.session)
      const { first: next, latest: last, localMembers } = row
      state.resumption.touch(Object.assign(progress, { dropping: { ...diverged, next, last } }))
      clearSession(state, entry, row)
      row.localMembers = localMembers
      dropSome(state, entry, limit)
      return { done: true }
    }
  }),

  /** Continues `dropDiverged`. It has no effect if no message is left. */
  dropMessages: command({
    number: 234,
    layout: struct({ limit: uint() }),
    apply(state, { limit }, entry) {
      dropSome(state, entry, limit)
      return { done: true }
    }
  }),

  /** Appends messages that were set aside to their sessions, unless these have them again. */
  appendSetAside: command({
    number: 235,
    layout: struct({
      items: list(struct({ key: text(hardLimits.frameBytes), targetSets: list(name) }))
    }),
    apply(state, { items }, entry) {
      const { rows } = entry
      for (const { key, targetSets } of items) {
        const stored = rows.get(key)
        if (stored === undefined) continue
        const { slot, session, forkMsgid, message } = decodeRow(setAsideRows, stored)
        const row = state.sessions.get(rows, slot, session)
        const isHome = state.ownership.state(rows, row.slot) === 'importing'
        // The leader repeats the command until no message is left.
        if (isHome && !restateSome(state, entry, row, targetSets)) break
        rows.delete(key)
        const present = readMessage(rows, row, message.msgid)
        if (!isHome) continue
        if (present === undefined || differ(present, message)) {
          carryOver(state, entry, row, message, { forkMsgid, targetSets })
          continue
        }
        const files = new MessageFiles(state, entry, row)
        files.reattach(message, present.msgid)
        if (!canBeStoredAgain(present)) files.release(present.msgid)
      }
      return { done: true }
    }
  }),

  /** Ends the resumption: the set serves its slots. */
  resumed: command({
    number: 236,
    layout: struct({}),
    apply({ ownership, resumption }, _, { rows, space }) {
      const progress = resumption.ofGroup(rows)
      for (const slot of ownership.slotsIn(rows, 'imported')) {
        ownership.step(rows, space.slotCount, slot, 'take', progress.epoch, progress.epoch)
      }
      resumption.touch(Object.assign(progress, { isRunning: false }))
      return { done: true }
    }
  }),

  /** The channel from a set continues after `acked`, because one of the two sets was resumed. */
  restartInbox: command({
    number: 237,
    layout: struct({ sourceSet: name, epoch: uint(), acked: uint() }),
    apply({ channels, ownership }, { sourceSet, epoch, acked }, { rows }) {
      ownership.raiseRouteEpoch(rows, epoch)
      channels.restartInbox(rows, sourceSet, epoch, acked)
      return { done: true }
    }
  })
}

/** Deletes up to `limit` messages of the session that is being dropped. */
function dropSome(state: RouterState, entry: AppliedEntry, limit: number): void {
  const { rows } = entry
  const progress = state.resumption.ofGroup(rows)
  const { dropping } = progress
  if (dropping === undefined) return
  const row = state.sessions.get(rows, dropping.slot, dropping.session)
  const isHome = state.ownership.state(rows, row.slot) === 'importing'
  state.resumption.touch(Object.assign(progress, { dropping: undefined }))
  let count = 0
  for (const message of messagesOf(rows, row, dropping.next, dropping.last)) {
    if (count++ === limit) {
      progress.dropping = { ...dropping, next: message.msgid }
      return
    }
    const isForked = isHome && message.msgid >= dropping.forkMsgid
    if (isForked && (canBeStoredAgain(message) || isDeparture(message))) {
      new MessageFiles(state, entry, row).detach(message)
      rows.put(setAsideKey(row.session, message), encodeRow(setAsideRows, { ...dropping, message }))
    }
    if (state.storedBytes.countsAny(rows)) state.storedBytes.free(entry, row.slot, message)
    dropMessage(state, entry, row, message.msgid)
  }
}
