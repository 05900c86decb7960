import {
  ByteReader,
  ByteWriter,
  bool,
  id48,
  list,
  optional,
  struct,
  text,
  uint,
  type ValueOf
} from '@ringset/base/encoding'
import {
  deadLetterFields,
  device,
  hardLimits,
  type JournalItem,
  journalItem,
  name
} from '@ringset/protocol/packets'
import { slotRowKey, sortable } from '#kernel/state/rows/row-keys.ts'
import {
  type CachedRowKind,
  type Row,
  type SlotRowKind,
  storedAs
} from '#kernel/state/rows/row-kind.ts'
import { rowOwners } from '#kernel/state/rows/row-owners.ts'

/** Block n holds positions n × 32 + 1 through n × 32 + 32, except for deleted items. */
export const blockItems = 32
export const blockOf = (position: number): number => Math.floor((position - 1) / blockItems)

export const blockRows: SlotRowKind = {
  name: 'journal-block',
  version: 1,
  holds: 'content',
  grantsAccess: false,
  move: 'appended',
  of: 'slot'
}
export const blockKey = (slot: number, block: number): string =>
  slotRowKey(slot, blockRows.name, sortable(block))

export function decodeItems(bytes: Buffer): JournalItem[] {
  const reader = new ByteReader(bytes)
  const items: JournalItem[] = []
  while (reader.remaining > 0) items.push(journalItem.read(reader))
  return items
}

export function encodeItems(items: readonly JournalItem[]): ByteWriter {
  const writer = new ByteWriter(64)
  for (const item of items) journalItem.write(writer, item)
  return writer
}

/**
 * A sink's progress in a slot.
 * - `position`: the sink has received all events up to this position.
 * - `scanAfter`, `scanEra`: an archive first gets all stored messages of the slot, and again in
 *   each era. `scanAfter` is the key of the last message delivered, and is absent once the scan is
 *   complete.
 * - `missed`: the number of events lost because they or their messages were deleted before
 *   delivery.
 */
const cursor = struct({
  sink: name,
  generation: uint(),
  position: uint(),
  scanAfter: optional(text(hardLimits.rowKeyBytes)),
  scanEra: uint(),
  missed: uint()
})
export type SinkCursor = ValueOf<typeof cursor>

/**
 * The state of a slot's journal.
 * - `deleted`, `latest`: the journal holds the positions after `deleted`, up to `latest`.
 * - `newestMs`: the time of the newest item.
 * - `skewMs`: how far a leader's clock lagged behind `newestMs`, most recently at `skewPosition`.
 */
const headFields = struct({
  deleted: uint(),
  latest: uint(),
  newestMs: uint(),
  skewMs: uint(),
  skewPosition: uint(),
  cursors: list(cursor)
})

/** A slot's journal, excluding its full blocks. `tail` holds the items of the last block. */
export type HeadRow = Row & ValueOf<typeof headFields> & { tail: ByteWriter }

export const headRows: CachedRowKind<HeadRow> & SlotRowKind = {
  name: 'journal',
  version: 1,
  holds: 'content',
  grantsAccess: false,
  move: 'copied',
  of: 'slot',
  extraBytes: row => 300 + 2 * row.tail.length + 150 * row.cursors.length,
  blank: key => ({
    key,
    dirty: false,
    deleted: 0,
    latest: 0,
    newestMs: 0,
    skewMs: 0,
    skewPosition: 0,
    cursors: [],
    tail: new ByteWriter(64)
  }),
  read(row, reader) {
    Object.assign(row, headFields.read(reader))
    row.tail.raw(reader.raw(reader.remaining))
  },
  write(row, writer) {
    headFields.write(writer, row)
    writer.raw(row.tail.target.subarray(0, row.tail.length))
  }
}

/**
 * The journal settings, as recorded in the log. A sink with `isArchive` stores messages, so it also
 * receives the messages that predate the journal.
 */
export const journalSettings = struct({
  enabled: bool(),
  sinks: list(struct({ id: name, isArchive: bool() }))
})
export type JournalSettings = ValueOf<typeof journalSettings>

export const settingsRows: CachedRowKind<Row & JournalSettings> = {
  name: 'journal-settings',
  version: 1,
  holds: 'internal',
  grantsAccess: false,
  blank: key => ({ key, dirty: false, enabled: false, sinks: [] }),
  ...storedAs(journalSettings)
}

const deadLetters = list(struct({ sink: name, ...deadLetterFields }))
export type DeadLetterRow = Row & { events: ValueOf<typeof deadLetters> }

/** A slot's dead-lettered events, by position. They have no bodies. */
export const deadLetterRows: CachedRowKind<DeadLetterRow> & SlotRowKind = {
  name: 'journal-aside',
  version: 1,
  holds: 'internal',
  grantsAccess: false,
  move: 'copied',
  of: 'slot',
  extraBytes: row => 600 * row.events.length,
  blank: key => ({ key, dirty: false, events: [] }),
  read(row, reader) {
    row.events = deadLetters.read(reader)
  },
  write(row, writer) {
    if (row.events.length > 0) deadLetters.write(writer, row.events)
  }
}

const connections = list(struct({ device, transferBootId: id48(), connId: uint() }))
export type ReportedRow = Row & { connections: ValueOf<typeof connections> }

/**
 * For each user, the connections with a connect event but no disconnect event in the journal.
 * Presence itself is dropped without visiting its users when a gateway fails or a slot moves.
 */
export const reportedRows: CachedRowKind<ReportedRow> & SlotRowKind = {
  name: 'journal-presence',
  version: 1,
  holds: 'content',
  grantsAccess: false,
  move: 'copied',
  of: rowOwners.name,
  extraBytes: row => 200 * row.connections.length,
  blank: key => ({ key, dirty: false, connections: [] }),
  read(row, reader) {
    row.connections = connections.read(reader)
  },
  write(row, writer) {
    if (row.connections.length > 0) connections.write(writer, row.connections)
  }
}
