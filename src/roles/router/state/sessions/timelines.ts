import { ByteReader, ByteWriter } from '../../../../base/bytes.ts'
import { eraMessages, nextEra } from '../../../../protocol/eras.ts'
import { type Message, message as messageField } from '../../../../protocol/packets/layouts.ts'
import type { Rows } from '../../../../raft/replica/state-machine.ts'
import { slotPrefix, sortable } from '../rows/row-keys.ts'
import type { RowReader } from '../rows/row-table.ts'
import { putVarint, varintBytes } from '../rows/varint.ts'

export const timelineKey = (slot: number, session: string, msgid: number): string =>
  `${slotPrefix(slot)}/timeline/${session}/${sortable(msgid)}`

/**
 * A row is a `message` exactly as kinds.ts encodes it, so that bytes are copied and never encoded
 * again.
 */
export function putMessage(
  rows: Rows,
  slot: number,
  session: string,
  msgid: number,
  message: Buffer
): void {
  rows.add(timelineKey(slot, session, msgid), message)
}

export function getMessage(
  rows: RowReader,
  slot: number,
  session: string,
  msgid: number
): Buffer | undefined {
  return rows.get(timelineKey(slot, session, msgid))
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
 * Builds a message from an append command that already has its fields in this order: only msgid and
 * time are new.
 * @param fromStart where the sender's uid begins in `data`; body length and body follow `typeEnd`.
 */
export function layMessage(
  msgid: number,
  atMs: number,
  data: Buffer,
  fromStart: number,
  typeEnd: number,
  bodyEnd: number
): Buffer {
  const message = Buffer.allocUnsafe(varintBytes(msgid) + varintBytes(atMs) + bodyEnd - fromStart)
  let at = putVarint(message, 0, msgid)
  // For a few dozen bytes a loop is faster than a call into native code.
  for (let i = fromStart; i < typeEnd; i++) message[at++] = data[i]!
  at = putVarint(message, at, atMs)
  data.copy(message, at, typeEnd, bodyEnd)
  return message
}
