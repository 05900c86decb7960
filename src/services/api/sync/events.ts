import type * as api from '@ringset/net/proto/api'
import type { Plain } from '@ringset/net/rpc'
import { isBreak, lastBefore, parseSession, peerOf } from '@ringset/protocol'
import { omitsContent } from '@ringset/protocol/content'
import {
  disappearanceIn,
  expiryIn,
  hasDisappeared,
  isContent,
  type Message
} from '@ringset/protocol/packets'
import { amendmentKind, groupEventOf } from '@ringset/sdk/internal/client'
import { shownMessage } from '../answers/shown-message.ts'

export type SyncEvent = Plain<api.Event>

/** An event that is not a conversation message. */
export function eventAt(atMs: number, type: string, fields: Partial<SyncEvent> = {}): SyncEvent {
  return { type, session: '', msgid: 0, from: '', atMs: Math.floor(atMs), uids: [], ...fields }
}

/** The event fields that identify a conversation. */
export function placeOf(
  uid: string,
  session: string
): Pick<SyncEvent, 'session' | 'peer' | 'group'> {
  const parts = parseSession(session)
  if (parts.type === 'group') return { session, group: parts.routingKey }
  return { session, peer: peerOf(parts, uid) }
}

/**
 * The event that an HTTP client gets for a message; undefined for a message that only routers use.
 */
export function eventOf(uid: string, session: string, message: Message): SyncEvent | undefined {
  const details = detailsOf(session, message)
  if (details === undefined) return undefined
  const { msgid, from, atMs } = message
  return { ...placeOf(uid, session), msgid, from, atMs: Math.floor(atMs), uids: [], ...details }
}

function detailsOf(
  session: string,
  message: Message
): (Partial<SyncEvent> & { type: string }) | undefined {
  const shown = () => shownMessage(session, message)
  if (isBreak(message)) {
    return { type: 'gap', firstMsgid: lastBefore(message) + 1, lastMsgid: message.msgid }
  }
  if (omitsContent(message)) {
    return { type: 'skip', firstMsgid: message.clientMsgId + 1, lastMsgid: message.msgid }
  }
  // A message that has disappeared needs no event, because a later `delete` covers it.
  if (hasDisappeared(message)) return undefined
  if (isContent(message)) return { type: 'message', message: shown() }
  const type = amendmentKind(message)
  if (type !== undefined) {
    const { target } = message.header!
    if (type === 'react' || type === 'unreact') return { type, target, emoji: `${message.body}` }
    if (type !== 'edit') return { type, target }
    const { text, content, data } = shown()
    return { type, target, text, content, data }
  }
  const change = groupEventOf(session, message)
  if (change !== undefined) return { type: 'group', action: change.action, uids: change.uids }
  const expiry = expiryIn(message)
  if (expiry !== undefined && expiry.outcome !== 'archived') {
    return { type: 'delete', firstMsgid: 1, lastMsgid: expiry.first - 1 }
  }
  const range = disappearanceIn(message)
  return range && { type: 'delete', firstMsgid: range.first, lastMsgid: range.last }
}
