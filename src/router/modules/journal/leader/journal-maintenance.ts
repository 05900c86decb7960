/*
 * The background work for the journal: logs its settings, deletes old events, and finds connections
 * that have ended without an event.
 */

import { slotTotal } from '@ringset/routing-table'
import { DueSlots } from '#kernel/leader/due-slots.ts'
import { commit, eachPage, propose, resultOf } from '#kernel/leader/steps.ts'
import { idle, type Steps } from '#kernel/leader/tasks.ts'
import { mayHaveRows, type SlotContents, scanSlots } from '#kernel/moves/batches/slot-scan.ts'
import { isCommandError } from '#kernel/state/commands/command.ts'
import { slotRowKey, slotRowName } from '#kernel/state/rows/row-keys.ts'
import { deadLetterCommands } from '../state/dead-letter-commands.ts'
import { journalCommands } from '../state/journal-commands.ts'
import { reportedRows } from '../state/journal-rows.ts'
import type { EventOptions } from './event-options.ts'
import type { JournalTerm } from './journal-term.ts'

/**
 * Each slot is checked for expired events at this interval, or every `keepMs` if that is shorter.
 */
const trimRoundMs = 60_000
const trimRoundMinMs = 1_000
const configureEveryMs = 300
/** The interval between trim steps. Each step is kept short, because it delays messages. */
const trimStepMs = 250
/** The maximum number of events that one command deletes. */
const trimItems = 4_096
const sweepBytes = 32 * 1024
/** A slot with more bytes than this is searched without a scan of its other rows. */
const scannedBytes = 4 * 1024

/**
 * Logs the settings whenever they change. It must ignore the fence: the settings are then logged
 * before the term's first request, so that the request produces its event.
 */
export function* configureJournal(term: JournalTerm, options: EventOptions): Steps {
  for (; ; yield idle(undefined, configureEveryMs)) {
    const { keepMs, sinks } = options
    const enabled = keepMs > 0 || sinks.length > 0
    const stored = term.machine.journal.settings.ofGroup(term.rows)
    const isSame = (sink: EventOptions['sinks'][number], i: number): boolean =>
      sink.id === stored.sinks[i]!.id && sink.isArchive === stored.sinks[i]!.isArchive
    const hasSinks = sinks.length === stored.sinks.length && sinks.every(isSame)
    if (enabled === stored.enabled && hasSinks) continue
    const added = sinks.filter(({ id }) => !stored.sinks.some(known => known.id === id))
    if (added.every(({ id, startsNow }) => !startsNow || skipEarlierEvents(term, id)))
      yield* propose(term, journalCommands.configureJournal, { enabled, sinks })
  }
}

/** Returns false if the log has no room for the command. */
function skipEarlierEvents({ machine, proposals, rows }: JournalTerm, sink: string): boolean {
  const cursors = machine.ownership.slotsIn(rows, 'owned').flatMap(slot => {
    const { deleted, latest } = machine.journal.heads.peek(rows, slot, `${slot}`)
    return latest > deleted ? { slot, position: latest } : []
  })
  return cursors.length === 0 || proposals.propose(journalCommands.moveSink, { sink, cursors })
}

/** A round continues in the next term, so that frequent elections do not starve the last slots. */
const newRound = () => ({ slot: 0 })

/** Deletes old events, in rounds over all slots. */
export function* trimJournal(term: JournalTerm, options: EventOptions): Steps {
  const { env, machine, rows } = term
  const round = term.lasting(newRound)
  for (let lastMs = Number.NEGATIVE_INFINITY; ; yield trimStepMs) {
    // The step is scaled by the elapsed time, because an idle process has fewer ticks.
    const passedMs = Math.min(env.nowMs() - lastMs, 3 * trimStepMs)
    lastMs = env.nowMs()
    const slotCount = slotTotal(machine.ownership.space(rows))
    const roundMs = Math.min(trimRoundMs, Math.max(options.keepMs || trimRoundMs, trimRoundMinMs))
    for (let i = 0; i < (slotCount * passedMs) / roundMs; i++) {
      round.slot = (round.slot + 1) % slotCount
      trimSlot(term, options, round.slot)
    }
  }
}

function trimSlot(term: JournalTerm, options: EventOptions, slot: number): void {
  const { env, machine, proposals, rows } = term
  const { journal, ownership } = machine
  if (ownership.state(rows, slot) !== 'owned' || env.table().move(slot) !== undefined) return
  const { deleted, latest } = journal.heads.peek(rows, slot, `${slot}`)
  const { keepMs, backlogMs } = options
  if (latest === 0) return
  const wallMs = term.clock.wallMs()
  const slotEpoch = ownership.slotEpoch(rows, slot)
  const beforeMs = wallMs - Math.max(keepMs, backlogMs)
  if (journal.deadLetters(rows, slot).some(({ item }) => item.atMs < beforeMs)) {
    proposals.propose(deadLetterCommands.trimSetAside, { slot, slotEpoch, beforeMs })
  }
  if (deleted === latest) return
  const [oldest] = journal.itemsAfter(rows, slot, deleted)
  if (oldest !== undefined && oldest.item.atMs > wallMs - keepMs) return
  const olderThan = (ageMs: number): number =>
    Math.min(journal.positionBefore(rows, slot, wallMs - ageMs), deleted + trimItems)
  const expiredTo = Math.min(olderThan(keepMs), journal.exportedTo(rows, slot))
  const forcedTo = olderThan(Math.max(keepMs, backlogMs))
  const to = Math.max(expiredTo, forcedTo)
  if (to <= deleted) return
  const fields = { slot, slotEpoch, expiredTo, forcedTo }
  proposals.propose(journalCommands.trimJournal, fields, result => {
    if (!isCommandError(result) && to === deleted + trimItems) trimSlot(term, options, slot)
  })
}

/** Sweeps all slots in a new term or after a gateway exits, and each slot that moves here. */
export function* reportLostConnections(term: JournalTerm): Steps {
  const { journal, ownership, transfers } = term.machine
  let due = new DueSlots(term)
  for (let { expiries } = transfers; ;) {
    if (expiries !== transfers.expiries) due = new DueSlots(term)
    expiries = transfers.expiries
    const slots = journal.settings.ofGroup(term.rows).enabled ? [...due.values()] : []
    if (slots.length === 0) {
      yield idle()
      continue
    }
    // One scan skips the slots without connections. A read per slot would keep an idle leader busy.
    const { changes } = ownership
    const found = yield* resultOf<SlotContents[]>(done =>
      scanSlots(term, slots, done, scannedBytes)
    )
    const current = changes === ownership.changes ? found : []
    for (const { slot } of current) due.delete(slot)
    for (const { slot } of current.filter(one => mayHaveRows(one, [reportedRows.name]))) {
      yield 0
      if (!(yield* sweepSlot(term, slot))) due.add(slot)
    }
    yield 0
  }
}

/** @returns false after a failure. */
function sweepSlot(term: JournalTerm, slot: number): Steps<boolean> {
  const { machine, rows } = term
  const { journal, presence, ownership } = machine
  return eachPage(term, slotRowKey(slot, reportedRows.name, ''), sweepBytes, function* (page) {
    const uids = page
      .map(([key]) => slotRowName(key).id)
      .filter(uid => journal.hasUnreportedEnd(rows, slot, uid, presence.routes(rows, slot, uid)))
    const fields = { slot, slotEpoch: ownership.slotEpoch(rows, slot), uids }
    return uids.length === 0 || (yield* commit(term, journalCommands.reportLostConnections, fields))
  })
}
