import { assert } from '@ringset/base'
import { ByteReader, loopedBytes, platformBytes } from '@ringset/base/encoding'
import { eraMessages, nextEra } from '@ringset/protocol'
import { decodeMessage, encodeMessage } from '@ringset/protocol/content'
import {
  type Message,
  message as messageField,
  messageKinds,
  storedMessage
} from '@ringset/protocol/packets'
import type { Rows } from '@ringset/raft'
import { readStored, storedRow } from '@ringset/raft'
import { numberOf, slotPrefix, sortable } from '../rows/row-keys.ts'
import type { SlotRowKind } from '../rows/row-kind.ts'
import { rowOwners } from '../rows/row-owners.ts'
import type { RowReader } from '../rows/row-table.ts'
import { putVarint, varintBytes } from '../rows/varint.ts'

/**
 * The content of a row is a `message` exactly as packets encode it, so that bytes are copied and
 * never encoded again.
 */
export const timelineRows: SlotRowKind = {
  name: 'timeline',
  version: 1,
  holds: 'content',
  grantsAccess: true,
  move: 'message',
  of: rowOwners.session
}

export const timelineKey = (slot: number, session: string, msgid: number): string =>
  `${slotPrefix(slot)}/timeline/${session}/${sortable(msgid)}`

const timelineInfix = '/timeline/'

/** The inverse of `timelineKey`. Undefined for the key of another kind of row. */
export function timelineKeyParts(key: string): { session: string; msgid: number } | undefined {
  if (!key.startsWith(timelineInfix, 4)) return undefined
  const end = key.lastIndexOf('/')
  return { session: key.slice(4 + timelineInfix.length, end), msgid: numberOf(key.slice(end + 1)) }
}

/** The row for an encoded message, in a new buffer. */
export const timelineRow = (message: Buffer): Buffer => storedRow(timelineRows, message)

/**
 * Stores a message in its timeline.
 * @param row the encoded row, as built by `timelineRow` or `buildTimelineRow`.
 */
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
  const key = timelineKey(slot, session, msgid)
  const row = rows.get(key)
  return row && readStored(timelineRows, key, row, reader => checkedMessage(reader, msgid))
}

/** Returns the bytes of a stored message, which callers forward without decoding them. */
function checkedMessage(reader: ByteReader, msgid: number): Buffer {
  const message = storedMessage.read(reader)
  assert(new ByteReader(message).varint() === msgid, 'a message is stored under its own msgid')
  return message
}

/** A session, and its home slot. */
export interface SessionRef {
  readonly slot: number
  readonly session: string
}

/** Like `getMessage`, but decoded. */
export function readMessage(rows: RowReader, at: SessionRef, msgid: number): Message | undefined {
  const stored = getMessage(rows, at.slot, at.session, msgid)
  return stored && decodeMessage(stored)
}

const rowReader = new ByteReader(Buffer.alloc(0))

/** Decodes a row that `timelineRow` or `buildTimelineRow` has made. */
export function messageIn(row: Buffer): Message {
  return messageField.read(rowReader.over(row, 1, row.length))
}

/** Overwrites a stored message. Only a recall and a timer do that (I-1). */
export function replaceMessage(rows: Rows, { slot, session }: SessionRef, message: Message): void {
  const key = timelineKey(slot, session, message.msgid)
  rows.delete(key)
  rows.put(key, timelineRow(encodeMessage(message)))
}

/** The kind of a message in its stored form. */
export function kindOf(stored: Buffer): number {
  return kindInHeader(stored) ?? messageKinds.content
}

/**
 * The kind in the header of a stored message; undefined if the header has nothing but the ordinal.
 */
export function kindInHeader(stored: Buffer): number | undefined {
  const reader = new ByteReader(stored)
  reader.varint()
  reader.skipSized()
  reader.skipSized()
  reader.varint()
  reader.skip(1)
  reader.varint()
  const headerEnd = reader.varint() + reader.position
  if (reader.position < headerEnd) reader.varint()
  return reader.position < headerEnd ? reader.u8() : undefined
}

/**
 * Returns the first stored message from `msgid` to `latest`. If `msgid` itself is missing, this is
 * the first message of the next era.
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

/** The stored messages from `first` to `last`, ascending. */
export function* messagesOf(
  rows: RowReader,
  { slot, session }: SessionRef,
  first: number,
  last: number
): Generator<Message> {
  for (let found = firstMessage(rows, slot, session, first, last); found !== undefined;) {
    yield decodeMessage(found.row)
    found = firstMessage(rows, slot, session, found.msgid + 1, last)
  }
}

/** All msgids of a timeline, ascending. Reads rows only if it has more than one era. */
export function* msgidsOf(
  rows: RowReader,
  slot: number,
  session: string,
  latest: number,
  first = 1
): Generator<number> {
  for (let msgid = Math.max(first, 1); msgid <= latest; msgid++) {
    const found =
      latest < eraMessages ? msgid : firstMessage(rows, slot, session, msgid, latest)?.msgid
    if (found === undefined) return
    yield found
    msgid = found
  }
}

/** The offsets of a message's fields in an append command, which uses the same field order. */
export interface SentFields {
  readonly data: Buffer
  /** The sender's uid, deviceId and clientMsgId, and the type. */
  readonly fromStart: number
  readonly typeEnd: number
  /** The header fields after `ordinalOffset`. They are followed by the length-prefixed body. */
  readonly kindStart: number
  readonly headerEnd: number
  readonly bodyEnd: number
}

/** Builds the row of a message from an append command: only msgid, time and ordinal are new. */
export function buildTimelineRow(
  msgid: number,
  atMs: number,
  ordinal: number,
  { data, fromStart, typeEnd, kindStart, headerEnd, bodyEnd }: SentFields
): Buffer {
  const offset = msgid - ordinal
  const isPlain = offset === 0 && kindStart === headerEnd
  const headerBytes = isPlain ? 0 : varintBytes(offset) + headerEnd - kindStart
  const addedBytes = 1 + varintBytes(msgid) + varintBytes(atMs) + varintBytes(headerBytes)
  const row = platformBytes.allocate(
    addedBytes + typeEnd - fromStart + headerBytes + bodyEnd - headerEnd
  )
  row[0] = timelineRows.version
  let at = putVarint(row, 1, msgid)
  // Copy in a loop, which for a few dozen bytes is faster than calling native code.
  for (let i = fromStart; i < typeEnd; i++) row[at++] = data[i]!
  at = putVarint(row, at, atMs)
  at = putVarint(row, at, headerBytes)
  if (!isPlain) at = putVarint(row, at, offset)
  if (bodyEnd - kindStart > loopedBytes) data.copy(row, at, kindStart, bodyEnd)
  else for (let i = kindStart; i < bodyEnd; i++) row[at++] = data[i]!
  return row
}
