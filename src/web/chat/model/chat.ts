import { effect, signal, untracked } from '@preact/signals'
import { type BasicClient, type Message, p2pSession } from 'ringset/client'
import { Connection } from './connection.ts'
import { Contacts } from './contacts.ts'
import { ConversationList } from './conversation-list.ts'
import { Outbox } from './outbox.ts'
import { Timeline } from './timeline.ts'

/** Users whose presence is watched: those of the newest conversations. */
const maxWatched = 100

/** The conversation that the page shows. */
export interface OpenConversation {
  readonly peer: string
  readonly session: string
  readonly timeline: Timeline
  /** The read position when the conversation was opened, if there were unread messages. */
  readonly unreadAfter: number | undefined
}

/** Everything that the page shows for a signed-in user. */
export class Chat {
  readonly client: BasicClient
  readonly outbox: Outbox
  readonly connection: Connection
  readonly conversations: ConversationList
  readonly contacts: Contacts
  readonly open = signal<OpenConversation | undefined>(undefined)
  /** The newest message of another user, for screen readers. */
  readonly incoming = signal<Message | undefined>(undefined)
  readonly #effects: (() => void)[]

  /** The user's id. The client knows it only after its first sign-in. */
  readonly uid: string

  constructor(client: BasicClient, uid: string) {
    this.uid = uid
    this.client = client
    this.outbox = new Outbox(client)
    this.connection = new Connection(client, this.outbox)
    this.conversations = new ConversationList(client)
    this.contacts = new Contacts(client, uid)
    client.on('message', message => this.#onMessage(message))
    this.#effects = [
      this.connection.stop,
      effect(() => {
        const { state } = this.connection.status.value
        if (state === 'connected') untracked(() => this.#synchronise())
      }),
      effect(() => this.#watchContacts())
    ]
  }

  /** Undefined if it is unknown, for example while the page is disconnected. */
  isOnline(uid: string): boolean | undefined {
    const isConnected = this.connection.status.value.state === 'connected'
    return isConnected ? this.contacts.online.value.get(uid) : undefined
  }

  /** False for the user's own name, and for names that no user can have. */
  canWriteTo(name: string): boolean {
    try {
      p2pSession(this.uid, name)
    } catch {
      return false
    }
    return name !== this.uid
  }

  /** @param name from the address, which may contain anything */
  openWith(name: string | undefined): void {
    const peer = name !== undefined && this.canWriteTo(name) ? name : undefined
    if (peer === this.open.peek()?.peer) return
    this.open.peek()?.timeline.close()
    this.contacts.stopTyping()
    if (peer === undefined) {
      this.open.value = undefined
      return
    }
    const session = p2pSession(this.uid, peer)
    const known = this.conversations.of(session)
    const unreadAfter = known && known.unread > 0 ? known.readTo : undefined
    const unread = (known?.latest?.msgid ?? 0) - (known?.readTo ?? 0)
    const timeline = new Timeline(this.client, this.uid, session, this.outbox, unread)
    this.open.value = { peer, session, timeline, unreadAfter }
    void timeline.loadNewest()
  }

  send(session: string, text: string): void {
    this.contacts.stopTyping()
    this.outbox.send(session, text)
  }

  /**
   * The user sees messages of the open conversation.
   * @param msgid the newest visible one. Default: the newest one of the conversation
   */
  markSeen(msgid?: number): void {
    const open = this.open.peek()
    if (!open) return
    const seenTo = msgid ?? open.timeline.latest
    const readTo = this.conversations.of(open.session)?.readTo ?? 0
    if (seenTo > readTo) this.client.markRead(open.session, seenTo)
    if (msgid === undefined) open.timeline.trim()
  }

  stop(): void {
    for (const stop of this.#effects) stop()
    this.open.peek()?.timeline.close()
  }

  /** Reads what has changed while the page was not connected. */
  #synchronise(): void {
    void this.conversations.refresh()
    const timeline = this.open.peek()?.timeline
    if (timeline && !timeline.loaded.peek()) void timeline.loadNewest()
  }

  #onMessage(message: Message): void {
    const open = this.open.peek()
    if (open?.session === message.session) open.timeline.receive(message)
    if (message.from !== this.uid) this.incoming.value = message
  }

  #watchContacts(): void {
    const listed = this.conversations.items.value.slice(0, maxWatched).map(({ peer }) => peer)
    const peer = this.open.value?.peer
    this.contacts.watch(peer === undefined ? listed : [...new Set([peer, ...listed])])
  }
}
