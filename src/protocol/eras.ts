import { platformBytes } from '@ringset/base/encoding'
import type { Message } from './packets/layouts.ts'
import { isSummary, messageKinds, plainHeader } from './packets/message-header.ts'

/**
 * After the loss of a set, its slots are recovered from one replica (docs/internals/slot-moves.md).
 * As after restoring a backup, it is then unknown which later messages were acknowledged. So the
 * session continues in a new *era*: at a later multiple of this number, with a message that says
 * where the old era ended. Within an era msgids have no gap. An era is large enough that no session
 * can exhaust it.
 */
export const eraMessages = 2 ** 32

/**
 * `type` of the first message of a new era, and of the replacement for a lost message. Its `from`
 * is empty, which is never a valid uid.
 */
export const breakType = 3

/** Returns the first msgid of the era that follows `msgid`'s era. */
export function nextEra(msgid: number): number {
  return (Math.floor(msgid / eraMessages) + 1) * eraMessages
}

/**
 * Builds the break message that starts an era.
 * @param era how many times the session's slot has been recovered.
 * @param after the msgid of the newest surviving message. Later messages may have been acknowledged
 *   and read before they were lost.
 */
export function breakMessage(era: number, after: number, atMs: number): Message {
  return breakAt(Math.max(era * eraMessages, nextEra(after)), after, atMs)
}

/**
 * Returns the message after `cursor`, or a break if that message was lost, so that readers can
 * continue past damage.
 * @param found the first surviving message after `cursor`.
 * @param latest the msgid of the newest message that ever existed.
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
 * A placeholder for messages that were meant for a device, but were removed from the routers before
 * it could fetch them. The device creates it for its own listener; it is never stored or sent.
 */
export function missedRange(firstMsgid: number, lastMsgid: number): Message {
  const header = { ...plainHeader, kind: messageKinds.hidden }
  return { ...breakAt(lastMsgid, firstMsgid - 1, 0), header }
}

export function isMissedRange(message: Message): boolean {
  return message.header?.kind === messageKinds.hidden && isBreak(message)
}

/**
 * The number of content messages up to and including `message`; undefined for a break, which has no
 * ordinal.
 */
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

/** Counts the messages in a gap. Any part before a break is left out, as its size is unknown. */
export function messagesIn({ from, to }: { readonly from: number; readonly to: number }): number {
  return Math.min(to - from, to % eraMessages) + 1
}

/**
 * Whether two messages with the same msgid come from different histories. A recall or a timer
 * erases a message's body but keeps its timestamp.
 */
export function differ(a: Message, b: Message): boolean {
  if (isGap(a) || isGap(b)) return false
  const haveBodies = a.body.length > 0 && b.body.length > 0
  const isSame = (): boolean =>
    a.body.length === b.body.length && a.body.every((byte, i) => byte === b.body[i])
  return a.atMs !== b.atMs || (haveBodies && !isSame())
}
