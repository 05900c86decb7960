import type { ByteReader, ByteWriter } from '../../../../base/bytes.ts'
import { firstKeyId } from '../../../../protocol/message-key.ts'
import type { AppendOrder } from '../../../../protocol/message-order.ts'
import type { Row, RowCatalog } from '../rows/row-kind.ts'
import { type RowReader, SlotTable } from '../rows/row-table.ts'
import { putVarint, varintBytesMax } from '../rows/varint.ts'
import { advanceStream, readStreams, type Streams, writeStreams } from './streams.ts'

/** Number of idempotency keys of one user in one session that are remembered. */
export const keyWindow = 255

/**
 * The newest message ids of one device in one session, or idempotency keys of one user in one
 * session. Ascending, each with its msgid. The row of a device also has its streams; that of a
 * back end's stream has nothing else.
 */
export interface DedupRow extends Row, Streams {
  clientMsgIds: number[]
  msgids: number[]
  /** The window has been full, so lower ids may have left it. */
  wasFull: boolean
}

/**
 * Like the anti-replay window of IPsec, but it also stores the msgid of each id. A device counts
 * its clientMsgIds, so it used or gave up an id below a full window long ago. Keys have no order: a
 * full window drops the key that was used first, which would count as new if it came again.
 */
export class Dedup extends SlotTable<DedupRow> {
  constructor(catalog: RowCatalog) {
    super(catalog, {
      name: 'dedup',
      version: 1,
      move: 'copied',
      cacheRows: 16_384,
      blank: key => ({
        key,
        dirty: false,
        clientMsgIds: [],
        msgids: [],
        wasFull: false,
        streams: [],
        connSeq: 0,
        connSinceMs: 0
      }),
      read: readDedup,
      write: writeDedup
    })
  }

  /**
   * @param sender the encoded (session, uid, deviceId) as latin1 text: unambiguous, and cheaper
   * than three decoded strings. For keys the deviceId is empty, which no device can have. For the
   * stream of a back end the uid is empty, and the id of the stream follows.
   */
  get(rows: RowReader, slot: number, sender: string): DedupRow {
    return this.ofSlot(rows, slot, sender)
  }

  /** The msgid of the id · 0 = new · −1 = below the window. */
  find(row: DedupRow, clientMsgId: number): number {
    const ids = row.clientMsgIds
    const count = ids.length
    if (count === 0 || clientMsgId > ids[count - 1]!) return 0
    const at = position(ids, clientMsgId)
    if (ids[at] === clientMsgId) return row.msgids[at]!
    return at === 0 && row.wasFull && clientMsgId < firstKeyId ? -1 : 0
  }

  /** Stores a new id. @param window number of counted ids to keep. */
  add(row: DedupRow, clientMsgId: number, msgid: number, window: number): void {
    const ids = row.clientMsgIds
    const count = ids.length
    if (count === 0 || clientMsgId > ids[count - 1]!) {
      ids.push(clientMsgId)
      row.msgids.push(msgid)
    } else {
      const at = position(ids, clientMsgId)
      ids.splice(at, 0, clientMsgId)
      row.msgids.splice(at, 0, msgid)
    }
    const keyed = clientMsgId >= firstKeyId
    const excess = ids.length - (keyed ? keyWindow : Math.max(window, 1))
    if (excess >= 0) row.wasFull = true
    if (excess > 0) {
      const leaves = keyed ? lowest(row.msgids) : 0
      ids.splice(leaves, excess)
      row.msgids.splice(leaves, excess)
    }
    this.touch(row)
  }

  /** See `advanceStream`. */
  advance(row: DedupRow, order: AppendOrder, wallMs: number): void {
    advanceStream(row, order, wallMs)
    this.touch(row)
  }
}

/** Index of the first id that is not below `clientMsgId`. */
function position(ids: readonly number[], clientMsgId: number): number {
  let low = 0
  let high = ids.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (ids[middle]! < clientMsgId) low = middle + 1
    else high = middle
  }
  return low
}

function lowest(msgids: readonly number[]): number {
  let at = 0
  for (let i = 1; i < msgids.length; i++) if (msgids[i]! < msgids[at]!) at = i
  return at
}

function readDedup(row: DedupRow, reader: ByteReader): void {
  readStreams(row, reader)
  row.wasFull = reader.u8() === 1
  const count = reader.varint()
  let clientMsgId = 0
  let msgid = 0
  for (let i = 0; i < count; i++) {
    clientMsgId += reader.varint()
    row.clientMsgIds.push(clientMsgId)
    const step = reader.varint()
    msgid += step % 2 === 0 ? step / 2 : -(step + 1) / 2
    row.msgids.push(msgid)
  }
}

/**
 * Both columns as differences, msgids in zigzag encoding: an id that arrived late has the higher
 * msgid.
 */
function writeDedup(row: DedupRow, writer: ByteWriter): void {
  const { clientMsgIds, msgids } = row
  const count = clientMsgIds.length
  writeStreams(row, writer)
  writer.u8(row.wasFull ? 1 : 0)
  writer.varint(count)
  const start = writer.claim(count * 2 * varintBytesMax)
  const { target } = writer
  let at = start
  let clientMsgId = 0
  let msgid = 0
  for (let i = 0; i < count; i++) {
    at = putVarint(target, at, clientMsgIds[i]! - clientMsgId)
    const step = msgids[i]! - msgid
    at = putVarint(target, at, step >= 0 ? step * 2 : -step * 2 - 1)
    clientMsgId = clientMsgIds[i]!
    msgid = msgids[i]!
  }
  writer.truncate(at)
}
