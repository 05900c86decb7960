import { createHash } from 'node:crypto'
import { isGroup, parseSession } from '@ringset/protocol'
import { decodeBody, messageTypes } from '@ringset/protocol/content'
import {
  callLimits,
  type Notification,
  notificationLimits,
  type PushPayload
} from '@ringset/protocol/features'

/** How long a push service keeps a notification for an unreachable device. */
const ttlMs = 86_400_000

/** Created on demand, because creating the first segmenter takes many milliseconds. */
let graphemes: Intl.Segmenter | undefined
const headingBytes = 256
const ellipsis = '…'

/**
 * The payload sent to a device. Its JSON is at most `limitBytes`: text is truncated at a character
 * boundary, and any other body is omitted.
 */
export function payloadOf(
  notification: Notification,
  limitBytes: number,
  fromName?: string
): PushPayload {
  const { uid, session, msgid, atMs, from, title, unread, isMention, content } = notification
  const place = {
    uid,
    session,
    msgid,
    atMs,
    unread,
    call: notification.call,
    title: title || undefined
  }
  if (notification.isWithdrawn) return { type: 'withdrawn', ...place }
  const sender = { from, fromName: fromName === from ? undefined : fromName }
  const bare = {
    type: 'message',
    ...place,
    ...sender,
    mentioned: isMention,
    thread: notification.thread
  } as const
  if (content === undefined) return bare
  if (content.type === messageTypes.text || content.type === messageTypes.url) {
    const roomBytes = limitBytes - jsonBytes({ ...bare, text: '' })
    return { ...bare, text: cutText(content.body.toString(), roomBytes) }
  }
  const whole = { ...bare, bodyType: content.type, body: content.body.toString('base64') }
  return jsonBytes(whole) <= limitBytes ? whole : bare
}

/** The key shared by notifications that replace each other. APNs allows 64 bytes. */
export function collapseKeyOf({ uid, session }: PushPayload): string {
  return createHash('sha256').update(`${uid} ${session}`).digest('base64url').slice(0, 22)
}

/** How long a push service may keep a notification. A call must not ring after it has timed out. */
export function lifetimeMsOf({ call, atMs }: PushPayload, wallMs: number): number {
  return call === 'ringing'
    ? Math.max(Math.min(ttlMs, atMs + callLimits.ringMs - wallMs), 0)
    : ttlMs
}

const defaultTexts = {
  ringing: 'Incoming call',
  over: 'Call handled on another device',
  message: 'New message',
  withdrawn: 'Message deleted',
  test: 'Test notification'
}

/**
 * A message for a push service whose notifications the phone's OS displays. Its JSON fits the limit
 * of APNs and FCM.
 * @param wrap builds the message from the alert texts and the rest of the payload.
 */
export function fittedAlert<T>(
  { text, bodyType, body, title, fromName, ...facts }: PushPayload,
  wrap: (alert: { title: string; body: string }, facts: PushPayload) => T
): T {
  const content =
    bodyType === messageTypes.structured
      ? decodeBody({ type: bodyType, body: Buffer.from(body!, 'base64') }).content
      : undefined
  const shown =
    (facts.call && defaultTexts[facts.call]) ||
    text ||
    content?.text ||
    content?.files?.[0]?.name ||
    defaultTexts[facts.type]
  const group = title ?? (isGroup(facts.session) ? parseSession(facts.session).routingKey : '')
  const heading = cutText([fromName ?? facts.from, group].filter(Boolean).join(' · '), headingBytes)
  const bytesWith = (body: string): number => jsonBytes(wrap({ title: heading, body }, facts))
  const copies = bytesWith('.') - bytesWith('')
  const roomBytes = (notificationLimits.payloadBytes - bytesWith('')) / copies
  return wrap({ title: heading, body: cutText(shown, roomBytes) }, facts)
}

const jsonBytes = (value: unknown): number => Buffer.byteLength(JSON.stringify(value))
/** The JSON-encoded size, excluding the quotes. */
const textBytes = (text: string): number => jsonBytes(text) - 2

function cutText(text: string, roomBytes: number): string {
  if (textBytes(text) <= roomBytes) return text
  let end = 0
  let leftBytes = roomBytes - textBytes(ellipsis)
  for (const character of text) {
    leftBytes -= textBytes(character)
    if (leftBytes < 0) break
    end += character.length
  }
  graphemes ??= new Intl.Segmenter()
  // Cut at a grapheme boundary, because emoji and accented letters can span several code points.
  return text.slice(0, graphemes.segment(text).containing(end)!.index) + ellipsis
}
