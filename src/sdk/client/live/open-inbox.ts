/*
 * A live inbox is a filter and a window on what `Conversations` knows. That class keeps each listed
 * conversation up to date, so the inbox only decides which pages to read.
 *
 * The window reaches from the top of the list to the end of the pages that were read so far.
 * A new message moves a conversation into it, and `Conversations` reports that. Two things need
 * the cluster:
 * - An unlisted conversation can enter without a message, when another device pins it or marks it
 *   as unread. The window is then read again.
 * - The totals cover unlisted conversations too. They are read again after each change, unless the
 *   window holds the whole list.
 */

import { withJitter } from '@ringset/base'
import { isGroup, parseSession } from '@ringset/protocol'
import { notifiedCount } from '@ringset/protocol/features'
import type { ReadState } from '@ringset/protocol/packets'
import type { Conversation } from '../api.ts'
import type { ListWatcher } from '../conversations/conversations.ts'
import { inListOrder, type ListPlace, type PlacedPage } from '../conversations/inbox-page.ts'
import { readIntervalMs } from '../conversations/read-cursor-updates.ts'
import type { CallOptions, ConversationRange, UnreadTotals } from '../message-api.ts'
import type { InboxOptions, InboxSnapshot } from './inbox-api.ts'
import { RepeatedRead } from './repeated-read.ts'

export interface InboxEnv {
  list(range: ConversationRange, options: CallOptions): Promise<PlacedPage>
  /** Keeps the listed conversations up to date. Returns a function that stops that. */
  watch(watcher: ListWatcher): () => void
  stored(): Promise<readonly Conversation[]>
  onListenerFailure(event: string, error: unknown): void
}

export const pageSize = { usual: 50, max: 200 }
/** Changes within this time share one read of the totals. */
const totalsDelayMs = 500

/** An inbox from `open` until `close` or a reset. */
export class OpenInbox implements ListWatcher {
  readonly reset: () => void
  readonly #env: InboxEnv
  readonly #filter: InboxOptions
  readonly #onChange: () => void
  readonly #ended = new AbortController()
  readonly #pages: RepeatedRead
  readonly #counting: RepeatedRead
  readonly #unwatch: () => void
  /** The listed conversations that match the filter, including any below the window. */
  readonly #known = new Map<string, Conversation>()
  #stored: readonly Conversation[] = []
  /** The sorted window, until it changes. */
  #items: readonly Conversation[] | undefined
  #isLoaded = false
  #isComplete = false
  /** The lower end of the window, unless the list is complete. */
  #lowest: ListPlace | undefined
  /** The present pass through the list. After its last page, `after` is undefined again. */
  #pass: { after?: string | undefined; isBehind: boolean } = { isBehind: false }
  /** The size of the page that the application is waiting for, or 0. */
  #wanted = 0
  #totals: UnreadTotals | undefined
  #totalsTimer: ReturnType<typeof setTimeout> | undefined
  #totalsDueMs = Number.POSITIVE_INFINITY

  constructor(env: InboxEnv, filter: InboxOptions, onChange: () => void, onReset: () => void) {
    this.#env = env
    this.#filter = filter
    this.#onChange = onChange
    this.reset = onReset
    this.#pages = new RepeatedRead(this.#ended.signal, onChange)
    this.#counting = new RepeatedRead(this.#ended.signal, () => {
      if (this.#counting.running === undefined) onChange()
    })
    this.#unwatch = env.watch(this)
    env.stored().then(
      stored => {
        this.#stored = this.#isLoaded ? [] : stored.filter(one => this.#matches(one))
        if (this.#stored.length > 0) this.#windowChanged()
      },
      // `connect` reports the errors of the store.
      () => {}
    )
  }

  snapshot(): InboxSnapshot {
    this.#items ??= this.#window()
    return {
      items: this.#items,
      totals: (this.#isComplete ? undefined : this.#totals) ?? totalsOf(this.#items),
      loaded: this.#isLoaded,
      loading: this.#pages.running !== undefined && this.#wanted > 0,
      hasMore: this.#isLoaded && !this.#isComplete,
      error: this.#pages.error ?? (this.#isComplete ? undefined : this.#counting.error)
    }
  }

  async load(size: number): Promise<void> {
    if (this.#isComplete) return
    const isFirst = !this.#isLoaded
    this.#wanted = size
    await this.#pages.run(this.#readPages)
    if (isFirst) await this.#counting.running
  }

  async retry(): Promise<void> {
    await Promise.all([this.#pages.retry(), this.#counting.retry()])
  }

  close(): void {
    this.#ended.abort()
    clearTimeout(this.#totalsTimer)
    this.#unwatch()
  }

  listed(conversation: Conversation, isChange: boolean): void {
    const { session, group } = conversation
    if (!this.#hasPrefix(session)) return
    const before = this.#known.get(session)
    // The members of a large group must not all ask after each of its messages.
    if (isChange && countsText(before) !== countsText(conversation))
      this.#recount(group ? readIntervalMs(group.memberCount) : totalsDelayMs)
    if (this.#matches(conversation)) this.#known.set(session, conversation)
    else if (!this.#drop(session)) return
    this.#windowChanged()
  }

  unlisted(session: string): void {
    this.#recount(totalsDelayMs)
    if (this.#drop(session)) this.#windowChanged()
  }

  recounted(state?: ReadState): void {
    this.#recount(totalsDelayMs)
    if (state === undefined || !this.#hasPrefix(state.session)) return
    const { pinned, markedUnread } = state.settings ?? {}
    const mayEnter = this.#filter.unreadOnly ? markedUnread || state.unread > 0 : pinned
    if (mayEnter) this.#readAgain()
  }

  missed(): void {
    this.#recount(totalsDelayMs)
    // A complete list of all conversations has no unlisted ones.
    if (!this.#isComplete || this.#filter.unreadOnly) this.#readAgain()
  }

  connected(): void {
    void this.retry()
  }

  #hasPrefix(session: string): boolean {
    const { prefix } = this.#filter
    return !prefix || (isGroup(session) && parseSession(session).routingKey.startsWith(prefix))
  }

  #matches(conversation: Conversation): boolean {
    return (
      this.#hasPrefix(conversation.session) && (!this.#filter.unreadOnly || isUnread(conversation))
    )
  }

  /** Returns whether the inbox had the conversation. */
  #drop(session: string): boolean {
    const { length } = this.#stored
    this.#stored = this.#stored.filter(one => one.session !== session)
    return this.#known.delete(session) || this.#stored.length < length
  }

  #windowChanged(): void {
    this.#items = undefined
    this.#onChange()
  }

  #window(): Conversation[] {
    const lowest = this.#isComplete ? undefined : this.#lowest
    return [...this.#stored.filter(one => !this.#known.has(one.session)), ...this.#known.values()]
      .filter(one => lowest === undefined || inListOrder(one, lowest) <= 0)
      .sort(inListOrder)
  }

  #readAgain(): void {
    this.#pass = { isBehind: this.#isLoaded }
    void this.#pages.run(this.#readPages)
  }

  /** Reads until the pass has covered the window, and the page that the application wants. */
  readonly #readPages = async (): Promise<void> => {
    while (this.#pass.isBehind || this.#wanted > 0) {
      const pass = this.#pass
      const shown = this.#known.size + 1
      const limit = pass.isBehind ? Math.min(shown + pageSize.usual, pageSize.max) : this.#wanted
      const { page, end } = await this.#list({ limit, after: pass.after })
      // A pass that has been replaced may have read its page before the change.
      if (pass !== this.#pass) continue
      const { next } = page
      // Positive if the page has extended the window.
      const beyond = !end ? -1 : this.#lowest ? inListOrder(end, this.#lowest) : 1
      pass.after = next
      if (beyond > 0) this.#lowest = end
      if (beyond > 0 || next === undefined) this.#wanted = 0
      if ((beyond >= 0 && !this.#isComplete) || next === undefined) pass.isBehind = false
      if (this.#wanted > 0) continue
      this.#isComplete ||= next === undefined
      if (!this.#isLoaded) void this.#counting.run(this.#readTotals)
      this.#isLoaded = true
      this.#stored = []
      this.#windowChanged()
    }
  }

  #recount(withinMs: number): void {
    const delayMs = withJitter(withinMs, Math.random())
    const dueMs = performance.now() + delayMs
    // The first count begins after the first page.
    if (!this.#isLoaded || this.#isComplete || dueMs >= this.#totalsDueMs) return
    this.#totalsDueMs = dueMs
    clearTimeout(this.#totalsTimer)
    this.#totalsTimer = setTimeout(() => {
      this.#totalsDueMs = Number.POSITIVE_INFINITY
      void this.#counting.run(this.#readTotals)
    }, delayMs)
  }

  readonly #readTotals = async (): Promise<void> => {
    if (!this.#isComplete)
      this.#totals = (await this.#list({ limit: 1, withTotals: true })).page.totals
  }

  /** The conversations of the page also arrive at `listed`. */
  #list(range: ConversationRange): Promise<PlacedPage> {
    return this.#env.list({ ...this.#filter, ...range }, { signal: this.#ended.signal })
  }
}

function isUnread({ unread, settings }: Conversation): boolean {
  return unread > 0 || settings.markedUnread
}

/** Counts as the cluster does. */
function totalsOf(conversations: readonly Conversation[]): UnreadTotals {
  const totals = { conversations: 0, messages: 0, notified: 0 }
  for (const conversation of conversations.filter(isUnread)) {
    totals.conversations++
    totals.messages += conversation.unread
    if (conversation.unread > 0 && !conversation.isRequest)
      totals.notified += notifiedCount(conversation)
  }
  return totals
}

function countsText(conversation: Conversation | undefined): string {
  return conversation ? JSON.stringify(totalsOf([conversation])) : ''
}
