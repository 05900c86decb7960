import { RingsetError } from '@ringset/base'
import {
  ByteReader,
  bool,
  type Field,
  id48,
  list,
  optional,
  record,
  struct,
  text,
  u8,
  uint
} from '@ringset/base/encoding'
import { fileLimits } from '../files.ts'
import {
  type MessageStatus,
  messageStatus,
  type ReplySummary,
  replySummary,
  type ThreadLink,
  threadLink
} from './conversation-layouts.ts'

/**
 * What a message does. Readers treat other numbers as kinds of a newer release.
 * - `membership`: a change of a group; its body is a `groupEvent`.
 * - `hidden`: a placeholder for a message that this reader must not see, so that msgids have no
 *   gap.
 * - `roster`: restates a part of a group after a break. Only routers read it.
 * - `expiry`: older messages have left the routers; its body is an `expiry`.
 * - `retention`: its sender has set the `retentionPolicy` in its body for the conversation.
 * - `disappearance`: the disappearing-message timer has expired for some messages; its body is a
 *   `disappearance`.
 * - `summary`: stands for several messages of a large group; its body is a `summary`. Never stored.
 */
export const messageKinds = {
  content: 0,
  membership: 1,
  edit: 2,
  recall: 3,
  reaction: 4,
  hidden: 5,
  roster: 6,
  unreaction: 7,
  pin: 8,
  unpin: 9,
  expiry: 10,
  retention: 11,
  disappearance: 13,
  summary: 14
} as const

/** Limits on the format: the bytes of a header, and the lengths of its lists. */
export const headerLimits = {
  headerBytes: 16_384,
  /** @limit Messages: users that one message mentions → `BAD_PACKET` */
  mentions: 100,
  edits: 255
} as const

/** The part of a message that servers read. The body stays opaque. */
export interface MessageHeader {
  /**
   * The msgid minus the ordinal, which is the number of content messages up to this one. Set by the
   * home set; 0 in a request.
   */
  readonly ordinalOffset: number
  /** See `messageKinds`. */
  readonly kind: number
  /** The msgid of the message that this one refers to; 0 for none. */
  readonly target: number
  /** The uids of mentioned users. */
  readonly mentions: readonly string[]
  /**
   * True if the other member had blocked the sender, and so gets a placeholder instead. Only
   * routers see this field.
   */
  readonly withheld?: boolean | undefined
  /**
   * Added by routers to a content message that has amendments. In a reaction sent to a passive
   * device, `reactions` holds the target message's counts.
   */
  readonly status?: MessageStatus | undefined
  /**
   * Marks a system notice, which only back ends can send, edit and recall. On a recall, it also
   * allows erasing a message that has no sender or belongs to a dissolved group.
   */
  readonly notice?: boolean | undefined
  /** True if a hook changed the body that the user sent. */
  readonly rewritten?: boolean | undefined
  /** The ids of a content message's files and thumbnails. */
  readonly files?: readonly string[] | undefined
  /**
   * Added by routers to an amendment of a message that exists only in the archive. A recall lists
   * the msgids of the edits that it erases on the routers.
   */
  readonly late?: readonly number[] | undefined
  /** Set on a thread reply. Routers also add it to the recall of a reply. */
  readonly thread?: ThreadLink | undefined
  /** Added by routers to the root of a thread. */
  readonly replies?: ReplySummary | undefined
  /** Whether the message mentions all group members. */
  readonly mentionsAll?: boolean | undefined
  /** Set by routers to make copies add the message to their mention lists. */
  readonly indexed?: boolean | undefined
  /** When the message was imported. Its `atMs` is the original send time. */
  readonly importedAtMs?: number | undefined
  /**
   * Set on an edit that only adds a link preview: the version of the target that it extends. The
   * edit has no effect if the target was edited after the msgid `asOf`. The target keeps this
   * `editedAtMs`. Users cannot send it.
   */
  readonly previewOf?: Pick<MessageStatus, 'asOf' | 'editedAtMs'> | undefined
  /**
   * Set on a message that a webhook posts to a group: the member who is responsible for it. That
   * member needs permission to write, and the message counts toward that member's storage.
   */
  readonly onBehalfOf?: string | undefined
  /** Marks a notice that completes an earlier one, such as the end of a call. */
  readonly uncounted?: boolean | undefined
  /**
   * True if the message was composed some time before it was sent. It then does not imply that its
   * sender has read the earlier messages.
   */
  readonly deferred?: boolean | undefined
  /** The home set stores the message only if it can consume this permit (ADR 380). */
  readonly permit?: number | undefined
  /** Marks a notice in a user's own notes that counts as unread for that user. */
  readonly reminder?: boolean | undefined
  /**
   * Set by the home set for disappearing messages, which expire this long after `atMs`. Devices use
   * it to delete their copies while offline.
   */
  readonly lifetimeMs?: number | undefined
  /** Encoded fields from a newer release, preserved when the message is re-encoded. */
  readonly unknownFields?: Buffer
}

/** Default values for omitted header fields. */
export const plainHeader: MessageHeader = { ordinalOffset: 0, kind: 0, target: 0, mentions: [] }

/**
 * Who may set a field in a request. Each may also set the fields of those before it.
 * - `user`: any client.
 * - `service`: a service of the cluster that acts for a user. With these fields, a device could
 *   change a text without marking it as edited, or use the quota of another user.
 * - `backEnd`: a trusted sender that reaches the routers directly.
 * - `router`: nobody. Only the stored message has the field.
 */
export const headerSetters = ['user', 'service', 'backEnd', 'router'] as const
export type HeaderSetter = (typeof headerSetters)[number]

type RareName = Exclude<
  keyof MessageHeader,
  'ordinalOffset' | 'kind' | 'target' | 'mentions' | 'unknownFields'
>

interface HeaderRule {
  readonly codec: Field<unknown>
  readonly setBy: HeaderSetter
  /** The kind of message that may have it in a request. */
  readonly on: 'content' | 'edit' | 'any'
  /** False if a retry may differ in it, or if the home set changes it. */
  readonly isCompared: boolean
}

/**
 * The fields after the first four, in the order of their encoding: append new ones. A decoded
 * header omits those that have default values.
 */
export const headerRules: { readonly [Name in RareName]-?: HeaderRule } = {
  withheld: { codec: bool(), setBy: 'router', on: 'any', isCompared: false },
  status: { codec: optional(messageStatus), setBy: 'router', on: 'any', isCompared: true },
  notice: { codec: bool(), setBy: 'backEnd', on: 'content', isCompared: true },
  rewritten: { codec: bool(), setBy: 'backEnd', on: 'any', isCompared: true },
  files: {
    codec: list(text(fileLimits.idBytes), 2 * fileLimits.filesPerMessage),
    setBy: 'user',
    on: 'content',
    isCompared: true
  },
  late: {
    codec: optional(list(uint(), headerLimits.edits)),
    setBy: 'router',
    on: 'any',
    isCompared: false
  },
  thread: { codec: optional(threadLink), setBy: 'user', on: 'content', isCompared: false },
  replies: { codec: optional(replySummary), setBy: 'router', on: 'any', isCompared: true },
  mentionsAll: { codec: bool(), setBy: 'user', on: 'content', isCompared: true },
  indexed: { codec: bool(), setBy: 'router', on: 'any', isCompared: false },
  importedAtMs: { codec: optional(uint()), setBy: 'router', on: 'any', isCompared: true },
  previewOf: {
    codec: optional(record({ asOf: uint(), editedAtMs: uint() })),
    setBy: 'service',
    on: 'edit',
    isCompared: true
  },
  onBehalfOf: { codec: optional(text(64)), setBy: 'service', on: 'any', isCompared: true },
  uncounted: { codec: bool(), setBy: 'backEnd', on: 'content', isCompared: true },
  deferred: { codec: bool(), setBy: 'user', on: 'content', isCompared: false },
  permit: { codec: optional(id48()), setBy: 'service', on: 'content', isCompared: true },
  reminder: { codec: bool(), setBy: 'backEnd', on: 'content', isCompared: true },
  lifetimeMs: { codec: optional(uint()), setBy: 'router', on: 'any', isCompared: false }
}
const rareNames = Object.keys(headerRules) as RareName[]
const rareFields = Object.fromEntries(
  rareNames.map(name => [name, headerRules[name].codec])
) as Record<RareName, Field<unknown>>
const uncompared = rareNames.filter(name => !headerRules[name].isCompared)

const isSet = (name: string, value: unknown): boolean =>
  Boolean(name === 'files' ? (value as string[] | undefined)?.length : value)

/** The names of the fields after the first four that a header has. */
export const fieldsIn = (header: MessageHeader): RareName[] =>
  rareNames.filter(name => isSet(name, header[name]))

/** A retry's header, with the values of the first attempt wherever the two may differ. */
export function asFirstAttempt(retry: MessageHeader, first: MessageHeader): MessageHeader {
  return { ...retry, ...Object.fromEntries(uncompared.map(name => [name, first[name]])) }
}

/**
 * Encodes a header as a length followed by its fields. Trailing fields with default values are
 * omitted, so a plain message encodes to a single zero byte, and its decoded header is undefined.
 */
export function headerField(uidBytes: number): Field<MessageHeader | undefined> {
  const mentions = list(text(uidBytes), headerLimits.mentions)
  const numbers = { ordinalOffset: uint(), kind: u8(), target: uint() }
  return {
    ...struct({ ...numbers, mentions, ...rareFields }),
    minBytes: 1,
    type: 'messageHeader',
    write(writer, header) {
      if (header === undefined) {
        writer.u8(0)
        return
      }
      const count = fieldCountOf(header)
      const start = writer.beginSized()
      if (count > 0) writer.varint(header.ordinalOffset)
      if (count > 1) writer.u8(header.kind)
      if (count > 2) writer.varint(header.target)
      if (count > 3) mentions.write(writer, [...header.mentions])
      for (let i = 4; i < count; i++) {
        const name = rareNames[i - 4]!
        rareFields[name].write(
          writer,
          (header[name] ?? (name === 'files' ? [] : undefined)) as never
        )
      }
      if (header.unknownFields !== undefined) writer.raw(header.unknownFields)
      writer.endSized(start)
    },
    read(outer) {
      const bytes = outer.varint()
      if (bytes === 0) return undefined
      if (bytes > headerLimits.headerBytes) {
        throw new RingsetError('BAD_PACKET', 'a message header exceeds its size limit', { bytes })
      }
      const reader = new ByteReader(outer.raw(bytes))
      const header: MessageHeader = {
        ordinalOffset: reader.varint(),
        kind: reader.remaining > 0 ? reader.u8() : 0,
        target: reader.remaining > 0 ? reader.varint() : 0,
        mentions: reader.remaining > 0 ? mentions.read(reader) : plainHeader.mentions
      }
      for (const name of rareNames) {
        if (reader.remaining === 0) break
        const value = rareFields[name].read(reader)
        if (isSet(name, value)) (header as Record<typeof name, unknown>)[name] = value
      }
      if (reader.remaining === 0) return header
      return { ...header, unknownFields: reader.raw(reader.remaining) }
    }
  }
}

/** The number of known fields that must be written. */
function fieldCountOf(header: MessageHeader): number {
  if (header.unknownFields !== undefined) return 4 + rareNames.length
  const last = rareNames.findLastIndex(name => isSet(name, header[name]))
  if (last >= 0) return 5 + last
  if (header.mentions.length > 0) return 4
  if (header.target !== 0) return 3
  if (header.kind !== messageKinds.content) return 2
  return header.ordinalOffset === 0 ? 0 : 1
}

/** Whether applications show the message. Breaks have this kind too. */
export function isContent({ header }: { readonly header?: MessageHeader | undefined }): boolean {
  return header === undefined || header.kind === messageKinds.content
}

export function isSummary({ header }: { readonly header?: MessageHeader | undefined }): boolean {
  return header?.kind === messageKinds.summary
}

/** Whether a content message appears only in its thread. */
export function isThreadOnly({ header }: { readonly header?: MessageHeader | undefined }): boolean {
  return header?.kind === messageKinds.content && header.thread?.broadcast === false
}

/** Whether a content message is excluded from the main timeline's unread count. */
export function isUncounted(message: { readonly header?: MessageHeader | undefined }): boolean {
  return message.header?.uncounted === true || isThreadOnly(message)
}

const amendmentKinds: ReadonlySet<number> = new Set([
  messageKinds.edit,
  messageKinds.recall,
  messageKinds.reaction,
  messageKinds.unreaction,
  messageKinds.pin,
  messageKinds.unpin
])

/** Whether messages of this kind change the content message `target`. */
export function isAmendment(kind: number): boolean {
  return amendmentKinds.has(kind)
}

/** The `editedAtMs` of a message after this edit. */
export function editTimeOf(edit: {
  readonly header?: MessageHeader | undefined
  readonly atMs: number
}): number {
  return edit.header?.previewOf?.editedAtMs ?? edit.atMs
}

/** Whether a message is a recall generated by erasing its sender, rather than sent by a device. */
export function isErasure(message: {
  readonly header?: MessageHeader | undefined
  readonly deviceId: string
  readonly clientMsgId: number
}): boolean {
  const { header, deviceId, clientMsgId } = message
  return header?.kind === messageKinds.recall && deviceId === '' && clientMsgId === 0
}

/** Upper bounds of the encoded sizes of a uid, and of a reaction without its users. */
const uidBytesMax = 65
const reactionBytesMax = 72
const msgidBytesMax = 8

/** The size of the body, plus an upper bound for the lists in the header. */
export function messageBytes({
  header,
  body
}: {
  readonly header?: MessageHeader | undefined
  readonly body: Buffer
}): number {
  if (header === undefined) return body.length
  let bytes = body.length + uidBytesMax * header.mentions.length
  bytes += (fileLimits.idBytes + 1) * (header.files?.length ?? 0)
  bytes += msgidBytesMax * (header.late?.length ?? 0)
  bytes += uidBytesMax * (header.replies?.uids.length ?? 0)
  for (const { uids } of header.status?.reactions ?? []) {
    bytes += reactionBytesMax + uidBytesMax * uids.length
  }
  return bytes
}
