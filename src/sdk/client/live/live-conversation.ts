import { RingsetError } from '@ringset/base'
import { isGroup, parseSession, peerOf } from '@ringset/protocol'
import { callable, flag, integer, invalid, oneOf, optional } from '@ringset/protocol/arguments'
import type { Body } from '@ringset/protocol/content'
import { groupLimits, isContent, type Message, type Notice } from '@ringset/protocol/packets'
import { sendArguments } from '../client-arguments.ts'
import { Emitter } from '../emitter.ts'
import type { Extras } from '../extras-source.ts'
import { forwardedContent } from '../files/copy-files.ts'
import type { Group, MemberQuery } from '../groups/group-api.ts'
import { loadedExtras, withExtras } from '../lazy.ts'
import type {
  CallOptions,
  ConversationSettings,
  Patch,
  Recipient,
  SendOptions,
  Sent
} from '../message-api.ts'
import { freshKeyId } from '../sending/message-key.ts'
import type { Sender } from '../sending/sender.ts'
import { isItem } from './is-item.ts'
import { Items } from './items.ts'
import type { ConversationSnapshot, LiveConversation, MessageItem } from './live-api.ts'
import type { OpenConversation, OpenEnv } from './open-conversation.ts'
import { RepeatedRead } from './repeated-read.ts'
import type { Timeline, TimelineMessage } from './timeline.ts'

interface LiveEnv extends OpenEnv {
  readonly sender: Sender
  onListenerFailure(event: string, error: unknown): void
}

const none: readonly Live[] = []

/** A client's conversation objects. A closed conversation holds no messages. */
export class LiveConversations {
  readonly #env: LiveEnv
  /**
   * For each session, its threads followed by its main timeline. The first of these takes over a
   * sent item's key.
   */
  readonly #known = new Map<string, Live[]>()

  constructor(env: LiveEnv) {
    this.#env = env
  }

  get(session: string, root?: number): LiveConversation {
    const known = this.#of(session)
    const live = known.find(live => live.root === root) ?? new Live(session, this.#env, root)
    if (!known.includes(live)) this.#known.set(session, root ? [live, ...known] : [...known, live])
    return live
  }

  isOpen(session: string): boolean {
    return this.#known.get(session)?.some(({ isOpen }) => isOpen) ?? false
  }

  /** Handles a message of any kind, in session order. */
  received(session: string, message: Message): void {
    const { from: uid, msgid } = message
    const mayHaveRead = uid !== '' && uid !== this.#env.uid() && isContent(message)
    for (const { opened } of this.#of(session)) {
      const isOfOthers = ({ message: other }: TimelineMessage): boolean =>
        other.msgid < msgid && other.from !== uid
      const before = mayHaveRead && opened?.group && opened.timeline.entries.findLast(isOfOthers)
      opened?.received(message)
      if (before) opened?.group?.receipts.wrote(uid, before.message.msgid)
    }
  }

  noticed({ signals, receipts = [] }: Notice): void {
    for (const { session, from, name } of signals) {
      if (from !== this.#env.uid()) this.#of(session).at(-1)?.opened?.typing.received(from, name)
    }
    for (const receipt of receipts) {
      for (const { opened } of this.#of(receipt.session)) opened?.group?.receipts.add(receipt)
    }
  }

  unsentChanged(session: string): void {
    for (const live of this.#of(session)) live.changed()
  }

  /** Rereads the group, because some changes have no event and only members receive events. */
  groupChanged(session: string): void {
    for (const { opened } of this.#of(session)) void opened?.group?.refresh()
  }

  connected(): void {
    for (const { opened } of this.#all) {
      void opened?.retry()
      opened?.group?.receipts.refresh(opened.group.info)
    }
  }

  /** Discards the messages. Call when they belong to a different cluster. */
  reset(): void {
    for (const live of this.#all.filter(({ opened }) => opened)) {
      live.close()
      void live.open()
    }
  }

  /** Removes the messages whose timers have expired. */
  expire(wallMs: number): void {
    for (const { opened } of this.#all) opened?.expire(wallMs)
  }

  /** Call when the client closes. The snapshots remain readable. */
  end(): void {
    for (const live of this.#all) {
      live.opened?.close()
      live.ended.abort()
    }
  }

  #of(session: string): readonly Live[] {
    return this.#known.get(session) ?? none
  }

  get #all(): Live[] {
    return [...this.#known.values()].flat()
  }
}

const noTimeline = {
  entries: [] as Timeline['entries'],
  others: new Map(),
  find: () => undefined,
  loaded: false,
  hasOlder: false,
  hasNewer: false,
  to: 0,
  unreadAfter: undefined
} satisfies Partial<Timeline>

class Live implements LiveConversation {
  readonly session: string
  readonly group: Group | undefined
  readonly root: number | undefined
  readonly ended = new AbortController()
  isOpen = false
  /** Defined while the conversation is open, once the extras are there. */
  opened: OpenConversation | undefined
  readonly #env: LiveEnv
  readonly #events: Emitter<{ change: ConversationSnapshot }>
  readonly #items = new Items()
  /** Stores a thread's read cursor, even after `close`. */
  readonly #marking = new RepeatedRead(this.ended.signal, () => {})
  readonly #extrasRead = new RepeatedRead(this.ended.signal, () => this.changed())
  #markedTo = 0
  /** The cached snapshot, cleared on each change. */
  #snapshot: ConversationSnapshot | undefined
  #isEmitDue = false
  #opening: Promise<void> | undefined

  constructor(session: string, env: LiveEnv, root?: number) {
    this.session = session
    this.root = root
    this.group = isGroup(session) ? env.client.group(parseSession(session).routingKey) : undefined
    this.#env = env
    this.#events = new Emitter(env.onListenerFailure)
  }

  get peer(): string | undefined {
    return peerOf(parseSession(this.session), this.#env.uid())
  }

  get snapshot(): ConversationSnapshot {
    this.#snapshot ??= this.#newSnapshot()
    return this.#snapshot
  }

  on(event: 'change', listener: (snapshot: ConversationSnapshot) => unknown): () => void {
    oneOf(['change'])(event, 'on.event')
    callable()(listener, 'on.listener')
    return this.#events.on(event, listener)
  }

  async open(): Promise<void> {
    this.isOpen = true
    const extras = loadedExtras()
    if (extras) this.#begin(extras)
    else {
      await this.#extrasRead.run(async () => {
        if (this.isOpen) await withExtras(this.#begin, { signal: this.ended.signal })
      })
    }
    await this.#opening
  }

  readonly #begin = ({ OpenConversation }: Extras): void => {
    if (this.opened || !this.isOpen) return
    const onChange = (): void => this.changed()
    this.opened = new OpenConversation(this.session, this.group, this.#env, onChange, this.root)
    this.#opening = this.opened.load()
  }

  /** Runs a read if the conversation is open, after fetching the extras if necessary. */
  async #ifOpen(read: (opened: OpenConversation) => Promise<void> | undefined): Promise<void> {
    if (this.isOpen && !this.opened) await this.#extrasRead.retry()
    if (this.opened) await read(this.opened)
  }

  close(): void {
    this.isOpen = false
    this.opened?.close()
    this.opened = undefined
    this.changed()
  }

  [Symbol.dispose](): void {
    this.close()
  }

  loadOlder(): Promise<void> {
    return this.#ifOpen(opened => opened.loadOlder())
  }

  loadNewer(): Promise<void> {
    return this.#ifOpen(opened => opened.loadNewer())
  }

  loadNewest(): Promise<void> {
    return this.#ifOpen(opened => opened.loadNewest())
  }

  loadAround(msgid: number): Promise<void> {
    return this.#ifOpen(opened => opened.loadAround(integer(1)(msgid, 'loadAround.msgid')))
  }

  reload(): Promise<void> {
    return this.#ifOpen(opened => opened.retry())
  }

  trim(): void {
    this.opened?.trim()
  }

  loadMembers(options: CallOptions = {}): Promise<void> {
    return this.#ifOpen(opened => opened.group?.loadMembers(options))
  }

  loadMoreMembers(query: MemberQuery = {}): Promise<void> {
    return this.#ifOpen(opened => opened.group?.loadMore(query))
  }

  send(body: Body, options?: SendOptions): Promise<Sent> {
    const { sender, uid } = this.#env
    const reply = this.root && {
      ...(typeof body === 'string' ? { text: body } : body),
      thread: this.root
    }
    const request = sendArguments(uid(), this.session, reply || body, options)
    // Use a random id, so that a failed message can be resent without creating a duplicate.
    const sent = sender.send({ ...request, outlastsFailure: true }, freshKeyId())
    sent.catch(() => {})
    this.opened?.typing.sent()
    return sent
  }

  resend(key: string): void {
    const { outgoing, result } = this.#unsentItem(key) ?? {}
    if (outgoing && result instanceof RingsetError) this.#env.sender.resend(outgoing)
  }

  discard(key: string): void {
    const item = this.#unsentItem(key)
    if (item === undefined) return
    this.#env.sender.giveUp(item.outgoing)
    this.changed()
  }

  async forward(item: MessageItem, to: Recipient, options?: SendOptions): Promise<Sent> {
    if (item?.kind !== 'message' || item.recalled || item.type === 'other') {
      throw invalid('forward.item', 'a message with content', item)
    }
    const target = this.#env.client.conversation(to)
    const { type, body } = item
    if (type === 'bytes' || type === 'url') return await target.send(body, { ...options, type })
    const route = { from: this.session, to }
    const content = await forwardedContent(this.#env.client, item, route, options ?? {})
    return await target.send(content, options)
  }

  edit(msgid: number, body: Body, options?: CallOptions): Promise<void> {
    return this.#env.client.edit(this.session, msgid, body, options)
  }

  recall(msgid: number, options?: CallOptions): Promise<void> {
    return this.#env.client.recall(this.session, msgid, options)
  }

  react(msgid: number, emoji: string, options?: CallOptions): Promise<void> {
    return this.#env.client.react(this.session, msgid, emoji, options)
  }

  unreact(msgid: number, emoji: string, options?: CallOptions): Promise<void> {
    return this.#env.client.unreact(this.session, msgid, emoji, options)
  }

  pin(msgid: number, options?: CallOptions): Promise<void> {
    return this.#env.client.pin(this.session, msgid, options)
  }

  unpin(msgid: number, options?: CallOptions): Promise<void> {
    return this.#env.client.unpin(this.session, msgid, options)
  }

  async updateSettings(
    settings: Patch<ConversationSettings>,
    options?: CallOptions
  ): Promise<void> {
    await this.#env.client.updateSettings(this.session, settings, options)
  }

  accept(options?: CallOptions): Promise<void> {
    return this.#env.client.accept(this.session, options)
  }

  clear(options?: CallOptions): Promise<void> {
    return this.#env.client.clear(this.session, options)
  }

  markRead(given?: number): void {
    const to = this.opened?.timeline.to ?? 0
    const msgid = Math.min(optional(integer(0), to)(given, 'markRead.msgid'), to)
    const { session, root } = this
    if (this.opened?.isVisitor || this.opened?.lacksUnread) return
    if (!root) {
      if (msgid > 0) this.#env.conversations.markRead(session, msgid, to)
      return
    }
    const readTo =
      this.opened?.timeline.entries.findLast(entry => entry.message.msgid <= msgid)?.message
        .msgid ?? 0
    if (readTo <= this.#markedTo) return
    this.#markedTo = readTo
    void this.#marking.run(() => this.#env.client.markThreadRead(session, root, readTo))
  }

  setTyping(isTyping: boolean): void {
    const isLarge = (this.opened?.group?.info?.memberCount ?? 0) > groupLimits.signalMembers
    if (!isLarge && !this.root) this.opened?.typing.set(flag(isTyping, 'setTyping.isTyping'))
  }

  changed(): void {
    this.#snapshot = undefined
    if (this.#isEmitDue || !this.#events.hasListener('change')) return
    this.#isEmitDue = true
    queueMicrotask(() => {
      this.#isEmitDue = false
      this.#events.emit('change', this.snapshot)
    })
  }

  #unsentItem(key: string) {
    return this.#env.unsent.of(this.session).find(item => item.key === key)
  }

  #newSnapshot(): ConversationSnapshot {
    const { session, opened } = this
    const { timeline = noTimeline, pins, group, typing } = opened ?? {}
    const range = opened?.range ?? (this.isOpen ? this.#extrasRead : undefined)
    const conversation = this.#env.conversations.of(session)
    const { settings, isRequest, isBlocked } = conversation
    const { unread, readTo } = opened?.thread ?? conversation
    const unreadMentions = opened?.thread?.mentions ?? conversation.unreadMentions
    const { blocked } = this.#env.conversations.preferences
    const named = new Set<number>()
    const needs = (msgid: number): void => void named.add(msgid)
    const around = { session, uid: this.#env.uid(), timeline, conversation, blocked, needs }
    const entries = timeline.entries.filter(({ message }) => message.msgid > settings.clearedTo)
    const stored = entries.flatMap(entry => this.#items.stored(entry, around) ?? [])
    const unsent = this.#env.unsent
      .of(session)
      .filter(({ outgoing }) => isItem(outgoing, this.root))
      .map(item => this.#items.unsent(item, around))
    const pinned = (pins?.msgids ?? [])
      .map(msgid => this.#items.named(msgid, around))
      .filter(item => typeof item === 'object')
    opened?.keepNamed(named)
    return {
      pinned,
      unread,
      unreadMentions,
      readTo,
      settings,
      isRequest,
      isBlocked,
      items: [...stored, ...unsent.filter(({ msgid = timeline.to + 1 }) => msgid > timeline.to)],
      loaded: timeline.loaded,
      isStored: opened?.isStored ?? false,
      loading: range?.running !== undefined,
      error: range?.error,
      waitsForSet: this.#env.unsent
        .of(session)
        .some(({ outgoing, result }) => !result && outgoing.refusedWith === 'SET_UNAVAILABLE'),
      hasOlder: timeline.hasOlder && entries.length === timeline.entries.length,
      hasNewer: timeline.hasNewer,
      loadedTo: timeline.to,
      unreadAfter: timeline.unreadAfter,
      typing: typing?.uids.filter(uid => !blocked.has(uid)) ?? [],
      timer: opened?.timer,
      group: group?.info ?? opened?.storedGroup,
      members: group?.members,
      receipts: group?.receipts.all.filter(({ uid }) => uid !== this.#env.uid()) ?? []
    }
  }
}
