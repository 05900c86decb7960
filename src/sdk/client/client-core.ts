import { errorCodeOf, RingsetError } from '@ringset/base'
import type { MessageOrder } from '@ringset/protocol'
import {
  isContent,
  type Packet,
  type PayloadOf,
  packet,
  plainHeader,
  priorities
} from '@ringset/protocol/packets'
import { type CallKind, type CallResult, Calls } from './calls.ts'
import type { AddressBook } from './connection/address-book.ts'
import { connectError, isFinal, kickError, refusedTokens } from './connection/final-errors.ts'
import { type Need, ReconnectDelay } from './connection/reconnect-delay.ts'
import { TokenRenewal } from './connection/token-renewal.ts'
import type { ClientLink, ClientState, CoreEnv, CoreOptions } from './core-env.ts'
import { CatchUp } from './receiving/catch-up.ts'
import type { Inbox } from './receiving/inbox.ts'
import type { Outbox, Outgoing } from './sending/outbox.ts'

const sdkVersion = '1'
/** Time from CONNECT to CONNECTED. At the limit: the next address is tried. */
const connectTimeoutMs = 8_000
const queuedMaxMs = 120_000
/** How long an attempt counts as fresh. Older attempts may be stuck on a network that is gone. */
const freshAttemptMs = 1_000
const redirectsAtOnce = 3
const acksPerPacket = 1_000
/**
 * Received messages are acknowledged together after this long, or with the next message that is
 * sent. The gateway retransmits them after a second.
 */
const ackDelayMs = 200
/**
 * The longer delay for groups, which have no receipts. Acknowledgements account for most of the
 * cost of a large group.
 */
export const groupAckDelayMs = 500
/** @limit SDK and chat page: concurrent calls, such as `history` → `OVERLOADED` */
const maxCalls = 1_000
/** After this much silence, a foreground device pings its gateway. */
export const visibleSilenceMs = 9_000

/**
 * The state machine of one client: connects, reconnects, and moves messages between outbox,
 * connection and inbox. Synchronous: driven by its connection, its owner, and `tick` every ~100 ms.
 */
export class ClientCore {
  readonly #env: CoreEnv
  readonly #options: CoreOptions
  readonly #book: AddressBook
  readonly #inbox: Inbox
  readonly #outbox: Outbox
  #dialing: AbortController | undefined
  readonly #catchUp: CatchUp
  readonly #renewal: TokenRenewal
  readonly #bootId: number
  readonly #calls = new Calls(request => this.#sendMonitoredRequest(request))
  #state: ClientState = 'waiting'
  #link: ClientLink | undefined
  /** The last address that was tried. */
  #address: string | undefined
  /** Distinguishes the events of the current attempt from those of earlier ones. */
  #attempt = 0
  #startedAtMs = 0
  readonly #delay: ReconnectDelay
  #redirects = 0
  #tokenRefused = false
  #wasConnected = false
  /** Whether a connection attempt has failed. */
  #hasWaited = false
  #takesDeferred = false
  #editWindowMs: number | undefined
  #connSeq: number
  #sequence = 0
  #ticksRarely = false
  #isVisible = false
  /** In the `waiting` state, when the next attempt starts, for each `Need`. */
  #attemptAtMs: Record<Need, number> | undefined
  /** Set while the attempt is queued at its gateway. If `idle`, HURRY would shorten the wait. */
  #queuedAs: 'idle' | 'urgent' | undefined
  /** Whether the CONNECT of the current attempt was urgent. */
  #wasUrgent = false
  /** When to check next whether the connection has gone silent, if the device is visible. */
  #silentAtMs = 0
  /** When the next acknowledgement of received messages is due. */
  #ackAtMs = Number.POSITIVE_INFINITY
  /**
   * Deadline of the current state: when a connection attempt or a graceful disconnect times out.
   */
  #dueAtMs = Number.POSITIVE_INFINITY

  constructor(env: CoreEnv, options: CoreOptions, book: AddressBook, inbox: Inbox, outbox: Outbox) {
    this.#env = env
    this.#options = options
    this.#book = book
    this.#inbox = inbox
    this.#outbox = outbox
    this.#bootId = env.random.id48()
    this.#delay = new ReconnectDelay(env.random)
    this.#connSeq = options.connSeq
    this.#renewal = new TokenRenewal(env, request => this.#sendRequest(request))
    this.#catchUp = new CatchUp(env, inbox, ping => this.#sendRequest(packet('PING', ping)))
  }

  get state(): ClientState {
    return this.#state
  }

  /** Address of the gateway, while connected. */
  get address(): string | undefined {
    return this.#state === 'connected' ? this.#address : undefined
  }

  /** Whether the client is connected by HTTP long polling. */
  get isPolling(): boolean {
    return this.#state === 'connected' && this.#link?.isPolling === true
  }

  /**
   * Whether the device has, or is processing, everything that its set had at the last heartbeat.
   */
  get isCurrent(): boolean {
    return this.#state === 'connected' && this.#catchUp.isCompared && !this.#inbox.hasGaps
  }

  get connSeq(): number {
    return this.#connSeq
  }

  /** The edit window reported by the last connection; undefined if unlimited. */
  get editWindowMs(): number | undefined {
    return this.#editWindowMs
  }

  start(): void {
    if (this.#state === 'waiting') this.#connect()
  }

  /** Call after adding a message to the outbox. */
  pump(now = this.#env.nowMs()): void {
    if (this.#state === 'connected') this.#outbox.pump(now, this.#nextSequence, this.#sendOne)
  }

  /**
   * Sends a request, and retries it across reconnects until it is answered. Returns a function that
   * fails it with the given error.
   */
  request<K extends CallKind>(
    kind: K,
    payload: PayloadOf<K>,
    deadlineMs: number,
    onDone: (result: CallResult<K>) => void
  ): (error: RingsetError) => void {
    if (this.#hasFinalState() || this.#calls.size >= maxCalls) {
      onDone(new RingsetError(this.#hasFinalState() ? 'CANCELLED' : 'OVERLOADED'))
      return () => {}
    }
    const sequence = ++this.#sequence
    const request = packet(kind, payload, { bootId: this.#bootId, sequence })
    const isConnected = this.#state === 'connected'
    this.#calls.add(request, this.#env.nowMs() + deadlineMs, onDone, isConnected)
    if (isConnected) this.#sendMonitoredRequest(request)
    return error => this.#calls.done(sequence, error)
  }

  /** Sends a signal if the client is connected. */
  signal(signal: PayloadOf<'SIGNAL'>): void {
    this.post(packet('SIGNAL', signal, { priority: priorities.low }))
  }

  /** Sends a packet that has no response, if the client is connected. */
  post(sent: Packet): void {
    if (this.#state === 'connected') this.#sendRequest(sent)
  }

  tick(now = this.#env.nowMs()): void {
    const due = now >= this.#dueAtMs
    if (this.#state === 'waiting') {
      if (this.#attemptAtMs && now >= this.#attemptAtMs[this.#need()]) this.#connect()
    } else if (due && this.#state === 'connecting') {
      this.#onConnectionLost(new RingsetError('TIMEOUT', 'the gateway did not respond in time'))
    } else if (due && this.#state === 'connected') {
      this.#dropConnection()
      this.#connect()
    }
    if (this.#queuedAs === 'idle' && this.#need() !== 'idle') this.#hurry()
    if (this.#isVisible && now >= this.#silentAtMs) this.#checkSilence(now)
    if (this.#outbox.tick(now)) this.pump(now)
    if (this.#state === 'connected') {
      this.#delay.tick(now)
      this.#renewal.tick(now)
      if (this.#inbox.hasAcks) {
        const delayMs = this.#inbox.hasReceipts ? ackDelayMs : groupAckDelayMs
        this.#ackAtMs = Math.min(this.#ackAtMs, now + delayMs)
      }
      if (now >= this.#ackAtMs) this.#acknowledge()
      if (!this.#catchUp.tick(now)) this.#onConnectionLost(new RingsetError('IDLE_TIMEOUT'))
    }
    this.#calls.tick(now, this.#state === 'connected')
  }

  /** Call after a suspension or a network change, which may have silently broken the connection. */
  wake(): void {
    const nowMs = this.#env.nowMs()
    if (this.#state === 'connected') this.#catchUp.probe(nowMs)
    else if (this.#queuedAs !== undefined) {
      // Do not start a new attempt, which would lose the client's place in the queue.
      if (this.#queuedAs === 'idle') this.#hurry()
      this.#checkSilence(nowMs)
    } else if (this.#state === 'connecting' && nowMs < this.#startedAtMs + freshAttemptMs) return
    else if (!this.#hasFinalState()) {
      this.#dropConnection()
      this.#connect()
    }
  }

  /**
   * Sets whether the application is in the foreground, where it reconnects and detects failures
   * sooner.
   */
  setVisible(isVisible: boolean): void {
    this.#isVisible = isVisible
  }

  /** Call when the result of `CoreEnv.shown` changes. */
  shownChanged(): void {
    this.#catchUp.shownChanged()
  }

  /** @param rarely whether `tick` is called only once a minute. */
  ticksRarely(rarely: boolean): void {
    this.#ticksRarely = rarely
    this.#catchUp.ticksRarely(this.#env.nowMs(), rarely)
  }

  close(): void {
    if (this.#state === 'connected') this.#link?.send(packet('BYE', {}))
    this.#end('closed', new RingsetError('CANCELLED', 'the client was closed'))
  }

  #need(): Need {
    if (this.#outbox.queued + this.#outbox.unacked + this.#calls.size > 0) return 'sending'
    // The first connection is never idle, because the application is waiting for it.
    return this.#isVisible || !this.#wasConnected ? 'visible' : 'idle'
  }

  #hurry(): void {
    this.#queuedAs = 'urgent'
    this.#link?.send(packet('HURRY', {}))
  }

  /**
   * The link closes itself if LINK_PING gets no response. During a catch-up, PING serves that
   * purpose, because its pages may be slow to arrive.
   */
  #checkSilence(nowMs: number): void {
    this.#silentAtMs = nowMs + visibleSilenceMs
    if (this.isCurrent || this.#queuedAs !== undefined) this.#link?.send(packet('LINK_PING', {}))
  }

  #connect(): void {
    this.#delay.started()
    const attempt = ++this.#attempt
    this.#startedAtMs = this.#env.nowMs()
    this.#dueAtMs = this.#startedAtMs + connectTimeoutMs
    this.#enterState('connecting', undefined)
    this.#env.token(token => {
      if (attempt !== this.#attempt || this.#state !== 'connecting') return
      if (token instanceof RingsetError) this.#onConnectionLost(token)
      else this.#dial(attempt, token)
    }, this.#tokenRefused)
  }

  #dial(attempt: number, token: string): void {
    const current = (): boolean => attempt === this.#attempt
    // The entry point may have used up part of the timeout, in every attempt over a slow link.
    this.#dueAtMs = this.#env.nowMs() + connectTimeoutMs
    this.#address = this.#book.next()
    this.#dialing = new AbortController()
    this.#env.dial(this.#address, {
      signal: this.#dialing.signal,
      onOpen: link => {
        if (!current()) {
          link.close()
          return
        }
        this.#link = link
        this.#address = link.address ?? this.#address
        this.#connSeq = Math.max(this.#connSeq + 1, Math.floor(this.#env.wallMs()))
        const { deviceId, class: deviceClass } = this.#options
        const connSeq = this.#connSeq
        const { canWait = true } = this.#options
        const isUrgent = this.#need() !== 'idle'
        const connect = { token, deviceId, class: deviceClass, sdkVersion, connSeq, canWait }
        const highWaterMark = this.#inbox.highWaterMark.value?.position
        this.#wasUrgent = isUrgent
        link.send(packet('CONNECT', { ...connect, highWaterMark, isUrgent }))
      },
      onPacket: received => {
        if (current()) this.#onPacket(received)
      },
      onClose: error => {
        if (!current()) return
        if (this.#state === 'connected') this.#catchUp.closed(this.#env.nowMs())
        this.#onConnectionLost(error ?? new RingsetError('UNREACHABLE'))
      }
    })
  }

  #onPacket(received: Packet): void {
    const now = this.#env.nowMs()
    this.#catchUp.packetReceived(now)
    this.#silentAtMs = now + visibleSilenceMs
    switch (received.kind) {
      case 'ACK':
        this.#outbox.acked(now, received.sequence, received.payload)
        this.pump(now)
        break
      case 'PUSH':
        this.#inbox.highWaterMark.pushed(received.payload)
        this.#catchUp.pushed(now, this.#inbox.acceptAll(received.payload.pages))
        // Acknowledge now if the next tick may be a minute away, because the sender is waiting for
        // the receipt. With long polling, the next poll carries the acknowledgement, which saves a
        // request.
        if (this.#ticksRarely || this.#link?.isPolling) this.#acknowledge()
        break
      case 'PONG':
        this.#onPong(now, received)
        break
      case 'ERROR':
        this.#onError(now, received)
        break
      case 'CONNECTED':
        if (this.#state === 'connecting') this.#onConnected(received.payload)
        break
      case 'QUEUED':
        if (this.#state === 'connecting') this.#onQueued(now, received.payload)
        break
      case 'LINK_PONG':
        break
      case 'GATEWAYS':
        this.#book.learn(received.payload.addresses)
        this.#delay.setWindow(received.payload.reconnectMs, received.payload.idleReconnectMs)
        break
      case 'TOKEN_EXPIRES':
        if (this.#options.freshTokens) this.#renewal.fetchToken()
        break
      case 'REDIRECT':
        this.#onRedirect(received.payload.addresses)
        break
      case 'KICK':
        this.#onKick(received.payload)
        break
      case 'RECONNECT':
        this.#onReconnectRequest(received.payload)
        break
      default:
        if (received.bootId === this.#bootId) this.#calls.answered(received)
        else this.#env.onNotice?.(received)
    }
  }

  #onQueued(nowMs: number, { withinMs, mayHurry }: PayloadOf<'QUEUED'>): void {
    this.#dueAtMs = nowMs + Math.min(withinMs, queuedMaxMs)
    this.#queuedAs ??= mayHurry && !this.#wasUrgent ? 'idle' : 'urgent'
  }

  #onPong(now: number, { sequence, payload }: Packet<'PONG'>): void {
    const { reads } = payload
    this.#inbox.highWaterMark.answered(payload)
    this.#catchUp.pong(now, sequence, payload)
    if (reads.length > 0) this.#env.onNotice?.(packet('NOTICE', { reads, signals: [] }))
    if (this.#ticksRarely) this.#env.tickIn?.(this.#catchUp.untilHeartbeatMs(now))
  }

  #onError(now: number, received: Packet<'ERROR'>): void {
    const { code: number, text, retryAfterMs } = received.payload
    const { sequence, bootId } = received
    const code = errorCodeOf(number)
    const error = (): RingsetError => new RingsetError(code, text, { retryAfterMs })
    if (bootId !== this.#bootId) {
      // A connection error, not a response. A connected client then waits for the close.
      if (this.#state === 'connecting') this.#onConnectionLost(error())
      return
    }
    if (this.#outbox.refused(now, sequence, code, text, retryAfterMs)) this.pump()
    else if (this.#renewal.refused(sequence, retryAfterMs)) return
    else if (!this.#catchUp.refused(now, sequence, retryAfterMs)) {
      this.#calls.refused(now, sequence, error(), retryAfterMs)
    }
  }

  /**
   * Handles KICK. A client that was never connected replaces the connection from an earlier run:
   * its connSeq is lower only because the clock was set back.
   */
  #onKick(kick: PayloadOf<'KICK'>): void {
    const { connSeq } = kick
    const error = kickError(kick)
    if (connSeq === 0 || this.#wasConnected) {
      this.#end('kicked', error)
      return
    }
    this.#connSeq = Math.max(this.#connSeq, connSeq)
    this.#dropConnection()
    this.#scheduleAttempt(error)
  }

  #onConnected(welcome: PayloadOf<'CONNECTED'>): void {
    if (this.#wasConnected || this.#hasWaited) this.#outbox.deferAll()
    this.#takesDeferred = welcome.takesDeferred === true
    this.#wasConnected = true
    this.#queuedAs = undefined
    this.#editWindowMs = welcome.editWindowMs || undefined
    this.#delay.connected(this.#env.nowMs(), welcome.reconnectMs)
    const start = this.#env.onCluster?.(welcome)
    if (this.#hasFinalState()) return
    if (start !== undefined) this.#catchUp.restart(start.onStarted)
    this.#inbox.highWaterMark.connected(welcome)
    this.#redirects = 0
    this.#tokenRefused = false
    this.#dueAtMs = Number.POSITIVE_INFINITY
    this.#book.connected()
    this.#enterState('connected', undefined)
    this.#catchUp.connected(this.#env.nowMs(), welcome)
    this.#outbox.reconnected(welcome.bodyLimitBytes)
    this.pump()
    this.#calls.connected()
  }

  #onRedirect(addresses: readonly string[]): void {
    this.#book.redirected(addresses)
    this.#dropConnection()
    if (addresses.length === 0) {
      this.#scheduleAttempt(
        new RingsetError('SET_UNAVAILABLE', "no gateway in the user's set is running")
      )
    } else if (++this.#redirects <= redirectsAtOnce) this.#connect()
    else this.#scheduleAttempt(new RingsetError('MOVED', 'too many redirects'))
  }

  #onReconnectRequest({ withinMs, addresses }: PayloadOf<'RECONNECT'>): void {
    this.#book.redirected(addresses)
    const delayMs = this.#delay.leave(withinMs)
    if (this.#state === 'connected') this.#dueAtMs = this.#env.nowMs() + delayMs
  }

  /** Handles a failed attempt or a closed connection. */
  #onConnectionLost(error: RingsetError): void {
    this.#dropConnection()
    if (this.#hasFinalState()) return
    this.#tokenRefused = refusedTokens.has(error.code)
    const refused = this.#tokenRefused && !this.#options.freshTokens
    const cause = this.#state === 'connecting' ? connectError(error, this.#address) : error
    if (refused || isFinal(error)) this.#end('failed', cause)
    else this.#scheduleAttempt(cause)
  }

  #scheduleAttempt(error: RingsetError): void {
    const nowMs = this.#env.nowMs()
    const { sending, visible, idle } = this.#delay.nextMs(error)
    this.#attemptAtMs = { sending: nowMs + sending, visible: nowMs + visible, idle: nowMs + idle }
    this.#hasWaited = true
    this.#enterState('waiting', error)
  }

  #dropConnection(): void {
    this.#attempt++
    this.#queuedAs = undefined
    this.#dialing?.abort()
    this.#dialing = undefined
    this.#link?.close()
    this.#link = undefined
    this.#catchUp.disconnected()
    this.#renewal.disconnected()
  }

  #end(state: 'kicked' | 'failed' | 'closed', error: RingsetError): void {
    if (this.#hasFinalState()) return
    this.#dropConnection()
    this.#dueAtMs = Number.POSITIVE_INFINITY
    this.#enterState(state, state === 'closed' ? undefined : error)
    this.#outbox.cancelAll(error)
    this.#calls.cancelAll(error)
  }

  #hasFinalState(): boolean {
    return this.#state === 'kicked' || this.#state === 'failed' || this.#state === 'closed'
  }

  #enterState(state: ClientState, error: RingsetError | undefined): void {
    if (state === this.#state && error === undefined) return
    this.#state = state
    this.#env.onState(state, error)
  }

  #acknowledge(): void {
    this.#ackAtMs = Number.POSITIVE_INFINITY
    if (!this.#inbox.hasAcks) return
    const cursors = this.#inbox.takeAcks(acksPerPacket)
    if (cursors.length > 0) this.#link?.send(packet('PUSH_ACK', { cursors }))
  }

  /** Sends a request. Returns its sequence number, or 0 if the request was dropped. */
  #sendRequest(request: Packet): number {
    const sequence = ++this.#sequence
    request.bootId = this.#bootId
    request.sequence = sequence
    return this.#link?.send(request) ? sequence : 0
  }

  /** Sends a request and watches for its response. Returns false when it was dropped. */
  #sendMonitoredRequest(request: Packet, now = this.#env.nowMs()): boolean {
    this.#catchUp.requestSent(now)
    return this.#link?.send(request) ?? false
  }

  readonly #nextSequence = (): number => ++this.#sequence

  readonly #sendOne = (item: Outgoing, order: MessageOrder, now: number): boolean => {
    const { clientMsgId, session, type, body, sequence } = item
    const deferred = item.isDeferred && this.#takesDeferred && isContent(item)
    const header = deferred ? { ...(item.header ?? plainHeader), deferred } : item.header
    const hasKey = item.key !== undefined || undefined
    const send = { clientMsgId, session, type, header, body, order, hasKey }
    this.#acknowledge()
    const request = packet('SEND', send)
    request.bootId = this.#bootId
    request.sequence = sequence
    return this.#sendMonitoredRequest(request, now)
  }
}
