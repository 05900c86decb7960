import type { ByteReader, ByteWriter } from '@ringset/base/encoding'
import { eraMessages, routingKeyOf } from '@ringset/protocol'
import { hardLimits, type SessionState } from '@ringset/protocol/packets'
import { slotOfKey } from '@ringset/routing-table'
import type { Ownership } from '../ownership.ts'
import { slotRowKey } from '../rows/row-keys.ts'
import type { Row, RowCatalog } from '../rows/row-kind.ts'
import { rowOwners } from '../rows/row-owners.ts'
import { type RowReader, SlotTable } from '../rows/row-table.ts'
import { hasSenderRows } from './recent-senders.ts'

/** A user, and the slot that has the user's rows. */
export interface UserRef {
  readonly slot: number
  readonly uid: string
}

type Writable<T> = { -readonly [K in keyof T]: T[K] }

/** A member of a session, as stored: see `memberState` in layouts.ts. */
type Member = Writable<SessionState['members'][number]>

/** The mutable session state, owned by the session's row. */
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
 * A session in this set. In its home set this row assigns msgids, elsewhere it is a copy. The row
 * belongs to the home slot in both cases.
 */
export interface SessionRow extends Row {
  readonly session: string
  readonly slot: number
  /** The newest msgid in this set, or 0 if there are no messages yet. */
  latest: number
  /** The oldest stored msgid, or 0 if there are no messages yet. */
  first: number
  /**
   * A bitmask in which bit i is set if member i belongs to this set and has the session in its
   * index. For a group, 1 if any slot here needs it.
   */
  localMembers: number
  state: OwnState
  /** Deduplication data, only in the home set: see recent-senders.ts. */
  senders: string
  /**
   * The cache generation in which the session has had its last message. It is not stored, and only
   * `isWarm` reads it.
   */
  warmIn: number
}

/**
 * The number of a session's stored messages. If they span several eras, the msgids do not tell it,
 * and it is estimated by the number of content messages that were ever sent.
 */
export function storedMessages({ first, latest, state }: SessionRow): number {
  const inNewestEra = (latest % eraMessages) + 1
  return Math.min(latest - first + 1, Math.max(state.ordinal, inNewestEra))
}

const kindName = 'session'
export const sessionRows = { name: kindName, version: 1 } as const
/** Estimated memory of an `OwnState`, and of the route that `SessionRoutes` keeps for the row. */
const stateBytes = 500

export const sessionKey = (slot: number, session: string): string =>
  slotRowKey(slot, kindName, session)

export class Sessions extends SlotTable<SessionRow> {
  readonly #ownership: Ownership
  #period = 1

  constructor(catalog: RowCatalog, ownership: Ownership) {
    super(catalog, {
      ...sessionRows,
      holds: 'content',
      grantsAccess: false,
      move: 'session',
      of: rowOwners.session,
      extraBytes: row => stateBytes + row.senders.length,
      blank: key => ({
        key,
        dirty: false,
        session: key.slice(key.indexOf('/', 5) + 1),
        slot: Number.parseInt(key.slice(0, 4), 16),
        latest: 0,
        first: 0,
        localMembers: 0,
        state: newState(),
        senders: '',
        warmIn: 0
      }),
      read: readSession,
      write: writeSession
    })
    this.#ownership = ownership
  }

  /**
   * A session's row. Its `slot` is always the home according to the log.
   * @param slot the home slot according to any table, even one from before or after a split.
   */
  get(rows: RowReader, slot: number, session: string): SessionRow {
    const cached = this.cached(session)
    if (cached !== undefined) return cached
    const name = routingKeyOf(session)
    const home = name === undefined ? slot : this.#ownership.loggedSlot(rows, slot, name)
    return this.load(rows, session, sessionKey(home, session))
  }

  /** Like `get`, in the home slot according to the log. The session must be well-formed. */
  at(rows: RowReader, session: string): SessionRow {
    return this.get(rows, slotOfKey(routingKeyOf(session)!, this.#ownership.space(rows)), session)
  }

  /** A session's row; undefined unless it is in the cache. */
  ifCached(session: string): SessionRow | undefined {
    return this.cached(session)
  }

  /**
   * Whether the next message can skip prefetching. That is the case if the session has had a
   * message since the caches last dropped rows, because that message loaded the rows which all of
   * the session's messages need.
   */
  isWarm(session: string): boolean {
    const row = this.young.get(session)
    return row?.warmIn === this.#period && !hasSenderRows(row.senders)
  }

  /**
   * Records that a direct message was applied. Groups are never warm, because each group message
   * needs its own sender's rows.
   */
  markWarm(row: SessionRow): void {
    row.warmIn = this.#period
  }

  /**
   * Marks all sessions as cold, so that the next message in each session needs a read plan again.
   */
  coolDown(): void {
    this.#period++
  }

  override rotate(): void {
    super.rotate()
    this.coolDown()
  }

  /** Empties the row of a session that no longer has a member in this set. */
  clear(row: SessionRow): void {
    Object.assign(row, { latest: 0, first: 0, localMembers: 0, state: newState(), senders: '' })
    this.touch(row)
  }
}

function readSession(row: SessionRow, reader: ByteReader): void {
  row.latest = reader.varint()
  row.first = reader.varint()
  row.localMembers = reader.varint()
  readState(row.state, reader)
  row.senders = reader.bytes(hardLimits.sendersBytes).toString('latin1')
}

function writeSession(row: SessionRow, writer: ByteWriter): void {
  // Writing nothing deletes the row, which no member in this set needs.
  if (row.latest === 0 && row.localMembers === 0) return
  writer.varint(row.latest)
  writer.varint(row.first)
  writer.varint(row.localMembers)
  writeState(row.state, writer)
  writer.varint(row.senders.length)
  writer.latin1(row.senders)
}

/**
 * Decodes the layout `sessionState` by hand. The generic decoder would build objects of twice the
 * size, and most of the cache consists of them.
 */
function readState(state: OwnState, reader: ByteReader): void {
  const rowEnd = reader.beginSized()
  state.preview = reader.varint()
  state.atMs = reader.varint()
  state.ordinal = reader.varint()
  const count = reader.varint()
  for (let i = 0; i < count; i++) {
    const member = state.members[i]!
    const stateEnd = reader.beginSized()
    member.sent = reader.varint()
    member.newest = reader.varint()
    member.readTo = reader.varint()
    member.seen = reader.varint()
    member.deliveredTo = reader.varint()
    reader.endSized(stateEnd)
  }
  reader.endSized(rowEnd)
}

function writeState(state: OwnState, writer: ByteWriter): void {
  const stateStart = writer.beginSized()
  writer.varint(state.preview)
  writer.varint(state.atMs)
  writer.varint(state.ordinal)
  writer.varint(state.members.length)
  for (const member of state.members) {
    const memberStart = writer.beginSized()
    writer.varint(member.sent)
    writer.varint(member.newest)
    writer.varint(member.readTo)
    writer.varint(member.seen)
    writer.varint(member.deliveredTo)
    writer.endSized(memberStart)
  }
  writer.endSized(stateStart)
}
