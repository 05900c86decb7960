import { type ErrorCode, errorCodes, Prng, RingsetError, silentLog } from '@ringset/base'
import { isInShare, p2pSession } from '@ringset/protocol'
import {
  answer,
  defaultConversationSettings,
  type Message,
  type Packet,
  type PayloadOf,
  packet,
  type ReadState
} from '@ringset/protocol/packets'
import type { ClientSettings, DialEvents } from '@ringset/sdk/internal/client'
import { MessengerClient } from '../../src/sdk/client/client.ts'
import { amended } from '../../src/sdk/client/conversations/amendments.ts'
import { nodePlatform } from '../../src/sdk/client/node/node-platform.ts'
import type { ClientStore } from '../../src/sdk/client/store/store.ts'

interface Session {
  readonly id: string
  readonly peer: string
  readonly messages: Message[]
  readTo: number
  peerReadTo: number
  changedAt?: number
  settings?: ReadState['settings']
  /** The messages up to this one are not delivered. */
  archivedTo?: number
}

const failures = ['TIMEOUT', 'SET_UNAVAILABLE', 'OVERLOADED', 'RATE_LIMITED'] as const
const heartbeatMs = 10_000

/**
 * An in-memory model of the cluster as one of ann's devices sees it, per
 * docs/reference/protocol.md. It uses timers, so tests run it in fake time.
 */
export class ModelCluster {
  readonly sessions = new Map<string, Session>()
  readonly online = new Set<string>()
  visibility = { visible: true, changes: 0 }
  /** Share of the requests that fail, before or after their effect, and of lost pushes. */
  failureRate = 0
  /** The response to SEND. */
  refusal: ErrorCode | undefined
  isArchiveDown = false
  /** The number of list requests so far. */
  listings = 0
  #clusterId = 7
  #isReachable = true
  #deviceId = ''
  readonly #random: Prng
  #connection: DialEvents | undefined
  #watched: readonly string[] = []
  /** Number of changes so far, and of those that heartbeats no longer find. */
  #index = 0
  #forgotten = 0
  /** Packets to the client keep their order. */
  #deliveredAtMs = 0

  constructor(seed: number) {
    this.#random = new Prng(seed)
  }

  createClient(store?: ClientStore, settings: ClientSettings = {}): MessengerClient {
    const network = {
      primary: true,
      dial: (_: unknown, events: DialEvents) => this.#dial(events),
      start: () => {},
      close: () => {}
    }
    const platform = {
      ...nodePlatform(undefined as never, undefined as never),
      open: () => ({ network, store })
    }
    const options = { uid: 'ann', token: 'good', addresses: ['tcp://model:1'], log: silentLog }
    return new MessengerClient({ ...options, ...settings }, platform)
  }

  /** Ends the connection. Without `isReachable`, further ones are refused. */
  disconnect(isReachable: boolean, code?: ErrorCode): void {
    this.#isReachable = isReachable
    if (this.#random.below(3) === 0) this.#forgotten = this.#index
    const connection = this.#connection
    this.#connection = undefined
    connection?.onClose(code && new RingsetError(code))
  }

  /** @param from the peer, or ann on another device. */
  write(peer: string, from = peer, fields: Partial<Message> = {}): Message {
    const id = p2pSession('ann', peer)
    const session: Session = this.sessions.get(id) ?? {
      id,
      peer,
      messages: [],
      readTo: 0,
      peerReadTo: 0
    }
    this.sessions.set(id, session)
    const msgid = session.messages.length + 1
    const body = Buffer.from('hi')
    const atMs = Date.now()
    const message = {
      msgid,
      from,
      deviceId: 'd',
      clientMsgId: msgid,
      type: 0,
      atMs,
      body,
      ...fields
    }
    session.messages.push(message)
    session.changedAt = ++this.#index
    if (!this.#fails()) this.#send(packet('PUSH', { pages: [pageOf(session, msgid)] }))
    return message
  }

  /** A member reads a session, by default to its end. */
  read(id: string, cursor: 'readTo' | 'peerReadTo', msgid?: number): void {
    const session = this.sessions.get(id)
    if (session === undefined || (msgid ?? 0) > session.messages.length) return
    session[cursor] = Math.max(session[cursor], msgid ?? session.messages.length)
    session.changedAt = ++this.#index
    if (!this.#fails()) this.#send(packet('NOTICE', { reads: [stateOf(session)], signals: [] }))
  }

  /** Ann changes the settings of a session on another device. */
  toggle(id: string, name: 'pinned' | 'markedUnread'): void {
    const session = this.sessions.get(id)
    if (session === undefined) return
    const { settings = defaultConversationSettings } = session
    session.settings = { ...settings, [name]: !settings[name], version: settings.version + 1 }
    session.changedAt = ++this.#index
    if (!this.#fails()) this.#send(packet('NOTICE', { reads: [stateOf(session)], signals: [] }))
  }

  /** An empty cluster takes this one's address. */
  replace(): void {
    this.sessions.clear()
    this.#clusterId++
    this.disconnect(true)
  }

  togglePresence(uid: string): void {
    if (!this.online.delete(uid)) this.online.add(uid)
    this.#sendPresence()
  }

  #fails(): boolean {
    return this.#random.float() < this.failureRate
  }

  #dial(events: DialEvents): void {
    if (!this.#isReachable) {
      events.onClose(new RingsetError('UNREACHABLE'))
      return
    }
    this.#connection = events
    this.#watched = []
    const isOpen = (): boolean => this.#connection === events
    events.onOpen({
      send: request => {
        setTimeout(() => isOpen() && this.#receive(request), 1)
        return true
      },
      close: () => {
        if (isOpen()) this.#connection = undefined
      }
    })
  }

  #send(sent: Packet): void {
    const connection = this.#connection
    this.#deliveredAtMs = Math.max(this.#deliveredAtMs, Date.now() + this.#random.below(20))
    const deliver = () => this.#connection === connection && connection?.onPacket(sent)
    setTimeout(deliver, this.#deliveredAtMs - Date.now())
  }

  #receive(request: Packet): void {
    if (request.kind === 'CONNECT') {
      this.#deviceId = request.payload.deviceId
      const times = {
        heartbeatMinMs: heartbeatMs,
        heartbeatMaxMs: heartbeatMs,
        reconnectMs: 1_000,
        restoredEra: 0
      }
      const welcome = {
        ...times,
        serverTimeMs: 1,
        bodyLimitBytes: 65_536,
        clusterId: this.#clusterId
      }
      this.#send(packet('CONNECTED', { ...welcome, position: this.#position }))
      return
    }
    const fails = this.#fails()
    const response = fails && this.#random.below(2) === 0 ? undefined : this.#execute(request)
    if (!fails && response !== undefined) {
      // Pushes and notices can overtake these responses.
      const connection = this.#connection
      const isRead = ['CONVERSATIONS', 'READ', 'HISTORY'].includes(request.kind)
      const send = () => this.#connection === connection && this.#send(response)
      if (isRead) setTimeout(send, this.#random.below(200))
      else send()
      if (request.kind === 'WATCH') this.#sendPresence()
    } else if (fails && request.sequence > 0 && this.#random.below(8) > 0) {
      const code = errorCodes[failures[this.#random.below(failures.length)]!].number
      this.#send(answer(request, 'ERROR', { code, text: '', retryAfterMs: 100, hint: undefined }))
    }
  }

  #execute(request: Packet): Packet | undefined {
    switch (request.kind) {
      case 'PING':
        return answer(request, 'PONG', this.#synchronize(request.payload))
      case 'CONVERSATIONS':
        return answer(request, 'CONVERSATIONS_OK', this.#list(request.payload))
      case 'READ': {
        const { session, msgid } = request.payload
        if (!this.sessions.has(session)) return refused(request, 'BAD_SESSION')
        this.read(session, 'readTo', msgid)
        return answer(request, 'READ_OK', stateOf(this.sessions.get(session)!))
      }
      case 'HISTORY': {
        const { session, from, limit } = request.payload
        const { messages: all, archivedTo } = this.sessions.get(session)!
        if (this.isArchiveDown && from <= (archivedTo ?? 0))
          return refused(request, 'ARCHIVE_UNAVAILABLE')
        const amendments = all.filter(({ header }) => header?.target)
        const messages = all
          .slice(from - 1, from - 1 + limit)
          .map(message =>
            amendments.reduce((shown, amendment) => amended(shown, amendment, 'ann'), message)
          )
        const found = { session, first: 1, latest: all.length, messages, stale: false, archivedTo }
        return answer(request, 'HISTORY_OK', found)
      }
      case 'PINS':
        return answer(request, 'PINS_OK', { asOf: 0, msgids: [], messages: [] })
      case 'SEND':
        return this.#append(request)
      case 'WATCH':
        this.#watched = request.payload.uids
        return answer(request, 'WATCH_OK', this.visibility)
      case 'VISIBILITY': {
        const { visible, changes } = request.payload
        if (changes === this.visibility.changes) this.visibility = { visible, changes: changes + 1 }
        return answer(request, 'VISIBILITY_OK', this.visibility)
      }
      default:
        return undefined
    }
  }

  #append(request: Packet<'SEND'>): Packet {
    if (this.refusal !== undefined) return refused(request, this.refusal)
    const { session, clientMsgId, type, body } = request.payload
    const { peer, messages } = this.sessions.get(session)!
    const known = messages.find(
      message => message.from === 'ann' && message.clientMsgId === clientMsgId
    )
    const { msgid, atMs } =
      known ?? this.write(peer, 'ann', { deviceId: this.#deviceId, clientMsgId, type, body })
    return answer(request, 'ACK', { clientMsgId, session, msgid, atMs, duplicate: !!known })
  }

  get #position() {
    return { slotEpoch: 1, index: this.#index }
  }

  #synchronize({ share, cursors, position }: PayloadOf<'PING'>): PayloadOf<'PONG'> {
    const known = new Map(cursors.map(({ session, msgid }) => [session, msgid]))
    const pages = [...this.sessions.values()]
      .filter(({ id }) => known.has(id) || (share > 0 && isInShare(share, id)))
      .map(session => pageOf(session, (known.get(session.id) ?? 0) + 1))
    this.#send(packet('PUSH', { pages: pages.filter(({ messages }) => messages.length > 0) }))
    const since = position?.index ?? this.#index
    const compare = since < this.#forgotten
    const changed = [...this.sessions.values()].filter(
      ({ changedAt = 0 }) => !compare && changedAt > since
    )
    const heads = [...changed.map(session => pageOf(session, 1)), ...pages]
      .map(({ session, latest }) => ({ session, msgid: latest }))
      .filter(({ session, msgid }) => msgid !== known.get(session))
    const reads = changed.map(stateOf)
    return {
      serverTimeMs: 1,
      more: false,
      heads,
      reads,
      position: position && this.#position,
      compare
    }
  }

  #list({ limit, after, inbox }: PayloadOf<'CONVERSATIONS'>): PayloadOf<'CONVERSATIONS_OK'> {
    this.listings++
    const placeOf = ({ id, messages, settings }: Session): string =>
      `${+!settings?.pinned}${9e12 - messages.at(-1)!.atMs}/${id}`
    const all = [...this.sessions.values()]
    const unread = inbox ? all.filter(one => stateOf(one).unread || one.settings?.markedUnread) : []
    const messages = unread.reduce((sum, one) => sum + stateOf(one).unread, 0)
    const following = (inbox?.unreadOnly ? unread : all)
      .filter(session => placeOf(session) > after)
      .sort((a, b) => (placeOf(a) < placeOf(b) ? -1 : 1))
    // Large messages make a page shorter.
    const listed = following.slice(0, Math.min(limit, 10 + this.#random.below(200)))
    return {
      conversations: listed.map(session => ({
        state: stateOf(session),
        message: session.messages.at(-1)!
      })),
      next: listed.length < following.length ? placeOf(listed.at(-1)!) : '',
      total: this.sessions.size,
      ...(inbox && { totals: { conversations: unread.length, messages, notified: messages } })
    }
  }

  #sendPresence(): void {
    this.#send(packet('PRESENCE', { online: this.#watched.filter(uid => this.online.has(uid)) }))
  }
}

export function stateOf(session: Session): ReadState {
  const { id, peer, messages, readTo, peerReadTo, settings } = session
  const unread = messages.slice(readTo).filter(({ from }) => from === peer).length
  const latest = messages.length
  const state = { session: id, latest, unread, readTo, peerReadTo, peerDeliveredTo: peerReadTo }
  return settings ? { ...state, settings } : state
}

function pageOf({ id, messages: all, archivedTo = 0 }: Session, from: number) {
  const messages = all.slice(Math.max(from - 1, archivedTo))
  return { session: id, first: archivedTo + 1, latest: all.length, messages }
}

function refused(request: Packet, name: ErrorCode): Packet {
  const code = errorCodes[name].number
  return answer(request, 'ERROR', { code, text: '', retryAfterMs: 0, hint: undefined })
}
