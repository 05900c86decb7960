import { ByteReader, ByteWriter } from '../../../../base/bytes.ts'
import { eraMessages, nextEra } from '../../../../protocol/eras.ts'
import { type Message, message as messageField } from '../../../../protocol/packets/layouts.ts'
import { rowContent, storedRow } from '../../../../raft/replica/row-format.ts'
import type { Rows } from '../../../../raft/replica/state-machine.ts'
import { slotPrefix, sortable } from '../rows/row-keys.ts'
import type { SlotRowKind } from '../rows/row-kind.ts'
import type { RowReader } from '../rows/row-table.ts'
import { putVarint, varintBytes } from '../rows/varint.ts'

/**
 * The content of a row is a `message` exactly as packets encode it, so that bytes are copied and
 * never encoded again.
 */
export const timelineRows: SlotRowKind = { name: 'timeline', version: 1, move: 'message' }

export const timelineKey = (slot: number, session: string, msgid: number): string =>
  `${slotPrefix(slot)}/timeline/${session}/${sortable(msgid)}`

/** The row for an encoded message, in a new buffer. */
export const timelineRow = (message: Buffer): Buffer => storedRow(timelineRows, message)

/** @param row made by `timelineRow` or `layTimelineRow`. */
export function putMessage(
  rows: Rows,
  slot: number,
  session: string,
  msgid: number,
  row: Buffer
): void {
  rows.add(timelineKey(slot, session, msgid), row)
}

export function getMessage(
  rows: RowReader,
  slot: number,
  session: string,
  msgid: number
): Buffer | undefined {
  const row = rows.get(timelineKey(slot, session, msgid))
  return row && rowContent(timelineRows, row)
}

/**
 * The first message from `msgid` on, up to `latest`: the one with this msgid, or, if there is none,
 * the beginning of the next era.
 */
export function firstMessage(
  rows: RowReader,
  slot: number,
  session: string,
  msgid: number,
  latest: number
): { readonly msgid: number; readonly row: Buffer } | undefined {
  for (let at = msgid; at <= latest; at = nextEra(at)) {
    const row = getMessage(rows, slot, session, at)
    if (row !== undefined) return { msgid: at, row }
  }
  return undefined
}

/** All msgids of a timeline, ascending. Reads rows only if it has more than one era. */
export function* msgidsOf(
  rows: RowReader,
  slot: number,
  session: string,
  latest: number
): Generator<number> {
  for (let msgid = 1; msgid <= latest; msgid++) {
    const found =
      latest < eraMessages ? msgid : firstMessage(rows, slot, session, msgid, latest)?.msgid
    if (found === undefined) return
    yield found
    msgid = found
  }
}

export function decodeMessage(bytes: Buffer): Message {
  return messageField.read(new ByteReader(bytes))
}

export function encodeMessage(message: Message): Buffer {
  const writer = new ByteWriter(64 + message.body.length)
  messageField.write(writer, message)
  return writer.finish()
}

/**
 * Builds the row of a message from an append command that already has its fields in this order:
 * only msgid and time are new.
 * @param fromStart where the sender's uid begins in `data`; body length and body follow `typeEnd`.
 */
export function layTimelineRow(
  msgid: number,
  atMs: number,
  data: Buffer,
  fromStart: number,
  typeEnd: number,
  bodyEnd: number
): Buffer {
  const row = Buffer.allocUnsafe(1 + varintBytes(msgid) + varintBytes(atMs) + bodyEnd - fromStart)
  row[0] = timelineRows.version
  let at = putVarint(row, 1, msgid)
  // For a few dozen bytes a loop is faster than a call into native code.
  for (let i = fromStart; i < typeEnd; i++) row[at++] = data[i]!
  at = putVarint(row, at, atMs)
  data.copy(row, at, typeEnd, bodyEnd)
  return row
}
