/* The fields that all append commands share, as they are written to the log: see append.ts. */

import {
  type ByteReader,
  type ByteWriter,
  type Codec,
  list,
  oneOf,
  struct,
  uint,
  type ValueOf
} from '@ringset/base/encoding'
import { type AppendOrder, appendOrder, firstKeyId } from '@ringset/protocol'
import {
  hardLimits,
  headerLimits,
  isContent,
  type Message,
  message as messageField,
  messageHeader,
  messageKinds,
  type PayloadOf
} from '@ringset/protocol/packets'
import { backEndSender } from '../sessions/dedup.ts'
import { buildTimelineRow, messageIn, type SentFields } from '../sessions/timelines.ts'
import type { CheckedCodec } from './command.ts'

/** What the leader knows about the sender of a message. */
export interface SenderPermissions {
  /** A back end has no edit window, and may recall and pin any message. */
  readonly isBackEnd: boolean
  /** The time within which a message may be edited or recalled. 0 means no limit. */
  readonly editWindowMs: number
}

/**
 * The facts that the leader has looked up for an amendment to an archived message.
 * - `asOf`: the newest message of the session at that time.
 * - `target`: the amended message without its body. For a reply it is the root, or an earlier reply
 *   in its place.
 * - `edits`: the edits of the target that the routers store.
 */
export const archivedTarget = struct({
  asOf: uint(),
  target: messageField,
  edits: list(uint(), headerLimits.edits),
  effect: oneOf(['none', 'changes', 'TOO_MANY_EDITS', 'TOO_MANY_REACTIONS'])
})
export type ArchivedTarget = ValueOf<typeof archivedTarget>

/**
 * The permissions of an unrestricted sender. `blocksPeer` says that the sender has blocked the
 * other member.
 */
export const unrestricted: SenderPermissions & {
  readonly blocksPeer: boolean
  readonly isOverQuota?: boolean
  readonly isToDeactivated?: boolean
  /** Whether a message with a timer gets the `lifetimeMs` field. Absent in old log entries. */
  readonly statesLifetime?: boolean
  readonly archived?: ArchivedTarget | undefined
  /** Present if the message's key must be kept: see `appendKeyed`. */
  readonly keysMax?: number | undefined
} = {
  isBackEnd: false,
  blocksPeer: false,
  editWindowMs: 0
}
export const backEndFlag = 1
export const blocksPeerFlag = 2
export const overQuotaFlag = 4
export const toDeactivatedFlag = 64
export const lifetimeFlag = 128
/** The `connSeq` value that marks a message as sent by a back end. Gateways never use it. */
const backEndConnSeq = 0

interface AppendFields {
  readonly localMembers: number
  readonly targetSets: readonly string[]
  readonly slot: number
  readonly slotEpoch: number
  readonly payload: PayloadOf<'APPEND'>
  readonly permissions: typeof unrestricted
}

export const appendCodec: CheckedCodec<AppendFields> = {
  write: writeFields,
  read(reader, data) {
    const sent = readAppend(reader, data)
    // `readAppend` skips the message. Decode it only if one of its fields may exceed a limit.
    const isSmall =
      sent.uidEnd - sent.fromStart <= hardLimits.uidBytes &&
      sent.deviceEnd - sent.uidEnd <= hardLimits.deviceIdBytes &&
      sent.bodyEnd - sent.headerEnd <= hardLimits.bodyBytes
    if (!isSmall || headerBytesOf(sent) > 0) decoded(sent)
  }
}

/** The fields of `append`, after those of another command. */
export function appendCodecAfter<T>(codec: Codec<T>, extra: T): CheckedCodec<AppendFields> {
  return {
    write(writer, fields) {
      codec.write(writer, extra)
      writeFields(writer, fields)
    },
    read(reader, data) {
      codec.read(reader)
      appendCodec.read(reader, data)
    }
  }
}

function writeFields(writer: ByteWriter, fields: AppendFields): void {
  const { slot, slotEpoch, localMembers, targetSets, payload, permissions } = fields
  writer.u16(slot)
  writer.varint(slotEpoch)
  writer.varint(localMembers)
  writer.u8(targetSets.length)
  for (const targetSet of targetSets) writer.string(targetSet)
  writer.string(payload.session)
  writer.string(payload.uid)
  writer.string(payload.deviceId)
  writer.varint(payload.clientMsgId)
  writer.u8(payload.type)
  messageHeader.write(writer, payload.header)
  writer.bytes(payload.body)
  appendOrder.write(writer, payload.order)
  writer.u8(
    (permissions.isBackEnd ? backEndFlag : 0) |
      (permissions.isToDeactivated ? toDeactivatedFlag : 0) |
      (permissions.statesLifetime ? lifetimeFlag : 0) |
      (permissions.blocksPeer ? blocksPeerFlag : 0) |
      (permissions.isOverQuota ? overQuotaFlag : 0)
  )
  if (!isContent(payload)) writer.varint(permissions.editWindowMs)
}

/** An append command. Its message is not decoded. */
export interface Append extends SentFields {
  readonly slot: number
  readonly slotEpoch: number
  readonly localMembers: number
  readonly targetSets: readonly string[]
  readonly session: string
  readonly uidEnd: number
  readonly deviceEnd: number
  readonly clientMsgId: number
  readonly kind: number
  readonly order: AppendOrder | undefined
  readonly flags: number
  readonly editWindowMs: number
}

export function readAppend(reader: ByteReader, data: Buffer): Append {
  const slot = reader.u16()
  const slotEpoch = reader.varint()
  const localMembers = reader.varint()
  const targetSets = new Array<string>(reader.u8())
  for (let i = 0; i < targetSets.length; i++) targetSets[i] = reader.string(hardLimits.nameBytes)
  const session = reader.string(hardLimits.sessionBytes)
  const fromStart = reader.position
  reader.skipSized()
  const uidEnd = reader.position
  reader.skipSized()
  const deviceEnd = reader.position
  const clientMsgId = reader.varint()
  reader.skip(1)
  const typeEnd = reader.position
  const headerBytes = reader.varint()
  const headerEnd = reader.position + headerBytes
  // Skip the header's first field, the ordinal, because the home set assigns it.
  if (headerBytes > 0) reader.varint()
  const kindStart = reader.position
  const kind = kindStart === headerEnd ? messageKinds.content : data[kindStart]!
  reader.skip(headerEnd - kindStart)
  reader.skipSized()
  const bodyEnd = reader.position
  const order = appendOrder.read(reader)
  const flags = reader.u8()
  const editWindowMs = kind === messageKinds.content ? 0 : reader.varint()
  return {
    slot,
    slotEpoch,
    localMembers,
    targetSets,
    session,
    data,
    fromStart,
    uidEnd,
    deviceEnd,
    clientMsgId,
    typeEnd,
    kindStart,
    kind,
    headerEnd,
    bodyEnd,
    order,
    flags,
    editWindowMs
  }
}

/** Returns the sender's uid, which follows a one-byte length prefix. */
export function uidOf({ data, fromStart, uidEnd }: Append): string {
  return data.toString('utf8', fromStart + 1, uidEnd)
}

/**
 * Returns a message's two keys in `Dedup`. The first scopes its clientMsgId: the device, or the
 * whole user for an idempotency key. The second scopes its order: the device, or a back end's
 * stream.
 */
export function sendersOf({
  data,
  fromStart,
  uidEnd,
  deviceEnd,
  clientMsgId,
  order
}: Append): [string, string] {
  const device = data.toString('latin1', fromStart, deviceEnd)
  const sender = clientMsgId < firstKeyId ? device : `${device.slice(0, uidEnd - fromStart)}\0`
  // A back end writes for both members in a single ordered stream.
  return [sender, order?.connSeq === backEndConnSeq ? backEndSender(order.stream) : device]
}

/** The size of the header's fields after the ordinal. It is 0 for a plain message. */
export const headerBytesOf = ({ kindStart, headerEnd }: Append): number => headerEnd - kindStart

/** Decodes a message that has no msgid yet. The usual message is stored without this. */
export const decoded = (sent: Append, atMs = 0): Message =>
  messageIn(buildTimelineRow(0, atMs, 0, sent))
