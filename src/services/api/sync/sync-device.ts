import { type Random, RingsetError } from '@ringset/base'
import { breakAt, isBreak, lastBefore } from '@ringset/protocol'
import { isSummary, type Message, type Packet, type Page } from '@ringset/protocol/packets'
import {
  AddressBook,
  ClientCore,
  type ClientState,
  type ConnectedCluster,
  type Deliver,
  type DialEvents,
  defaultInboxOptions,
  defaultOutboxOptions,
  HighWaterMark,
  Inbox,
  Outbox
} from '@ringset/sdk/internal/client'
import { uncharged } from '../../foundation/budgets/call-work.ts'
import type { ServiceContext } from '../../foundation/context/context.ts'
import type { Forwarder } from '../../foundation/devices/forwarder.ts'
import { type ReadReceived, readMissed } from '../../foundation/devices/missed-messages.ts'
import {
  checkPoller,
  cursorBytes,
  type StoredSession,
  sessionSecondsMax
} from '../../foundation/devices/stored-session.ts'
import { WaitingMessages } from '../../foundation/devices/waiting-messages.ts'
import { confirm, type Presented, resume, revisionOf, skipSeen } from './confirmations.ts'
import { DeviceStates } from './device-states.ts'
import { eventAt, eventOf, type SyncEvent } from './events.ts'
import { linkGateway } from './gateway-link.ts'
import { cursorsBytesMax, decodePosition, encodePosition, statesBytesMax } from './position.ts'
import { needsSameDevice, type Subscription } from './subscription.ts'

/**
 * An upper bound on the size of one cursor in the JSON of a position. The worst case is a session
 * of two uids that consist of quotation marks, because JSON escapes each of them.
 */
const longestCursorBytes = 300

export interface DeviceParts {
  readonly context: ServiceContext
  readonly forwarder: Forwarder
  readonly random: Random
  readonly uid: string
  readonly deviceId: string
  readonly stored: StoredSession
  readonly presented: Presented
  /** See `skipSeen`. */
  readonly seenMs: number
  readonly subscription: Subscription
  readonly poller: string | undefined
  /** The token or key of the call that opened the device. */
  readonly secret: string
  /** Makes connect tokens if `secret` is a key. */
  readonly issue: (() => string) | undefined
  /**
   * Wakes the waiting call, because there may be events, or the state of the device has changed.
   */
  onChange(): void
  /** Asks for frequent ticks for a while, because the device has work. */
  onActivity(): void
}

/** An event, the events that complete it, and the size of their bodies. */
export interface Taken {
  readonly events: readonly SyncEvent[]
  readonly sizeBytes: number
}

/**
 * A stored session remembers this many pollers. Older pollers are forgotten, and treated as new if
 * they return.
 */
const pollersKept = 8

/** The error for a call whose device was taken over by another call. */
export const takenOver = (): RingsetError =>
  new RingsetError('SYNC_INTERRUPTED', 'another call is using the same device', {
    reason: 'replaced'
  })

/**
 * The next item to deliver in a conversation. A step without a message only advances the cursor.
 */
interface Step {
  readonly session: string
  readonly msgid: number
  readonly message?: Message
}

/**
 * The device of an HTTP client: the SDK's state machine, connected to a gateway, with the cursors
 * of a stored session.
 *
 * A message passes through three stages. It waits in the inbox. Then `take` returns it as an event,
 * and its cursor enters `#given` and the next `position`. When a later call presents that position,
 * the cursor is acknowledged, and moves into the stored session. The device returns each event
 * once, so a client that has lost a response needs a new device, which begins at the stored session
 * again (ADR 126).
 */
export class SyncDevice {
  /** Why the device has no connection; undefined while it has one. */
  error: RingsetError | undefined
  /**
   * Whether `save`, `take` and `position` may be used. True once the set has checked the presented
   * position, and a new session has a cursor in each conversation.
   */
  isStarted = false
  readonly #parts: DeviceParts
  readonly #issuer: number
  /**
   * False if the client continues a session, including one that was lost before it could expire.
   */
  readonly #startsAtNewest: boolean
  readonly #inbox: Inbox
  readonly #core: ClientCore
  /** The source of the `include` events. Undefined unless the client has asked for them. */
  readonly #states: DeviceStates | undefined
  #subscription: Subscription
  #isTakenOver = false
  readonly #waiting = new WaitingMessages()
  /** Conversations in which the inbox may have skipped messages. */
  readonly #moved = new Set<string>()
  /**
   * The steps that `#readSkipped` has found in a skipped range, and that `take` has not returned
   * yet.
   */
  #missed: Step[] = []
  /** The cursors of the events that the client has not acknowledged. */
  readonly #given = new Map<string, number>()
  #givenBytes = 0
  /** The cluster to which the device has connected; undefined before the first connection. */
  #clusterId: number | undefined
  #reset: 'none' | 'due' | 'given' = 'none'

  constructor(parts: DeviceParts) {
    const { context, random, deviceId, stored, presented, secret, issue, subscription } = parts
    const { nowMs, wallMs } = context.clock
    this.#parts = parts
    this.#subscription = subscription
    this.#issuer = random.id48()
    this.#startsAtNewest = !stored.isResumed && parts.seenMs < wallMs() - 1_000 * sessionSecondsMax
    const deliver: Deliver = (session, message) => {
      this.#waiting.set(session, message)
      return 'pending'
    }
    // Do not let the inbox report missed messages. `#readSkipped` looks for them, because the
    // archive may have them.
    const options = { ...defaultInboxOptions, reportsMissed: false }
    // A client that follows states brings its own position.
    const from = subscription.include.size > 0 ? undefined : stored.position
    this.#inbox = new Inbox(deliver, stored.cursors, options, from)
    if (typeof presented !== 'string') {
      this.#inbox.highWaterMark = new HighWaterMark(presented.basis?.mark)
    }
    this.#core = new ClientCore(
      {
        random,
        nowMs,
        wallMs,
        token: done => done(issue?.() ?? secret),
        dial: (_, events) => uncharged(() => this.#dial(events)),
        onState: (state, error) => this.#onState(state, error),
        onCluster: cluster => void this.#onCluster(cluster),
        onStarted: this.#startsAtNewest ? () => this.#onStarted() : undefined,
        onNotice: received => this.#states?.onNotice(received),
        onChangesUnknown: () => this.#states?.onChangesUnknown(),
        shown: subscription.shown && (() => [...this.#subscription.shown!])
      },
      {
        deviceId,
        class: subscription.deviceClass,
        connSeq: 0,
        freshTokens: issue !== undefined,
        canWait: false
      },
      new AddressBook([''], random),
      this.#inbox,
      new Outbox(nowMs(), 1, 1, 1, defaultOutboxOptions)
    )
    const { position } = this.#inbox
    position.startMs = stored.startMs
    if (subscription.include.size > 0) this.#states = new DeviceStates(parts, this.#core, position)
  }

  get secret(): string {
    return this.#parts.secret
  }

  get hasEnded(): boolean {
    const { state } = this.#core
    return state === 'kicked' || state === 'failed' || state === 'closed'
  }

  get isConnected(): boolean {
    return this.#core.state === 'connected'
  }

  /** Whether the absence of events means that nothing has happened. */
  get isCurrent(): boolean {
    return this.isStarted && this.#core.isCurrent
  }

  /** Whether the position has no room for another conversation's cursor. */
  get isFull(): boolean {
    const roomBytes = cursorsBytesMax - (this.#states ? statesBytesMax : 0)
    return this.#givenBytes > roomBytes - longestCursorBytes
  }

  /**
   * The position for the response. By presenting it, the client acknowledges all events that the
   * device has returned.
   */
  get position(): string {
    const { stored } = this.#parts
    const mark = this.#inbox.highWaterMark.value
    const basis = { clusterId: this.#clusterId!, revision: revisionOf(stored), mark }
    const given = { cursors: this.#given, states: this.#states?.position }
    return encodePosition(stored.secret, { issuer: this.#issuer, basis, ...given })
  }

  start(): void {
    const { stored, poller } = this.#parts
    const { pollers = [] } = stored.history
    if (poller !== undefined && poller !== pollers.at(-1)) {
      stored.setHistory({ pollers: [...pollers, poller].slice(-pollersKept) })
    }
    this.#core.start()
  }

  tick(): void {
    this.#waiting.resume(this.#parts.context.clock.nowMs())
    this.#core.tick()
    this.#states?.tick()
  }

  /** Throws DEVICE_REPLACED if this device has taken over from that poller. */
  checkPoller(poller: string | undefined): void {
    checkPoller(this.#parts.stored.history, poller)
  }

  /** Applies the watched and shown lists of a call for which `continues` returned true. */
  follow(subscription: Subscription): void {
    const isShownChanged = `${subscription.shown}` !== `${this.#subscription.shown}`
    this.#subscription = subscription
    this.#states?.watch(subscription)
    if (!isShownChanged) return
    this.#core.shownChanged()
    this.#parts.onActivity()
  }

  close(): void {
    this.#core.close()
  }

  /**
   * Whether this device can serve a call. It can if the call's position has all events that the
   * device has returned, which are then acknowledged. Otherwise the client needs a new device.
   */
  continues(
    { secret, poller, subscription }: Pick<DeviceParts, 'secret' | 'poller' | 'subscription'>,
    since: string | undefined
  ): boolean {
    const { stored } = this.#parts
    if (this.hasEnded || !this.isStarted || secret !== this.secret) return false
    if (poller !== this.#parts.poller || !needsSameDevice(subscription, this.#subscription))
      return false
    const answers = this.#states?.position.answers
    if (since === undefined) {
      return this.#given.size === 0 && this.#reset === 'none' && !answers
    }
    const position = decodePosition(stored.secret, since)
    if (position?.issuer !== this.#issuer || position.states?.answers !== answers) return false
    const hasAll = [...this.#given].every(([id, msgid]) => position.cursors.get(id) === msgid)
    if (!hasAll || !confirm(stored, position, this.#clusterId!)) return false
    this.#reset = 'none'
    this.#given.clear()
    this.#givenBytes = 0
    return true
  }

  /**
   * Stores the acknowledged cursors. A later position omits them, so they must be stored before it
   * is issued.
   */
  async save(): Promise<void> {
    const { stored } = this.#parts
    if (this.#given.size === 0 && this.isDrained) stored.position = this.#inbox.position.current
    stored.settleStart(this.#inbox.position.startMs)
    if (!stored.needsSave) return
    await stored.save([]).catch(error => {
      if (error.code !== 'DEVICE_REPLACED') throw error
      this.close()
      throw takenOver()
    })
  }

  /** The next event, unless there is none or `isFull`. Rejects with the set's errors. */
  async take(): Promise<Taken | undefined> {
    const { context, uid, stored } = this.#parts
    if (this.#reset === 'due') {
      this.#reset = 'given'
      return { events: [eventAt(context.clock.wallMs(), 'reset')], sizeBytes: 0 }
    }
    const { skipToMs = 0 } = stored.history
    while (!this.isFull) {
      const skipped = this.#missed.length === 0 ? this.#findSkipped() : undefined
      if (skipped !== undefined) this.#missed = await this.#readSkipped(skipped)
      const step = this.#missed.shift() ?? this.#takeWaiting()
      if (step === undefined) break
      const { session, msgid, message } = step
      const isWanted = message !== undefined && (message.atMs > skipToMs || isSummary(message))
      const event = isWanted ? eventOf(uid, session, message) : undefined
      if (this.#given.has(session)) this.#given.set(session, msgid)
      else if (event === undefined) stored.advance([step])
      else {
        this.#given.set(session, msgid)
        this.#givenBytes += cursorBytes(session)
      }
      if (message !== undefined) this.#states?.conversations?.noteMessage(session, message)
      if (event === undefined) continue
      const completed = this.#states?.conversations?.complete(event, message!)
      if (completed === undefined) return { events: [event], sizeBytes: message!.body.length }
      return await this.#orClose(completed)
    }
    return undefined
  }

  /**
   * Returns the `include` events that end a response. Rejects with the set's errors.
   * @param hasEvents whether the response has other events. If not, nothing is returned until
   * `isCurrent`.
   */
  async takeStates(hasEvents: boolean): Promise<SyncEvent[]> {
    if (this.#states === undefined || !(hasEvents || this.isCurrent)) return []
    return await this.#orClose(this.#states.take())
  }

  /**
   * Whether `take` and `takeStates` have returned everything that the set had stored as of the last
   * heartbeat.
   */
  get isDrained(): boolean {
    const waits = this.#waiting.size + this.#missed.length > 0 || this.#findSkipped() !== undefined
    return this.isCurrent && !waits && !this.#states?.conversations?.hasChanges
  }

  /**
   * Closes the device if the read fails, because a response must not contain a message without its
   * states. A new device redelivers both.
   */
  async #orClose<T>(reading: Promise<T>): Promise<T> {
    try {
      return await reading
    } catch (error) {
      this.close()
      throw error
    }
  }

  #takeWaiting(): Step | undefined {
    this.#waiting.resume(this.#parts.context.clock.nowMs())
    const [next] = this.#waiting
    if (next === undefined) return undefined
    const [session, message] = next
    this.#waiting.delete(session)
    this.#inbox.settled(session)
    this.#parts.onActivity()
    return { session, msgid: message.msgid, message }
  }

  #reached(session: string): number {
    return this.#given.get(session) ?? this.#parts.stored.cursorOf(session)
  }

  #findSkipped(): string | undefined {
    for (const { session } of this.#inbox.takeChanged()) this.#moved.add(session)
    for (const session of this.#moved) {
      if (this.#inbox.cursor(session) > this.#reached(session)) return session
      this.#moved.delete(session)
    }
    return undefined
  }

  /**
   * Reads the messages of a session that the inbox has skipped. They are archived, deleted, or from
   * a time in which the user was not a member.
   */
  async #readSkipped(session: string): Promise<Step[]> {
    const { context, uid, stored } = this.#parts
    const { skipToMs = 0, startMs = 0 } = stored.history
    const sinceMs = Math.max(skipToMs, startMs)
    const after = this.#reached(session)
    const last = this.#inbox.cursor(session)
    const nowMs = context.clock.wallMs()
    const range = { session, copy: true, received: true }
    const read: ReadReceived = (from, limit) =>
      context.asUser(uid).request(uid, 'HISTORY_READ', { ...range, from, limit })
    const { messages, to } = await readMissed(read, after, last + 1, sinceMs, nowMs).catch(
      error => {
        // Tolerate an unavailable archive, so that it does not block the other conversations.
        if (error.code !== 'ARCHIVE_UNAVAILABLE') throw error
        return { messages: [breakAt(last, after, nowMs)], to: last }
      }
    )
    const steps = messages.flatMap(found => {
      const overlaps = found.msgid > last && isBreak(found) && lastBefore(found) < last
      const message = overlaps ? breakAt(last, lastBefore(found), nowMs) : found
      return message.msgid > last ? [] : { session, msgid: message.msgid, message }
    })
    const msgid = Math.min(to, last)
    return steps.at(-1)?.msgid === msgid ? steps : [...steps, { session, msgid }]
  }

  #dial(events: DialEvents): void {
    const { context, forwarder, uid } = this.#parts
    const onPacket = (received: Packet): void =>
      this.#waiting.pace(received, context.clock.nowMs(), () => this.#onPacket(received, events))
    forwarder
      .open(uid, 'client', () => !this.hasEnded)
      .then(stream => linkGateway(stream, { ...events, onPacket }), events.onClose)
  }

  #onPacket(received: Packet, events: DialEvents): void {
    const { kind } = received
    if (kind === 'PUSH') {
      this.#skipToStart(received.payload.pages)
      received.payload.pages = this.#waiting.admit(received.payload.pages, this.#inbox)
    }
    if (kind === 'KICK') this.#isTakenOver = received.payload.reason === 'same-device'
    const wasCurrent = this.isCurrent
    events.onPacket(received)
    if (kind === 'NOTICE' || (kind === 'PONG' && wasCurrent && this.isCurrent)) return
    this.#parts.onActivity()
    this.#parts.onChange()
  }

  /** Gives a session that started from a time the cursors that its set has found for that time. */
  #skipToStart(pages: readonly Page[]): void {
    if (!this.#inbox.position.startMs) return
    for (const { session, wantedFrom = 0 } of pages) {
      if (this.#reached(session) === 0)
        this.#parts.stored.advance([{ session, msgid: wantedFrom - 1 }])
    }
  }

  #onCluster(cluster: ConnectedCluster): void {
    const { stored, presented } = this.#parts
    if (this.#clusterId !== undefined) {
      // If the history has changed since the first connection, close. The next call gets a reset.
      if (cluster.clusterId !== this.#clusterId || cluster.isRolledBack) this.close()
      return
    }
    this.#clusterId = cluster.clusterId
    skipSeen(stored, this.#parts.seenMs, cluster)
    if (!resume(stored, presented, cluster)) this.#reset = 'due'
    else if (typeof presented !== 'string') this.#states?.resume(presented.states)
    if (typeof presented !== 'string') {
      const cursors = [...presented.cursors].map(([session, msgid]) => ({ session, msgid }))
      // Restore only the cursors that `resume` has accepted.
      this.#inbox.restore(cursors.filter(({ session, msgid }) => stored.cursorOf(session) >= msgid))
    }
    this.isStarted = !this.#startsAtNewest
  }

  #onStarted(): void {
    const { startMs } = this.#inbox.position
    if (startMs) this.#parts.stored.setHistory({ startMs })
    this.#parts.stored.advance(this.#inbox.takeChanged())
    this.isStarted = true
  }

  #onState(state: ClientState, error: RingsetError | undefined): void {
    if (state === 'kicked') this.error = this.#errorAfterKick(error)
    else if (state === 'connected' || error !== undefined) this.error = error
    if (state === 'connected') this.#states?.connected()
    this.#parts.onActivity()
    this.#parts.onChange()
  }

  /**
   * The error to report after a kick. Devices kicked by their class's device limit must not retry,
   * or they would keep evicting each other.
   */
  #errorAfterKick(error: RingsetError | undefined): RingsetError {
    if (error?.code === 'DEVICE_REPLACED' && this.#subscription.deviceClass !== 'bot') return error
    return this.#isTakenOver ? takenOver() : new RingsetError('SYNC_INTERRUPTED')
  }
}
