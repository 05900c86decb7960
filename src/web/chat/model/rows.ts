import type { MessageType, RingsetError } from 'ringset/client'

/** A message as the page shows it: stored in the session, or not sent yet. */
export interface ShownMessage {
  /** The same before and after the message is stored, so that its element remains. */
  readonly key: string
  readonly own: boolean
  readonly type: MessageType
  readonly text: string
  readonly atMs: number
  /** Undefined until the cluster has stored the message. */
  readonly msgid: number | undefined
  /** Why the message was not sent. */
  readonly error: RingsetError | undefined
}

/** Up to which message the other user has received and read the session. */
export interface PeerPositions {
  readonly deliveredTo: number
  readonly readTo: number
}

export type MessageState = 'waiting' | 'failed' | 'sent' | 'delivered' | 'read'

/** A line of the conversation view. */
export type Row =
  | { readonly kind: 'day'; readonly key: string; readonly atMs: number }
  | { readonly kind: 'unread'; readonly key: string }
  | { readonly kind: 'break'; readonly key: string }
  | MessageRow

export interface MessageRow {
  readonly kind: 'message'
  readonly key: string
  readonly message: ShownMessage
  /** Messages that one user sends within a few minutes form a group with one time. */
  readonly startsGroup: boolean
  readonly endsGroup: boolean
  /** Set for own messages. */
  readonly state: MessageState | undefined
  /** The state is shown where it differs from that of the next own message. */
  readonly marksState: boolean
}

const groupMs = 5 * 60_000

/**
 * @param unreadAfter the line "New messages" follows this msgid
 */
export function rowsOf(
  messages: readonly ShownMessage[],
  peer: PeerPositions,
  unreadAfter = Number.POSITIVE_INFINITY
): Row[] {
  const rows: Row[] = []
  let marked = false
  for (const [index, message] of messages.entries()) {
    const before = messages[index - 1]
    const after = messages[index + 1]
    if (!before || !isSameDay(before.atMs, message.atMs)) {
      rows.push({ kind: 'day', key: `day ${message.key}`, atMs: message.atMs })
    }
    if (!marked && !message.own && (message.msgid ?? 0) > unreadAfter) {
      marked = true
      rows.push({ kind: 'unread', key: 'unread' })
    }
    if (message.type === 'break') {
      rows.push({ kind: 'break', key: message.key })
      continue
    }
    const state = message.own ? stateOf(message, peer) : undefined
    const endsGroup = !after || !isSameGroup(message, after)
    rows.push({
      kind: 'message',
      key: message.key,
      message,
      startsGroup: rows.at(-1)?.kind !== 'message' || !isSameGroup(before!, message),
      endsGroup,
      state,
      marksState: message.own && (endsGroup || stateOf(after, peer) !== state)
    })
  }
  return rows
}

function stateOf({ msgid, error }: ShownMessage, peer: PeerPositions): MessageState {
  if (error) return 'failed'
  if (msgid === undefined) return 'waiting'
  if (msgid <= peer.readTo) return 'read'
  return msgid <= peer.deliveredTo ? 'delivered' : 'sent'
}

function isSameGroup(a: ShownMessage, b: ShownMessage): boolean {
  return (
    a.own === b.own && b.type !== 'break' && b.atMs - a.atMs < groupMs && isSameDay(a.atMs, b.atMs)
  )
}

function isSameDay(aMs: number, bMs: number): boolean {
  return new Date(aMs).toDateString() === new Date(bMs).toDateString()
}
