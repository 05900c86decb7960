import { firstWhere } from '@ringset/base/collections'
import { type ByteReader, ByteWriter } from '@ringset/base/encoding'
import { firstKeyId } from '@ringset/protocol'
import type { Row, RowCatalog } from '../rows/row-kind.ts'
import { rowOwners } from '../rows/row-owners.ts'
import { noRows, type RowReader, SlotTable } from '../rows/row-table.ts'
import {
  findSender,
  hasSenderRows,
  type SenderEntry,
  stateReader,
  withSender
} from './recent-senders.ts'
import type { SessionRow, Sessions } from './sessions.ts'
import { readStreams, type Streams, writeStreams } from './streams.ts'
import type { SessionRef } from './timelines.ts'

/**
 * The msgid that an earlier attempt with the same id got, or undefined if there was none. An id
 * below the deduplication window is `expired`: whether it was stored is no longer known.
 */
export type EarlierAttempt = number | 'expired' | undefined

/** The number of idempotency keys remembered per user and session. */
export const keyWindow = 255
/** A sender with more ids or streams than this has a row of its own. */
const recentIdsMax = 4
const recentStreamsMax = 2

/**
 * A sender's deduplication state in one session: a device's newest message ids, or a user's newest
 * idempotency keys. They are sorted in ascending order, each with its msgid. A device's state also
 * includes its streams. The state of a back end's stream contains only the stream.
 */
interface SenderState extends Streams {
  clientMsgIds: number[]
  msgids: number[]
  /** Whether the window has ever been full, so that lower ids may have been evicted. */
  wasFull: boolean
}

type DedupRow = Row & SenderState

/** The state of a sender while a command uses it. After a change it must be saved. */
export interface SenderRecord extends SenderState {
  readonly session: SessionRow
  readonly sender: string
  readonly hasOwnRow: boolean
}

/** New records share this state. It never changes, because decoding replaces its lists. */
const noState = blankState()
const scratch = new ByteWriter()

/**
 * Remembers the recent message ids of each sender in each session, so that a retry is stored once
 * (I-4).
 *
 * It works like the anti-replay window of IPsec, but it also stores the msgid of each id. A device
 * assigns its clientMsgIds sequentially, so an id below a full window was used or abandoned long
 * ago. Idempotency keys are unordered, so a full window drops the oldest key. That key then counts
 * as new, unless `KeptKeys` has it.
 *
 * A sender's state is in the row of its session while it is small and recent, so that most messages
 * change only that row. Otherwise it has a row in this table. A back end that sends one message
 * and exits leaves two such rows, which stay in memory only as long as the shared cache has room.
 */
export class Dedup extends SlotTable<DedupRow> {
  readonly #sessions: Sessions
  readonly #evicted: SenderEntry[] = []

  constructor(catalog: RowCatalog, sessions: Sessions) {
    super(catalog, {
      name: 'dedup',
      version: 1,
      holds: 'content',
      grantsAccess: false,
      move: 'copied',
      of: rowOwners.session,
      extraBytes: row => 700 + 24 * row.msgids.length,
      blank: key => ({ key, dirty: false, ...blankState() }),
      read: readDedup,
      write: writeDedup
    })
    this.#sessions = sessions
  }

  /**
   * The state of a sender in a session.
   * @param sender the encoded (uid, deviceId) as latin1 text, which is unambiguous, and cheaper
   *   than two decoded strings. For idempotency keys, the deviceId is empty, which is invalid for a
   *   real device. For a back end's stream, it is an empty uid followed by the stream id.
   */
  get(rows: RowReader, session: SessionRow, sender: string): SenderRecord {
    const at = findSender(session.senders, sender)
    if (at > 0) return decodeState(session.senders, at, recordOf(session, sender, noState))
    const mayHaveRow = hasSenderRows(session.senders)
    const row = mayHaveRow ? this.stored(rows, session, sender) : noState
    return recordOf(session, sender, isBlank(row) ? blankState() : row)
  }

  /** A sender's dedicated row. It is blank while the state is in the session's row. */
  stored(rows: RowReader, session: SessionRef, sender: string): Readonly<SenderState> {
    return this.peek(rows, session.slot, rowId(session, sender))
  }

  /** Stores a changed record. */
  save(record: SenderRecord): void {
    const { session, sender, msgids, streams } = record
    const isSmall = msgids.length <= recentIdsMax && streams.length <= recentStreamsMax
    if (!isSmall) this.#overwrite(session, sender, record)
    else if (record.hasOwnRow) this.#overwrite(session, sender, blankState())
    if (!isSmall && record.hasOwnRow) return
    scratch.reset()
    if (isSmall) writeDedup(record, scratch)
    const earlier = session.senders
    // An entry that has failed may have left some behind.
    if (this.#evicted.length > 0) this.#evicted.length = 0
    session.senders = withSender(earlier, sender, scratch, this.#evicted)
    while (this.#evicted.length > 0) {
      const entry = this.#evicted.shift()!
      this.#overwrite(session, entry.sender, decodeState(earlier, entry.stateAt, blankState()))
    }
    this.#sessions.touch(session)
  }

  /**
   * Deletes the row of a sender whose messages are all before `first`. The row of a back end's
   * stream names no messages, and is deleted if the session `isIdle`.
   */
  expire(
    rows: RowReader,
    session: SessionRow,
    sender: string,
    first: number,
    isIdle: boolean
  ): void {
    const { msgids } = this.stored(rows, session, sender)
    const isExpired = msgids.length === 0 ? isIdle : msgids.every(msgid => msgid < first)
    if (isExpired) this.#overwrite(session, sender, blankState())
  }

  /** Looks for an earlier attempt with this id. */
  find(row: SenderRecord, clientMsgId: number): EarlierAttempt {
    const ids = row.clientMsgIds
    const count = ids.length
    if (count === 0 || clientMsgId > ids[count - 1]!) return undefined
    const at = placeOf(ids, clientMsgId)
    // A group change that had no effect on an empty group has the msgid 0, and may run again.
    if (ids[at] === clientMsgId) return row.msgids[at] || undefined
    return at === 0 && row.wasFull && clientMsgId < firstKeyId ? 'expired' : undefined
  }

  /**
   * Stores a new id.
   * @param window the number of sequential ids to keep.
   */
  add(row: SenderRecord, clientMsgId: number, msgid: number, window: number): void {
    const ids = row.clientMsgIds
    const count = ids.length
    const keyed = clientMsgId >= firstKeyId
    const isNewest = count === 0 || clientMsgId > ids[count - 1]!
    if (isNewest && !keyed && count <= recentIdsMax) {
      // The usual case: the sender has few messages in flight.
      const kept = Math.min(count, Math.max(window - 1, 0))
      row.clientMsgIds = endingWith(ids, kept, clientMsgId)
      row.msgids = endingWith(row.msgids, kept, msgid)
      if (count + 1 >= window) row.wasFull = true
      return
    }
    const at = isNewest ? count : placeOf(ids, clientMsgId)
    ids.splice(at, 0, clientMsgId)
    row.msgids.splice(at, 0, msgid)
    const excess = ids.length - (keyed ? keyWindow : Math.max(window, 1))
    if (excess >= 0) row.wasFull = true
    if (excess > 0) {
      const leaves = keyed ? lowest(row.msgids) : 0
      ids.splice(leaves, excess)
      row.msgids.splice(leaves, excess)
    }
  }

  #overwrite(session: SessionRow, sender: string, state: SenderState): void {
    const { clientMsgIds, msgids, wasFull, streams, connSeq, connSinceMs } = state
    const row = this.ofSlot(noRows, session.slot, rowId(session, sender))
    this.touch(Object.assign(row, { clientMsgIds, msgids, wasFull, streams, connSeq, connSinceMs }))
  }
}

/** Returns the sender key for a back end's stream. */
export const backEndSender = (stream: number): string => `\0${stream}`

function placeOf(ids: readonly number[], clientMsgId: number): number {
  return firstWhere(ids, id => id >= clientMsgId)
}

function rowId({ session }: SessionRef, sender: string): string {
  return `${session}/${sender}`
}

function blankState(): SenderState {
  return { clientMsgIds: [], msgids: [], wasFull: false, streams: [], connSeq: 0, connSinceMs: 0 }
}

function isBlank({ msgids, streams }: SenderState): boolean {
  return msgids.length === 0 && streams.length === 0
}

function recordOf(session: SessionRow, sender: string, state: SenderState): SenderRecord {
  const { clientMsgIds, msgids, wasFull, streams, connSeq, connSinceMs } = state
  return {
    session,
    sender,
    hasOwnRow: 'key' in state,
    clientMsgIds,
    msgids,
    wasFull,
    streams,
    connSeq,
    connSinceMs
  }
}

function decodeState<T extends SenderState>(senders: string, stateAt: number, state: T): T {
  readDedup(state, stateReader(senders, stateAt))
  return state
}

/** The last `kept` items of a list, with one more appended. */
const endingWith = (items: readonly number[], kept: number, last: number): number[] =>
  items.slice(items.length - kept).concat(last)

function lowest(msgids: readonly number[]): number {
  let at = 0
  for (let i = 1; i < msgids.length; i++) if (msgids[i]! < msgids[at]!) at = i
  return at
}

function readDedup(row: SenderState, reader: ByteReader): void {
  readStreams(row, reader)
  row.wasFull = reader.u8() === 1
  const count = reader.varint()
  row.clientMsgIds = new Array<number>(count)
  row.msgids = new Array<number>(count)
  let clientMsgId = 0
  let msgid = 0
  for (let i = 0; i < count; i++) {
    clientMsgId += reader.varint()
    row.clientMsgIds[i] = clientMsgId
    const step = reader.varint()
    msgid += step % 2 === 0 ? step / 2 : -(step + 1) / 2
    row.msgids[i] = msgid
  }
}

/**
 * Encodes a sender's state. Ids and msgids are delta-encoded. The msgid deltas use zigzag encoding
 * and may be negative, because an id that arrived late has a higher msgid.
 */
function writeDedup(row: SenderState, writer: ByteWriter): void {
  if (isBlank(row)) return
  const { clientMsgIds, msgids } = row
  const count = clientMsgIds.length
  writeStreams(row, writer)
  writer.u8(row.wasFull ? 1 : 0)
  writer.varint(count)
  let clientMsgId = 0
  let msgid = 0
  for (let i = 0; i < count; i++) {
    writer.varint(clientMsgIds[i]! - clientMsgId)
    const step = msgids[i]! - msgid
    writer.varint(step >= 0 ? step * 2 : -step * 2 - 1)
    clientMsgId = clientMsgIds[i]!
    msgid = msgids[i]!
  }
}
