import { backoffMs, RingsetError } from '@ringset/base'
import { whenAborted } from '@ringset/base/async'
import { isBreak, isGap } from '@ringset/protocol'
import { summaryIn } from '@ringset/protocol/content'
import {
  expiryIn,
  isContent,
  type Message,
  policyIn,
  type RetentionPolicy
} from '@ringset/protocol/packets'
import type { BasicClient } from '../api.ts'
import type { Call } from '../calls.ts'
import { type Pins, pinsAfter } from '../conversations/amendments.ts'
import type { Conversations } from '../conversations/conversations.ts'
import {
  isArchiveFailure,
  pageBefore,
  pageFrom,
  type Range,
  type ReadPage,
  withoutArchive
} from '../conversations/page-before.ts'
import { endOfLifeMs, removedBy } from '../conversations/retention.ts'
import type { Group, GroupInfo } from '../groups/group-api.ts'
import { changesMembership, endsMembership, groupEventOf } from '../groups/group-state.ts'
import type { FollowedThread } from '../message-api.ts'
import type { UnsentItems } from '../sending/unsent-items.ts'
import type { MessageStore } from '../store/message-store.ts'
import { isItem } from './is-item.ts'
import { LiveGroup } from './live-group.ts'
import { RepeatedRead } from './repeated-read.ts'
import { continues, Timeline, timelineLimits } from './timeline.ts'
import { Typing } from './typing.ts'

/** The parts of a client that an open conversation uses. */
export interface OpenEnv {
  readonly client: BasicClient
  uid(): string
  deviceId(): string
  /**
   * Sends a request once a new device has its start positions. Reading any earlier could miss
   * messages.
   */
  readonly call: Call
  readonly conversations: Conversations
  readonly unsent: UnsentItems
  /** The message store; undefined if the client keeps none. */
  readonly store: MessageStore | undefined
  sendSignal(session: string, name: string): void
  /** See `DeviceStart.restoredFrom`. */
  restoredFrom(): number
  /** Makes the client consume messages. Returns a function that undoes this. */
  consume(): () => void
  /**
   * Makes a passive client receive all messages of a group. Returns a function that undoes this.
   */
  show(session: string): () => void
}

const { pageItems, keptItems } = timelineLimits
/**
 * The maximum number of messages that are kept while a read is in progress. Above it, everything is
 * reloaded.
 */
const arrivalsMax = 10_000
/** The delay between two polls doubles within these bounds. */
const pollMinMs = 2_000
const pollMaxMs = 60_000
/** The maximum poll delay for visitors, who get new messages only by polling. */
const visitorPollMaxMs = 8_000
/**
 * The stored copy is shown after this long without a response, or when a connection fails. People
 * hardly notice the delay, and on a good link it saves drawing the conversation twice.
 */
const copyAfterMs = 200
/**
 * The delay before showing a stored copy that is missing more than a page of unread messages. The
 * cluster's response may replace such a copy and move the view, so the delay is a little longer on
 * a silent link, and much longer once the first page has arrived.
 */
const partialCopyAfterMs = { silent: 500, answering: 2_000 }

/** The state that a `LiveConversation` loads and keeps up to date between `open` and `close`. */
export class OpenConversation {
  readonly timeline: Timeline
  readonly typing: Typing
  readonly group: LiveGroup | undefined
  readonly range: RepeatedRead
  pins: Pins = { asOf: 0, msgids: [] }
  timer: RetentionPolicy | undefined
  /** The read state, if this is a thread. */
  thread: Pick<FollowedThread, 'readTo' | 'unread' | 'mentions'> | undefined
  /** Whether the timeline shows the stored copy, which it does until the first read succeeds. */
  isStored = false
  /** Whether the stored copy begins after the first unread message. */
  lacksUnread = false
  #hasFirstPage = false
  storedGroup: GroupInfo | undefined
  readonly #root: number | undefined
  readonly #session: string
  readonly #env: OpenEnv
  readonly #onChange: () => void
  readonly #ended = new AbortController()
  readonly #callOptions = { signal: this.#ended.signal }
  readonly #stateRead: RepeatedRead
  readonly #pinsRead: RepeatedRead
  readonly #othersRead: RepeatedRead
  readonly #timerRead: RepeatedRead
  /** For each read in progress, the messages that have arrived since it began. */
  readonly #arrivals = new Set<Message[]>()
  /** The messages that replies and pins refer to. */
  #named: ReadonlySet<number> = new Set()
  /** The items include the effects of all messages up to this one. */
  #appliedTo = 0
  /** The newest msgid of the session when `load` read it. */
  #firstReadTo = 0
  /**
   * The range must be reread unless it is `current`.
   * - `outdated`: the device has skipped messages, which may have changed or deleted items.
   * - `partial`: it ends where the archive begins, because that is unavailable.
   */
  #state: 'current' | 'outdated' | 'partial' = 'current'
  #archivedTo = 0
  #pollDelayMs = pollMinMs
  #pollTimer: ReturnType<typeof setTimeout> | undefined
  #polling: Promise<void> | undefined

  constructor(
    session: string,
    group: Group | undefined,
    env: OpenEnv,
    onChange: () => void,
    root?: number
  ) {
    this.#root = root
    const { signal } = this.#ended
    this.#session = session
    this.#env = env
    this.#onChange = onChange
    this.timeline = new Timeline(message => this.#claim(message) ?? `${message.msgid}`, root)
    this.typing = new Typing(name => env.sendSignal(session, name), onChange)
    const onRead = (): void => {
      if (this.group?.info) env.store?.noteGroup(session, this.group.info)
      this.#schedulePoll()
      onChange()
    }
    this.group = group && new LiveGroup(group, signal, onRead)
    this.range = new RepeatedRead(signal, onRead)
    this.#stateRead = new RepeatedRead(signal, onChange)
    this.#pinsRead = new RepeatedRead(signal, onChange)
    this.#othersRead = new RepeatedRead(signal, onChange)
    this.#timerRead = new RepeatedRead(signal, onChange)
    whenAborted(signal, env.consume())
    if (group) whenAborted(signal, env.show(session))
    if (env.store) this.#fallBackOn(env.store)
    if (root) {
      const stop = env.client.on('threads', all => {
        const followed = all.find(thread => thread.session === session && thread.root === root)
        this.thread = followed ?? { readTo: 0, ...this.thread, unread: 0, mentions: 0 }
        onChange()
      })
      whenAborted(signal, stop)
      return
    }
    const unfollow = env.conversations.follow(session, isOutdated => {
      if (isOutdated) void this.#readState()
      onChange()
    })
    whenAborted(signal, unfollow)
  }

  /** Whether the user is reading the group without having joined, and so has no read cursor. */
  get isVisitor(): boolean {
    return this.group?.info?.state === 'none'
  }

  /** Reads everything. The range begins around the first unread message. */
  async load(): Promise<void> {
    const { timeline } = this
    void this.#readState()
    this.#readTimer()
    timeline.others.clear()
    let needsRange = true
    const range = this.#readRange(async read => {
      if (!needsRange) return
      await this.#readFirstRange(read).catch(async error => {
        if (!isArchiveFailure(error)) throw error
        await this.#readUnarchived(read)
        // A retry only fills in the range, without moving it.
        needsRange = false
        if (this.#state === 'partial') throw error
      })
    })
    await Promise.all([range, this.group?.refresh(), this.#readPins()])
  }

  #fallBackOn(store: MessageStore): void {
    const { client } = this.#env
    const { signal } = this.#ended
    let isLate = false
    const consider = (): void => {
      const isOffline = client.status.state === 'connecting' && client.status.error !== undefined
      if ((isLate || isOffline) && !this.timeline.loaded && !signal.aborted) this.#showCopy()
    }
    const onLate = (): void => {
      isLate = true
      consider()
    }
    const { silent, answering } = partialCopyAfterMs
    const showIfSilent = (): void => {
      if (this.#hasFirstPage) timer = setTimeout(onLate, answering - silent)
      else onLate()
    }
    let timer = setTimeout(async () => {
      await store.ready
      if (signal.aborted) return
      const { conversations, uid } = this.#env
      if (uid() !== '' && conversations.of(this.#session).unread <= pageItems) onLate()
      else timer = setTimeout(showIfSilent, silent - copyAfterMs)
    }, copyAfterMs)
    whenAborted(signal, () => clearTimeout(timer))
    client.on('state', consider, { signal })
    void store.ready.then(consider)
  }

  /** Shows the stored copy, or an empty timeline if the store has since deleted it. */
  #showCopy(): void {
    const { timeline } = this
    const copy = this.#env.store!.view(this.#session, this.#root ?? 0)
    if (copy === undefined && !this.isStored) return
    const { messages = [], from = Number.POSITIVE_INFINITY, to = 0, hasOlder = true } = copy ?? {}
    if (this.#root) this.thread ??= copy?.thread ?? { readTo: 0, unread: 0, mentions: 0 }
    const { unread, readTo } = this.thread ?? this.#env.conversations.of(this.#session)
    const latest = copy?.newest ?? 0
    timeline.renew({ session: this.#session, first: 1, latest, messages, stale: true, hasOlder })
    timeline.to = to
    timeline.newest = latest
    if (!this.isStored && unread > 0) timeline.unreadAfter = readTo
    const uid = this.#env.uid()
    const held = messages.filter(one => one.msgid > readTo && one.from !== uid && isContent(one))
    this.lacksUnread = hasOlder && from > readTo + 1 && held.length < unread
    this.storedGroup = copy?.group
    this.isStored = true
    this.#onChange()
  }

  async #readFirstRange(read: ReadPage): Promise<void> {
    const { timeline } = this
    const newest = await this.#pageBefore(read, Number.MAX_SAFE_INTEGER, pageItems)
    this.#hasFirstPage = true
    // Wait for the read state, without which all messages would appear to be read.
    await this.#stateRead.running
    await this.#stateRead.retry()
    const { unread, readTo } = this.thread ?? this.#env.conversations.of(this.#session)
    const hasFirstUnread = !newest.hasOlder || (newest.messages[0]?.msgid ?? 0) <= readTo
    // If the user is already reading the stored copy, keep its messages in place.
    const continuesCopy = this.isStored && !this.lacksUnread && timeline.to >= readTo
    if (continuesCopy) await this.#renew(read)
    else if (unread === 0 || hasFirstUnread) timeline.replace(newest)
    else await this.#replaceAround(read, readTo + 1)
    timeline.unreadAfter ??= unread === 0 ? undefined : readTo
    this.isStored = this.lacksUnread = false
    this.#appliedTo = newest.latest
    this.#firstReadTo = newest.latest
    this.#state = 'current'
  }

  /** Shows the newest messages that need no archive, if possible with all unread ones. */
  async #readUnarchived(read: ReadPage): Promise<void> {
    const { timeline } = this
    await this.#stateRead.running
    const { unread, readTo } = this.thread ?? this.#env.conversations.of(this.#session)
    const count = Math.min(Math.max(timeline.entries.length, unread + pageItems), keptItems)
    const page = await this.#pageBefore(withoutArchive(read), Number.MAX_SAFE_INTEGER, count)
    if ((!timeline.loaded || this.isStored) && unread > 0) timeline.unreadAfter ??= readTo
    this.isStored = this.lacksUnread = false
    timeline.renew({ ...page, hasOlder: true })
    this.#appliedTo = page.latest
    this.#state = page.hasOlder ? 'current' : 'partial'
  }

  /** Rereads the range, plus as many subsequent messages as fit. */
  async #renew(read: ReadPage): Promise<void> {
    const { timeline } = this
    const { entries, to } = timeline
    const wanted = entries.length + (this.#state === 'partial' ? pageItems : 0)
    const count = Math.min(Math.max(wanted, pageItems), keptItems)
    const older = await this.#pageBefore(read, to + 1, count)
    if (older.stale && older.latest < to) throw copyIsBehind()
    const newer = { ...older, messages: [] as Message[] }
    for (let last = to, room = Math.max(keptItems - count, pageItems); room > 0;) {
      if (last >= older.latest) break
      const { messages } = await this.#pageFrom(read, last + 1, room)
      newer.messages.push(...messages)
      room -= messages.filter(timeline.isItem).length
      last = messages.at(-1)?.msgid ?? older.latest
    }
    timeline.renew(older, newer.messages.length > 0 ? newer : undefined)
    this.#appliedTo = older.latest
    this.#state = 'current'
  }

  async #makeCurrent(read: ReadPage): Promise<void> {
    if (this.#state === 'outdated') void this.#readPins()
    await this.#renew(read).catch(async error => {
      if (!isArchiveFailure(error)) throw error
      if (this.#state === 'outdated' || this.timeline.hasNewer) await this.#readUnarchived(read)
      if (this.#state === 'partial') throw error
    })
  }

  /**
   * Detects skipped messages, such as those that expired before delivery. A break may also
   * invalidate earlier messages.
   */
  #detectSkip(message: Message): void {
    if (!this.timeline.loaded || message.msgid <= this.#appliedTo) return
    const follows = !isBreak(message) && continues(message, this.#appliedTo)
    this.#appliedTo = message.msgid
    if (!follows) this.#readAgain()
  }

  #readAgain(): void {
    this.#state = 'outdated'
    void Promise.resolve(this.range.running).then(async () => {
      if (this.#state === 'outdated' && !this.range.running) await this.#readRange(async () => {})
    })
  }

  /**
   * Whether history can change without a message to this device: a visitor and a former member get
   * none, a refill closes a gap, and a takeover undoes what a trial has read from production's
   * archive.
   */
  #needsPolls(): boolean {
    const isMember = (this.group?.info?.state ?? 'member') === 'member'
    const restoredFrom = this.#env.restoredFrom()
    return this.timeline.entries.some(({ message }) => {
      const isRestored = message.msgid < restoredFrom && message.msgid <= this.#archivedTo
      const mayRevert = this.timeline.newest < restoredFrom || message.header?.status?.recalledAtMs
      return !isMember || isGap(message) || (isRestored && mayRevert)
    })
  }

  #schedulePoll(): void {
    if (this.#ended.signal.aborted || !this.#needsPolls()) this.#pollDelayMs = pollMinMs
    else this.#pollTimer ??= setTimeout(() => this.#poll(), this.#pollDelayMs)
  }

  /** Polls unless another read is pending. Failures are ignored, since the next poll retries. */
  async #poll(): Promise<void> {
    if (!this.range.running && !this.range.error) {
      this.#polling = this.#readRange(read => this.#reread(read).catch(this.#endVisitIfRefused))
      await this.#polling
    }
    this.#polling = this.#pollTimer = undefined
    const maxMs = this.isVisitor ? visitorPollMaxMs : pollMaxMs
    this.#pollDelayMs = backoffMs(1, this.#pollDelayMs, maxMs)
    this.#schedulePoll()
  }

  /** Ends a visit if the group was closed or hid its history. Visitors get no event for that. */
  readonly #endVisitIfRefused = (error: RingsetError): void => {
    if (!this.isVisitor || error.code !== 'NOT_MEMBER') return
    void this.group!.refresh()
    throw error
  }

  /**
   * Reads the shown messages again. Unlike `#renew`, it keeps referenced messages visible, and
   * extends only the range of a visitor.
   */
  async #reread(read: ReadPage): Promise<void> {
    const { timeline } = this
    const count = Math.max(timeline.entries.length, pageItems)
    const page = await this.#pageBefore(read, timeline.to + 1, count)
    if (page.stale) return
    const others = new Map<number, Message | undefined>()
    for (const msgid of timeline.others.keys())
      others.set(msgid, (await read(msgid, 1)).messages[0])
    const isExtended = this.isVisitor && !timeline.hasNewer && page.latest > timeline.to
    const newer = isExtended ? await this.#pageFrom(read, timeline.to + 1, pageItems) : undefined
    timeline.renew(page, newer)
    for (const [msgid, message] of others) timeline.addOther(msgid, message)
  }

  async loadOlder(): Promise<void> {
    if (this.isStored) return
    if (this.#polling) await this.#polling
    const { timeline, range } = this
    if (range.running || !timeline.hasOlder) return await range.running
    await this.#readRange(async read => {
      if (!timeline.hasOlder) return
      const [oldest] = timeline.entries
      const before = oldest?.message.msgid ?? timeline.to + 1
      const page = await this.#pageBefore(read, before, pageItems)
      if (page.stale && page.latest < before - 1) throw copyIsBehind()
      // The range may have been trimmed meanwhile.
      if (timeline.entries[0] === oldest) timeline.prepend(page)
    })
  }

  async loadNewer(): Promise<void> {
    if (this.isStored) return
    if (this.#polling) await this.#polling
    if (this.range.running || !this.timeline.hasNewer) await this.range.running
    else await this.#readNewer()
  }

  async loadNewest(): Promise<void> {
    if (!this.isStored) await this.range.running
    if (this.isStored || !this.timeline.hasNewer) return
    await this.#readRange(async read => {
      this.timeline.replace(await this.#pageBefore(read, Number.MAX_SAFE_INTEGER, pageItems))
    })
  }

  async loadAround(msgid: number): Promise<void> {
    if (!this.isStored) await this.range.running
    if (this.isStored) return
    const { entries, to } = this.timeline
    if (msgid <= to && msgid >= (entries[0]?.message.msgid ?? to + 1)) return
    await this.#readRange(read => this.#replaceAround(read, msgid))
  }

  /** Retries the reads that have failed. */
  async retry(): Promise<void> {
    void this.#timerRead.retry()
    const reads = [this.#stateRead, this.range, this.#pinsRead, this.#othersRead, this.group?.read]
    await Promise.all(reads.map(read => read?.retry()))
  }

  /** Removes the messages whose timers have expired. */
  expire(wallMs: number): void {
    const { timeline } = this
    const gone = new Set<number>()
    for (const entry of [...timeline.entries, ...timeline.others.values()]) {
      if (entry && endOfLifeMs(entry.message) <= wallMs) gone.add(entry.message.msgid)
    }
    if (gone.size === 0) return
    timeline.removeContent(msgid => gone.has(msgid))
    this.pins = { ...this.pins, msgids: this.pins.msgids.filter(msgid => !gone.has(msgid)) }
    // The device's clock may be ahead, so confirm with the cluster.
    if (!this.isStored) this.#readAgain()
    this.#onChange()
  }

  trim(): void {
    if (this.timeline.entries.length <= keptItems / 2) return
    this.timeline.keepLast(pageItems)
    this.#onChange()
  }

  /** Reads whichever of these messages are outside the range, and forgets all others. */
  keepNamed(msgids: ReadonlySet<number>): void {
    const { timeline } = this
    this.#named = msgids
    for (const msgid of timeline.others.keys())
      if (!msgids.has(msgid)) timeline.others.delete(msgid)
    const { running, error } = this.#othersRead
    if (running || error || this.#nextMissing() === undefined) return
    void this.#othersRead.run(async () => {
      for (let msgid = this.#nextMissing(); msgid !== undefined; msgid = this.#nextMissing()) {
        const from = msgid
        await this.#catchingUp(async () => {
          const page = await this.#readPage(from, 1)
          if (page.stale && page.latest < from) throw copyIsBehind()
          timeline.addOther(from, page.messages[0])
        })
      }
    })
  }

  /** Handles a message of any kind, in session order. */
  received(message: Message): void {
    for (const arrivals of this.#arrivals)
      if (arrivals.length <= arrivalsMax) arrivals.push(message)
    if (isContent(message)) this.typing.remove(message.from)
    const isNew = message.msgid > this.timeline.newest
    const followsGap = this.timeline.loaded && isNew && !continues(message, this.timeline.newest)
    this.#apply(message)
    const policy = policyIn(message)
    if (policy !== undefined && isNew) this.timer = policy
    // Reread the policy after a break, because it is lost with its set, and after a gap, because a
    // change notice may have expired.
    if (policy !== undefined || isBreak(message) || followsGap) this.#readTimer()
    const uid = this.#env.uid()
    const summary = summaryIn(message)
    if (summary) this.group?.summarized(message.msgid, summary, uid)
    const event = groupEventOf(this.#session, message)
    if (event === undefined) return
    this.group?.received(event, uid)
    // The user may have lost the history, which only the cluster knows.
    if (isNew && (endsMembership(event, uid) || event.isDeleted)) this.#readAgain()
    // After joining, the user may have access to more history, and has missed the updates made
    // while not a member.
    const joins = event.action === 'create' || event.action === 'add' || event.action === 'join'
    if (joins && isNew && changesMembership(event, uid)) void this.#joined(message.msgid)
  }

  /**
   * Reloads after the user joins, unless the first read already included the event, as when a
   * device is catching up. A second read would move the range and the first unread message while
   * the user looks at them.
   */
  async #joined(msgid: number): Promise<void> {
    if (this.range.running) await this.range.running
    await (msgid > this.#firstReadTo ? this.load() : this.retry())
  }

  close(): void {
    this.typing.close()
    this.#ended.abort()
    clearTimeout(this.#pollTimer)
    this.#env.unsent.removeSent(this.#session, Number.POSITIVE_INFINITY)
  }

  #apply(message: Message): void {
    const { timeline } = this
    const { readTo } = this.thread ?? this.#env.conversations.of(this.#session)
    this.pins = pinsAfter(this.pins, message)
    if (this.isStored) {
      // The store has already applied the message, so just show its copy again.
      this.#showCopy()
      return
    }
    this.#detectSkip(message)
    const isRemoved = removedBy(message)
    if (isRemoved !== undefined) {
      this.pins = { ...this.pins, msgids: this.pins.msgids.filter(msgid => !isRemoved(msgid)) }
      const expiry = expiryIn(message)
      // A thread root that predates the timer is kept, but its replies may disappear.
      if (!expiry && timeline.entries.some(entry => entry.message.header?.replies))
        this.#readAgain()
      if (expiry === undefined) timeline.removeContent(isRemoved)
      else if (expiry.outcome !== 'archived') timeline.expire(expiry.first)
      else timeline.archive(expiry.first)
    }
    // Drop old items only if the user has read everything, and so is probably looking at the newest
    // messages.
    const mayDrop = readTo >= (timeline.entries.at(-1)?.message.msgid ?? 0)
    const hasGap = timeline.receive(message, this.#env.uid(), mayDrop)
    if (hasGap) void Promise.resolve(this.range.running).then(() => this.loadNewer())
    else if (timeline.loaded) {
      this.#claim(message)
      this.#env.unsent.removeSent(this.#session, message.msgid)
    }
    this.#onChange()
  }

  #claim(message: Message): string | undefined {
    const { uid, deviceId, unsent } = this.#env
    return message.from === uid() ? unsent.claim(this.#session, message, deviceId()) : undefined
  }

  #nextMissing(): number | undefined {
    const { timeline } = this
    if (!timeline.loaded) return undefined
    return [...this.#named].findLast(msgid => !timeline.find(msgid) && !timeline.others.has(msgid))
  }

  #readState(): Promise<void> {
    const { conversations } = this.#env
    return this.#stateRead.run(async () => {
      await Promise.all([
        conversations.readState(this.#session),
        this.group && conversations.preferences.loadBlocked({})
      ])
    })
  }

  /** Reads the retention policy in the background, because only the home set can answer. */
  #readTimer(): void {
    void this.#timerRead.run(async () => {
      const request = {
        uid: this.#env.uid(),
        session: this.#session,
        version: 0,
        policy: undefined
      }
      this.timer = (await this.#env.call('RETENTION', request, this.#callOptions)).policy
    })
  }

  #readPins(): Promise<void> {
    return this.#pinsRead.run(() =>
      this.#catchingUp(async () => {
        const request = { uid: this.#env.uid(), session: this.#session }
        const { messages, ...pins } = await this.#env.call('PINS', request, this.#callOptions)
        this.pins = pins
        for (const message of messages) this.timeline.addOther(message.msgid, message)
      })
    )
  }

  #readNewer(): Promise<void> {
    return this.#readRange(async read => {
      const page = await this.#pageFrom(read, this.timeline.to + 1, pageItems)
      if (page.messages.length > 0) this.timeline.append(page)
      else if (page.stale) throw copyIsBehind()
      else this.timeline.endReached()
    })
  }

  async #replaceAround(read: ReadPage, msgid: number): Promise<void> {
    const [older, newer] = await Promise.all([
      this.#pageBefore(read, msgid, pageItems),
      this.#pageFrom(read, msgid, pageItems)
    ])
    if (older.stale && older.latest < msgid - 1) throw copyIsBehind()
    this.timeline.replace(older, newer)
  }

  #readRange(change: (read: ReadPage) => Promise<void>): Promise<void> {
    return this.range.run(async () => {
      if (this.#state !== 'current') await this.#catchingUp(() => this.#makeCurrent(this.#readPage))
      await this.#catchingUp(() => change(this.#readPage))
      this.#env.unsent.removeSent(this.#session, this.timeline.to)
    })
  }

  /** Runs a read, then reapplies messages that arrived meanwhile, as the response may be older. */
  async #catchingUp(read: () => Promise<void>): Promise<void> {
    const arrivals: Message[] = []
    this.#arrivals.add(arrivals)
    try {
      await read()
    } finally {
      // A failed read may have displayed partial results.
      this.#arrivals.delete(arrivals)
      for (const message of arrivals) this.#apply(message)
      this.#onChange()
      if (arrivals.length > arrivalsMax) void this.load()
    }
  }

  #pageBefore(read: ReadPage, before: number, limit: number) {
    const { store } = this.#env
    const root = this.#root ?? 0
    const readPage = async (): Promise<Range & { hasOlder: boolean; last?: number }> =>
      await (root ? this.#threadPage(before, limit, true) : pageBefore(read, before, limit, isItem))
    // Without the archive, a page does not tell whether older messages exist.
    if (store === undefined || read !== this.#readPage) return readPage()
    return store.keep(this.#session, readPage, ({ hasOlder, messages, last }) => {
      const from = last === undefined ? (messages[0]?.msgid ?? before) : last + 1
      return { root, from: hasOlder ? from : 0, to: before - 1 }
    })
  }

  #pageFrom(read: ReadPage, from: number, limit: number) {
    const root = this.#root ?? 0
    const readPage = (): Promise<Range> =>
      root ? this.#threadPage(from, limit, false) : pageFrom(read, from, limit, isItem)
    const spanOf = ({ messages }: Range) => ({ root, from, to: messages.at(-1)?.msgid ?? from - 1 })
    return this.#env.store?.keep(this.#session, readPage, spanOf) ?? readPage()
  }

  async #threadPage(msgid: number, limit: number, backward: boolean) {
    const request = {
      uid: this.#env.uid(),
      session: this.#session,
      root: this.#root!,
      msgid,
      limit,
      backward
    }
    const { page, hasOlder, state } = await this.#env.call('THREAD', request, this.#callOptions)
    this.thread = state
    return { ...page, hasOlder }
  }

  readonly #readPage: ReadPage = async (from, limit) => {
    const request = { session: this.#session, from, limit }
    const page = await this.#env.call('HISTORY', request, this.#callOptions)
    this.#archivedTo = page.archivedTo ?? 0
    return page
  }
}

/** The error for a page that came from a lagging copy because the home set is not responding. */
function copyIsBehind(): RingsetError {
  return new RingsetError('SET_UNAVAILABLE')
}
