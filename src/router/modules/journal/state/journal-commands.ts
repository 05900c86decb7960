import { bool, list, record, struct, u16, uint } from '@ringset/base/encoding'
import { notificationFields } from '@ringset/protocol/features'
import { name, progressFields, uid } from '@ringset/protocol/packets'
import { slotOfKey, slotTotal } from '@ringset/routing-table'
import { commandsFor, namesIn, owned } from '#kernel/state/commands/command.ts'
import type { JournalState } from './journal.ts'
import { journalSettings } from './journal-rows.ts'

const { command, ownerCommand } = commandsFor<JournalState>()

/** The commands for the journal: see docs/build/events.md. */
export const journalCommands = {
  /**
   * Starts refilling the archive from these slots, because it is new or is missing data that their
   * cursors in `generation` have already passed.
   */
  refillArchive: command({
    number: 140,
    isHousekeeping: true,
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
      return { done: true }
    }
  }),

  configureJournal: command({
    number: 90,
    isHousekeeping: true,
    layout: journalSettings,
    apply({ journal, ownership }, settings, { rows, space }) {
      journal.settings.touch(Object.assign(journal.settings.ofGroup(rows), settings))
      if (settings.enabled) return { done: true }
      // The journal will miss events, so an archive that is re-enabled must rescan the slots.
      for (let slot = 0; slot < slotTotal(space); slot++) {
        if (ownership.state(rows, slot) !== 'owned') continue
        const head = journal.head(rows, slot)
        if (head.cursors.length > 0) journal.heads.touch(Object.assign(head, { cursors: [] }))
      }
      return { done: true }
    }
  }),

  /**
   * Advances a sink's cursors after it acknowledges a batch. Slots that have moved away are
   * skipped: their new set redelivers the batch.
   */
  advanceSink: command({
    number: 91,
    isHousekeeping: true,
    layout: struct({ sink: name, delivered: list(record(progressFields)) }),
    apply({ journal, ownership }, { sink, delivered }, { rows }) {
      for (const { slot, slotEpoch, generation, position, scanAfter } of delivered) {
        if (ownership.refusal(rows, slot, slotEpoch) !== undefined) continue
        const cursor = journal.cursor(rows, slot, sink)
        if (!journal.accepts(rows, slot, { sink, generation, position })) continue
        const scan = cursor.scanAfter === undefined ? undefined : scanAfter
        journal.setCursor(rows, slot, { ...cursor, position, scanAfter: scan })
      }
      return { done: true }
    }
  }),

  /** Moves the cursors of a sink. An archive that is rewound to the oldest event scans the slot. */
  moveSink: command({
    number: 92,
    isHousekeeping: false,
    layout: struct({ sink: name, cursors: list(struct({ slot: u16(), position: uint() })) }),
    apply({ journal, ownership }, { sink, cursors }, { rows }) {
      const moved = cursors.filter(({ slot }) => ownership.state(rows, slot) === 'owned')
      for (const { slot, position: asked } of moved) {
        const { deleted, latest } = journal.head(rows, slot)
        const cursor = journal.cursor(rows, slot, sink)
        const position = Math.min(Math.max(asked, deleted), latest)
        // An archive must not skip messages, because retention relies on it being complete.
        const scans = journal.isArchive(rows, sink) && (asked === 0 || position > cursor.position)
        const scanAfter = scans ? '' : cursor.scanAfter
        const generation = cursor.generation + 1
        journal.setCursor(rows, slot, { ...cursor, generation, position, scanAfter, missed: 0 })
        journal.grown.add(slot)
      }
      return { slots: moved.map(({ slot }) => slot) }
    }
  }),

  /**
   * Deletes the events up to `expiredTo` that all sinks have received, and those up to `forcedTo`
   * unconditionally.
   */
  trimJournal: ownerCommand({
    number: 93,
    isHousekeeping: true,
    names: namesIn.none,
    layout: struct({ ...owned, expiredTo: uint(), forcedTo: uint() }),
    apply({ journal }, { slot, expiredTo, forcedTo }, { rows }) {
      const head = journal.head(rows, slot)
      const to = Math.max(Math.min(expiredTo, journal.exportedTo(rows, slot)), forcedTo)
      if (to <= head.deleted || to > head.latest) return { done: true }
      const { sinks } = journal.settings.ofGroup(rows)
      for (const { id, isArchive } of sinks) {
        const cursor = journal.cursor(rows, slot, id)
        if (cursor.position >= to) continue
        const missed = cursor.missed + to - Math.max(cursor.position, head.deleted)
        const rescan = isArchive && { scanAfter: '', generation: cursor.generation + 1 }
        journal.setCursor(rows, slot, { ...cursor, missed, ...rescan })
      }
      // A sink that was removed from the configuration keeps its cursor until the events after it
      // are deleted.
      head.cursors = head.cursors.filter(
        ({ sink, position }) => position >= to || sinks.some(({ id }) => id === sink)
      )
      journal.deleteTo(rows, slot, to)
      return { done: true }
    }
  }),

  /** Adds the events for an APNs or FCM gateway. */
  requestPushes: command({
    number: 135,
    isHousekeeping: true,
    layout: struct({ notifications: list(struct(notificationFields)) }),
    apply({ journal, ownership }, { notifications }, entry) {
      for (const notification of notifications) {
        const slot = slotOfKey(notification.uid, entry.space)
        if (ownership.state(entry.rows, slot) !== 'owned') continue
        journal.add(entry, slot, { type: 'push', ...notification })
      }
      return { done: true }
    }
  }),

  /** Adds disconnect events for connections that were lost with their gateway or in a slot move. */
  reportLostConnections: ownerCommand({
    number: 94,
    isHousekeeping: true,
    names: ({ uids }) => uids,
    layout: struct({ ...owned, uids: list(uid) }),
    apply({ journal, presence }, { slot, uids }, entry) {
      for (const uid of uids) {
        journal.addPresence(entry, { slot, uid }, presence.routes(entry.rows, slot, uid), 'lost')
      }
      return { done: true }
    }
  })
}
