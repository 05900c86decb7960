import { assert, type Clock, type RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { isBreak, isMissedRange } from '@ringset/protocol'
import { omitsContent } from '@ringset/protocol/content'
import { isCrowded } from '@ringset/protocol/features'
import {
  disappearanceIn,
  expiryIn,
  conversation as listedLayout,
  type Message
} from '@ringset/protocol/packets'
import type { ClientEvents, FollowedThread, StoredState } from '../api.ts'
import type { Call } from '../calls.ts'
import type { Conversations, Listed } from '../conversations/conversations.ts'
import { inListOrder } from '../conversations/inbox-page.ts'
import {
  pageBefore,
  type Range,
  type ReadPage,
  withoutArchive
} from '../conversations/page-before.ts'
import { withoutContent } from '../conversations/retention.ts'
import type { Emitter } from '../emitter.ts'
import type { GroupInfo } from '../groups/group-api.ts'
import { changesMembership, endsMembership, groupEventOf } from '../groups/group-state.ts'
import { isItem } from '../live/is-item.ts'
import { continues, timelineLimits } from '../live/timeline.ts'
import type { DeviceEnv } from '../platform.ts'
import { ReceivedMessage } from '../receiving/received-message.ts'
import { KeptHistory, type Span } from './kept-history.ts'
import { KeptRows } from './kept-rows.ts'
import { LostMessages, lostPrefix, refusals } from './lost-messages.ts'
import { Prefetch, prefetchedMax } from './prefetch.ts'
import { type Copies, keptPrefix, type SavedState } from './saved-state.ts'
import type { StoredValues } from './store.ts'
import { fromWireText, wireText } from './wire-text.ts'

interface MessageStoreOptions {
  readonly limitBytes: number
  readonly saved: SavedState
  readonly place: DeviceEnv
  readonly clock: Clock
  readonly events: Emitter<ClientEvents>
  readonly conversations: Conversations
  readonly call: Call
  uid(): string
  /** Returns the msgid up to which the device has received a session's messages. */
  cursorOf(session: string): number
}

/** The locally stored part of a main timeline or a thread. */
export interface StoredRange {
  readonly messages: Message[]
  /** No item is missing between these msgids. */
  readonly from: number
  readonly to: number
  /** The newest known msgid. It is above `to` if the list shows a later message. */
  readonly newest: number
  readonly hasOlder: boolean
  readonly group: GroupInfo | undefined
  readonly thread: FollowedThread | undefined
}

/** The messages that arrive during the read of a page. They may change the page. */
type Arrivals = Message[]

const listedPrefix = `${keptPrefix}listed/`
const historyPrefix = `${keptPrefix}history/`
const userKey = `${keptPrefix}user`
/**
 * This number is added to the rank of a list entry, so that all histories are dropped before it.
 */
const listedRank = 2 ** 50
/** The maximum preview size. Larger previews are stored only with the conversation's messages. */
const previewBytes = 2_048
/** The maximum fraction of the store that one conversation may use. */
const historyShare = 1 / 8
/** A page is not stored if more messages than this arrive during its read. */
const arrivalsMax = 1_000

const isMember = ({ group }: Listed): boolean =>
  group === undefined || (group.state === 'member' && !group.dissolved)

/**
 * The conversations and messages that a device shows while offline (ADR 412). All of them are in
 * memory, and are written in the same transaction as the cursors. If the device may have missed a
 * change to a conversation, its messages are deleted, because some may have been recalled.
 */
export class MessageStore implements Copies {
  /** Resolves when the rows from an earlier run are read, or the client has closed. */
  readonly ready: Promise<void>
  readonly #options: MessageStoreOptions
  readonly #rows: KeptRows
  readonly #prefetch: Prefetch
  readonly #lost: LostMessages
  readonly #histories = new Map<string, KeptHistory>()
  readonly #groups = new Map<string, GroupInfo>()
  /** The stored entries of the list, with their times. */
  readonly #listed = new Map<string, number>()
  readonly #reads = new Map<string, Set<Arrivals>>()
  /** Sessions whose rows must be encoded again. */
  readonly #changed = new Set<string>()
  #threads: readonly FollowedThread[] = []
  /** The values from which the user's row was encoded. */
  #userParts: readonly unknown[] = []
  #isEnabled = true
  #setReady = (): void => {}

  constructor(options: MessageStoreOptions) {
    const { limitBytes, saved, events, conversations, clock } = options
    this.#options = options
    this.#rows = new KeptRows(limitBytes)
    this.#prefetch = new Prefetch({
      wanted: () => this.#withoutPage(),
      read: session => this.#readNewest(session),
      nowMs: () => clock.nowMs()
    })
    this.#lost = new LostMessages({
      call: options.call,
      uid: options.uid,
      // These rows cannot be fetched again, so they are evicted last.
      save: (key, value) =>
        this.#rows.set(key, this.#isEnabled ? value : undefined, 3 * listedRank),
      onChange: () => events.emit('lost', this.#lost.state())
    })
    this.ready = new Promise(resolve => {
      this.#setReady = resolve
    })
    saved.attach(this)
    events.on('reset', event => this.#onReset(event))
    conversations.observe(session => this.#changed.add(session))
    events.on('threads', threads => {
      this.#threads = threads
    })
  }

  get isEnabled(): boolean {
    return this.#isEnabled
  }

  /**
   * Reads the rows from an earlier run.
   * @param isNewDevice true if the cursors are unknown, so the rows may lack changes.
   */
  restore(values: StoredValues, isNewDevice: boolean): void {
    const rows = this.#isEnabled && !isNewDevice ? [...values] : []
    // List entries depend on the histories, so those are restored first.
    for (const prefix of [lostPrefix, historyPrefix, listedPrefix, userKey]) {
      for (const [key, value] of rows.filter(([key]) => key.startsWith(prefix))) {
        try {
          this.#restoreRow(prefix, key.slice(prefix.length), value)
        } catch {
          // Skip a corrupt row. The next write deletes it, and the cluster still has the content.
        }
      }
    }
    this.#rows.found(values)
    this.#setReady()
  }

  connected(): void {
    if (!this.#isEnabled) return
    this.#prefetch.connected()
    void this.#compareWithStore()
  }

  tick(isConnected: boolean): void {
    if (isConnected && this.#isEnabled && this.#isWriter) this.#prefetch.tick()
    if (isConnected && this.#lost.hasUnchecked) void this.#lost.tick(this.#options.clock.nowMs())
  }

  /** Resolves `ready`, because the client has closed. */
  end(): void {
    this.#setReady()
  }

  /** Erases the store and disables it, after a sign-out or a revocation. */
  erase(): void {
    this.#isEnabled = false
    this.#lost.clear()
    this.#clear()
  }

  /** Deletes the messages whose timers have expired. */
  expire(wallMs: number): void {
    this.#lost.expire(wallMs)
    for (const [session, history] of this.#histories) {
      if (history.expire(wallMs)) this.#changed.add(session)
    }
  }

  /** The stored state, as `Client.stored` returns it. */
  async state(): Promise<StoredState> {
    await this.ready
    const { conversations, uid } = this.#options
    if (!this.#isEnabled || uid() === '')
      return { conversations: [], threads: [], blocked: [], lost: this.#lost.state() }
    this.#encodeChanges()
    const threads = this.#threads.map(thread => {
      const root = this.#histories.get(thread.session)?.find(thread.root)
      return { ...thread, message: root && new ReceivedMessage(thread.session, root) }
    })
    const listed = [...this.#listed.keys()].map(session => conversations.of(session))
    listed.sort(inListOrder)
    return {
      conversations: listed,
      threads,
      blocked: [...conversations.preferences.blocked],
      lost: this.#lost.state()
    }
  }

  /** The stored range of the main timeline (0) or a thread; undefined if it has no message. */
  view(session: string, root: number): StoredRange | undefined {
    const { conversations, uid } = this.#options
    const listed = this.#isEnabled && uid() !== '' ? conversations.listedOf(session) : undefined
    if (listed === undefined || !isMember(listed)) return undefined
    const preview = isItem(listed.message, root) ? listed.message : undefined
    const history = this.#histories.get(session)
    const messages = history?.view(root) ?? []
    const from = history?.completeFrom(root) ?? Number.POSITIVE_INFINITY
    const info = this.#groups.get(session)
    const common = {
      group: info && { ...info, ...listed.group, joining: listed.group?.joining ?? info.joining },
      thread: this.#threads.find(thread => thread.session === session && thread.root === root)
    }
    const hasOlder = from > Math.max(root, 1)
    if (history && (messages.length > 0 || !hasOlder)) {
      const newest = Math.max(history.to, preview?.msgid ?? 0, common.thread?.latest ?? 0)
      return { ...common, messages, from, to: history.to, newest, hasOlder }
    }
    if (preview === undefined) return undefined
    const { msgid } = preview
    const span = { from: msgid, to: msgid, newest: msgid, hasOlder: msgid > Math.max(root, 1) }
    return { ...common, ...span, messages: [preview] }
  }

  /** Handles a message of any kind, in session order. */
  received(session: string, message: Message): void {
    if (!this.#isEnabled) return
    const { uid, clock, conversations } = this.#options
    const before = this.#histories.get(session)
    const reads = this.#reads.get(session)
    for (const arrivals of reads ?? []) {
      if (arrivals.push(message) > arrivalsMax) reads!.delete(arrivals)
    }
    const event = groupEventOf(session, message)
    const hasLeft = event && endsMembership(event, uid())
    if (hasLeft || event?.action === 'dissolve') this.#lost.delete(session)
    const expiry = expiryIn(message)
    const deletedTo =
      expiry && expiry.outcome !== 'archived' ? expiry.first - 1 : disappearanceIn(message)?.last
    if (deletedTo !== undefined) this.#lost.delete(session, deletedTo)
    if (before && message.msgid <= before.to) return
    // A former member gets no recalls, and a new member may read more than before.
    const isNewAccess = event && (changesMembership(event, uid()) || event.action === 'dissolve')
    const isGap = isMissedRange(message) || omitsContent(message)
    if (isGap || isNewAccess || isBreak(message) || (before && !continues(message, before.to)))
      this.#drop(session)
    if (isMissedRange(message)) conversations.invalidate(session)
    this.#changed.add(session)
    if (isGap) return
    const history = getOrInsert(this.#histories, session, () => new KeptHistory(message.msgid - 1))
    history.append(message, uid())
    history.usedAtMs = clock.wallMs()
  }

  /** Records the newest group state for an open conversation. */
  noteGroup(session: string, info: GroupInfo): void {
    if (!this.#isEnabled) return
    this.#groups.set(session, { ...info, requests: [], invitation: undefined })
    this.#changed.add(session)
  }

  /**
   * Stores the result of a read.
   * @param spanOf returns the msgid range that the page fully covers. The range may extend past the
   *   newest message.
   */
  async keep<T extends Range>(
    session: string,
    read: () => Promise<T>,
    spanOf: (page: T) => Span
  ): Promise<T> {
    const cursor = this.#options.cursorOf(session)
    const arrivals: Arrivals = []
    const reads = getOrInsert(this.#reads, session, () => new Set<Arrivals>()).add(arrivals)
    try {
      const page = await read()
      if (this.#isEnabled && reads.has(arrivals) && !page.stale) {
        // After a restore, the cursor may be above the newest message.
        this.#addPage(session, spanOf(page), page, Math.max(page.latest, cursor), arrivals)
      }
      return page
    } catch (error) {
      if (refusals.has((error as RingsetError).code)) this.#drop(session)
      throw error
    } finally {
      reads.delete(arrivals)
      if (this.#reads.get(session)?.size === 0) this.#reads.delete(session)
    }
  }

  get hasChanges(): boolean {
    return this.#changed.size > 0 || this.#rows.hasUnsaved || this.#hasUserChanged
  }

  takeChanges(isFailing: boolean): ReadonlyMap<string, string | undefined> {
    this.#encodeChanges()
    if (!this.#isWriter) this.#rows.skipChanges()
    return isFailing ? new Map() : this.#rows.takeChanges()
  }

  accepted(): void {
    this.#rows.accepted()
  }

  refused(): readonly string[] {
    return this.#isWriter ? this.#rows.refused() : []
  }

  /** Whether this tab writes the store. As with cursors, only the primary tab does. */
  get #isWriter(): boolean {
    return this.#options.place.network.primary
  }

  /** Rereads the store, which another tab may have written before this tab became the primary. */
  async #compareWithStore(): Promise<void> {
    const { database } = this.#options.place
    if (database && this.#isWriter) this.#rows.found(await database.peek())
  }

  #restoreRow(prefix: string, session: string, value: string): void {
    const { conversations, cursorOf } = this.#options
    if (prefix === lostPrefix) {
      this.#lost.restoreRow(session, value)
      return
    }
    if (prefix === userKey) {
      const [threads, blocked, level] = JSON.parse(value)
      this.#threads = threads.filter((thread: FollowedThread) => this.#changed.has(thread.session))
      conversations.preferences.blocked = new Set(blocked)
      conversations.preferences.learnLevel(level)
      return
    }
    if (prefix === historyPrefix) {
      const history = KeptHistory.decode(value)
      // A history is behind its cursor if a client that keeps no messages has used the store.
      if (history.to >= cursorOf(session)) this.#histories.set(session, history)
    } else {
      const [text, group] = JSON.parse(value)
      const listed = fromWireText(listedLayout, text)
      assert(listed.state.session === session, 'the row is of another session')
      const isCurrent = listed.state.latest >= cursorOf(session)
      const message = isCurrent ? this.#previewOf(listed) : withoutContent(listed.message)
      conversations.restoreListed({ ...listed, message })
      if (group) this.#groups.set(session, group)
    }
    this.#changed.add(session)
  }

  #addPage(session: string, span: Span, page: Range, latest: number, arrivals: Arrivals): void {
    const { uid, clock } = this.#options
    let history = this.#histories.get(session)
    if (history === undefined || (history.isEmpty && history.to < latest)) {
      history = new KeptHistory(latest)
      this.#histories.set(session, history)
    }
    history.addPage({ ...span, to: Math.min(span.to, latest) }, page.messages)
    for (const message of arrivals) history.applyEffect(message, uid())
    history.usedAtMs = clock.wallMs()
    this.#changed.add(session)
  }

  /**
   * Returns the sessions to prefetch. Large groups are excluded, because a passive device would
   * lose their pages with the next summary.
   */
  #withoutPage(): string[] {
    if (this.#rows.sizeBytes > this.#rows.limitBytes / 2) return []
    const newest = [...this.#listed].sort(([, a], [, b]) => b - a).slice(0, prefetchedMax)
    return newest.flatMap(([session]) => {
      const history = this.#histories.get(session)
      if (history && (history.hasPage || history.completeFrom(0) <= 1)) return []
      const listed = this.#options.conversations.listedOf(session)
      return listed && isMember(listed) && !isCrowded(listed.group?.memberCount ?? 0) ? session : []
    })
  }

  #readNewest(session: string): Promise<unknown> {
    const read: ReadPage = (from, limit) =>
      this.#options.call('HISTORY', { session, from, limit }, {})
    const to = Number.MAX_SAFE_INTEGER
    return this.keep(
      session,
      () => pageBefore(withoutArchive(read), to, timelineLimits.pageItems, isItem),
      ({ hasOlder, last, archivedTo = 0 }) => {
        return { root: 0, from: hasOlder || archivedTo ? Math.max(last, archivedTo) + 1 : 0, to }
      }
    )
  }

  get #currentUserParts(): readonly [readonly FollowedThread[], ReadonlySet<string>, unknown] {
    const { blocked, userLevel } = this.#options.conversations.preferences
    return [this.#threads, blocked, userLevel]
  }

  get #hasUserChanged(): boolean {
    return this.#isEnabled && this.#currentUserParts.some((part, i) => part !== this.#userParts[i])
  }

  #encodeChanges(): void {
    if (this.#hasUserChanged) {
      const parts = this.#currentUserParts
      const [threads, blocked, level] = parts
      this.#userParts = parts
      this.#rows.set(userKey, JSON.stringify([threads, [...blocked], level]), 2 * listedRank)
    }
    if (this.#isEnabled) for (const session of this.#changed) this.#encode(session)
    if (this.#changed.size > 0) this.#prefetch.wake()
    for (const key of this.#rows.evict()) {
      if (key.startsWith(historyPrefix)) this.#drop(key.slice(historyPrefix.length))
      if (key.startsWith(lostPrefix)) this.#lost.delete(key.slice(lostPrefix.length))
      if (!key.startsWith(listedPrefix)) continue
      this.#listed.delete(key.slice(listedPrefix.length))
      this.#groups.delete(key.slice(listedPrefix.length))
    }
    this.#changed.clear()
  }

  /** Encodes a session's rows. Only the list entry has the membership and the cleared position. */
  #encode(session: string): void {
    const listed = this.#options.conversations.listedOf(session)
    const isReadable = listed !== undefined && isMember(listed)
    const isAwaited = this.#options.conversations.isOutdated(session)
    if (!isReadable && !isAwaited) this.#drop(session)
    if (!isReadable) this.#groups.delete(session)
    const history = this.#histories.get(session)
    const clearedTo = listed?.state.settings?.clearedTo ?? 0
    if (clearedTo > 0) history?.deleteThrough(clearedTo)
    if (listed !== undefined) this.#lost.delete(session, isReadable ? clearedTo : undefined)
    history?.trim(this.#rows.limitBytes * historyShare)
    const messages = isReadable ? history?.encode() : undefined
    this.#rows.set(historyPrefix + session, messages, history?.usedAtMs)
    if (listed === undefined) {
      this.#listed.delete(session)
      this.#rows.set(listedPrefix + session, undefined)
      return
    }
    const preview = this.#previewOf(listed)
    const { msgid, body, atMs } = preview
    const hasPreview = isReadable && msgid > clearedTo && body.length <= previewBytes
    const message = hasPreview ? preview : withoutContent(preview)
    const row = [wireText(listedLayout, { ...listed, message }), this.#groups.get(session)]
    this.#listed.set(session, atMs)
    this.#rows.set(listedPrefix + session, JSON.stringify(row), listedRank + atMs)
  }

  /** Prefers the history's copy of the preview, because the list response may predate an edit. */
  #previewOf({ state, message }: Listed): Message {
    const history = this.#histories.get(state.session)
    return (history && history.to >= state.latest && history.find(message.msgid)) || message
  }

  /** Drops a session's history, and any pages being read, which may also be outdated. */
  #drop(session: string): void {
    this.#reads.get(session)?.clear()
    if (this.#histories.delete(session)) this.#changed.add(session)
  }

  #onReset({ restored, restoredToMs }: ClientEvents['reset']): void {
    if (restored) {
      for (const [session, history] of this.#histories) this.#lost.add(session, history.all())
      this.#lost.noteRestore(restoredToMs)
    } else this.#lost.clear()
    this.#clear()
  }

  /** Deletes all cached server data. */
  #clear(): void {
    for (const reads of this.#reads.values()) reads.clear()
    for (const known of [this.#histories, this.#groups, this.#listed, this.#changed]) known.clear()
    this.#threads = []
    this.#rows.clearExcept(lostPrefix)
  }
}
