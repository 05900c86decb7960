import { contentHeader, encodeBody } from '@ringset/protocol/content'
import { isItem } from '../live/is-item.ts'
import { newItem } from '../live/items.ts'
import type { ConversationItem, LiveConversation, MessageItem } from '../live/live-api.ts'
import type { OutboxEntry, OutboxMessage } from './outbox-api.ts'
import { contentOf } from './outbox-steps.ts'

/** The start of every entry's id, which is also the key of its item. */
export const idPrefix = 'outbox-'

const known = new WeakMap<object, { readonly item: MessageItem; readonly message: object }>()

/** See `SharedOutbox.itemsOf`. */
export function withEntries(
  { snapshot: { items }, session, root }: LiveConversation,
  entries: readonly OutboxEntry[],
  uid: string
): readonly ConversationItem[] {
  // The sending tab's client also lists a transmission, whose body may be outdated.
  const listed = items.filter(({ key, msgid }) => msgid !== undefined || !key.startsWith(idPrefix))
  const waiting = entries.flatMap(entry => {
    if (entry.kind !== 'message' || entry.session !== session || entry.isHeld) return []
    if (listed.some(({ key }) => key === entry.id)) return []
    if (known.get(entry)?.item.from !== uid) known.set(entry, itemOf(entry, listed, uid))
    const { item, message } = known.get(entry)!
    return isItem(message, root) ? item : []
  })
  return waiting.length === 0 && listed.length === items.length ? items : [...listed, ...waiting]
}

function itemOf(entry: OutboxEntry<OutboxMessage>, items: ConversationItem[], uid: string) {
  const { id, session, atMs, error } = entry
  const encoded = encodeBody(contentOf(entry), 'content')
  const header = contentHeader(session, encoded)
  const message = { ...encoded, header, atMs, from: uid, deviceId: '', clientMsgId: 0, msgid: 0 }
  const plain = newItem(id, message, { session, uid })
  const { replyTo = 0 } = plain.content
  const quoted = items.find(({ msgid }) => msgid === replyTo)
  const replied = quoted?.kind === 'message' ? quoted : undefined
  const state = error ? 'failed' : 'waiting'
  return { message, item: { ...plain, msgid: undefined, state, error, replied } as const }
}
