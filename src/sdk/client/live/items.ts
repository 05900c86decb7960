import { RingsetError } from '@ringset/base'
import { isBreak, isGap, lastBefore } from '@ringset/protocol'
import {
  isContent,
  isThreadOnly,
  type Message as ProtocolMessage,
  policyIn
} from '@ringset/protocol/packets'
import type { Conversation } from '../api.ts'
import { groupEventOf } from '../groups/group-state.ts'
import { ReceivedMessage } from '../receiving/received-message.ts'
import type { UnsentItem } from '../sending/unsent-items.ts'
import type { ConversationItem, MessageItem } from './live-api.ts'
import type { Timeline, TimelineMessage } from './timeline.ts'

/** Everything besides its message that an item depends on. */
export interface Surroundings {
  readonly session: string
  readonly uid: string
  readonly timeline: Pick<Timeline, 'find' | 'others'>
  readonly conversation: Conversation
  readonly blocked: ReadonlySet<string>
  /** Called for each message that a reply or a pin refers to. */
  needs(msgid: number): void
}

/** Creates the items of a snapshot. An item that has not changed remains the same object. */
export class Items {
  /** Cached items, keyed by protocol message or unsent item. Every change replaces the key. */
  readonly #listed = new WeakMap<object, ConversationItem | undefined>()
  /** Cached items without `replied`, so that replies do not form chains. */
  readonly #plain = new WeakMap<object, MessageItem>()

  stored(entry: TimelineMessage, around: Surroundings): ConversationItem | undefined {
    const { key, message } = entry
    if (isContent(message) && !isBreak(message)) {
      return this.#withReply(message, this.#plainItem(entry, around), around)
    }
    if (!this.#listed.has(message)) {
      const place = { key, msgid: message.msgid, atMs: message.atMs }
      const event = groupEventOf(around.session, message)
      const policy = policyIn(message)
      let item: ConversationItem | undefined
      if (isBreak(message))
        item = { kind: 'break', ...place, isFirst: lastBefore(message) === 0 && !isGap(message) }
      else if (event) item = { kind: 'event', ...place, event }
      else if (policy) item = { kind: 'retention', ...place, from: message.from, policy }
      this.#listed.set(message, item)
    }
    return this.#listed.get(message)
  }

  unsent(unsent: UnsentItem, around: Surroundings): MessageItem {
    const { key, outgoing, result } = unsent
    let item = this.#plain.get(unsent)
    if (item === undefined) {
      const { type, header, body, atMs } = outgoing
      const sender = { from: around.uid, deviceId: '', clientMsgId: 0 }
      const error = result instanceof RingsetError ? result : undefined
      const msgid = result instanceof RingsetError ? undefined : result?.msgid
      const state = error ? 'failed' : result ? 'sent' : 'waiting'
      const message = { ...sender, msgid: 0, type, header, body, atMs }
      item = { ...newItem(key, message, around), msgid, state, error }
      this.#plain.set(unsent, item)
    }
    return this.#withReply(unsent, item, around)
  }

  /** The message that a reply or a pin refers to. Undefined while it is being read. */
  named(msgid: number, around: Surroundings): MessageItem | 'unavailable' | undefined {
    const { timeline, conversation } = around
    if (msgid <= conversation.settings.clearedTo) return 'unavailable'
    around.needs(msgid)
    const entry = timeline.find(msgid)
    if (entry === undefined) return timeline.others.has(msgid) ? 'unavailable' : undefined
    const isMessage = isContent(entry.message) && !isBreak(entry.message)
    return isMessage ? this.#plainItem(entry, around) : 'unavailable'
  }

  #plainItem({ key, message }: TimelineMessage, around: Surroundings): MessageItem {
    const { msgid, from } = message
    const { peerReadTo, peerDeliveredTo } = around.conversation
    // A thread's read cursor is private.
    const isRead = msgid <= peerReadTo && !isThreadOnly(message)
    const reached = isRead ? 'read' : msgid <= peerDeliveredTo ? 'delivered' : 'sent'
    const state = from === around.uid ? reached : 'sent'
    const fromBlocked = around.blocked.has(from)
    let item = this.#plain.get(message) ?? newItem(key, message, around)
    if (item.state !== state || item.fromBlocked !== fromBlocked)
      item = { ...item, state, fromBlocked }
    this.#plain.set(message, item)
    return item
  }

  #withReply(source: object, plain: MessageItem, around: Surroundings): MessageItem {
    const { replyTo } = plain.content
    if (replyTo === undefined) return plain
    const isEarlier = replyTo < (plain.msgid ?? Number.POSITIVE_INFINITY)
    const replied = isEarlier ? this.named(replyTo, around) : 'unavailable'
    const known = this.#listed.get(source) as MessageItem | undefined
    const isSame = known?.state === plain.state && known.fromBlocked === plain.fromBlocked
    if (isSame && known.replied === replied) return known
    const item = { ...plain, replied }
    this.#listed.set(source, item)
    return item
  }
}

export function newItem(
  key: string,
  stored: ProtocolMessage,
  { session, uid }: Pick<Surroundings, 'session' | 'uid'>
): MessageItem {
  const message = new ReceivedMessage(session, stored)
  const { msgid, from, atMs, type, body, text, content } = message
  const { editedAtMs, recalled, recalledBy, reactions, pinned } = message
  return {
    kind: 'message',
    key,
    msgid,
    from,
    atMs,
    type,
    body,
    text,
    content,
    editedAtMs,
    recalled,
    recalledBy,
    reactions,
    pinned,
    isNotice: message.isNotice,
    own: from === uid && !message.isNotice,
    mentionsMe: (message.mentionsAll && from !== uid) || (content.mentions?.includes(uid) ?? false),
    thread: message.thread,
    mentionsAll: message.mentionsAll,
    replies: message.replies,
    replied: undefined,
    fromBlocked: false,
    state: 'sent',
    error: undefined
  }
}
