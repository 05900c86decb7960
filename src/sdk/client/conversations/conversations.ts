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
import { conversationRange } from '../client-arguments.ts'
import type { Emitter } from '../emitter.ts'
import { ReceivedMessage } from '../receiving/received-message.ts'
import type { SavedState } from '../store/saved-state.ts'
import type { StoredValues } from '../store/store.ts'

interface ConversationsOptions {
  readonly uid: () => string
  readonly saved: SavedState | undefined
  readonly events: Emitter<ClientEvents>
  readonly list: (
    request: PayloadOf<'CONVERSATIONS'>,
    options: CallOptions
  ) => Promise<PayloadOf<'CONVERSATIONS_OK'>>
  readonly read: (request: PayloadOf<'READ'>) => Promise<ReadState>
}

interface Known {
  state: ReadState
  latest: Message
  /** Messages of the other user above `state.latest`. */
  newer: number[]
}

/** Number of conversations that are read again when an unknown one gets a message. */
const discovered = 20
/** Conversations beyond this number are dropped, the one that was not used for longest first. */
const maxKnown = 10_000
export const readPrefix = 'read/'

/** The last messages that the other user of a session has received and read. */
type PeerPositions = Pick<ReadState, 'peerReadTo' | 'peerDeliveredTo'>

/**
 * The read state of the user's sessions. The cluster counts unread messages; only those that have
 * arrived after the last known state are added here.
 */
export class Conversations {
  readonly #options: ConversationsOptions
  readonly #known = new Map<string, Known>()
  /** What was reported about other sessions. */
  readonly #unlisted = new Map<string, PeerPositions>()
  /** Read cursors that the cluster has not confirmed. */
  readonly #marked = new Map<string, number>()
  readonly #reading = new Set<string>()
  #discovering = false
  /** A message arrived that the last list may lack. */
  #incomplete = false

  constructor(options: ConversationsOptions) {
    this.#options = options
  }

  /** Read cursors of an earlier run. */
  restore(values: StoredValues): void {
    for (const [key, msgid] of values) {
      if (key.startsWith(readPrefix)) this.#marked.set(key.slice(readPrefix.length), Number(msgid))
    }
  }

  /** The read cursors belong to another cluster. */
  forget(): void {
    for (const session of this.#marked.keys()) {
      this.#options.saved?.set(readPrefix + session, undefined)
    }
    this.#marked.clear()
    this.#known.clear()
    this.#unlisted.clear()
  }

  connected(): void {
    for (const session of this.#marked.keys()) this.#send(session)
  }

  /** See `Client.conversations`. */
  async list(range: ConversationRange, options: CallOptions): Promise<ConversationPage> {
    const { limit, after } = conversationRange(range, 'conversations.range')
    const request = { uid: this.#options.uid(), limit, after }
    const { conversations, next } = await this.#options.list(request, options)
    const items = conversations.map(({ state, message }) => {
      const latest = new ReceivedMessage(state.session, message)
      const known = this.#known.get(state.session)
      if (known === undefined) this.#add(state.session, { state, latest, newer: [] })
      else this.#merge(known, state, latest)
      return this.#shown(this.#known.get(state.session)!)
    })
    return { items, next: next === '' ? undefined : next }
  }

  /** See `Client.markRead`. */
  markRead(session: string, msgid: number): void {
    if (msgid <= this.#readTo(session)) return
    this.#marked.set(session, msgid)
    this.#options.saved?.set(readPrefix + session, `${msgid}`)
    this.#options.events.emit('read', { session, uid: this.#options.uid(), msgid })
    this.#changed(session)
    this.#send(session)
  }

  /** A message of the `message` event. */
  received(message: Message): void {
    const { session, msgid, from } = message
    const known = this.#known.get(session)
    if (known === undefined) {
      void this.#discover()
      return
    }
    if (msgid <= known.latest.msgid) return
    known.latest = message
    if (from !== this.#options.uid() && msgid > known.state.latest) known.newer.push(msgid)
    this.#changed(session)
    // The cluster had not received this message when it confirmed a lower cursor.
    this.#send(session)
  }

  /** The cluster's state of a session. It may be older than the known one. */
  update(state: ReadState): void {
    const known = this.#known.get(state.session)
    if (known === undefined) {
      const before = this.#unlisted.get(state.session) ?? { peerReadTo: 0, peerDeliveredTo: 0 }
      this.#emitChanges(state, before)
      this.#unlisted.set(state.session, {
        peerReadTo: Math.max(before.peerReadTo, state.peerReadTo),
        peerDeliveredTo: Math.max(before.peerDeliveredTo, state.peerDeliveredTo)
      })
      if (this.#unlisted.size > maxKnown) this.#unlisted.clear()
      return
    }
    this.#merge(known, state, known.latest)
    this.#changed(state.session)
  }

  /** Emits an event for each position that is higher than in `before`. */
  #emitChanges({ session, peerReadTo, peerDeliveredTo }: ReadState, before: PeerPositions): void {
    const { events } = this.#options
    const uid = this.#peer(session)
    if (peerReadTo > before.peerReadTo) {
      events.emit('read', { session, uid, msgid: peerReadTo })
    }
    if (peerDeliveredTo > before.peerDeliveredTo) {
      events.emit('delivered', { session, uid, msgid: peerDeliveredTo })
    }
  }

  /** A message of a new conversation, or of one that was not listed yet. */
  async #discover(): Promise<void> {
    this.#incomplete = true
    if (this.#discovering) return
    this.#discovering = true
    try {
      while (this.#incomplete) {
        this.#incomplete = false
        const { items } = await this.list({ limit: discovered }, {})
        for (const { session } of items) this.#changed(session)
      }
    } catch {
      // The application lists its conversations again after the next connection.
    } finally {
      this.#discovering = false
    }
  }

  #merge(known: Known, state: ReadState, latest: Message): void {
    const { readTo, peerReadTo, peerDeliveredTo } = known.state
    const isNewer =
      state.readTo > readTo || (state.readTo === readTo && state.latest >= known.state.latest)
    known.state = {
      ...(isNewer ? state : known.state),
      peerReadTo: Math.max(peerReadTo, state.peerReadTo),
      peerDeliveredTo: Math.max(peerDeliveredTo, state.peerDeliveredTo)
    }
    known.newer = known.newer.filter(msgid => msgid > known.state.latest)
    if (latest.msgid > known.latest.msgid) known.latest = latest
    this.#emitChanges(state, { peerReadTo, peerDeliveredTo })
  }

  #send(session: string): void {
    const msgid = this.#marked.get(session)
    if (msgid === undefined || this.#reading.has(session)) return
    this.#reading.add(session)
    const request = { uid: this.#options.uid(), session, msgid }
    this.#options.read(request).then(
      state => {
        this.#reading.delete(session)
        this.#confirmed(state, msgid)
      },
      // The mark remains, and is sent again after the next connection.
      () => this.#reading.delete(session)
    )
  }

  #confirmed(state: ReadState, sent: number): void {
    const { session, readTo } = state
    if (readTo >= (this.#marked.get(session) ?? 0)) {
      this.#marked.delete(session)
      this.#options.saved?.set(readPrefix + session, undefined)
    } else if (readTo >= sent) this.#send(session)
    this.update(state)
  }

  #add(session: string, known: Known): void {
    this.#known.set(session, known)
    if (this.#known.size <= maxKnown) return
    for (const oldest of this.#known.keys()) {
      this.#known.delete(oldest)
      break
    }
  }

  #changed(session: string): void {
    const known = this.#known.get(session)
    if (known !== undefined) this.#options.events.emit('conversation', this.#shown(known))
  }

  #readTo(session: string): number {
    return Math.max(this.#known.get(session)?.state.readTo ?? 0, this.#marked.get(session) ?? 0)
  }

  #shown({ state, latest, newer }: Known): Conversation {
    const { session, peerReadTo, peerDeliveredTo } = state
    const readTo = this.#readTo(session)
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
