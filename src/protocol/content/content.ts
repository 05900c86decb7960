import { platformBytes } from '@ringset/base/encoding'
import * as rules from '../arguments.ts'
import {
  headerLimits,
  type MessageHeader,
  messageKinds,
  plainHeader
} from '../packets/message-header.ts'
import { isGroup } from '../session.ts'
import { prices } from '../work/work.ts'
import { attachments, fileIdsOf } from './attachments.ts'
import { countValues, unpack } from './bounded-pack.ts'
import type { Content, MessageType } from './content-types.ts'
import { checkContent, messageTypes } from './message-check.ts'
import { type sentTypes, textOf, typeName, typeOf } from './message-types.ts'
import { pack } from './pack-values.ts'

/** Limits on structured content. */
export const contentLimits = {
  /**
   * @limit Messages: values in the custom fields of a message → `INVALID_ARGUMENT`; a received
   * message has the type `other`
   */
  fieldValues: 1_000,
  /**
   * @limit Messages: nesting depth of custom fields → `INVALID_ARGUMENT`; a received message has
   * the type `other`
   */
  fieldDepth: 8,
  /**
   * @limit Messages: size of a custom type (bytes) → `INVALID_ARGUMENT`; a received message has the
   * type `other`
   */
  customTypeBytes: 64
} as const

/**
 * The decoder's limits. They leave headroom for the other content fields, including those added by
 * later releases.
 */
export const packLimits = {
  depth: contentLimits.fieldDepth + 1,
  values: 2 * contentLimits.fieldValues + 1_000
}

/** A message's type and body in wire format. */
export interface Encoded {
  readonly type: number
  readonly body: Buffer
}

const anyText: rules.Rule<string> = (value, name) => {
  if (typeof value === 'string' && value.isWellFormed()) return value
  throw rules.invalid(name, 'a string of well-formed Unicode', value)
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) return false
  const prototype = Object.getPrototypeOf(value)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}

/** Checks custom fields, and converts their objects to maps. */
const customFields: rules.Rule<unknown> = (fields, path) => {
  const { fieldValues, fieldDepth } = contentLimits
  let count = 0
  const convert = (value: unknown, name: string, depth: number): unknown => {
    if (count++ > fieldValues) throw rules.invalid(path, `at most ${fieldValues} values`, fields)
    if (typeof value === 'string') return anyText(value, name)
    const isScalar = value === null || typeof value === 'boolean' || Number.isFinite(value)
    if (isScalar || value instanceof Uint8Array) return value
    if (depth > fieldDepth) throw rules.invalid(path, `at most ${fieldDepth} levels deep`, fields)
    if (Array.isArray(value)) {
      return Array.from(value, (item, i) => convert(item, `${name}[${i}]`, depth + 1))
    }
    if (!isRecord(value) || Object.hasOwn(value, '__proto__')) {
      throw rules.invalid(name, 'a JSON value or a Uint8Array', value)
    }
    return new Map(
      definedEntries(value).map(([key, item]) => {
        return [anyText(key, name), convert(item, `${name}.${key}`, depth + 1)]
      })
    )
  }
  if (!isRecord(fields)) throw rules.invalid(path, 'an object', fields)
  return convert(fields, path, 1)
}

const mentions = rules.list(rules.uid, 0, headerLimits.mentions)
const replyTo = rules.integer(1)
const customType = rules.text(contentLimits.customTypeBytes)
/** The timestamp is limited to the largest value that a `Date` can represent. */
const origin = { from: rules.uid, atMs: rules.integer(0, 8.64e15) }

const contentRules = {
  text: anyText,
  mentions: rules.optional(mentions),
  replyTo: rules.optional(replyTo),
  forwarded: rules.optional(rules.fields(origin)),
  customType: rules.optional(customType),
  fields: rules.optional(customFields),
  files: rules.optional(attachments),
  thread: rules.optional(replyTo),
  broadcast: rules.optional(rules.flag),
  mentionsAll: rules.optional(rules.flag),
  preview: rules.optional(rules.fields({ url: anyText, title: anyText, description: anyText }))
}
const contentFields = rules.fields(contentRules)

function definedEntries(record: object): [string, unknown][] {
  return Object.entries(record).filter(([, value]) => value !== undefined)
}

/**
 * Encodes a `Body`. Content that contains only text is encoded as plain text, which all clients
 * support. Throws INVALID_ARGUMENT, BAD_UID, BODY_TOO_LARGE, and BAD_PACKET for a text that is not
 * UTF-8.
 */
export function encodeBody(given: unknown, name: string, as?: (typeof sentTypes)[number]): Encoded {
  if (!isRecord(given)) {
    const encoded = { type: typeOf(as, given), body: rules.body(given, name) }
    checkContent(encoded.type, encoded.body)
    return encoded
  }
  if (as !== undefined) throw rules.invalid('type', 'omitted for structured content', as)
  const checked = contentFields(given, name)
  const uids = checked.mentions?.length ? [...new Set(checked.mentions)] : undefined
  const files = checked.files?.length ? checked.files : undefined
  // Clients that do not support threads show a thread reply as a reply to the root.
  const replyTo = checked.replyTo ?? checked.thread
  const parts = definedEntries({ ...checked, mentions: uids, replyTo, files })
  if (parts.length === 1) return encodeBody(checked.text, name)
  return { type: messageTypes.structured, body: rules.body(pack(new Map(parts)), name) }
}

/** A decoded message body. A malformed structured body has the type `other`. */
export interface Decoded {
  readonly type: MessageType
  readonly content: Content
}

export function decodeBody({ type, body }: Encoded): Decoded {
  if (type !== messageTypes.structured) {
    return { type: typeName(type), content: { text: textOf(body) } }
  }
  const content = decodeContent(body)
  return { type: content ? 'structured' : 'other', content: content ?? { text: '' } }
}

/**
 * Decodes the body of a stored message or edit for its readers. Edited words are the editor's, so
 * they have no `forwarded`, whatever the body says.
 */
export function decodeShown(
  message: Encoded & { readonly header?: MessageHeader | undefined }
): Decoded {
  const decoded = decodeBody(message)
  const { header } = message
  const isEdited =
    header?.kind === messageKinds.edit
      ? header.previewOf?.editedAtMs !== 0
      : header?.status?.editedAtMs
  if (isEdited) delete (decoded.content as { forwarded?: unknown }).forwarded
  return decoded
}

/** The extra cost of `decodeBody` compared with plain text, in bytes: see `prices`. */
export function workOfDecoding({ type, body }: Encoded): number {
  return type === messageTypes.structured ? prices.value * countValues(body, packLimits) : 0
}

/** The text of a message for readers other than the SDK; undefined if it has none. */
export function readableText({ type, body }: Encoded): string | undefined {
  if (type === messageTypes.structured) return decodeContent(body)?.text
  const isText = type === messageTypes.text || type === messageTypes.url
  return isText ? platformBytes.decode(body) : undefined
}

/** Decodes structured content. Ignores unknown fields, which a later release may have added. */
function decodeContent(body: Uint8Array): Content | undefined {
  try {
    const parts = unpack(platformBytes.view(body), packLimits) as Content
    const { forwarded, preview } = parts
    const content = {
      ...Object.fromEntries(
        Object.entries(parts).filter(([name]) => Object.hasOwn(contentRules, name))
      ),
      forwarded: forwarded && { from: forwarded.from, atMs: forwarded.atMs },
      preview: preview && {
        url: preview.url,
        title: preview.title,
        description: preview.description
      }
    }
    const { files } = contentFields(content, 'content')
    return Object.fromEntries(definedEntries({ ...content, files })) as unknown as Content
  } catch {
    return undefined
  }
}

/** Strips the reply and thread references if either points to this msgid or a later one. */
export function withoutReferencesFrom({ type, body }: Encoded, msgid: number): Buffer {
  if (type !== messageTypes.structured) return body
  try {
    const { replyTo = 0, thread = 0, broadcast: _, ...rest } = unpack(body, packLimits) as Content
    if (replyTo < msgid && thread < msgid) return body
    return rules.body(pack(new Map(Object.entries(rest))), 'body')
  } catch {
    // The body is malformed, or re-encoding it would exceed the size limit.
    return body
  }
}

/** Copies what routers need into the header: attachments, thread and, in groups, mentions. */
export function contentHeader(session: string, encoded: Encoded): MessageHeader | undefined {
  if (encoded.type !== messageTypes.structured) return undefined
  const {
    mentions,
    files,
    thread: root,
    broadcast = false,
    mentionsAll
  } = decodeBody(encoded).content
  const thread = root && { root, broadcast, author: '' }
  // In a direct conversation, a broadcast is a main-timeline reply to the root.
  const parts = definedEntries(
    isGroup(session)
      ? { mentions, thread, mentionsAll }
      : { thread: broadcast ? undefined : thread }
  )
  const header = parts.length > 0 ? { ...plainHeader, ...Object.fromEntries(parts) } : undefined
  return files?.length ? { ...(header ?? plainHeader), files: fileIdsOf(files) } : header
}
