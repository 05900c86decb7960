import { RingsetError } from '@ringset/base'
import { platformBytes } from '@ringset/base/encoding'
import { isFileId } from '../files.ts'
import { conversationLimits } from '../packets/conversation-layouts.ts'
import type { Message } from '../packets/layouts.ts'
import {
  fieldsIn,
  type HeaderSetter,
  headerRules,
  headerSetters,
  isAmendment,
  type MessageHeader,
  messageKinds
} from '../packets/message-header.ts'
import { checkUid } from '../session.ts'

/**
 * The types that users may send. Type 3 is reserved for breaks. For structured messages, see
 * docs/reference/rules.md.
 */
export const messageTypes = { text: 0, bytes: 1, url: 2, structured: 4 } as const

/**
 * Throws BAD_PACKET for a type that users may not send, and for a text or URL that is not UTF-8. A
 * receiver with a strict decoder would fail on such a message and never get past it.
 */
export function checkContent(type: number, body: Buffer): void {
  if (type === messageTypes.bytes || type === messageTypes.structured) return
  if (type > messageTypes.url) {
    throw new RingsetError('BAD_PACKET', 'this message type is reserved', { type })
  }
  if (!platformBytes.isUtf8(body)) {
    throw new RingsetError('BAD_PACKET', 'a text or URL body must be valid UTF-8', { type })
  }
}

/** Applies the declared rules of each field: who may set it, and on which kind of message. */
function checkFields(header: MessageHeader, sender: HeaderSetter): void {
  const { kind } = header
  for (const name of fieldsIn(header)) {
    const { setBy, on } = headerRules[name]
    if (headerSetters.indexOf(setBy) > headerSetters.indexOf(sender)) {
      throw new RingsetError(setBy === 'service' ? 'FORBIDDEN' : 'UNSUPPORTED_MESSAGE')
    }
    if (on !== 'any' && kind !== messageKinds[on]) {
      throw new RingsetError('BAD_PACKET', `only a message of the kind ${on} can have ${name}`)
    }
  }
}

/**
 * Checks a message in a request. Throws UNSUPPORTED_MESSAGE or FORBIDDEN for a kind or a field that
 * this sender cannot create, BAD_UID for an invalid mention, and BAD_PACKET for content that does
 * not fit its kind.
 */
export function checkMessage(
  message: Pick<Message, 'type' | 'header' | 'body'>,
  sender: Exclude<HeaderSetter, 'router'>
): void {
  const { type, header, body } = message
  checkContent(type, body)
  if (header === undefined) return
  const { kind, target, mentions } = header
  const isKnown = kind === messageKinds.content || isAmendment(kind)
  if (!isKnown || header.thread?.author || header.unknownFields !== undefined) {
    throw new RingsetError('UNSUPPORTED_MESSAGE', undefined, { kind })
  }
  checkFields(header, sender)
  if (isAmendment(kind) !== target > 0) {
    throw new RingsetError(
      'BAD_PACKET',
      'an amendment must have a target, and a content message must not'
    )
  }
  if (header.uncounted && (!header.notice || header.thread))
    throw new RingsetError(
      'BAD_PACKET',
      'only a notice in the main timeline can be excluded from unread counts'
    )
  if (header.reminder && (!header.notice || header.thread || header.uncounted))
    throw new RingsetError('BAD_PACKET', 'a reminder must be a notice that counts as unread')
  if (header.files?.every(isFileId) === false)
    throw new RingsetError('BAD_PACKET', 'each file id must be 32 hex digits')
  if (header.onBehalfOf !== undefined) checkUid(header.onBehalfOf)
  for (const uid of mentions) checkUid(uid)
  if (kind === messageKinds.content || kind === messageKinds.edit) return
  const isText = type === messageTypes.text && mentions.length === 0
  if (kind === messageKinds.reaction || kind === messageKinds.unreaction) {
    if (isText && body.length > 0 && body.length <= conversationLimits.emojiBytes) return
    throw new RingsetError('BAD_PACKET', 'a reaction must be a string of 1 to 64 bytes')
  }
  if (!isText || body.length > 0)
    throw new RingsetError('BAD_PACKET', 'a recall or pin must have an empty text body')
}
