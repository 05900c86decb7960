import type { Clock } from '../../../base/ports.ts'
import type { PayloadOf } from '../../../protocol/packets/kinds.ts'
import type { ReadState } from '../../../protocol/packets/layouts.ts'
import { parseSession } from '../../../protocol/session.ts'
import type {
  CallOptions,
  ClientEvents,
  Conversation,
  ConversationPage,
  ConversationRange,
  Message
} from '../api.ts'
import type { Call } from '../calls.ts'
import { conversationRange } from '../client-arguments.ts'
import type { Emitter } from '../emitter.ts'
import { ReceivedMessage } from '../receiving/received-message.ts'
import type { SavedState } from '../store/saved-state.ts'
import type { StoredValues } from '../store/store.ts'
import { ReadMarks, retryDelayMs } from './read-marks.ts'

interface ConversationsOptions {
  readonly uid: () => string
  readonly clock: Clock
  readonly saved: SavedState | undefined
  readonly events: Emitter<ClientEvents>
  readonly call: Call
  readonly isConnected: () => boolean
  /** The highest msgid of a session that the gateway has reported; 0: none. */
  readonly newestMsgid: (session: string) => number
}

type Listed = PayloadOf<'CONVERSATIONS_OK'>['conversations'][number]

/** What this device knows about one session. */
class Entry {
  /** The newest state from the cluster. */
  state: ReadState
  /** Undefined before the session was listed, and above the limit of kept messages. */
  latest: Message | undefined
  /** The state and the received messages cover the session up to this msgid. */
  latestMsgid = 0
  /** Messages of the other user above `state.latest`. */
  newer: number[] = []
  /** The application has listed the conversation, or expects an event for it. */
  isShown = false
  /** What the application got last: a summary of the conversation, and the user's own cursor. */
  reported = ''
  reportedReadTo = 0

  constructor(session: string) {
    this.state = { session, latest: 0, unread: 0, readTo: 0, peerReadTo: 0, peerDeliveredTo: 0 }
  }
}

/** Why an entry has to be read again. */
interface Outdated {
  /** Number of list requests before. Only the answer to a later one is up to date. */
  readonly sinceRequest: number
  /** Number of complete lists that did not have the session. */
  misses: number
}

/** Limit of conversations whose newest message is kept. Others are read again when they change. */
const keptMessagesMax = 10_000
/** Above this number of messages that were counted here, the cluster's count is read again. */
const newerMax = 1_000
const pageSize = { min: 20, max: 200 }
/** A list lacks a session that gets a message meanwhile. The next list begins with it. */
const missesMax = 3

/**
 * The conversations that the application shows, and their read states. The cluster counts unread
 * messages; only those that have arrived after the last known state are added here.
 *
 * An entry that may differ from the cluster's state is marked as outdated: when the set cannot
 * report the changes since the last heartbeat, and when a message does not continue it. The list is
 * then read from its beginning, and again after errors,
 * until no entry is outdated (ADR 64).
 */
export class Conversations {
  readonly #options: ConversationsOptions
  readonly #marks: ReadMarks
  readonly #entries = new Map<string, Entry>()
  /** Entries that have their newest message, the one that has not changed for longest first. */
  readonly #entriesWithMessage = new Set<Entry>()
  readonly #outdatedEntries = new Map<string, Outdated>()
  #requests = 0
  #isRefreshing = false
  /** Where a list that has failed continues. Otherwise a long one might never reach its end. */
  #pass: { readonly firstRequest: number; after: string } | undefined
  #failures = 0
  #retryAtMs = 0

  constructor(options: ConversationsOptions) {
    const { uid, call } = options
    this.#options = options
    this.#marks = new ReadMarks({
      ...options,
      read: (session, msgid) => call('READ', { uid: uid(), session, msgid }, {}),
      lookUp: (session, from) => call('HISTORY', { session, from, limit: 1 }, {}),
      onChange: session => this.#reportChanges(this.#entry(session)),
      onState: state => this.update(state)
    })
  }

  /** Read cursors of an earlier run. */
  restore(values: StoredValues): void {
    this.#marks.restore(values)
  }

  /** The read cursors belong to another cluster. */
  forget(): void {
    this.#marks.forget()
    for (const known of [this.#entries, this.#entriesWithMessage, this.#outdatedEntries])
      known.clear()
  }

  connected(): void {
    this.#marks.connected()
    this.#failures = 0
    this.#retryAtMs = 0
    this.#startDueRefresh()
  }

  /** Reads everything again that the application follows, because changes may have been missed. */
  refresh(): void {
    const { events } = this.#options
    const followsAll = this.#followsReceipts
    if (!followsAll && !events.hasListener('conversation')) return
    for (const [session, { isShown }] of this.#entries) {
      if (isShown || followsAll) this.#markOutdated(session)
    }
    this.#startDueRefresh()
  }

  tick(): void {
    this.#marks.tick()
    this.#startDueRefresh()
  }

  /** See `Client.conversations`. */
  async list(range: ConversationRange, options: CallOptions): Promise<ConversationPage> {
    const { limit, after } = conversationRange(range, 'conversations.range')
    const request = ++this.#requests
    const { conversations, next } = await this.#page(limit, after, options)
    const items = conversations.map(listed => {
      const isNew = !this.#entries.has(listed.state.session)
      const entry = this.#entry(listed.state.session)
      // The positions of a conversation that is new to the application are not changes.
      if (isNew) {
        entry.state = mergeStates(entry.state, listed.state)
        entry.reportedReadTo = this.#readTo(entry)
      }
      this.#applyListEntry(entry, listed, request)
      const conversation = this.#conversationOf(entry)
      if (!entry.isShown) entry.reported = summaryOf(conversation)
      entry.isShown = true
      return conversation
    })
    return { items, next: next === '' ? undefined : next }
  }

  /** See `Client.markRead`. */
  markRead(session: string, msgid: number): void {
    const entry = this.#entry(session)
    if (msgid <= this.#readTo(entry)) return
    const { latestMsgid, state } = entry
    const newest = Math.max(latestMsgid, state.latest, this.#options.newestMsgid(session))
    this.#marks.mark(session, msgid, newest)
  }

  /** The user has sent a message, so receipts may follow. */
  sent(session: string): void {
    if (this.#followsReceipts) this.#entry(session)
  }

  /** A message of the `message` event, while `conversation` has a listener. */
  received(message: Message): void {
    const { session, msgid, from } = message
    const entry = this.#entry(session)
    this.#marks.received(session)
    if (entry.isShown && msgid <= entry.latestMsgid) return
    const follows = msgid <= Math.max(entry.latestMsgid, entry.state.latest) + 1
    if (!entry.isShown || entry.reported === '' || !follows) {
      entry.isShown = true
      this.#markOutdated(session)
    } else {
      this.#keepMessage(entry, message)
      const isUnread = from !== this.#options.uid() && msgid > entry.state.latest
      if (isUnread && entry.newer.push(msgid) > newerMax) this.#markOutdated(session)
      this.#reportChanges(entry)
    }
    this.#startDueRefresh()
  }

  /** The cluster's state of a session. It may be older than the known one. */
  update(state: ReadState): void {
    const entry = this.#entry(state.session)
    this.#mergeState(entry, state)
    this.#reportChanges(entry)
  }

  get #followsReceipts(): boolean {
    const { events } = this.#options
    return events.hasListener('read') || events.hasListener('delivered')
  }

  #entry(session: string): Entry {
    let entry = this.#entries.get(session)
    if (entry === undefined) {
      entry = new Entry(session)
      this.#entries.set(session, entry)
    }
    return entry
  }

  #page(limit: number, after: string, options: CallOptions) {
    return this.#options.call('CONVERSATIONS', { uid: this.#options.uid(), limit, after }, options)
  }

  #markOutdated(session: string): void {
    // The oldest marks come first.
    this.#outdatedEntries.delete(session)
    this.#outdatedEntries.set(session, { sinceRequest: this.#requests, misses: 0 })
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

  /** Reads pages until they had all entries that were outdated before the first one. */
  async #readOutdatedEntries(): Promise<void> {
    this.#pass ??= { firstRequest: this.#requests + 1, after: '' }
    const pass = this.#pass
    const isWanted = (one: Outdated | undefined): boolean =>
      one !== undefined && one.sinceRequest < pass.firstRequest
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
      if (++one.misses >= missesMax) this.#outdatedEntries.delete(session)
      else this.#retryAtMs = this.#options.clock.nowMs() + retryDelayMs(one.misses)
    }
  }

  /** @param request the number of the list request that has returned it. */
  #applyListEntry(entry: Entry, { state, message }: Listed, request: number): void {
    const { session } = state
    if ((this.#outdatedEntries.get(session)?.sinceRequest ?? 0) < request)
      this.#outdatedEntries.delete(session)
    if (message.msgid >= entry.latestMsgid)
      this.#keepMessage(entry, new ReceivedMessage(session, message))
    this.#mergeState(entry, state)
    this.#reportChanges(entry)
  }

  #keepMessage(entry: Entry, latest: Message): void {
    entry.latest = latest
    entry.latestMsgid = latest.msgid
    this.#entriesWithMessage.delete(entry)
    this.#entriesWithMessage.add(entry)
    if (this.#entriesWithMessage.size <= keptMessagesMax) return
    const oldest = this.#entriesWithMessage.values().next().value!
    this.#entriesWithMessage.delete(oldest)
    oldest.latest = undefined
  }

  /** Emits an event for each position of the other user that is higher than before. */
  #mergeState(entry: Entry, state: ReadState): void {
    const { events } = this.#options
    const { session, peerReadTo, peerDeliveredTo } = state
    const before = entry.state
    entry.state = mergeStates(before, state)
    entry.newer = entry.newer.filter(msgid => msgid > entry.state.latest)
    const uid = this.#peer(session)
    if (peerReadTo > before.peerReadTo) events.emit('read', { session, uid, msgid: peerReadTo })
    if (peerDeliveredTo > before.peerDeliveredTo) {
      events.emit('delivered', { session, uid, msgid: peerDeliveredTo })
    }
  }

  /** Emits the user's own cursor and the conversation, if they have changed. */
  #reportChanges(entry: Entry): void {
    const { events, uid } = this.#options
    const { session } = entry.state
    const msgid = this.#readTo(entry)
    if (msgid > entry.reportedReadTo) {
      entry.reportedReadTo = msgid
      events.emit('read', { session, uid: uid(), msgid })
    }
    if (!entry.isShown || !events.hasListener('conversation')) return
    if (entry.latest === undefined) {
      if (!this.#outdatedEntries.has(session)) this.#markOutdated(session)
      return
    }
    const conversation = this.#conversationOf(entry)
    const summary = summaryOf(conversation)
    if (summary === entry.reported) return
    entry.reported = summary
    events.emit('conversation', conversation)
  }

  #readTo({ state }: Entry): number {
    return Math.max(state.readTo, this.#marks.readTo(state.session))
  }

  #conversationOf(entry: Entry): Conversation {
    const { state, latest, newer } = entry
    const { session, peerReadTo, peerDeliveredTo } = state
    const readTo = this.#readTo(entry)
    // A cursor in the middle that is not confirmed yet: the exact number comes with the answer.
    const known = readTo >= state.latest ? 0 : state.unread
    const unread = known + newer.filter(msgid => msgid > readTo).length
    const peer = this.#peer(session)
    return { session, peer, latest, unread, readTo, peerReadTo, peerDeliveredTo }
  }

  #peer(session: string): string {
    const parts = parseSession(session)
    const uid = this.#options.uid()
    return parts.type === 'p2p' ? parts.members[parts.members[0] === uid ? 1 : 0] : ''
  }
}

/** A notice can overtake an older answer. */
function mergeStates(known: ReadState, state: ReadState): ReadState {
  const isNewer =
    state.readTo > known.readTo || (state.readTo === known.readTo && state.latest >= known.latest)
  return {
    ...(isNewer ? state : known),
    peerReadTo: Math.max(known.peerReadTo, state.peerReadTo),
    peerDeliveredTo: Math.max(known.peerDeliveredTo, state.peerDeliveredTo)
  }
}

function summaryOf({ latest, unread, readTo, peerReadTo, peerDeliveredTo }: Conversation): string {
  return `${latest?.msgid} ${unread} ${readTo} ${peerReadTo} ${peerDeliveredTo}`
}
