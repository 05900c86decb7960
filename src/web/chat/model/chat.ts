import { batch, computed, effect, type ReadonlySignal, signal } from '@preact/signals'
import type { LostHistory } from '@ringset/sdk/client'
import {
  type BasicClient,
  type Conversation,
  type FollowedThread,
  type Message,
  notifiedReplies,
  Team
} from '@ringset/sdk/client'
import { Connection } from './connection.ts'
import { Contacts } from './contacts.ts'
import { ConversationList, unreadOf } from './conversation-list.ts'
import { type Destination, sessionOf } from './destination.ts'
import { Draft, type DraftStore, placeKey, sessionOfKey } from './draft.ts'
import { Uploads } from './files/uploads.ts'
import { Finder } from './finder.ts'
import { JoinRequests } from './join-requests.ts'
import { requestPreview } from './link-previews.ts'
import { Notices } from './notices.ts'
import { OpenConversation, type ScrollPosition } from './open-conversation.ts'
import { OpenRoom } from './open-room.ts'
import { GuestGroups } from './people/guest-groups.ts'
import { people } from './people/names.ts'
import { People } from './people/people.ts'
import { CatchUp, stopsOf } from './reading/catch-up.ts'
import { LiveMessages } from './reading/live-messages.ts'
import { Groups } from './search/groups.ts'
import { inSections } from './sections.ts'
import { keepUploads } from './unsent/kept-uploads.ts'
import { Later } from './unsent/later.ts'
import { adoptOldQueues } from './unsent/old-queues.ts'
import { Outbox } from './unsent/outbox.ts'
import { UnsentWork } from './unsent/unsent-work.ts'

/** The number of users whose presence is watched, taken from the most recent conversations. */
const maxWatched = 100
/** The cluster's limit on watched users, which also covers the people shown in open dialogs. */
const maxWatchedInAll = 200

/** Everything that the page shows for a signed-in user. */
export class Chat {
  readonly client: BasicClient
  /** The user's id. The client knows it only after its first sign-in. */
  readonly uid: string
  readonly connection: Connection
  readonly conversations: ConversationList
  readonly messages: LiveMessages
  readonly finder: Finder
  readonly groups: Groups
  readonly contacts: Contacts
  readonly people: People
  readonly notices = new Notices()
  readonly threads = signal<readonly FollowedThread[]>([])
  /** Unread replies that the notification levels include, but `conversations.unread` does not. */
  readonly unreadReplies = computed(() => this.#notifiedReplies(this.threads.value))
  /** The unread count in the page title. */
  readonly unread = computed(() => this.conversations.unread.value + this.unreadReplies.value)
  /** Set after the server was restored, until the user dismisses it. */
  readonly lost = signal<LostHistory | undefined>(undefined)
  readonly rooms = signal<readonly OpenRoom[]>([])
  readonly open = signal<OpenConversation | OpenRoom | undefined>(undefined)
  /** The open thread, which belongs to the open conversation. */
  readonly thread = signal<OpenConversation | undefined>(undefined)
  readonly catchUp = new CatchUp(
    () => {
      const listed = this.conversations.items.value
      const inOrder = this.finder.wantsSections.value ? inSections(listed) : listed
      return stopsOf(inOrder, this.threads.value)
    },
    () => {
      const open = this.thread.value ?? this.open.value
      return open?.kind === 'conversation' ? open.key : undefined
    }
  )
  /** The unread mentions in all conversations and followed threads. */
  readonly unreadMentions = computed(() =>
    this.conversations.items.value.reduce((sum, one) => sum + this.countsOf(one).mentions, 0)
  )
  /** For each open dialog that shows presence, the uids that it displays. */
  readonly shownPeople = signal<readonly (readonly string[])[]>([])
  /** When this page learned of the user's last message in each session, for slow mode. */
  readonly wroteAtMs = signal<ReadonlyMap<string, number>>(new Map())
  /**
   * Saved scroll positions of the conversations and threads that the user did not leave at the
   * bottom.
   */
  readonly positions = new Map<string, ScrollPosition>()
  /** The newest message from another user, for screen readers. */
  readonly incoming = signal<Message | undefined>(undefined)
  /** The size of the largest message that the cluster accepts. */
  readonly bodyLimitBytes: ReadonlySignal<number>
  readonly drafts: UnsentWork
  readonly uploads: Uploads
  readonly outbox: Outbox
  readonly later: Later
  readonly joinRequests: JoinRequests
  readonly guestGroups: GuestGroups
  readonly #effects: (() => void)[]
  #place: Destination | undefined

  constructor(client: BasicClient, uid: string, drafts: DraftStore) {
    this.uid = uid
    this.client = client
    this.outbox = new Outbox(client, drafts, this.notices, (...args) =>
      this.uploads.finish(...args)
    )
    this.connection = new Connection(client, this.outbox.waiting)
    this.conversations = new ConversationList(client)
    this.messages = new LiveMessages(client)
    this.contacts = new Contacts(client, uid)
    this.people = new People(client, drafts, this.conversations.items)
    people.value = this.people
    this.groups = new Groups(client, this.conversations)
    this.finder = new Finder(this.conversations, this.people, this.groups, uid)
    this.joinRequests = new JoinRequests(client, this.conversations)
    this.guestGroups = new GuestGroups(new Team(client), drafts)
    this.later = new Later({ uid, request: client.request.bind(client) }, drafts)
    this.uploads = new Uploads(client, this.outbox, () => import('./files/uploader.ts'))
    adoptOldQueues(drafts, this.outbox)
    this.drafts = new UnsentWork(drafts, client, this.uploads, this.outbox)
    this.bodyLimitBytes = computed(() => {
      // Recompute on each connection, which is when the limit is reported.
      void this.connection.status.value
      return client.bodyLimitBytes
    })
    client.on('message', message => {
      if (this.#isWanted(message)) this.incoming.value = message
      // Refresh the list, because a scheduled item ends in a message from the user: either the
      // message itself or a notice.
      if (message.from === uid && (message.isDeferred || message.isReminder)) this.later.refresh()
      // Consider only recent messages, to exclude imported history.
      if (Date.now() - message.atMs < 60_000) this.people.noteWriter(message.from)
    })
    client.on('outgoing', ({ sent, message }) => {
      if (!sent) return
      requestPreview(client, sent, sent.rewritten ?? message.content)
      this.wroteAtMs.value = new Map(this.wroteAtMs.peek()).set(sent.session, Date.now())
    })
    client.on('threads', threads => {
      this.threads.value = threads
    })
    client.on('membership', ({ uids }) => {
      if (uids.includes(uid)) this.people.checkOwnRole()
    })
    client.on('unlisted', ({ session }) => {
      if (this.#place && sessionOf(uid, this.#place) === session) this.#reopen()
    })
    client.on('reset', () => this.#reload())
    client.on('lost', lost => {
      this.lost.value = lost
    })
    void this.#showStored()
    this.#effects = [
      this.connection.stop,
      ...(drafts.openFiles ? [keepUploads(this.uploads, drafts)] : []),
      () => this.outbox.shared.close(),
      () => this.later.stop(),
      () => this.people.stop(),
      () => this.guestGroups.stop(),
      effect(() => {
        if (this.connection.status.value.state !== 'connected') return
        void this.contacts.loadBlocked()
        this.uploads.resume()
        this.later.refresh()
        this.people.loadOwn().catch(() => {})
      }),
      effect(() => {
        const isConnected = this.connection.status.value.state === 'connected'
        if (!isConnected) return
        this.joinRequests.watch(this.conversations.items.value)
        this.guestGroups.watch(this.conversations.items.value)
      }),
      effect(() => this.#watchContacts())
    ]
  }

  /** Returns undefined if presence is unknown, for example while the page is disconnected. */
  isOnline(uid: string): boolean | undefined {
    const isConnected = this.connection.status.value.state === 'connected'
    return isConnected ? this.contacts.online.value.get(uid) : undefined
  }

  /** Counts the unread messages in a conversation and its followed threads, without duplicates. */
  countsOf(conversation: Conversation): Record<'unread' | 'mentions' | 'notified', number> {
    const threads = this.threads.value.filter(({ session }) => session === conversation.session)
    const counts = { unread: conversation.unread, mentions: conversation.unreadMentions }
    for (const { unread, mentions, broadcasts, broadcastMentions } of threads) {
      counts.unread += unread - broadcasts
      counts.mentions += mentions - broadcastMentions
    }
    return { ...counts, notified: unreadOf([conversation]) + this.#notifiedReplies(threads) }
  }

  /** The keys of threads and new conversations that have unsent work but are not in the list. */
  draftSessions(): string[] {
    const { conversations, drafts } = this
    // Without a connection, the list is the stored copy, which may be empty.
    if (!conversations.loaded.value && !this.connection.interruption.value) return []
    return [...drafts.marks.value.keys()].filter(key =>
      key === sessionOfKey(key) ? !conversations.of(key) : !drafts.shown.value.includes(key)
    )
  }

  #notifiedReplies(threads: readonly FollowedThread[]): number {
    const levelOf = (session: string) => this.conversations.of(session)?.notify ?? 'all'
    return threads.reduce(
      (sum, thread) => sum + notifiedReplies(levelOf(thread.session), thread),
      0
    )
  }

  /** Opens a destination, unless its name is invalid. */
  openPlace(place: Destination | undefined): void {
    const session = place && sessionOf(this.uid, place)
    const before = this.#place
    const isSame = session === (before && sessionOf(this.uid, before))
    if (isSame && place?.thread === before?.thread) return
    this.#place = place
    if (isSame) this.thread.peek()?.close()
    else this.#closeConversation()
    this.notices.dismiss()
    batch(() => {
      if (!place || session === undefined) {
        this.open.value = undefined
        this.thread.value = undefined
        return
      }
      const { thread, ...main } = place
      if (!isSame) {
        this.open.value =
          place.kind === 'room'
            ? this.#enterRoom(place.name, new Draft(this.drafts, session))
            : this.#openConversation(session, main)
      }
      this.thread.value = thread ? this.#openConversation(session, place) : undefined
    })
  }

  #openConversation(session: string, place: Destination): OpenConversation {
    const { thread } = place
    return new OpenConversation(
      thread ? this.client.thread(session, thread) : this.client.conversation({ session }),
      place,
      new Draft(this.drafts, placeKey(session, thread)),
      this
    )
  }

  /** Opens a conversation at a message. */
  showMessage(place: Destination, msgid: number): void {
    this.openPlace(place)
    const open = this.thread.peek() ?? this.open.peek()
    if (open?.kind === 'conversation') void open.scrollTo(msgid)
  }

  /** Joins a group. Resolves with false if the cluster refuses. */
  join({ name, invitation }: Destination): Promise<boolean> {
    return this.notices.attempt(() => this.client.group(name).join({ invitation }))
  }

  leaveRoom(room: OpenRoom): void {
    room.leave()
    this.rooms.value = this.rooms.peek().filter(other => other !== room)
  }

  stop(): void {
    for (const stop of this.#effects) stop()
    this.uploads.stop()
    this.#closeConversation()
    this.notices.dismiss()
  }

  /** True if a new message should alert the user. */
  #isWanted({ from, session, content, thread, mentionsAll, isReminder }: Message): boolean {
    const isFollowed = this.threads.value.some(
      other => other.session === session && other.root === thread?.root
    )
    const notify = this.conversations.of(session)?.notify ?? 'all'
    if (
      (from === this.uid && !isReminder) ||
      this.contacts.blocked.value.has(from) ||
      notify === 'nothing'
    )
      return false
    if (isFollowed || mentionsAll || content.mentions?.includes(this.uid)) return true
    return notify === 'all' && thread?.broadcast !== false
  }

  /** Shows the stored state. It precedes any response, since the store opens before connecting. */
  async #showStored(): Promise<void> {
    const { conversations, threads, blocked, lost } = await this.client.stored()
    this.lost.value = lost
    if (conversations.length === 0 || this.client.status.state !== 'connecting') return
    batch(() => {
      this.threads.value = threads
      this.contacts.blocked.value = new Set(blocked)
    })
  }

  /** Reloads after the cluster was restored or replaced, since displayed messages may be gone. */
  #reload(): void {
    this.positions.clear()
    this.#reopen()
  }

  #reopen(): void {
    const place = this.#place
    batch(() => {
      this.openPlace(undefined)
      this.openPlace(place)
    })
  }

  #closeConversation(): void {
    const open = this.open.peek()
    if (open?.kind === 'conversation') open.close()
    this.thread.peek()?.close()
  }

  #enterRoom(name: string, draft: Draft): OpenRoom {
    const known = this.rooms.peek().find(({ room }) => room.name === name)
    if (known) return known
    const room = new OpenRoom(this.client.room(name), this.uid, draft, this.notices)
    this.rooms.value = [...this.rooms.peek(), room]
    return room
  }

  #watchContacts(): void {
    const open = this.open.value
    const listed = this.conversations.items.value.slice(0, maxWatched).map(({ peer }) => peer)
    const ofOpen = open?.kind === 'conversation' ? (open.peer ?? '') : ''
    const fellows = open?.kind === 'conversation' ? open.fellows.value : []
    const groups =
      open?.kind === 'conversation' && fellows.length > 0 ? [open.live.group!.name] : []
    const peers = [...new Set([ofOpen, ...fellows, ...listed, ...this.shownPeople.value.flat()])]
    this.contacts.watch(
      peers.filter(peer => peer !== '' && peer !== this.uid).slice(0, maxWatchedInAll),
      groups
    )
  }
}
