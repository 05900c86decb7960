import { typeNumbers } from '@ringset/protocol/content'
import type { History, Message } from '@ringset/sdk/internal/client'
import * as content from '../check/message-content.ts'
import * as page from '../check/page-value.ts'

/** A type that no recorded message uses. */
const unknownType = 255

/** Adapts the checker's `contentOf` to SDK messages. */
export function contentOf({ type, body }: Pick<Message, 'type' | 'body'>): content.MessageContent {
  return content.contentOf(numberOf(type), body)
}

/** Returns the number that a body starts with; see the checker's `numberIn`. */
export function numberIn({ body }: Pick<Message, 'body'>): number {
  return content.numberIn(bufferOf(body))
}

/** The result of a `history` call, in the checker's format. */
export function pageValue(history: History) {
  const messages = history.messages.map(({ msgid, from, deviceId, atMs, type, body }) => {
    return { msgid, from, deviceId, atMs, type: numberOf(type), body: bufferOf(body) }
  })
  return page.pageValue({ ...history, messages })
}

function numberOf(type: Message['type']): number {
  return type === 'other' ? unknownType : typeNumbers[type]
}

function bufferOf({ buffer, byteOffset, byteLength }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength)
}
