import { platformBytes } from '#base/platform-bytes.ts'
import type { Message } from './packets/layouts.ts'
import { isSummary, messageKinds, plainHeader } from './packets/message-header.ts'

/**
 * After the loss of a set, its slots are recovered from one replica (docs/internals/slot-moves.md).
 * It is then unknown which further messages of a session were acknowledged, as it is after the
 * restore of a backup. So the session continues in a new *era*: at a later multiple of this number,
 * with a message that says where the old era ended. Within an era msgids have no gap. No session
 * can reach this number of messages.
 */
export const eraMessages = 2 ** 32

/**
 * `type` of the first message of a new era, and of the replacement for a lost message. Its `from`
 * is empty, which is never a valid uid.
 */
export const breakType = 3

/** The first msgid of the era after the one of `msgid`. */
export function nextEra(msgid: number): number {
  return (Math.floor(msgid / eraMessages) + 1) * eraMessages
}

/**
 * The first message of an era.
 * @param era how often the session's slot was recovered.
 * @param after newest earlier message that was found. Later ones may have been acknowledged and
 * read.
 */
export function breakMessage(era: number, after: number, atMs: number): Message {
  return breakAt(Math.max(era * eraMessages, nextEra(after)), after, atMs)
}

/**
 * The message after `cursor` if damage may have destroyed some: a break replaces each missing one,
 * so that readers of the session can continue.
 * @param found the first remaining message.
 * @param latest newest message that existed.
 */
export function nextOrBreak(
  found: Message | undefined,
  cursor: number,
  latest: number,
  atMs: number
): Message {
  if (found !== undefined && isNext(found, cursor)) return found
  const last = found === undefined ? latest : lastBefore(found)
  // If the next break is missing too, it is unknown where the era ended.
  const eraStart = last - (last % eraMessages)
  return breakAt(Math.max(cursor + 1, eraStart), cursor, atMs)
}

/** Builds a break that covers msgids in (`after`, its own msgid]. */
export function breakAt(msgid: number, after: number, atMs: number): Message {
  return {
    msgid,
    from: '',
    deviceId: '',
    clientMsgId: 0,
    type: breakType,
    atMs,
    body: platformBytes.encode(`${after}`)
  }
}

export function isBreak({ from, type }: Message): boolean {
  return type === breakType && from === ''
}

/** Whether a break stands for lost messages within an era. A refill may restore them. */
export function isGap(message: Message): boolean {
  return isBreak(message) && message.msgid % eraMessages !== 0
}

/**
 * A placeholder for messages that were meant for a device, but had left the routers before it could
 * get them. The device creates it for its own listener; it is never stored or sent.
 */
export function missedRange(firstMsgid: number, lastMsgid: number): Message {
  const header = { ...plainHeader, kind: messageKinds.hidden }
  return { ...breakAt(lastMsgid, firstMsgid - 1, 0), header }
}

export function isMissedRange(message: Message): boolean {
  return message.header?.kind === messageKinds.hidden && isBreak(message)
}

/** The number of content messages up to this one; undefined for a break, which has no ordinal. */
export function ordinalOf(message: Message): number | undefined {
  return isBreak(message) ? undefined : message.msgid - (message.header?.ordinalOffset ?? 0)
}

/** The last msgid before a break. */
export function lastBefore({ body }: Message): number {
  return Number(platformBytes.decode(body))
}

/** Whether no message is missing between `cursor` and `message`. */
export function isNext(message: Message, cursor: number): boolean {
  if (message.msgid === cursor + 1) return true
  if (message.msgid <= cursor) return false
  if (isSummary(message)) return cursor >= message.clientMsgId
  return isBreak(message) && cursor >= lastBefore(message)
}

/** The size of a gap. If it includes a break, the size of the part before that is unknown. */
export function messagesIn({ from, to }: { readonly from: number; readonly to: number }): number {
  return Math.min(to - from, to % eraMessages) + 1
}

/**
 * Whether two messages with the same msgid come from different histories. A recall or a timer
 * erases the body of a message, but keeps its time.
 */
export function differ(a: Message, b: Message): boolean {
  if (isGap(a) || isGap(b)) return false
  const haveBodies = a.body.length > 0 && b.body.length > 0
  const isSame = (): boolean =>
    a.body.length === b.body.length && a.body.every((byte, i) => byte === b.body[i])
  return a.atMs !== b.atMs || (haveBodies && !isSame())
}
