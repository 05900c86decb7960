import type { ByteReader, ByteWriter } from '../../../../base/bytes.ts'
import { type SessionState, sessionState } from '../../../../protocol/packets/layouts.ts'
import { slotRowKey } from '../rows/row-keys.ts'
import type { Row, RowCatalog } from '../rows/row-kind.ts'
import { type RowReader, SlotTable } from '../rows/row-table.ts'

type Writable<T> = { -readonly [K in keyof T]: T[K] }

/** A member of a session, as stored: see `memberState` in layouts.ts. */
type Member = Writable<SessionState['members'][number]>

/** The state of a session that its row owns and changes. */
export interface OwnState {
  preview: number
  atMs: number
  ordinal: number
  readonly members: Member[]
}

const newMember = (): Member => ({ sent: 0, newest: 0, readTo: 0, seen: 0, deliveredTo: 0 })

/** The state of a session without messages. */
export const newState = (): OwnState => ({
  preview: 0,
  atMs: 0,
  ordinal: 0,
  members: [newMember(), newMember()]
})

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
  state: OwnState
}

const kindName = 'session'

export const sessionKey = (slot: number, session: string): string =>
  slotRowKey(slot, kindName, session)

/** What a row has when it is not stored. */
const withoutMessages = () => ({
  latest: 0,
  first: 0,
  localMembers: 0,
  state: newState()
})

export class Sessions extends SlotTable<SessionRow> {
  constructor(catalog: RowCatalog) {
    super(catalog, {
      name: kindName,
      version: 1,
      move: 'session',
      cacheRows: 32_768,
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
  row.state = sessionState.read(reader)
}

function writeSession(row: SessionRow, writer: ByteWriter): void {
  // No member lives in this set.
  if (row.latest === 0 && row.localMembers === 0) return
  writer.varint(row.latest)
  writer.varint(row.first)
  writer.varint(row.localMembers)
  sessionState.write(writer, row.state)
}
