import type { Clock } from '@ringset/base'
import { pagesAfter } from '@ringset/base/async'
import { getOrInsert } from '@ringset/base/collections'
import { isGroup, parseSession, peerOf } from '@ringset/protocol'
import { summaryIn } from '@ringset/protocol/content'
import { isCrowded, levelInForce } from '@ringset/protocol/features'
import {
  chosenLevel,
  type InboxFilter,
  isContent,
  isThreadOnly,
  messageKinds,
  type PayloadOf,
  type Message as ProtocolMessage,
  type ReadState
} from '@ringset/protocol/packets'
import type { CallOptions, ClientEvents, Conversation, ConversationRange, Message } from '../api.ts'
import type { Call } from '../calls.ts'
import { conversationRange } from '../client-arguments.ts'
import type { Emitter } from '../emitter.ts'
import type { GroupEvent } from '../groups/group-api.ts'
import { endsMembership, groupEventOf, summaryAfter } from '../groups/group-state.ts'
import type { ShownGroups } from '../groups/shown-groups.ts'
import type { SavedState } from '../store/saved-state.ts'
import type { StoredValues } from '../store/store.ts'
import { endOf, inboxFilterOf, type PlacedPage, readListPage } from './inbox-page.ts'
import { KnownConversation } from './known-conversation.ts'
import { Preferences } from './preferences.ts'
import { ReadCursorUpdates, retryDelayMs } from './read-cursor-updates.ts'
import { endOfLifeMs, withoutContent } from './retention.ts'

interface ConversationsOptions {
  readonly uid: () => string
  readonly clock: Clock
  readonly saved: SavedState | undefined
  readonly events: Emitter<ClientEvents>
  readonly call: Call
  readonly isConnected: () => boolean
  /** Defined if the device is passive. */
  readonly shown?: ShownGroups | undefined
  /** The highest msgid of a session that the gateway has reported; 0 if none. */
  readonly newestMsgid: (session: string) => number
}

/** A conversation list entry, as reported by the cluster. */
export type Listed = PayloadOf<'CONVERSATIONS_OK'>['conversations'][number]

/**
 * Called after each change to a conversation. If `isOutdated`, the follower must call `readState`.
 */
type Follower = (isOutdated: boolean) => void

/** Follows the whole list. */
export interface ListWatcher {
  /** Called for each conversation of any page, and after each change of a listed one. */
  listed(conversation: Conversation, isChange: boolean): void
  unlisted(session: string): void
  /**
   * Called when the cluster's unread totals may have changed.
   * @param state the new state, if the cause is a conversation that is not listed.
   */
  recounted(state?: ReadState): void
  /** Called when conversations that are not listed may have changed without a notice. */
  missed(): void
  /** Called when all that was listed belongs to a different cluster. */
  reset(): void
  connected(): void
  /** Called when the client closes. */
  close(): void
}

/** Why an entry has to be reread. */
interface Outdated {
  /** The list request count when the entry became outdated. Only later requests can refresh it. */
  readonly sinceRequest: number
  /** The number of complete listings from which the session was missing. */
  misses: number
  /** The newest msgid when the entry became outdated, and the group events since then. */
  readonly sinceMsgid: number
  readonly events: GroupEvent[]
}

/**
 * The maximum number of conversations whose newest message is kept. Others are reread when they
 * change.
 */
const keptMessagesMax = 10_000
const pageSize = { min: 20, max: 200 }
/**
 * How many listings may miss a session before the client gives up. A listing misses a session that
 * receives a message meanwhile, but the next listing starts with that session.
 */
const missesMax = 3
/** The maximum events buffered for an outdated group. Beyond this, a new listing is needed. */
const eventsMax = 1_000
/** A notification waits at most this long for the settings of its conversation. */
const notifyTimeoutMs = 2_000

/** The part of a state that the unread totals depend on. */
const ownPart = ({
  readTo,
  unread,
  mentions = 0,
  settings,
  isRequest = false
}: ReadState): string => `${[readTo, unread, mentions, settings?.version ?? 0, isRequest]}`

const newEntry = (session: string): KnownConversation => new KnownConversation(session)

/**
 * The conversations that the application shows, and their read states. The cluster counts unread
 * messages; only those that have arrived after the last known state are added here.
 *
 * An entry that may differ from the cluster's state is marked as outdated: when the set cannot
 * report the changes since the last heartbeat, and when a message arrives out of sequence. The list
 * is then read from its beginning, and again after errors, until no entry is outdated.
 */
export class Conversations {
  readonly preferences: Preferences
  readonly #options: ConversationsOptions
  readonly #marks: ReadCursorUpdates
  readonly #entries = new Map<string, KnownConversation>()
  /** The entries that hold their newest message, least recently changed first. */
  readonly #entriesWithMessage = new Set<KnownConversation>()
  readonly #followers = new Map<string, Follower>()
  readonly #outdatedEntries = new Map<string, Outdated>()
  readonly #watchers = new Set<ListWatcher>()
  #observer: ((session: string) => void) | undefined
  /** No preview expires before this time. */
  #nextExpiryMs = Number.POSITIVE_INFINITY
  #requests = 0
  #isRefreshing = false
  /** Where to resume a failed listing. Otherwise a long listing might never reach its end. */
  #pass: { readonly firstRequest: number; after: string } | undefined
  #failures = 0
  #retryAtMs = 0

  constructor(options: ConversationsOptions) {
    const { uid, call } = options
    this.#options = options
    this.preferences = new Preferences({
      uid,
      call,
      versionOf: session => this.#entries.get(session)?.state.settings?.version ?? 0,
      onState: state => this.update(state),
      onBlockedChange: () => {
        for (const follower of this.#followers.values()) follower(false)
      },
      onUserLevel: () => {
        for (const entry of this.#entries.values()) if (entry.reported) this.#reportChanges(entry)
        for (const watcher of this.#watchers) watcher.recounted()
      }
    })
    this.#marks = new ReadCursorUpdates({
      ...options,
      memberCount: session => this.#entries.get(session)?.group?.memberCount ?? 0,
      read: (session, msgid) => call('READ', { uid: uid(), session, msgid }, {}),
      lookUp: (session, from) => call('HISTORY', { session, from, limit: 1 }, {}),
      onChange: session => this.#reportChanges(this.#entry(session)),
      onState: state => this.update(state)
    })
  }

  /** Restores the read cursors from an earlier run. */
  restore(values: StoredValues): void {
    this.#marks.restore(values)
  }

  /**
   * Keeps the listed conversations up to date without a listener, and reports those that change.
   */
  observe(observer: (session: string) => void): void {
    this.#observer = observer
  }

  /** Keeps the listed conversations up to date. Returns a function that removes the watcher. */
  watch(watcher: ListWatcher): () => void {
    const wasCurrent = this.#listsAll
    this.#watchers.add(watcher)
    if (!wasCurrent) this.refresh()
    return () => this.#watchers.delete(watcher)
  }

  /** Call when the client closes. */
  end(): void {
    for (const watcher of this.#watchers) watcher.close()
  }

  /** The current state of a listed conversation, for the store. */
  listedOf(session: string): Listed | undefined {
    const entry = this.#entries.get(session)
    if (!entry?.isShown || !entry.message || (isGroup(session) && !entry.group)) return undefined
    const { unread, unreadMentions: mentions, readTo } = this.#conversationOf(entry)
    const state = { ...entry.state, latest: entry.newestMsgid, unread, mentions, readTo }
    return { state, message: entry.message, group: entry.group }
  }

  /** Restores an entry that `listedOf` returned in an earlier run. It is reread once connected. */
  restoreListed({ state, message, group }: Listed): void {
    const entry = this.#entry(state.session)
    entry.state = state
    entry.group = group && { name: parseSession(state.session).routingKey, ...group }
    entry.latestMsgid = state.latest
    entry.isRestored = entry.isShown = true
    this.#keepMessage(entry, message)
    entry.reportedReadTo = this.#readTo(entry)
    entry.reported = entry.summary(this.#conversationOf(entry))
    this.#markOutdated(state.session)
  }

  /** Call when the device has missed messages, which may have changed the preview. */
  invalidate(session: string): void {
    if (this.#entries.get(session)?.isShown) this.#markOutdated(session)
  }

  /** Removes the previews whose timers have expired. */
  expire(wallMs: number): void {
    if (wallMs < this.#nextExpiryMs) return
    this.#nextExpiryMs = Number.POSITIVE_INFINITY
    for (const entry of this.#entriesWithMessage) {
      const endMs = endOfLifeMs(entry.message!)
      if (endMs > wallMs) this.#nextExpiryMs = Math.min(this.#nextExpiryMs, endMs)
      else {
        entry.message = withoutContent(entry.message!)
        this.invalidate(entry.state.session)
        this.#reportChanges(entry)
      }
    }
  }

  /** Whether a session's entry is due to be reread. */
  isOutdated(session: string): boolean {
    return this.#outdatedEntries.has(session)
  }

  /** Discards the read cursors. Call when they belong to a different cluster. */
  forget(): void {
    this.#marks.forget()
    this.preferences.forget()
    for (const known of [this.#entries, this.#entriesWithMessage, this.#outdatedEntries])
      known.clear()
    // A watcher may replace itself.
    for (const watcher of [...this.#watchers]) watcher.reset()
  }

  connected(): void {
    this.#marks.connected()
    this.#failures = 0
    this.#retryAtMs = 0
    this.#startDueRefresh()
    for (const watcher of this.#watchers) watcher.connected()
  }

  /**
   * Reloads everything that the application is subscribed to, because changes may have been missed.
   */
  refresh(): void {
    const followsAll = this.#followsReceipts
    this.preferences.invalidate()
    for (const [session, entry] of this.#entries) {
      entry.hasState = false
      if (followsAll || this.#isListed(entry)) this.#markOutdated(session)
    }
    for (const follower of this.#followers.values()) follower(true)
    for (const watcher of this.#watchers) watcher.missed()
    this.#startDueRefresh()
  }

  tick(): void {
    this.#marks.tick()
    this.#startDueRefresh()
  }

  /** See `Client.conversations`. */
  async list(range: ConversationRange, options: CallOptions): Promise<PlacedPage> {
    const { limit, after, ...filter } = conversationRange(range, 'conversations.range')
    const request = ++this.#requests
    const page = await this.#page(limit, after, options, inboxFilterOf(filter))
    const { conversations, next, totals } = page
    this.preferences.learnLevel(conversations[0]?.state.userLevel)
    const items = conversations.map(listed => {
      const isNew = !this.#entries.has(listed.state.session)
      const entry = this.#entry(listed.state.session)
      // Do not report the initial positions of a newly listed conversation as changes.
      if (isNew) {
        entry.merge(listed.state)
        this.preferences.received(entry.state)
        entry.reportedReadTo = this.#readTo(entry)
      }
      this.#applyListEntry(entry, listed, request)
      const conversation = this.#conversationOf(entry)
      if (!entry.isShown) entry.reported = entry.summary(conversation)
      entry.isShown = true
      for (const watcher of this.#watchers) watcher.listed(conversation, false)
      return conversation
    })
    const shown = { items, next: next === '' ? undefined : next, ...(totals && { totals }) }
    return { page: shown, end: endOf(page) }
  }

  /** What this device knows about a session. It may lack the newest message and the group. */
  of(session: string): Conversation {
    return this.#conversationOf(this.#entries.get(session) ?? new KnownConversation(session))
  }

  /** Keeps `of` up to date for one session. Returns a function that cancels it. */
  follow(session: string, follower: Follower): () => void {
    const entry = this.#entry(session)
    // Messages are not counted for unlisted conversations, so the state may be stale.
    if (!this.#isListed(entry)) entry.hasState = false
    this.#followers.set(session, follower)
    return () => this.#followers.delete(session)
  }

  /** Reads one session's state, unless it is known. */
  async readState(session: string, options: CallOptions = {}): Promise<void> {
    const { uid, call } = this.#options
    const entry = this.#entry(session)
    if (entry.hasState && entry.reading === undefined) return
    entry.reading ??= call('READ', { uid: uid(), session, msgid: 0 }, options)
      .then(state => this.update(state))
      .finally(() => {
        entry.reading = undefined
      })
    await entry.reading
  }

  async readNewestMsgid(session: string, options: CallOptions): Promise<number> {
    const entry = this.#entry(session)
    entry.hasState = false
    await this.readState(session, options)
    return entry.newestMsgid
  }

  /**
   * Whether the user wants to be notified of a message. Defaults to yes when in doubt.
   * `ifFollowed`: only if it is unread in a thread that the user follows.
   */
  async notifies(message: Message): Promise<boolean | 'ifFollowed'> {
    const { session, from, content, mentionsAll, thread, editedAtMs } = message
    const options = { timeoutMs: notifyTimeoutMs }
    const blocked = isGroup(session) ? this.preferences.loadBlocked(options) : undefined
    await Promise.allSettled([this.readState(session, options), blocked])
    const { notify } = this.of(session)
    if (notify === 'nothing' || this.preferences.blocked.has(from)) return false
    if (thread?.broadcast === false) return 'ifFollowed'
    if (notify === 'all' || mentionsAll) return true
    if (content.mentions?.includes(this.#options.uid())) {
      if (!editedAtMs) return true
      // Ask the cluster, because only it knows whether the mention was added by an edit.
      await this.readNewestMsgid(session, options).catch(() => {})
      if (this.of(session).unreadMentions > 0) return true
    }
    return thread ? 'ifFollowed' : false
  }

  /** Marks the main timeline as read, and resolves when the cluster has stored that. */
  async readAll(session: string, options: CallOptions, known?: ReadState): Promise<void> {
    const { uid, call } = this.#options
    const read = (msgid: number) => call('READ', { uid: uid(), session, msgid }, options)
    const state = known ?? (await read(0))
    this.update(state)
    if (state.settings?.markedUnread)
      await this.preferences.changeSettings(session, { markedUnread: false }, options)
    if (state.readTo < state.latest) this.update(await read(state.latest))
  }

  /** Yields the states of all conversations, one page at a time. */
  async *states(options: CallOptions): AsyncGenerator<ReadState[]> {
    const pages = pagesAfter(after => this.#page(pageSize.max, after, options), '')
    for await (const { conversations } of pages) yield conversations.map(({ state }) => state)
  }

  /** See `Client.markRead`. @param existing a msgid that is known to exist. */
  markRead(session: string, msgid: number, existing = 0): void {
    const entry = this.#entry(session)
    const { blocked, markedUnread } = entry.state.settings ?? {}
    if (markedUnread && !entry.isResettingMark) {
      entry.isResettingMark = true
      // After a failure, the next call retries.
      const done = (): void => {
        entry.isResettingMark = false
      }
      this.preferences.changeSettings(session, { markedUnread: false }, {}).then(done, done)
    }
    if (blocked || msgid <= this.#readTo(entry)) return
    const newest = Math.max(entry.newestMsgid, existing, this.#options.newestMsgid(session))
    this.#marks.mark(session, msgid, newest)
  }

  flushReads(): Promise<void> {
    return this.#marks.flush()
  }

  /** Call when the user sends a message, since receipts may follow. */
  sent(session: string): void {
    if (this.#followsReceipts) this.#entry(session)
  }

  /** Handles a message of any kind, in session order. */
  received(session: string, message: ProtocolMessage): void {
    this.#marks.received(session)
    const listsAll = this.#listsAll
    const follower = this.#followers.get(session)
    const summary = summaryIn(message)
    if (!listsAll && follower === undefined) {
      if (summary) this.#noteLarge(session)
      return
    }
    const entry = this.#entry(session)
    const event = groupEventOf(session, message)
    if (event?.isDeleted) {
      entry.isDeleted = true
      this.#unlist(session)
    }
    if (entry.isDeleted) return
    if (entry.reported !== '' && event && endsMembership(event, this.#options.uid()))
      void this.#unlistIfGone(session, message.msgid)
    const isNew = listsAll && (!entry.isShown || entry.reported === '')
    // The first messages from a blocked user must not make a conversation appear.
    if (isNew && message.header?.kind === messageKinds.hidden) return
    if (!isNew && message.msgid <= entry.latestMsgid) return
    const isNext = message.msgid > entry.latestMsgid
    const uid = this.#options.uid()
    const isExact =
      isNext &&
      (summary ? entry.applySummary(message.msgid, summary, uid) : entry.apply(message, uid))
    const { preview } = summary ?? {}
    if (preview && preview.msgid >= (entry.message?.msgid ?? 0)) this.#keepMessage(entry, preview)
    if (isNext && isContent(message) && !isThreadOnly(message)) this.#keepMessage(entry, message)
    if (isNext) this.#keepEvent(session, message)
    if (listsAll && (isNew || !isExact)) {
      entry.isShown = true
      this.#markOutdated(session)
      this.#startDueRefresh()
      return
    }
    this.#reportChanges(entry)
    if (isExact) return
    entry.hasState = false
    follower?.(true)
  }

  /** Without a list, only the group's level is needed. */
  #noteLarge(session: string): void {
    const entry = this.#entry(session)
    entry.hasSummaries = true
    this.#reportChanges(entry)
  }

  /** Merges a session state from the cluster, which may be older than the local state. */
  update(state: ReadState): void {
    const entry = this.#entry(state.session)
    this.#mergeState(entry, state)
    this.#reportChanges(entry)
  }

  get #followsReceipts(): boolean {
    const { events } = this.#options
    return events.hasListener('read') || events.hasListener('delivered')
  }

  /** Whether the application displays the conversation and is subscribed to its changes. */
  #isListed(entry: KnownConversation): boolean {
    return entry.isShown && this.#listsAll
  }

  get #listsAll(): boolean {
    const { events } = this.#options
    return (
      this.#observer !== undefined ||
      this.#watchers.size > 0 ||
      events.hasListener('conversation') ||
      events.hasListener('unlisted')
    )
  }

  #entry(session: string): KnownConversation {
    return getOrInsert(this.#entries, session, newEntry)
  }

  #page(limit: number, after: string, options: CallOptions, inbox?: InboxFilter) {
    const request = { uid: this.#options.uid(), limit, after, inbox }
    return readListPage(() => this.#options.call('CONVERSATIONS', request, options))
  }

  #markOutdated(session: string): void {
    // Delete and reinsert, to keep the map ordered from oldest to newest.
    this.#outdatedEntries.delete(session)
    const since = { sinceRequest: this.#requests, sinceMsgid: this.#entry(session).latestMsgid }
    this.#outdatedEntries.set(session, { ...since, misses: 0, events: [] })
  }

  /**
   * Buffers an event that arrives while the list is being read, so that it can be applied
   * afterwards.
   */
  #keepEvent(session: string, message: ProtocolMessage): void {
    const events = this.#outdatedEntries.get(session)?.events
    const event = events && groupEventOf(session, message)
    if (event && events.push(event) > eventsMax) this.#markOutdated(session)
  }

  #startDueRefresh(): void {
    if (this.#outdatedEntries.size === 0 || this.#isRefreshing) return
    const { clock, isConnected } = this.#options
    if (!isConnected() || clock.nowMs() < this.#retryAtMs) return
    this.#isRefreshing = true
    void this.#readOutdatedEntries().finally(() => {
      this.#isRefreshing = false
      this.#startDueRefresh()
    })
  }

  /** Reads pages until they cover all entries that were outdated when the listing began. */
  async #readOutdatedEntries(): Promise<void> {
    this.#pass ??= { firstRequest: this.#requests + 1, after: '' }
    const pass = this.#pass
    const isWanted = (outdated: Outdated | undefined): boolean =>
      outdated !== undefined && outdated.sinceRequest < pass.firstRequest
    try {
      do {
        const isSmall = pass.after === '' && this.#outdatedEntries.size <= pageSize.min
        const request = ++this.#requests
        const page = await this.#page(isSmall ? pageSize.min : pageSize.max, pass.after, {})
        for (const listed of page.conversations) {
          const { session } = listed.state
          if (this.#outdatedEntries.has(session))
            this.#applyListEntry(this.#entry(session), listed, request)
        }
        pass.after = page.next
        this.#failures = 0
      } while (pass.after !== '' && isWanted(this.#outdatedEntries.values().next().value))
    } catch {
      this.#retryAtMs = this.#options.clock.nowMs() + retryDelayMs(++this.#failures)
      return
    }
    this.#pass = undefined
    for (const [session, one] of this.#outdatedEntries) {
      if (!isWanted(one)) break
      if (++one.misses >= missesMax) this.#unlist(session)
      else this.#retryAtMs = this.#options.clock.nowMs() + retryDelayMs(one.misses)
    }
  }

  /** Asks whether a group that the user has left with the event `msgid` is still in the list. */
  async #unlistIfGone(session: string, msgid: number): Promise<void> {
    const { call, uid } = this.#options
    const request = { uid: uid(), limit: 1, after: '', sessions: [session] }
    const page = await call('CONVERSATIONS', request, {}).catch(() => this.invalidate(session))
    const hasRejoined = this.#entry(session).latestMsgid > msgid
    if (page?.conversations.length === 0 && !hasRejoined) this.#unlist(session)
  }

  /** Forgets a conversation that the list no longer has. The store then drops it too. */
  #unlist(session: string): void {
    const entry = this.#entry(session)
    const wasReported = entry.reported !== ''
    this.#outdatedEntries.delete(session)
    this.#entriesWithMessage.delete(entry)
    Object.assign(entry, { isShown: false, reported: '', message: undefined, group: undefined })
    this.#observer?.(session)
    for (const watcher of this.#watchers) watcher.unlisted(session)
    if (wasReported) this.#options.events.emit('unlisted', { session })
  }

  /** @param request the sequence number of the list request that returned the entry. */
  #applyListEntry(
    entry: KnownConversation,
    { state, message, group }: Listed,
    request: number
  ): void {
    const { session } = state
    const outdated = this.#outdatedEntries.get(session)
    if ((outdated?.sinceRequest ?? 0) < request) this.#outdatedEntries.delete(session)
    // The response is stale if newer messages arrived before it.
    const isCurrent = state.latest >= entry.latestMsgid
    entry.latestMsgid = Math.max(entry.latestMsgid, state.latest)
    if (isCurrent || message.msgid > (entry.message?.msgid ?? 0)) this.#keepMessage(entry, message)
    const knowsLaterEvents = outdated !== undefined && outdated.sinceMsgid <= state.latest
    if (group && (isCurrent || knowsLaterEvents || entry.group === undefined)) {
      entry.group = { name: parseSession(session).routingKey, ...group }
      for (const event of outdated?.events ?? []) {
        if (event.msgid > state.latest)
          entry.group = summaryAfter(entry.group, event, this.#options.uid())
      }
    }
    this.#mergeState(entry, state, true)
    this.#reportChanges(entry)
  }

  #keepMessage(entry: KnownConversation, message: ProtocolMessage): void {
    entry.message = message
    this.#nextExpiryMs = Math.min(this.#nextExpiryMs, endOfLifeMs(message))
    this.#entriesWithMessage.delete(entry)
    this.#entriesWithMessage.add(entry)
    if (this.#entriesWithMessage.size <= keptMessagesMax) return
    const oldest = this.#entriesWithMessage.values().next().value!
    this.#entriesWithMessage.delete(oldest)
    oldest.message = undefined
  }

  /** Merges a state, and emits an event for each of the peer's positions that has advanced. */
  #mergeState(entry: KnownConversation, state: ReadState, isOfPage = false): void {
    const { events } = this.#options
    const { session, peerReadTo, peerDeliveredTo } = state
    const before = entry.state
    entry.merge(state)
    this.preferences.learnLevel(state.userLevel)
    if (entry.state.settings?.version !== before.settings?.version) {
      this.preferences.received(entry.state)
    }
    if (this.#watchers.size > 0 && ownPart(entry.state) !== ownPart(before)) {
      const unlisted = entry.isShown || isOfPage ? undefined : entry.state
      for (const watcher of this.#watchers) watcher.recounted(unlisted)
    }
    if (!this.#followsReceipts) return
    const uid = peerOf(parseSession(session), this.#options.uid()) ?? ''
    if (peerReadTo > before.peerReadTo) events.emit('read', { session, uid, msgid: peerReadTo })
    if (peerDeliveredTo > before.peerDeliveredTo) {
      events.emit('delivered', { session, uid, msgid: peerDeliveredTo })
    }
  }

  /** Emits the user's own cursor and the conversation, if they have changed. */
  #reportChanges(entry: KnownConversation): void {
    const { events, uid } = this.#options
    const { session } = entry.state
    const msgid = this.#readTo(entry)
    this.#observer?.(session)
    if (msgid > entry.reportedReadTo) {
      entry.reportedReadTo = msgid
      events.emit('read', { session, uid: uid(), msgid })
    }
    this.#followers.get(session)?.(false)
    if (isGroup(session)) this.#options.shown?.setNotifying(session, this.#notifiesOfAll(entry))
    if (!this.#isListed(entry)) return
    if (entry.message === undefined || (entry.group === undefined && isGroup(session))) {
      if (!this.#outdatedEntries.has(session)) this.#markOutdated(session)
      return
    }
    const conversation = this.#conversationOf(entry)
    const summary = entry.summary(conversation)
    if (summary === entry.reported) return
    entry.reported = summary
    for (const watcher of this.#watchers) watcher.listed(conversation, true)
    events.emit('conversation', conversation)
  }

  /** Whether this is a possibly large group in which every message triggers a notification. */
  #notifiesOfAll({ state, group, hasSummaries }: KnownConversation): boolean {
    const chosen = chosenLevel(state.settings)
    const { memberCount = Number.POSITIVE_INFINITY } = group ?? {}
    const level = levelInForce(chosen, this.preferences.userLevel.notify, true, memberCount)
    const mayBeLarge = hasSummaries || (chosen === 'all' && isCrowded(memberCount))
    return level === 'all' && mayBeLarge && this.#options.events.hasListener('notify')
  }

  #readTo({ state, sentTo }: KnownConversation): number {
    return Math.max(state.readTo, sentTo, this.#marks.readTo(state.session))
  }

  #conversationOf(entry: KnownConversation): Conversation {
    return entry.conversation(this.#options.uid(), this.#readTo(entry), this.preferences)
  }
}
