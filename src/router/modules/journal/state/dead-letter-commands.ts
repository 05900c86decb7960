import { list, oneOf, struct, u16, uint } from '@ringset/base/encoding'
import {
  type EventOutcome,
  eventLimits,
  eventOutcome,
  name,
  type SlotPosition
} from '@ringset/protocol/packets'
import { commandsFor, namesIn, owned } from '#kernel/state/commands/command.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import type { Journal, JournalState } from './journal.ts'

const { command, ownerCommand } = commandsFor<JournalState>()

const done = { done: true }

/** The commands for events that a receiver has refused or missed. */
export const deadLetterCommands = {
  /** Like `advanceSink`, for a batch in which some events were not delivered normally. */
  settleBatch: command({
    number: 171,
    isHousekeeping: true,
    layout: struct({
      sink: name,
      delivered: list(struct({ ...owned, generation: uint(), position: uint() })),
      outcomes: list(eventOutcome)
    }),
    apply({ journal, ownership }, { sink, delivered, outcomes }, { rows }) {
      // Never skip events for an archive, because retention relies on it being complete.
      if (journal.isArchive(rows, sink)) return done
      const bySlot = new Map(delivered.map(({ slot }) => [slot, [] as EventOutcome[]]))
      for (const outcome of outcomes.sort((a, b) => a.position - b.position))
        bySlot.get(outcome.slot)?.push(outcome)
      for (const { slot, slotEpoch, generation, position } of delivered) {
        if (ownership.refusal(rows, slot, slotEpoch) !== undefined) continue
        if (journal.accepts(rows, slot, { sink, generation, position })) {
          settle(journal, rows, { sink, slot, position }, bySlot.get(slot)!)
        }
      }
      return done
    }
  }),

  /**
   * Updates dead-lettered events. Position 0 means all events in a slot. Returns the slots that
   * this set does not own.
   */
  changeSetAside: command({
    number: 172,
    isHousekeeping: false,
    layout: struct({
      sink: name,
      action: oneOf(['resend', 'discard']),
      positions: list(struct({ slot: u16(), position: uint() }))
    }),
    apply({ journal, ownership }, { sink, action, positions }, { rows }) {
      const absent: number[] = []
      for (const { slot, position } of positions) {
        if (ownership.state(rows, slot) !== 'owned') {
          absent.push(slot)
          continue
        }
        const events = journal.deadLetters(rows, slot, sink).flatMap(event => {
          if (position !== 0 && position !== event.position) return event
          return action === 'resend' ? { ...event, isDue: true } : []
        })
        journal.replaceDeadLetters(rows, slot, sink, events)
      }
      return { absent }
    }
  }),

  /** Deletes dead-lettered events older than a given time, and counts them as missed. */
  trimSetAside: ownerCommand({
    number: 173,
    isHousekeeping: true,
    names: namesIn.none,
    layout: struct({ ...owned, beforeMs: uint() }),
    apply({ journal }, { slot, beforeMs }, { rows }) {
      for (const sink of new Set(journal.deadLetters(rows, slot).map(event => event.sink))) {
        const events = journal.deadLetters(rows, slot, sink)
        const kept = events.filter(({ item }) => item.atMs >= beforeMs)
        const cursor = journal.cursor(rows, slot, sink)
        const missed = cursor.missed + events.length - kept.length
        journal.setCursor(rows, slot, { ...cursor, missed })
        journal.replaceDeadLetters(rows, slot, sink, kept)
      }
      return done
    }
  })
}

/**
 * Applies the outcomes of a batch. A retry has no effect. The cursor stops before a refused event
 * if the dead-letter list is full.
 */
function settle(
  journal: Journal,
  rows: RowReader,
  { sink, slot, position: reached }: SlotPosition & { readonly sink: string },
  outcomes: readonly EventOutcome[]
): void {
  const before = journal.cursor(rows, slot, sink)
  const cursor = { ...before, position: reached }
  const events = new Map(
    journal.deadLetters(rows, slot, sink).map(event => [event.position, event])
  )
  for (const { position, outcome, reason } of outcomes) {
    const known = events.get(position)
    const isNew = position > before.position && position <= cursor.position
    if (!isNew && known?.isDue !== true) continue
    const { item } =
      known ??
      journal.itemsAfter(rows, slot, position - 1).find(item => item.position === position) ??
      {}
    // If the event has been deleted in the meantime, it was already counted as missed.
    if (item === undefined) continue
    events.delete(position)
    if (outcome === 'missed') cursor.missed++
    if (outcome !== 'refused') continue
    if (events.size >= eventLimits.deadLetters) cursor.position = position - 1
    else events.set(position, { sink, position, item, reason, isDue: false })
  }
  journal.setCursor(rows, slot, cursor)
  if (outcomes.length > 0) journal.replaceDeadLetters(rows, slot, sink, [...events.values()])
}
