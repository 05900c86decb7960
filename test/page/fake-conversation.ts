import { RingsetError } from '@ringset/base'
import type {
  BasicClient,
  ClientEvents,
  Content,
  Conversation,
  GroupEvent,
  Message,
  MessageItem
} from '@ringset/sdk/internal/client'
import type { ConversationSnapshot, SendOptions } from '../../src/sdk/client/sdk.ts'

interface Host extends Pick<BasicClient, 'uid' | 'status'> {
  /** New messages fail. */
  readonly refuse: boolean
  emit<E extends keyof ClientEvents>(event: E, value: ClientEvents[E]): void
}

/** A conversation whose items are all loaded. */
export class FakeConversation {
  readonly session: string
  readonly peer: string | undefined
  readonly group
  snapshot: ConversationSnapshot = {
    items: [],
    loaded: true,
    isStored: false,
    loading: false,
    error: undefined,
    hasOlder: false,
    waitsForSet: false,
    hasNewer: false,
    loadedTo: 0,
    unreadAfter: undefined,
    unread: 0,
    unreadMentions: 0,
    readTo: 0,
    typing: [],
    pinned: [],
    settings: {
      notify: 'default',
      muted: false,
      pinned: false,
      archived: false,
      markedUnread: false,
      clearedTo: 0
    },
    isRequest: false,
    isBlocked: false,
    timer: undefined,
    group: undefined,
    members: undefined,
    receipts: []
  }
  readonly #host: Host
  #listener: ((snapshot: ConversationSnapshot) => void) | undefined

  constructor(host: Host, session: string) {
    const [kind, ...names] = session.split('/')
    this.#host = host
    this.session = session
    this.peer = kind === 'p2p' ? names.find(name => name !== host.uid) : undefined
    this.group = this.peer
      ? undefined
      : {
          name: names[0]!,
          info: async () => this.snapshot.group,
          members: async () => this.snapshot.members
        }
  }

  get messages(): MessageItem[] {
    return this.snapshot.items.filter(item => item.kind === 'message')
  }

  /** The entry of the conversation list. */
  get listed(): Conversation {
    const latest = this.messages.findLast(({ msgid }) => msgid) as Message | undefined
    const { session, peer = '' } = this
    return {
      ...this.snapshot,
      session,
      peer,
      notify: this.snapshot.settings.muted ? 'mentions' : 'all',
      latest,
      atMs: latest?.atMs ?? 0,
      peerReadTo: 0,
      peerDeliveredTo: 0
    }
  }

  change(change: Partial<ConversationSnapshot>): void {
    const { items, readTo } = { ...this.snapshot, ...change }
    const unread = items.filter(
      item => item.kind === 'message' && !item.own && item.msgid! > readTo
    )
    this.snapshot = { ...this.snapshot, ...change, unread: unread.length }
    this.#listener?.(this.snapshot)
    this.#host.emit('conversation', this.listed)
  }

  add(from: string, body: string | Content, fields: Partial<MessageItem> = {}): MessageItem {
    const content = typeof body === 'string' ? { text: body } : body
    const { items, loadedTo } = this.snapshot
    const item = {
      kind: 'message',
      key: `${items.length}`,
      msgid: loadedTo + 1,
      from,
      own: from === this.#host.uid,
      atMs: Date.now(),
      type: 'text',
      text: content.text,
      content,
      reactions: [],
      state: 'read',
      ...fields
    } as MessageItem
    this.change({ items: [...items, item], loadedTo: item.msgid ?? loadedTo })
    return item
  }

  addEvent(event: Partial<GroupEvent>): void {
    const { items, loadedTo } = this.snapshot
    const msgid = loadedTo + 1
    const atMs = Date.now()
    const item = {
      kind: 'event',
      key: `${items.length}`,
      msgid,
      atMs,
      event: event as GroupEvent
    } as const
    this.change({ items: [...items, item], loadedTo: msgid })
  }

  on(_: 'change', listener: (snapshot: ConversationSnapshot) => void): () => void {
    this.#listener = listener
    return () => {
      this.#listener = undefined
    }
  }

  async open(): Promise<void> {
    this.snapshot = { ...this.snapshot, unreadAfter: this.snapshot.readTo }
  }

  async send(body: string | Content, { key }: SendOptions = {}) {
    const { uid, status, refuse } = this.#host
    const error = refuse ? new RingsetError('BANNED') : undefined
    // Only an outbox gives a key, and it keeps a refused message itself.
    if (error && key) throw error
    const isSent = !error && status.state === 'connected'
    const fields = isSent
      ? { state: 'sent' as const, ...(key && { key }) }
      : { state: error ? ('failed' as const) : ('waiting' as const), error, msgid: undefined }
    const { msgid } = this.add(uid, body, fields)
    this.#host.emit('outgoing', {} as never)
    return { msgid }
  }

  async edit(): Promise<void> {
    throw new RingsetError('EDIT_WINDOW_OVER')
  }

  discard(key: string): void {
    this.change({ items: this.snapshot.items.filter(item => item.key !== key) })
    this.#host.emit('outgoing', {} as never)
  }

  markRead(readTo = this.snapshot.loadedTo): void {
    this.change({ readTo })
  }

  async loadMembers(): Promise<void> {}
  async loadMoreMembers(): Promise<void> {}
  async loadAround(): Promise<void> {}
  async loadOlder(): Promise<void> {}
  async loadNewer(): Promise<void> {}
  setTyping(): void {}
  trim(): void {}
  close(): void {}
}
