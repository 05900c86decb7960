import {
  type DisconnectReason,
  type EventFact,
  type JournalItem,
  journalItem,
  type Route
} from '@ringset/protocol/packets'
import type { Rows } from '@ringset/raft'
import { rowContent, storedRow } from '@ringset/raft'
import type { RouterState } from '#conversation/router-state.ts'
import type { Eras } from '#kernel/state/eras.ts'
import type { SetHistory } from '#kernel/state/fence/set-history.ts'
import type { Row, RowCatalog } from '#kernel/state/rows/row-kind.ts'
import { type RowReader, SetWideTable, SlotTable } from '#kernel/state/rows/row-table.ts'
import type { Divisions } from '#kernel/state/splits/divisions.ts'
import {
  blockItems,
  blockKey,
  blockOf,
  blockRows,
  type DeadLetterRow,
  deadLetterRows,
  decodeItems,
  encodeItems,
  type HeadRow,
  headRows,
  type JournalSettings,
  type ReportedRow,
  reportedRows,
  type SinkCursor,
  settingsRows
} from './journal-rows.ts'

/** The log entry that adds an event. */
interface Moment {
  readonly rows: Rows
  readonly wallMs: number
}

export interface PlacedItem {
  readonly position: number
  readonly item: JournalItem
}

type Connection = ReportedRow['connections'][number]

/**
 * Each slot's ordered events, and each sink's progress: see docs/build/events.md. An event refers
 * to its message, so the journal has no bodies.
 */
export class Journal {
  /** Slots with new events. Drained by the leader; not part of the replicated state. */
  readonly grown = new Set<number>()
  readonly heads: SlotTable<HeadRow>
  readonly settings: SetWideTable<Row & JournalSettings>
  readonly #reported: SlotTable<ReportedRow>
  readonly #deadLetters: SlotTable<DeadLetterRow>
  readonly #eras: Eras
  readonly #divisions: Divisions
  readonly #history: SetHistory

  constructor(catalog: RowCatalog, eras: Eras, divisions: Divisions, history: SetHistory) {
    this.#history = history
    this.#divisions = divisions
    this.heads = new SlotTable(catalog, headRows)
    this.settings = new SetWideTable(catalog, settingsRows)
    this.#reported = new SlotTable(catalog, reportedRows)
    this.#deadLetters = new SlotTable(catalog, deadLetterRows)
    this.#eras = eras
    catalog.addSlotRows(blockRows)
  }

  head(rows: RowReader, slot: number): HeadRow {
    return this.heads.ofSlot(rows, slot, `${slot}`)
  }

  /** Adds an event, unless the journal is off. The set must own the slot. */
  add({ rows, wallMs }: Moment, slot: number, fact: EventFact): void {
    if (!this.settings.ofGroup(rows).enabled) return
    const head = this.head(rows, slot)
    head.latest++
    if (wallMs >= head.newestMs) head.newestMs = wallMs
    else {
      head.skewMs = Math.max(head.skewMs, head.newestMs - wallMs)
      head.skewPosition = head.latest
    }
    const era = this.#eras.get(rows, slot)
    const branch = this.#history.branch(rows)
    journalItem.write(head.tail, { atMs: head.newestMs, era, fact, branch })
    if (head.latest % blockItems === 0) {
      rows.put(blockKey(slot, blockOf(head.latest)), storedRow(blockRows, head.tail.copy()))
      head.tail.reset()
    }
    this.heads.touch(head)
    this.grown.add(slot)
  }

  /**
   * Adds an event for each of the user's connections that opened or closed since the last call.
   * @param routes the user's current connections.
   */
  addPresence(
    moment: Moment,
    { slot, uid }: { readonly slot: number; readonly uid: string },
    routes: readonly Route[],
    reason: DisconnectReason
  ): void {
    if (!this.settings.ofGroup(moment.rows).enabled) return
    const row = this.#reported.ofSlot(moment.rows, slot, uid)
    const now = routes.map(connectionOf)
    const devices = routes.map(route => route.deviceId)
    const ended = row.connections.filter(connection => !includes(now, connection))
    const begun = now.filter(connection => !includes(row.connections, connection))
    if (ended.length + begun.length === 0) return
    for (const { device } of ended) {
      this.add(moment, slot, { type: 'disconnected', uid, device, devices, reason })
    }
    for (const { device } of begun) {
      this.add(moment, slot, { type: 'connected', uid, device, devices })
    }
    row.connections = now
    this.#reported.touch(row)
  }

  /** Whether any of the user's connections has closed without a disconnect event. */
  hasUnreportedEnd(rows: RowReader, slot: number, uid: string, routes: readonly Route[]): boolean {
    const now = routes.map(connectionOf)
    return this.#reported
      .peek(rows, slot, uid)
      .connections.some(connection => !includes(now, connection))
  }

  /**
   * Returns the items after a position, up to the end of their block, or an empty list at the end
   * of the journal. Skips items that were deleted or were destroyed with a lost set.
   */
  itemsAfter(rows: RowReader, slot: number, after: number): PlacedItem[] {
    const { deleted, latest, tail } = this.head(rows, slot)
    for (let from = Math.max(after, deleted) + 1; from <= latest;) {
      const block = blockOf(from)
      const end = (block + 1) * blockItems
      const stored = end > latest ? undefined : rows.get(blockKey(slot, block))
      const bytes = end > latest ? tail.copy() : stored && rowContent(blockRows, stored)
      if (bytes !== undefined) {
        const items = decodeItems(bytes)
        const first = Math.min(end, latest) - items.length + 1
        return items
          .map((item, i) => ({ position: first + i, item }))
          .filter(({ position }) => position >= from)
      }
      from = end + 1
    }
    return []
  }

  /** The position of the last event before a time, even if that event is deleted. */
  positionBefore(rows: RowReader, slot: number, timeMs: number): number {
    const { deleted, latest, newestMs } = this.head(rows, slot)
    if (timeMs === 0) return deleted
    if (newestMs < timeMs) return latest
    let low = deleted
    let high = latest
    while (low < high) {
      const items = this.itemsAfter(rows, slot, Math.floor((low + high) / 2))
      const earlier = items.findLast(({ item }) => item.atMs < timeMs)
      if (earlier === undefined) high = Math.floor((low + high) / 2)
      else if (earlier === items.at(-1)) low = earlier.position
      else return earlier.position
    }
    return low
  }

  /** Deletes the events up to a position. */
  deleteTo(rows: Rows, slot: number, position: number): void {
    const head = this.head(rows, slot)
    const kept = this.itemsAfter(rows, slot, position)
    const block = blockOf(position + 1)
    // Also delete leftover earlier blocks, which a slot move may have copied just before the old
    // set deleted them.
    const oldest = blockOf(head.deleted + 1)
    for (let at = block - 1; at >= 0; at--) {
      if (at < oldest && rows.get(blockKey(slot, at)) === undefined) break
      rows.delete(blockKey(slot, at))
    }
    const rest = encodeItems(kept.filter(item => blockOf(item.position) === block).map(k => k.item))
    if ((block + 1) * blockItems > head.latest) head.tail = rest
    else if (rest.length > 0) rows.put(blockKey(slot, block), storedRow(blockRows, rest.copy()))
    head.deleted = position
    this.heads.touch(head)
  }

  /** The cursor of a sink. A new sink begins with the oldest event. */
  cursor(rows: RowReader, slot: number, sink: string): Readonly<SinkCursor> {
    const { cursors, deleted } = this.head(rows, slot)
    const scanEra = this.#eras.get(rows, slot)
    const scanAfter = this.isArchive(rows, sink) ? '' : undefined
    const stored = cursors.find(cursor => cursor.sink === sink)
    if (stored === undefined) {
      return { sink, generation: 0, position: deleted, scanAfter, scanEra, missed: 0 }
    }
    // Restart the scan in a new era, because after the loss of a set a slot can have messages that
    // are not in its journal.
    return stored.scanEra === scanEra ? stored : { ...stored, scanAfter, scanEra }
  }

  /** Whether a batch acknowledgement may advance the sink's cursor. */
  accepts(
    rows: RowReader,
    slot: number,
    to: Pick<SinkCursor, 'sink' | 'generation' | 'position'>
  ): boolean {
    const { generation, position } = this.cursor(rows, slot, to.sink)
    const isAhead = to.position >= position && to.position <= this.head(rows, slot).latest
    return isAhead && to.generation === generation
  }

  setCursor(rows: RowReader, slot: number, cursor: SinkCursor): void {
    const head = this.head(rows, slot)
    head.cursors = [...head.cursors.filter(({ sink }) => sink !== cursor.sink), cursor]
    if (this.exportedTo(rows, slot) >= head.skewPosition) head.skewMs = 0
    this.heads.touch(head)
  }

  /** The dead-lettered events of one sink, or of all sinks. */
  deadLetters(rows: RowReader, slot: number, sink?: string): DeadLetterRow['events'] {
    const { events } = this.#deadLetters.ofSlot(rows, slot, `${slot}`)
    return events.filter(event => event.sink === (sink ?? event.sink))
  }

  replaceDeadLetters(
    rows: RowReader,
    slot: number,
    sink: string,
    own: DeadLetterRow['events']
  ): void {
    const row = this.#deadLetters.ofSlot(rows, slot, `${slot}`)
    const others = row.events.filter(event => event.sink !== sink)
    row.events = [...others, ...own].sort((a, b) => a.position - b.position)
    this.#deadLetters.touch(row)
    this.grown.add(slot)
  }

  isArchive(rows: RowReader, sink: string): boolean {
    return this.settings.ofGroup(rows).sinks.some(({ id, isArchive }) => isArchive && id === sink)
  }

  hasArchive(rows: RowReader): boolean {
    return this.settings.ofGroup(rows).sinks.some(({ isArchive }) => isArchive)
  }

  /** Returns the position up to which all sinks have received a slot's events. */
  exportedTo(rows: RowReader, slot: number): number {
    const { sinks } = this.settings.ofGroup(rows)
    const positions = sinks.map(({ id }) => this.cursor(rows, slot, id).position)
    return Math.min(this.head(rows, slot).latest, ...positions)
  }

  /**
   * Returns the time before which every message homed in the slot has been archived. Returns
   * Infinity if the archive is fully caught up, or if there is no archive.
   */
  archivedBeforeMs(rows: RowReader, slot: number): number {
    const archive = this.settings.ofGroup(rows).sinks.find(({ isArchive }) => isArchive)
    if (archive === undefined) return Number.POSITIVE_INFINITY
    const { position, scanAfter } = this.cursor(rows, slot, archive.id)
    return scanAfter === undefined ? this.#timeAfter(rows, slot, position) : 0
  }

  /** Like `archivedBeforeMs`, but for the delivery of message events to all sinks. */
  exportedBeforeMs(rows: RowReader, slot: number): number {
    const parents = this.#divisions.lineOf(rows, slot).map(({ parent }) => parent)
    return Math.min(
      ...[slot, ...parents].map(one => this.#timeAfter(rows, one, this.exportedTo(rows, one)))
    )
  }

  /** Whether a sink still needs pre-split events from the slot's parent, which must come first. */
  awaitsParent(rows: RowReader, slot: number, sink: string): boolean {
    return this.#divisions
      .lineOf(rows, slot)
      .some(({ parent, position }) => this.cursor(rows, parent, sink).position < position)
  }

  #timeAfter(rows: RowReader, slot: number, position: number): number {
    const [next] = this.itemsAfter(rows, slot, position)
    if (next === undefined) return Number.POSITIVE_INFINITY
    return next.item.atMs - this.head(rows, slot).skewMs
  }
}

function connectionOf({ deviceId, class: deviceClass, transferBootId, connId }: Route): Connection {
  return { device: { deviceId, class: deviceClass }, transferBootId, connId }
}

function includes(connections: readonly Connection[], connection: Connection): boolean {
  return connections.some(
    ({ device, transferBootId, connId }) =>
      connId === connection.connId &&
      transferBootId === connection.transferBootId &&
      device.deviceId === connection.device.deviceId
  )
}

export type JournalState = RouterState & { readonly journal: Journal }
