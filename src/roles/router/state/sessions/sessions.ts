import type { ByteReader, ByteWriter } from '../../../../base/bytes.ts'
import { sessionState } from '../../../../protocol/packets/layouts.ts'
import { type Row, type RowReader, RowTable } from '../rows/row-table.ts'
import { newState, type OwnState } from './session-state.ts'

/**
 * A session in this group. In its home set this row assigns msgids, elsewhere it is a copy. The row
 * belongs to the home slot in both cases.
 */
export interface SessionRow extends Row {
  readonly session: string
  readonly slot: number
  /** Newest msgid here; 0 = no message yet. */
  latest: number
  /** Oldest remaining msgid; 0 = no message yet. */
  first: number
  /** Bit i = member i of the session id lives in this set and has the session in its index. */
  localMembers: number
  /** Other sets that get all messages, as of the last append. */
  targetSets: readonly string[]
  state: OwnState
  /** Index of the last entry that changed what a member here sees of `state.members`. */
  changedAt: number
}

const none: readonly string[] = []

/** What a row has when it is not stored. */
const withoutMessages = () => ({
  latest: 0,
  first: 0,
  localMembers: 0,
  targetSets: none,
  state: newState(),
  changedAt: 0
})

export class Sessions extends RowTable<SessionRow> {
  constructor(capacity: number) {
    super({
      name: 'session',
      capacity,
      blank: key => ({
        key,
        dirty: false,
        session: key.slice(key.indexOf('/', 5) + 1),
        slot: Number.parseInt(key.slice(0, 4), 16),
        ...withoutMessages()
      }),
      read: readSession,
      write: writeSession
    })
  }

  get(rows: RowReader, slot: number, session: string): SessionRow {
    return this.ofSlot(rows, slot, session)
  }

  /** No member lives in this set any more. */
  clear(row: SessionRow): void {
    Object.assign(row, withoutMessages())
    this.touch(row)
  }
}

function readSession(row: SessionRow, reader: ByteReader): void {
  row.latest = reader.varint()
  row.first = reader.varint()
  row.localMembers = reader.varint()
  const count = reader.u8()
  if (count > 0) row.targetSets = Array.from({ length: count }, () => reader.string(255))
  row.state = sessionState.read(reader)
  row.changedAt = reader.varint()
}

function writeSession(row: SessionRow, writer: ByteWriter): void {
  // No member lives in this set.
  if (row.latest === 0 && row.localMembers === 0) return
  writer.varint(row.latest)
  writer.varint(row.first)
  writer.varint(row.localMembers)
  writer.u8(row.targetSets.length)
  for (const setId of row.targetSets) writer.string(setId)
  sessionState.write(writer, row.state)
  writer.varint(row.changedAt)
}
