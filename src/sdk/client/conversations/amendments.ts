import { platformBytes } from '@ringset/base/encoding'
import * as rules from '@ringset/protocol/arguments'
import {
  contentHeader,
  decodeShown,
  type Encoded,
  encodeBody,
  messageTypes,
  textOf
} from '@ringset/protocol/content'
import {
  conversationLimits,
  editTimeOf,
  isContent,
  type Message,
  type MessageHeader,
  type MessageStatus,
  messageKinds,
  plainHeader
} from '@ringset/protocol/packets'
import type { MessageUpdate } from '../message-api.ts'

export type AmendmentKind = MessageUpdate['kind']

const kindNumbers: Readonly<Record<AmendmentKind, number>> = {
  edit: messageKinds.edit,
  recall: messageKinds.recall,
  react: messageKinds.reaction,
  unreact: messageKinds.unreaction,
  pin: messageKinds.pin,
  unpin: messageKinds.unpin
}
const kindNames = new Map(
  Object.entries(kindNumbers).map(([name, number]) => [number, name as AmendmentKind])
)

const noStatus: MessageStatus = {
  asOf: 0,
  editedAtMs: 0,
  recalledAtMs: 0,
  recalledBy: '',
  pinned: false,
  reactions: []
}

export const emojiRule = rules.text(conversationLimits.emojiBytes)

/**
 * Encodes an amendment to a message. Throws INVALID_ARGUMENT, BODY_TOO_LARGE.
 * @param given the new body of an edit, or the emoji of a reaction.
 */
export function encodeAmendment(
  kind: AmendmentKind,
  session: string,
  msgid: unknown,
  given?: unknown
): Encoded & { readonly session: string; readonly header: MessageHeader } {
  const target = rules.integer(1)(msgid, `${kind}.msgid`)
  const emoji = kind === 'react' || kind === 'unreact' ? emojiRule(given, `${kind}.emoji`) : ''
  const encoded = encodeBody(kind === 'edit' ? given : emoji, `${kind}.body`)
  const { mentions } = contentHeader(session, encoded) ?? plainHeader
  return {
    session,
    ...encoded,
    header: { ...plainHeader, mentions, kind: kindNumbers[kind], target }
  }
}

/** Returns undefined if the message is not an amendment. */
export function amendmentKind({ header }: Message): AmendmentKind | undefined {
  return header && kindNames.get(header.kind)
}

/** Converts an amendment to its public form. */
export function updateOf(session: string, message: Message): MessageUpdate | undefined {
  const kind = amendmentKind(message)
  if (kind === undefined) return undefined
  const { msgid, from, atMs, body } = message
  const common = { session, msgid, target: message.header!.target, from, atMs }
  if (kind === 'react' || kind === 'unreact') return { ...common, kind, emoji: textOf(body) }
  if (kind !== 'edit') return { ...common, kind }
  const { type, content } = decodeShown(message)
  const preview = message.header!.previewOf && { addsPreview: true as const }
  return { ...common, kind, type, body, content, text: content.text, ...preview }
}

export function statusOf({ header }: Pick<Message, 'header'>): MessageStatus {
  return header?.status ?? noStatus
}

/**
 * Applies an amendment to a message, as the cluster would for `uid`. Returns the same object if the
 * amendment does not apply or is already included.
 */
export function amended(message: Message, amendment: Message, uid: string): Message {
  const kind = amendmentKind(amendment)
  const status = statusOf(message)
  const { msgid: asOf, from, atMs, type, body, header } = amendment
  const applies = kind !== undefined && header?.target === message.msgid && isContent(message)
  if (!applies || status.recalledAtMs > 0) return message
  const withStatus = (changes: Partial<MessageStatus>): Message => {
    const merged = { ...status, asOf, ...changes }
    return { ...message, header: { ...plainHeader, ...message.header, status: merged } }
  }
  if (kind === 'recall') {
    const recalled = withStatus({ ...noStatus, asOf, recalledAtMs: atMs, recalledBy: from })
    return { ...recalled, type: messageTypes.text, body: platformBytes.allocate(0) }
  }
  if (asOf <= status.asOf) return message
  if (kind === 'edit') return { ...withStatus({ editedAtMs: editTimeOf(amendment) }), type, body }
  if (kind === 'pin' || kind === 'unpin') return withStatus({ pinned: kind === 'pin' })
  const change = { emoji: textOf(body), from, isOwn: from === uid, adds: kind === 'react' }
  const counts = header.status?.reactions.map(reaction => {
    const isChanged = change.isOwn && reaction.emoji === change.emoji
    const wasOwn = status.reactions.some(({ emoji, own }) => own && emoji === reaction.emoji)
    return { ...reaction, own: isChanged ? change.adds : wasOwn }
  })
  return withStatus({ reactions: counts ?? reactionsAfter(status.reactions, change) })
}

/** Returns a thread's root, updated for a new or recalled reply. */
export function withReply(root: Message, reply: Message): Message {
  const { asOf = 0, count = 0, uids = [] } = root.header?.replies ?? {}
  if (reply.msgid <= asOf) return root
  const replies = isContent(reply)
    ? {
        count: count + 1,
        uids: [...new Set([reply.from, ...uids])].slice(0, conversationLimits.namedUsers)
      }
    : { count: Math.max(count - 1, 0), uids }
  return {
    ...root,
    header: { ...plainHeader, ...root.header, replies: { ...replies, asOf: reply.msgid } }
  }
}

function reactionsAfter(
  reactions: MessageStatus['reactions'],
  { emoji, from, isOwn, adds }: { emoji: string; from: string; isOwn: boolean; adds: boolean }
): MessageStatus['reactions'] {
  const known = reactions.find(reaction => reaction.emoji === emoji)
  const { count, own, uids } = known ?? { count: 0, own: false, uids: [] as string[] }
  const namesAll = uids.length === count
  if (adds ? uids.includes(from) : namesAll && !uids.includes(from)) return reactions
  const others = uids.filter(uid => uid !== from)
  const changed = {
    emoji,
    count: count + (adds ? 1 : -1),
    own: isOwn ? adds : own,
    uids: adds ? [...others, from].slice(0, conversationLimits.namedUsers) : others
  }
  if (known === undefined) return [...reactions, changed]
  return reactions
    .map(reaction => (reaction === known ? changed : reaction))
    .filter(reaction => reaction.count > 0)
}

/** The pinned messages of a session as of the msgid `asOf`, in ascending order. */
export interface Pins {
  readonly asOf: number
  readonly msgids: readonly number[]
}

export function pinsAfter(pins: Pins, message: Message): Pins {
  const kind = amendmentKind(message)
  const changesPins = kind === 'pin' || kind === 'unpin' || kind === 'recall'
  if (!changesPins || message.msgid <= pins.asOf) return pins
  const { target } = message.header!
  const others = pins.msgids.filter(msgid => msgid !== target)
  const msgids = kind === 'pin' ? [...others, target].sort((a, b) => a - b) : others
  return { asOf: message.msgid, msgids }
}
