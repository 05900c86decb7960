import { computed, effect, type Signal, signal, untracked } from '@preact/signals'
import { namesOfAll } from '@ringset/base/input'
import type {
  BasicClient,
  Content,
  ConversationSnapshot,
  LiveConversation,
  MessageItem
} from '@ringset/sdk/client'
import { t } from '../language/language.ts'
import { mentionsIn, unknownMentions } from '../text/markdown.ts'
import type { Connection } from './connection.ts'
import type { ConversationList } from './conversation-list.ts'
import type { Destination } from './destination.ts'
import { type Draft, placeKey } from './draft.ts'
import { PageError } from './explanation.ts'
import type { Uploads } from './files/uploads.ts'
import type { Notices } from './notices.ts'
import { loadedMax, loadNames, mentionNames, nameOf, people } from './people/names.ts'
import type { LiveMessages } from './reading/live-messages.ts'
import type { Outbox } from './unsent/outbox.ts'
import { contentOf, KeptSubject, type Subject } from './unsent/subject.ts'
import { editKey, type UnsentWork } from './unsent/unsent-work.ts'

/** A message counts as recent for this time after its arrival. */
const recentMs = 1_000
/** The cluster's limit on mentions per message. */
const maxMentions = 100
/**
 * A message can be scrolled to the bottom of the view only if there are about this many above it.
 */
const itemsInView = 40
/** A jump within the cached messages is redone if the cluster responds within this time. */
const jumpRepeatMs = 10_000
/** With this `offsetPx`, the view scrolls past a message to the end of the list. */
const endOffsetPx = 1_000_000
/** The cluster's limit on the members of a group with receipts and presence. */
const smallGroupMax = 10
const lookUpTimeoutMs = 5_000
/** How long the check of a message's mentions waits for a connection. */
const membersTimeoutMs = 3_600_000

type Words = Pick<Content, 'text' | 'mentions'>

/** Mentions that have notified no one. */
export interface Unreached {
  /** The names as typed, without the `@`. */
  readonly names: readonly string[]
  /** The uids of the mentioned users who are not members. */
  readonly outsiders: readonly string[]
  readonly isOfEdit: boolean
  /** The message's text. */
  readonly text: string
}

/** A visible message, and the distance from its top to the bottom of the view. */
export interface ScrollPosition {
  readonly msgid: number
  readonly offsetPx: number
}

/** The page's state on top of an SDK conversation: the draft, and what the user has seen. */
export class OpenConversation {
  readonly kind = 'conversation'
  readonly live: LiveConversation
  readonly outbox: Outbox
  /** Undefined in a group. `live.peer` is known only after the client has signed in. */
  readonly peer: string | undefined
  /** The SDK's snapshot, with the messages of the outbox among its items. */
  readonly snapshot: Signal<ConversationSnapshot>
  /** See `placeKey`. */
  readonly key: string
  /** The message being replied to or edited, until `endSubject` clears it. */
  readonly subject: Signal<Subject | undefined>
  /** The mentions in the last message or edit that notified no one. */
  readonly unreached = signal<Unreached | undefined>(undefined)
  /** Whether the main timeline also shows the next reply in a thread. */
  readonly broadcast = signal(false)
  /** The message to which the view scrolls next. Without an offset, it is highlighted. */
  readonly target = signal<{ msgid: number; offsetPx?: number | undefined } | undefined>(undefined)
  /** Whether the view has jumped past unseen messages. Nothing is marked as read while true. */
  readonly hasSkipped = signal(false)
  readonly title = computed(() => {
    const group = this.snapshot.value.group ?? this.#conversations.of(this.live.session)?.group
    return group?.title || (this.live.group?.name ?? nameOf(this.peer ?? ''))
  })
  /** Whether the user is an admin or the owner of the group. */
  readonly isAdmin = computed(() => {
    const { group } = this.snapshot.value
    return group?.state === 'member' && group.role !== 'member' && !group.dissolved
  })
  /** False for a former member, and after the group is dissolved. */
  readonly isActive = computed(() => {
    const { group } = this.snapshot.value
    return !this.live.group || (group?.state === 'member' && !group.dissolved)
  })
  /** Whether the group is too large for `snapshot.members` to list everyone. */
  readonly lacksMembers = computed(() => {
    const { group, members } = this.snapshot.value
    return !!members && !!group && group.memberCount > Math.max(members.length, loadedMax)
  })
  /** Whether the user is in a group whose members may see each other's receipts and presence. */
  readonly #isInSmallGroup = computed(() => {
    const { group } = this.snapshot.value
    return group?.state === 'member' && group.memberCount <= smallGroupMax
  })
  /** The members of a small group; otherwise empty. */
  readonly fellows = computed(() =>
    this.#isInSmallGroup.value ? (this.snapshot.value.members ?? []).map(({ uid }) => uid) : []
  )
  readonly mayPin = computed(() => !this.live.group || this.isAdmin.value)
  readonly #draft: Draft
  readonly #drafts: UnsentWork
  readonly #subject: KeptSubject
  readonly #client: BasicClient
  readonly #notices: Notices
  readonly #uploads: Uploads
  readonly #stops: (() => void)[]
  readonly #conversations: ConversationList
  /** The last text whose mentions were looked up, even if the lookup failed. */
  #lookedUp = ''
  /** The message to show once it has loaded. */
  #sought: { msgid: number; offsetPx: number | undefined; isAsked: boolean } | undefined
  /** The last jump within the stored copy. The first response may replace those messages. */
  #jumpInCopy: { msgid: number; offsetPx: number | undefined; atMs: number } | undefined
  #isLookingUp = false
  #isClosed = false
  /** Every unread message up to this msgid has been on screen. */
  #seenTo = 0
  /** The newest msgid that this page has marked as read. */
  #markedTo = 0
  #newestVisible = 0
  /** The first msgid of each recent change that added messages from other users. */
  #arrivals: { readonly msgid: number; readonly atMs: number }[] = []

  constructor(
    live: LiveConversation,
    place: Destination,
    draft: Draft,
    chat: {
      readonly client: BasicClient
      readonly notices: Notices
      readonly connection: Connection
      readonly uploads: Uploads
      readonly outbox: Outbox
      readonly drafts: UnsentWork
      readonly conversations: ConversationList
      readonly messages: LiveMessages
    }
  ) {
    this.live = live
    this.peer = place.kind === 'user' ? place.name : undefined
    this.#draft = draft
    this.#client = chat.client
    this.#notices = chat.notices
    this.#uploads = chat.uploads
    this.outbox = chat.outbox
    this.#drafts = chat.drafts
    this.#conversations = chat.conversations
    this.key = placeKey(live.session, live.root)
    const hide = chat.drafts.show(this.key)
    this.#subject = new KeptSubject(this.key, chat)
    this.subject = this.#subject.current
    const broadcastKey = `broadcast ${this.key}`
    this.broadcast.value = chat.drafts.draftOf(broadcastKey) !== ''
    void live.open()
    this.snapshot = signal(this.#withOutbox())
    const members = computed(() => this.snapshot.value.members)
    const needsMembers = computed(
      () => this.isActive.value && (this.#isInSmallGroup.value || this.draft.text.includes('@'))
    )
    this.#stops = [
      hide,
      () => this.#subject.stop(),
      effect(() => {
        if (live.root) chat.drafts.saveDraft(broadcastKey, this.broadcast.value ? 'yes' : '')
      }),
      chat.outbox.shared.on('change', () => {
        this.#onChange(live.snapshot)
      }),
      live.on('change', snapshot => {
        chat.messages.learn(live.session, snapshot.items)
        this.#onChange(snapshot)
      }),
      effect(() => {
        if (!live.group || !needsMembers.value || live.snapshot.members) return
        // If this fails, there is no autocompletion, but the user can still type names.
        untracked(() => live.loadMembers().catch(() => {}))
      }),
      effect(() => {
        const uids = needsMembers.value ? members.value?.map(({ uid }) => uid) : undefined
        untracked(() => loadNames(uids ?? []))
      })
    ]
  }

  /** The text in the composer. Editing a message does not affect the user's draft. */
  get draft(): Draft {
    const subject = this.subject.value
    return subject?.action === 'edit' ? subject.draft : this.#draft
  }

  /** True if the message in the composer has files, and therefore needs no text. */
  get hasFiles(): boolean {
    const subject = this.subject.value
    if (subject?.action === 'edit') return !!subject.item.content.files?.length
    return this.#uploads.attachedTo(this.key).length > 0
  }

  /** False if the user is muted, or if the group's settings forbid posting. */
  get mayWrite(): boolean {
    const { group } = this.snapshot.value
    if (!group) return true
    if (group.status === 'archived') return false
    return group.mutedUntilMs <= Date.now() && (group.posting === 'members' || this.isAdmin.value)
  }

  /** Whether `@all` in the next message mentions all members. */
  get mayAlert(): boolean {
    const isAllowed = this.isAdmin.value || this.snapshot.value.group?.alerting === 'members'
    return isAllowed && (!this.live.root || this.broadcast.value)
  }

  /** Whether the user has this reaction, counting one that is still waiting. */
  hasReacted({ msgid, reactions }: MessageItem, emoji: string): boolean {
    const waiting = this.outbox
      .changesTo(this.live.session, msgid)
      .find(change => 'emoji' in change && change.emoji === emoji)
    if (waiting) return waiting.kind === 'react'
    return reactions.some(reaction => reaction.own && reaction.emoji === emoji)
  }

  /** Whether the message is pinned, counting a change that is still waiting. */
  isPinned({ msgid, pinned }: MessageItem): boolean {
    const waiting = this.outbox
      .changesTo(this.live.session, msgid)
      .find(({ kind }) => kind === 'pin' || kind === 'unpin')
    return waiting ? waiting.kind === 'pin' : pinned
  }

  /** Whether an item is a message in the outbox, which can be edited before it is stored. */
  isInOutbox({ key }: MessageItem): boolean {
    return this.outbox.shared.entries.some(({ id }) => id === key)
  }

  beginEdit(item: MessageItem): void {
    const text = this.#waitingEdit(item.msgid) ?? item.text
    this.#subject.beginEdit(item, item.msgid ?? item.key, text)
  }

  /** Sends a refused message again. */
  resend({ key }: MessageItem): void {
    this.outbox.shared.retry(key)
    this.live.resend(key)
  }

  /** Deletes a message that was not stored when the user saw it. */
  discard({ key }: MessageItem): void {
    if (this.outbox.shared.remove(key)) return
    const msgid = this.#msgidOf(key)
    if (msgid) this.outbox.change({ kind: 'recall', session: this.live.session, msgid })
    else this.live.discard(key)
  }

  #msgidOf(key: string): number | undefined {
    return this.live.snapshot.items.find(item => item.key === key)?.msgid
  }

  #waitingEdit(msgid: number | undefined): string | undefined {
    const waiting = this.outbox.changesTo(this.live.session, msgid)
    return waiting.find(change => change.kind === 'edit')?.text
  }

  endSubject(): void {
    this.#subject.end()
  }

  /** The mentions in a text that address all members. A member's handle takes precedence. */
  namesOfAllIn(text: string): string[] {
    if (!this.live.group || !text.includes('@')) return []
    return mentionsIn(text, namesOfAll)
  }

  /** Whether the edit in the composer adds a mention, which notifies no one. */
  get editAddsMention(): boolean {
    const subject = this.subject.value
    if (subject?.action !== 'edit') return false
    const mentioned = (text: string) => [
      ...(this.#mentionsIn(text) ?? []),
      ...this.namesOfAllIn(text)
    ]
    const before = mentioned(subject.item.text)
    return mentioned(subject.draft.text).some(name => !before.includes(name))
  }

  async sendDraft(): Promise<void> {
    const subject = this.subject.peek()
    const text = this.draft.message.peek()
    if (this.#isLookingUp) return
    const unknown = text === this.#lookedUp ? [] : this.#unknownMentions(text)
    if (unknown.length > 0) {
      this.#lookedUp = text
      const isFound = await this.#notices.attempt(() => this.#lookUp(unknown))
      // Stop if the lookup failed or the user changed the text in the meantime.
      if (!isFound || text !== this.draft.message.peek()) return
    }
    this.#lookedUp = ''
    this.unreached.value = undefined
    const mentions = this.#mentionsIn(text)
    if (subject?.action === 'edit') {
      await this.#notices.attempt(() => this.#sendEdit(subject, { text, mentions }))
      return
    }
    const { session } = this.live
    const parts = this.#partsOf(text)
    await this.#notices.attempt(() => {
      this.#uploads.send(session, { text, ...parts })
      this.#clearDraft()
      void this.#noteUnreached(text, parts)
    })
  }

  /** Passes the draft, without its files, to `take`. Rejects if a mention cannot be looked up. */
  async handOverDraft(take: (content: Content) => void): Promise<void> {
    const text = this.#draft.message.peek()
    const unknown = this.#unknownMentions(text)
    if (unknown.length > 0) await this.#lookUp(unknown)
    take({ text, ...this.#partsOf(text) })
    this.live.setTyping(false)
    if (text === this.#draft.message.peek()) this.#clearDraft()
  }

  #partsOf(text: string) {
    return {
      mentions: this.#mentionsIn(text),
      replyTo: this.subject.peek()?.item.msgid,
      thread: this.live.root,
      broadcast: this.broadcast.peek() || undefined,
      mentionsAll: (this.mayAlert && this.namesOfAllIn(text).length > 0) || undefined
    }
  }

  #clearDraft(): void {
    this.broadcast.value = false
    this.#draft.text = ''
    this.endSubject()
  }

  #sendEdit(subject: Subject & { action: 'edit' }, edited: Words): void {
    const { target, item } = subject
    const isChanged = edited.text !== (this.#waitingEdit(item.msgid) ?? contentOf(subject)?.text)
    const isRevised = () => typeof target === 'string' && this.outbox.shared.revise(target, edited)
    if (isChanged && !isRevised()) {
      const msgid = typeof target === 'string' ? this.#msgidOf(target) : target
      // Another tab has deleted the waiting message.
      if (msgid === undefined) this.addToDraft(edited.text)
      else this.#edit(msgid, edited, contentOf(subject)?.text)
    }
    if (isChanged) void this.#noteUnreached(edited.text, item.content, item.text)
    this.endSubject()
  }

  #edit(msgid: number, edited: Words, before: string | undefined): void {
    const { session, snapshot } = this.live
    const shown = snapshot.items.find(item => item.msgid === msgid) as MessageItem | undefined
    const seen = [...new Set([before, shown?.text])].filter(text => text !== undefined)
    const replaces = seen.length > 0 ? seen : undefined
    this.outbox.change({ kind: 'edit', session, msgid, replaces, ...edited }, () => {
      const key = editKey(this.key, msgid)
      if (this.#drafts.draftOf(key) === '') this.#drafts.saveDraft(key, edited.text)
    })
  }

  /** @param before the text before the edit. Its mentions are not reported again. */
  async #noteUnreached(
    text: string,
    reached: Pick<Content, 'mentions' | 'mentionsAll'>,
    before = ''
  ): Promise<void> {
    const { live } = this
    const directory = people.peek()
    if (!live.group || !text.includes('@') || !directory) return
    const known = () => new Map([...mentionNames(directory.knownUids()), ...this.#mentionable()])
    const unknown = () => unknownMentions(text, [...namesOfAll, ...known().keys()])
    await Promise.all(unknown().map(handle => directory.find(handle).catch(() => {})))
    const byName = known()
    const named = mentionsIn(text, [...byName.keys()]).map(name => byName.get(name)!)
    const query = { uids: named.slice(0, maxMentions), timeoutMs: membersTimeoutMs }
    const listed = this.#allMembers() ?? (await live.group.members(query).catch(() => {}))
    const isOutsider = (uid: string) => !!listed && !listed.some(member => member.uid === uid)
    const isReached = (uid: string) =>
      uid === this.#client.uid || (!!reached.mentions?.includes(uid) && !isOutsider(uid))
    const missed = mentionsIn(text, [...byName.keys()]).filter(
      name => !isReached(byName.get(name)!)
    )
    const all = [...missed, ...(reached.mentionsAll ? [] : this.namesOfAllIn(text)), ...unknown()]
    const earlier = mentionsIn(before, all)
    const names = all.filter(name => !earlier.includes(name))
    if (names.length === 0) return
    const outsiders = [...new Set(names.flatMap(name => byName.get(name) ?? []))].filter(isOutsider)
    if (this.#isClosed) this.#notices.inform(t.notNotified(`@${names.join(', @')}`))
    else this.unreached.value = { names, outsiders, isOfEdit: before !== '', text }
  }

  /** Moves the text and the files of a failed message back into the composer. */
  restore(item: MessageItem): void {
    this.addToDraft(item.text)
    this.#uploads.attachAgain(this.key, item.content.files ?? [])
    this.discard(item)
  }

  addToDraft(text: string): void {
    this.#draft.text = [text, this.#draft.text].filter(Boolean).join('\n')
  }

  /** @param offsetPx the message's distance from the bottom of the view; see `ScrollPosition` */
  scrollTo(msgid: number, offsetPx?: number): Promise<void> {
    this.#sought = { msgid, offsetPx, isAsked: false }
    return this.#seek()
  }

  get isSeeking(): boolean {
    return this.#sought !== undefined || this.target.peek() !== undefined
  }

  /**
   * Jumps to the target once the first range loads. A link can open the page before it connects.
   */
  async #seek(): Promise<void> {
    const sought = this.#sought
    const { loaded, isStored, items } = this.live.snapshot
    if (!sought || sought.isAsked || !loaded) return
    if (isStored && !items.some(({ msgid }) => msgid === sought.msgid)) return
    sought.isAsked = true
    if (isStored) this.#jumpInCopy = { ...sought, atMs: performance.now() }
    await this.live.loadAround(sought.msgid)
    const at = this.live.snapshot.items.findIndex(({ msgid }) => msgid === sought.msgid)
    if (at >= 0 && at < itemsInView) await this.live.loadOlder()
    if (sought !== this.#sought) return
    this.#sought = undefined
    this.snapshot.value = this.#withOutbox()
    this.target.value = sought
  }

  /**
   * Records which messages are visible. A read cursor covers all earlier messages, so it advances
   * only if there are no unread messages above the view.
   * @param oldest the first partly visible item
   * @param newest the last item whose bottom edge is visible
   * @param isSeen whether the user is looking at the page
   */
  noteVisible(oldest: number, newest: number, isSeen: boolean): void {
    // Ignore these messages during a jump, because the view is about to leave them.
    if (this.isSeeking) return
    const { unread, loadedTo } = this.snapshot.peek()
    const isAbove = this.lacksUnread || (this.firstUnread() ?? oldest) < oldest
    this.hasSkipped.value = unread > 0 && isAbove
    // Cap at `loadedTo`, because the user's own message is shown after the loaded range even if
    // other messages lie in between.
    this.#newestVisible = Math.min(newest, loadedTo)
    if (isSeen && !this.hasSkipped.peek())
      this.#seenTo = Math.max(this.#seenTo, this.#newestVisible)
  }

  /** Marks the messages recorded by `noteVisible` as read. */
  markSeen(): void {
    // The first call also clears "mark as unread". Later calls clear it only if more messages were
    // seen.
    if (this.#seenTo <= this.#markedTo) return
    this.#markedTo = this.#seenTo
    this.live.markRead(this.#seenTo)
    const { hasNewer, items } = this.live.snapshot
    const isAtEnd = !hasNewer && this.#newestVisible === items.at(-1)?.msgid
    if (isAtEnd) this.live.trim()
  }

  /** Marks the skipped messages above the viewport as read. */
  markSkipped(): void {
    this.#seenTo = Math.max(this.#seenTo, this.#newestVisible)
    this.hasSkipped.value = false
    this.markSeen()
  }

  /** Whether there are unread messages before the loaded range. */
  get lacksUnread(): boolean {
    const { hasOlder, items, unread, readTo } = this.snapshot.peek()
    if (!hasOlder || (items[0]?.msgid ?? 0) <= Math.max(this.#seenTo, readTo)) return false
    return items.filter(item => item.kind === 'message' && !item.own).length < unread
  }

  async showFirstUnread(): Promise<void> {
    const readTo = Math.max(this.#seenTo, this.snapshot.peek().readTo)
    if (this.lacksUnread) await this.live.loadAround(readTo + 1)
    const msgid = firstOfOthers(this.live.snapshot, readTo)
    if (msgid !== undefined) await this.scrollTo(msgid)
  }

  /** The msgid of the first unread message in the loaded range. A visitor has none. */
  firstUnread(): number | undefined {
    const snapshot = this.snapshot.peek()
    if (snapshot.group?.state === 'none') return undefined
    return firstOfOthers(snapshot, Math.max(this.#seenTo, snapshot.readTo))
  }

  /**
   * The msgid of the message that newer ones must not push out of the view. It is unread, or has
   * only just arrived: the first messages of a burst count as read while the others are still
   * arriving.
   */
  firstToKeepVisible(): number | undefined {
    const msgids = [this.firstUnread(), this.#arrivals.find(isRecent)?.msgid]
    const known = msgids.filter(msgid => msgid !== undefined)
    return known.length > 0 ? Math.min(...known) : undefined
  }

  /** Call when the user skips the recent messages by jumping to the end. */
  forgetRecent(): void {
    const { isStored, items } = this.live.snapshot
    const msgid = items.findLast(item => item.msgid !== undefined)?.msgid
    if (isStored && msgid)
      this.#jumpInCopy = { msgid, offsetPx: endOffsetPx, atMs: performance.now() }
    this.#arrivals = []
  }

  close(): void {
    this.#isClosed = true
    this.markSeen()
    for (const stop of this.#stops) stop()
    this.live.close()
  }

  #onChange(snapshot: ConversationSnapshot): void {
    const { loaded, hasNewer, loadedTo } = this.snapshot.peek()
    const msgid = loaded && !hasNewer ? firstOfOthers(snapshot, loadedTo) : undefined
    if (msgid !== undefined) {
      this.#arrivals = [...this.#arrivals.filter(isRecent), { msgid, atMs: performance.now() }]
    }
    if (this.#jumpInCopy && !snapshot.isStored) {
      const { atMs, ...jump } = this.#jumpInCopy
      if (performance.now() - atMs < jumpRepeatMs) this.#sought ??= { ...jump, isAsked: false }
      this.#jumpInCopy = undefined
    }
    this.snapshot.value = this.#withOutbox()
    void this.#seek()
  }

  #withOutbox(): ConversationSnapshot {
    const { snapshot } = this.live
    const items = this.outbox.shared.itemsOf(this.live)
    return items === snapshot.items ? snapshot : { ...snapshot, items }
  }

  #allMembers(): ConversationSnapshot['members'] {
    return this.lacksMembers.peek() ? undefined : this.live.snapshot.members
  }

  /** Returns the mentionable names. If the member list is incomplete, all known users count. */
  #mentionable(): Map<string, string> {
    const members = this.live.snapshot.members?.map(({ uid }) => uid) ?? []
    const others = this.#allMembers() ? [] : (people.value?.knownUids() ?? [])
    return mentionNames([...others, ...members])
  }

  #unknownMentions(text: string): string[] {
    if (!this.live.group || !text.includes('@')) return []
    const hasAll = this.#allMembers()?.every(({ uid }) => people.value?.known(uid))
    return hasAll ? [] : unknownMentions(text, [...namesOfAll, ...this.#mentionable().keys()])
  }

  async #lookUp(handles: readonly string[]): Promise<void> {
    const { live } = this
    this.#isLookingUp = true
    try {
      await Promise.all([
        live.snapshot.members ?? live.loadMembers({ timeoutMs: lookUpTimeoutMs }),
        ...handles.slice(0, maxMentions).map(handle => people.value?.find(handle))
      ])
    } catch {
      throw new PageError(t.directory.notLookedUp(handles[0]!))
    } finally {
      this.#isLookingUp = false
    }
  }

  #mentionsIn(text: string): string[] | undefined {
    if (!this.live.group || !text.includes('@')) return undefined
    const byName = this.#mentionable()
    const mentions = new Set(mentionsIn(text, [...byName.keys()]).map(name => byName.get(name)!))
    return mentions.size > 0 ? [...mentions].slice(0, maxMentions) : undefined
  }
}

function firstOfOthers({ items }: ConversationSnapshot, after: number): number | undefined {
  return items.find(item => item.kind === 'message' && !item.own && item.msgid! > after)?.msgid
}

function isRecent({ atMs }: { readonly atMs: number }): boolean {
  return performance.now() - atMs < recentMs
}
