import { effect, untracked } from '@preact/signals'
import type {
  Conversation,
  ConversationItem,
  GroupInfo,
  Message,
  MessageItem
} from '@ringset/sdk/client'
import type { Chat } from '../model/chat.ts'
import type { OpenConversation } from '../model/open-conversation.ts'
import { type UserStore, updateBadge } from './user-store.ts'

/** Conversations of the list, those of them whose messages are kept, and the items of each. */
const kept = { listed: 50, opened: 20, items: 30 }
const saveDelayMs = 500
const itemsPrefix = 'items '

interface StoredItems {
  readonly items: readonly ConversationItem[]
  readonly group: GroupInfo | undefined
}

/**
 * Keeps a copy of the recent conversations, and shows it until the cluster answers. A full storage
 * only makes the copy older. Returns a function that ends it.
 */
export function keepRecentConversations(chat: Chat, store: UserStore): () => void {
  const { client, conversations } = chat
  const saves = new DelayedSaves()
  const forget = (session: string): void => {
    saves.add(itemsPrefix + session, () => {
      const open = chat.open.peek()
      const isShown = open?.kind === 'conversation' && open.live.session === session
      if (isShown && isAtEnd(open)) return storeItems(store, session, open.snapshot.peek())
      return store.delete(itemsPrefix + session)
    })
  }
  store.get<Conversation[]>('list').then(
    list => conversations.showStored(list ?? []),
    () => {}
  )
  const stops = [
    effect(() => {
      if (!conversations.loaded.value) return
      const list = conversations.items.value
      void chat.threads.value
      saves.add('list', () => saveList(store, list, chat))
    }),
    effect(() => {
      const open = chat.open.value
      if (open?.kind !== 'conversation' || !isAtEnd(open)) return
      const { items, group } = open.snapshot.value
      const { session } = open.live
      saves.add(itemsPrefix + session, () => storeItems(store, session, { items, group }))
    }),
    effect(() => {
      const open = chat.open.value
      if (open?.kind !== 'conversation' || chat.connection.status.value.state === 'connected')
        return
      untracked(() => showItems(chat, store, open).catch(() => {}))
    }),
    client.on('update', ({ kind, session }) => {
      if (kind === 'recall' || kind === 'edit') forget(session)
    }),
    client.on('disappearance', ({ session }) => forget(session)),
    client.on('skip', ({ session }) => forget(session)),
    client.on('expiry', ({ session }) => forget(session)),
    client.on('conversation', ({ session, latest }) => {
      // The user has cleared it.
      if (latest === undefined) forget(session)
    }),
    client.on('reset', () => void trimItems(store, 0).catch(() => {}))
  ]
  document.addEventListener('visibilitychange', saves.flush)
  return () => {
    for (const stop of stops) stop()
    document.removeEventListener('visibilitychange', saves.flush)
  }
}

/** Writes only the last of several changes of a value. */
class DelayedSaves {
  readonly #due = new Map<string, () => Promise<void>>()

  add(key: string, save: () => Promise<void>): void {
    if (this.#due.size === 0) setTimeout(this.flush, saveDelayMs)
    this.#due.set(key, save)
  }

  readonly flush = (): void => {
    for (const save of this.#due.values()) save().catch(() => {})
    this.#due.clear()
  }
}

function isAtEnd({ snapshot }: OpenConversation): boolean {
  return snapshot.value.loaded && !snapshot.value.hasNewer
}

async function saveList(
  store: UserStore,
  list: readonly Conversation[],
  chat: Chat
): Promise<void> {
  const blocked = chat.contacts.blocked.peek()
  const listed = list.slice(0, kept.listed).map(({ latest, ...conversation }) => ({
    ...conversation,
    latest: latest && !blocked.has(latest.from) ? previewOf(latest) : undefined
  }))
  const counts = list
    .map(conversation => [conversation.session, chat.countsOf(conversation).notified])
    .filter(([, count]) => count)
  await Promise.all([store.set('list', listed), store.set('unread', Object.fromEntries(counts))])
  await updateBadge()
}

/** What the list shows of a message. Most of its fields are getters, which JSON omits. */
function previewOf(message: Message): Partial<Message> {
  const { msgid, from, atMs, type, text, content, isNotice, recalled, recalledBy } = message
  return { msgid, from, atMs, type, text, content, isNotice, recalled, recalledBy }
}

async function storeItems(store: UserStore, session: string, all: StoredItems): Promise<void> {
  const items = all.items
    .filter(item => item.msgid !== undefined && !(item.kind === 'message' && item.fromBlocked))
    .slice(-kept.items)
    .map(item => (item.kind === 'message' ? withoutBody(item) : item))
  await store.set(itemsPrefix + session, { items, group: all.group })
  await trimItems(store, kept.opened)
}

function withoutBody({ body, replied, ...item }: MessageItem): object {
  return { ...item, replied: typeof replied === 'object' ? withoutBody(replied) : replied }
}

async function trimItems(store: UserStore, count: number): Promise<void> {
  const keys = (await store.keys()).filter(key => key.startsWith(itemsPrefix))
  await Promise.all(
    keys
      .reverse()
      .slice(count)
      .map(key => store.delete(key))
  )
}

async function showItems(chat: Chat, store: UserStore, open: OpenConversation): Promise<void> {
  const { session } = open.live
  const stored = await store.get<StoredItems>(itemsPrefix + session)
  if (stored === undefined) return
  const clearedTo = chat.conversations.of(session)?.settings.clearedTo ?? 0
  const items = stored.items
    .filter(({ msgid = 0 }) => msgid > clearedTo)
    .map(item =>
      item.kind === 'message' ? { ...item, body: new TextEncoder().encode(item.text) } : item
    )
  open.showStored({ items, group: stored.group })
}
