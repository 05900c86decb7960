import { getOrInsert } from '@ringset/base/collections'
import type { ByteWriter } from '@ringset/base/encoding'
import type { EndpointId } from '@ringset/protocol'
import { eventLimits, type Packet, type SinkProgress } from '@ringset/protocol/packets'
import { isDrainedService } from '@ringset/routing-table'
import { scannedKinds } from '#conversation/retention/leader/archive-position.ts'
import { DueSlots } from '#kernel/leader/due-slots.ts'
import { mayHaveRows, scanSlots } from '#kernel/moves/batches/slot-scan.ts'
import { slotRowKey, slotRowName } from '#kernel/state/rows/row-keys.ts'
import { timelineRows } from '#kernel/state/sessions/timelines.ts'
import { deadLetterCommands } from '../state/dead-letter-commands.ts'
import { journalCommands } from '../state/journal-commands.ts'
import { EventPage, mergedEvents } from './event-pages.ts'
import type { JournalTerm } from './journal-term.ts'

/** An exporter that has not renewed its lease for this long can be replaced. */
const leaseMs = 3_000
/** Scan limits per batch: the bytes of stored messages read per slot, and the number of slots. */
const scanBytes = 64 * 1024
const scansMax = 32
/** The time budget for a scan, so that the response arrives before the request is retried. */
const scanMs = 100
/** A slot with young events is examined at least this often, because a replay may rewind it. */
const restMaxMs = 5_000
/** Maximum dead-lettered events listed in a response. */
const listedMax = 500

type Pull = Packet<'EVENTS_PULL'>
type Scan = SinkProgress & { readonly scanAfter: string }

/** What the leader knows about a sink. */
interface SinkState {
  /** The slots that may have events for the sink, longest-waiting first. */
  readonly due: DueSlots
  /** How far the sink lags on purpose, according to its exporter. */
  delayMs: number
  /**
   * The wall-clock times until which slots of `due` are skipped, because their events are young.
   */
  readonly restsUntilMs: Map<number, number>
  lease:
    | { holder: EndpointId; bootId: number; untilMs: number; error: string; warning: string }
    | undefined
}

/** A sink as the leader of one set sees it. */
export interface SinkStatus {
  readonly sink: string
  /** The endpoint that is currently exporting; empty if there is none. */
  readonly exporter: EndpointId
  /** The number of events that the sink has not received, and the age of the oldest one. */
  readonly waiting: number
  readonly lagMs: number
  /** The number of events deleted before the sink received them, since the last replay. */
  readonly missed: number
  /** Dead-lettered events, which the receiver rejected because of their content. */
  readonly setAside: number
  /** The warning from the last receiver check; empty if none. */
  readonly warning: string
  /** The number of slots whose stored messages have not yet been sent to the archive. */
  readonly scanning: number
  /** The error of the last attempt; empty if it succeeded. */
  readonly error: string
}

/**
 * Serves the events of this set to exporters and readers. It keeps no per-batch state: an exporter
 * that fails, or a new leader, continues at the stored cursors. The methods that take a request
 * trust that `journalHandlers` has admitted it.
 */
export class EventSource {
  readonly #term: JournalTerm
  readonly #sinks = new Map<string, SinkState>()

  constructor(term: JournalTerm) {
    this.#term = term
  }

  /** Returns each sink's state. Visits every slot, so use it only for status. Leader only. */
  status(): SinkStatus[] {
    const { env, machine, rows } = this.#term
    const { journal, ownership } = machine
    return journal.settings.ofGroup(rows).sinks.map(({ id: sink }) => {
      const sums = { waiting: 0, lagMs: 0, missed: 0, setAside: 0, scanning: 0 }
      for (const slot of ownership.slotsIn(rows, 'owned')) {
        const { position, missed, scanAfter } = journal.cursor(rows, slot, sink)
        const { deleted, latest } = journal.head(rows, slot)
        const [next] = journal.itemsAfter(rows, slot, position)
        sums.waiting += latest - Math.max(position, deleted)
        sums.missed += missed
        sums.setAside += journal.deadLetters(rows, slot, sink).length
        sums.scanning += Number(scanAfter !== undefined)
        if (next !== undefined)
          sums.lagMs = Math.max(sums.lagMs, Math.round(env.wallMs() - next.item.atMs))
      }
      const { lease, delayMs = 0 } = this.#sinks.get(sink) ?? {}
      sums.lagMs = Math.max(sums.lagMs - delayMs, 0)
      const live = lease !== undefined && lease.untilMs > env.nowMs() ? lease : undefined
      const { holder: exporter = '', error = '', warning = '' } = live ?? {}
      return { sink, exporter, error, warning, ...sums }
    })
  }

  #stateOf(sink: string): SinkState {
    const { grown } = this.#term.machine.journal
    for (const { due } of this.#sinks.values()) for (const slot of grown) due.add(slot)
    grown.clear()
    return getOrInsert(this.#sinks, sink, () => ({
      due: new DueSlots(this.#term),
      delayMs: 0,
      restsUntilMs: new Map(),
      lease: undefined
    }))
  }

  /**
   * Grants or renews the lease of an exporter. The lease only avoids duplicate deliveries: two
   * exporters would not lose or reorder events. An exporter in a drained zone loses the lease to
   * any other exporter.
   */
  lease(from: EndpointId, request: Packet<'EVENTS_LEASE'>): void {
    const { sink, bootId, error, warning = '' } = request.payload
    const nowMs = this.#term.env.nowMs()
    const state = this.#stateOf(sink)
    const { lease } = state
    const { table } = this.#term.env.table()
    const granted =
      lease === undefined ||
      lease.holder === from ||
      lease.untilMs <= nowMs ||
      (isDrainedService(table, lease.holder) && !isDrainedService(table, from))
    if (granted) state.lease = { holder: from, bootId, untilMs: nowMs + leaseMs, error, warning }
    this.#term.replies.ok(from, request, 'EVENTS_LEASE_OK', { granted })
  }

  pull(from: EndpointId, request: Pull): void {
    const { sink, delivered, outcomes = [] } = request.payload
    if (delivered.length === 0) {
      this.#nextBatch(from, request)
      return
    }
    const write = (writer: ByteWriter): void =>
      outcomes.length === 0
        ? journalCommands.advanceSink.write(writer, { sink, delivered })
        : deadLetterCommands.settleBatch.write(writer, { sink, delivered, outcomes })
    this.#term.proposer.propose(from, request, write, () => this.#nextBatch(from, request))
  }

  #nextBatch(from: EndpointId, request: Pull): void {
    const { journal, ownership } = this.#term.machine
    const { rows } = this.#term
    const { sink, bootId, lane, lanes, limit, delayMs = 0 } = request.payload
    const { due, lease, restsUntilMs } = Object.assign(this.#stateOf(sink), { delayMs })
    const page = new EventPage(this.#term, limit, delayMs)
    const wallMs = this.#term.env.wallMs()
    const progress: SinkProgress[] = []
    const scans: Scan[] = []
    const isHolder = lease?.holder === from && lease.bootId === bootId
    const hasPositions = journal.isArchive(rows, sink)
    for (const slot of isHolder ? due.values() : []) {
      if (slot % lanes !== lane || (restsUntilMs.get(slot) ?? 0) > wallMs) continue
      if (page.isFull) break
      if (journal.awaitsParent(rows, slot, sink)) continue
      const { generation, position, scanAfter, scanEra: era } = journal.cursor(rows, slot, sink)
      const start = hasPositions ? { era, position, scanAfter } : undefined
      const at = { slot, slotEpoch: ownership.slotEpoch(rows, slot), generation, position, start }
      if (scanAfter !== undefined) {
        if (scans.length < scansMax) scans.push({ ...at, scanAfter })
        continue
      }
      const reached = page.addFor(sink, slot, position)
      const heldUntilMs = page.heldUntilMs.get(slot)
      if (reached !== undefined) progress.push({ ...at, position: reached })
      else if (heldUntilMs === undefined) due.delete(slot)
      else restsUntilMs.set(slot, Math.min(heldUntilMs, wallMs + restMaxMs))
    }
    // Move each served slot to the back of the queue, so that a busy slot cannot delay others.
    for (const { slot } of progress) {
      due.delete(slot)
      due.add(slot)
    }
    this.#answerAfterScans(from, request, page, { progress, scans })
  }

  /** Fills the rest of a page with the stored messages of `scans`, and sends it. */
  #answerAfterScans(
    from: EndpointId,
    request: Pull,
    page: EventPage,
    { progress, scans }: { progress: SinkProgress[]; scans: Scan[] }
  ): void {
    const { replies } = this.#term
    let untilMs = 0
    const scanNext = (): void => {
      const at = scans.shift()
      const hasRoom = !page.isFull && progress.length < eventLimits.pageEvents
      if (at === undefined || !hasRoom || this.#term.env.runningMs() > untilMs) {
        replies.ok(from, request, 'EVENTS_PULL_OK', {
          events: page.events,
          progress,
          resent: page.resent
        })
        return
      }
      this.#scan(at, page, scanAfter => {
        progress.push({ ...at, scanAfter })
        scanNext()
      })
    }
    this.#findEmpty(scans, empty => {
      untilMs = this.#term.env.runningMs() + scanMs
      for (const at of empty.slice(0, Math.max(eventLimits.pageEvents - progress.length, 0))) {
        progress.push({ ...at, scanAfter: undefined })
        scans.splice(scans.indexOf(at), 1)
      }
      scanNext()
    })
  }

  /** Finds the many empty slots that a split adds with one scan, instead of three reads each. */
  #findEmpty(scans: readonly Scan[], done: (empty: Scan[]) => void): void {
    const fresh = new Map(scans.filter(at => at.scanAfter === '').map(at => [at.slot, at]))
    if (fresh.size < 2) done([])
    else {
      scanSlots(this.#term, [...fresh.keys()], found => {
        done(found.filter(one => !mayHaveRows(one, scannedKinds)).map(one => fresh.get(one.slot)!))
      })
    }
  }

  /** Adds a slot's next stored rows to the page. The slot's events follow its last row. */
  #scan(at: Scan, page: EventPage, done: (scanAfter: string | undefined) => void): void {
    const kinds = at.start === undefined ? [timelineRows.name] : scannedKinds
    const after = at.scanAfter || slotRowKey(at.slot, kinds[0]!, '')
    const { kind } = slotRowName(after)
    const before = `${slotRowKey(at.slot, kind, '').slice(0, -1)}0`
    this.#term.readRows({ after, before, maxBytes: scanBytes }, found => {
      const last = page.addStored(found, after)
      const next = kinds[kinds.indexOf(kind) + 1]
      if (last !== undefined || next === undefined) done(last)
      else this.#scan({ ...at, scanAfter: slotRowKey(at.slot, next, '') }, page, done)
    })
  }

  read(from: EndpointId, request: Packet<'EVENTS_READ'>): void {
    const { replies } = this.#term
    const { fromMs, after, limit } = request.payload
    const { ownership } = this.#term.machine
    const here = after.filter(({ slot }) => ownership.state(this.#term.rows, slot) === 'owned')
    const { events, more } = mergedEvents(this.#term, here, fromMs, limit)
    replies.ok(from, request, 'EVENTS_READ_OK', {
      events,
      more: more || here.length < after.length
    })
  }

  replay(from: EndpointId, request: Packet<'EVENTS_REPLAY'>): void {
    const { replies } = this.#term
    const { journal, ownership } = this.#term.machine
    const { sink, fromMs, from: starts } = request.payload
    const before = (slot: number): number =>
      fromMs === 0 ? 0 : journal.positionBefore(this.#term.rows, slot, fromMs)
    const cursors = starts
      .filter(({ slot }) => ownership.state(this.#term.rows, slot) === 'owned')
      .map(({ slot, position }) => ({ slot, position: position > 0 ? position - 1 : before(slot) }))
      // Always rewind an archive to the beginning, because its position counts only from the start
      // of a scan.
      .map(cursor =>
        journal.isArchive(this.#term.rows, sink) ? { ...cursor, position: 0 } : cursor
      )
    const write = (writer: ByteWriter): void =>
      journalCommands.moveSink.write(writer, { sink, cursors })
    this.#term.proposer.propose<{ slots: number[] }>(from, request, write, result =>
      replies.ok(from, request, 'EVENTS_REPLAY_OK', result)
    )
  }

  actOnDeadLetters(from: EndpointId, request: Packet<'EVENTS_ASIDE'>): void {
    const { replies } = this.#term
    const { journal, ownership } = this.#term.machine
    const { sink, action, positions } = request.payload
    const here = positions
      .filter(({ slot }) => ownership.state(this.#term.rows, slot) === 'owned')
      .map(({ slot, position }) => {
        const all = journal
          .deadLetters(this.#term.rows, slot, sink)
          .map(event => ({ ...event, slot }))
        return {
          slot,
          position,
          events: all.filter(one => one.position === (position || one.position))
        }
      })
    const answer = (absent: readonly number[]): void => {
      const done = here.filter(({ slot }) => !absent.includes(slot))
      const events = done.flatMap(one => one.events)
      replies.ok(from, request, 'EVENTS_ASIDE_OK', {
        slots: done.map(({ slot }) => slot),
        count: events.length,
        events: events.slice(0, listedMax)
      })
    }
    const changed = here.filter(({ events }) => events.length > 0)
    if (action === 'list' || changed.length === 0) answer([])
    else {
      const write = (writer: ByteWriter): void =>
        deadLetterCommands.changeSetAside.write(writer, { sink, action, positions: changed })
      this.#term.proposer.propose<{ absent: number[] }>(from, request, write, result =>
        answer(result.absent)
      )
    }
  }
}
