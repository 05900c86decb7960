import { type Clock, type Metrics, type Random, RingsetError } from '@ringset/base'
import { type Packet, packet } from '@ringset/protocol/packets'
import {
  AddressBook,
  ClientCore,
  type ConnectedCluster,
  type DialEvents,
  defaultOutboxOptions,
  freshStream,
  Outbox
} from '@ringset/sdk/internal/client'
import type { Budgets, SessionStore, StoredSession } from '@ringset/services/foundation'
import type { ISubscribePacket, IUnsubscribePacket } from 'mqtt-packet'
import type { ClientWire } from './client-wire.ts'
import { type ConnectRequest, numberOf } from './connect-request.ts'
import { Deliveries } from './deliveries.ts'
import { Publishes } from './publishes.ts'
import { reasonOf, reasons, violation } from './reasons.ts'
import { Subscriptions } from './subscriptions.ts'

/**
 * Acknowledged cursors are stored at this interval. After a crash messages acknowledged since the
 * last save are redelivered.
 */
const saveMs = 1_000
/**
 * The maximum number of topic filters in one packet.
 * @limit MQTT: filters in one packet → the connection is closed
 */
const filtersMax = 64
const lastAcksMax = 1_000
/** The value of Retain Handling for "send no retained messages". */
const withoutRetained = 2
/** The only SUBACK failure code in MQTT 3.1.1. */
const subscriptionFailed = 0x80

export interface SessionEnv {
  readonly clock: Clock
  readonly random: Random
  readonly metrics: Metrics
  readonly store: SessionStore
  readonly budgets: Budgets
}

/**
 * The session of an MQTT client: a device that uses the SDK's state machine over one connection to
 * its gateway. It never reconnects; the MQTT client does that.
 */
export class MqttSession {
  readonly publishes: Publishes
  readonly deliveries: Deliveries
  readonly #request: ConnectRequest
  readonly #wire: ClientWire
  readonly #env: SessionEnv
  readonly #core: ClientCore
  readonly #subscriptions: Subscriptions
  #gateway: DialEvents | undefined
  /** Defined while a new session finds each conversation's newest message. */
  #onStarted: (() => void) | undefined
  #stored: StoredSession | undefined
  /**
   * When the next save is due. Infinite while the session is incomplete, is being saved, or has
   * ended.
   */
  #saveAtMs = Number.POSITIVE_INFINITY
  #phase: 'starting' | 'started' | 'ended' = 'starting'

  constructor(request: ConnectRequest, wire: ClientWire, env: SessionEnv) {
    const { uid, deviceId, receiveMaximum } = request
    const { clock, random, metrics } = env
    this.#request = request
    this.#wire = wire
    this.#env = env
    const subscriptions = new Subscriptions(
      { random, nowMs: clock.nowMs, core: () => this.#core },
      {
        onMessages: (room, messages, kept) => this.deliveries.writeRoom(room, messages, kept),
        onRemoved: error => wire.fail(error)
      }
    )
    this.#subscriptions = subscriptions
    const parts = { uid, deviceId, receiveMaximum, wire, subscriptions, clock, metrics }
    this.deliveries = new Deliveries(parts)
    // All messages have keys, so the outbox needs no range of ids.
    const outbox = new Outbox(clock.nowMs(), freshStream(), 1, 1, defaultOutboxOptions)
    this.#core = new ClientCore(
      {
        random,
        nowMs: clock.nowMs,
        wallMs: clock.wallMs,
        token: done => done(request.token),
        dial: (_, events) => {
          this.#gateway = events
          events.onOpen({ send: sent => wire.toGateway(sent), close: () => {} })
        },
        onState: (state, error) => {
          if (state !== 'connecting' && state !== 'connected' && error) wire.fail(error)
        },
        onNotice: notice => {
          if (notice.kind === 'ROOM_PUSH' || notice.kind === 'ROOM_LEFT') {
            subscriptions.onRoomPacket(notice)
          }
        },
        onCluster: () => ({ onStarted: this.#onStarted })
      },
      { deviceId, class: 'bot', connSeq: 0, freshTokens: false },
      new AddressBook([''], random),
      this.deliveries.inbox,
      outbox
    )
    this.publishes = new Publishes({ uid, wire, core: this.#core, outbox, clock })
  }

  /** Sends CONNECT to the gateway. */
  connect(): void {
    this.#core.start()
  }

  /**
   * Called once the gateway has accepted the user. Resolves when no later message can be missed,
   * with whether a stored session was resumed. It may not settle after `end`.
   */
  async start(connected: Packet<'CONNECTED'>): Promise<boolean> {
    const stored = await this.#open(connected.payload)
    if (this.#phase === 'ended') return false
    this.#stored = stored
    const { position } = this.deliveries.inbox
    position.startMs = stored ? stored.startMs : 0
    if (stored?.isResumed) {
      this.deliveries.restore(stored.cursors, stored.position)
      this.#subscriptions.restore(stored.subscriptions)
      this.#gateway!.onPacket(connected)
    } else {
      await new Promise<void>(resolve => {
        this.#onStarted = resolve
        this.#gateway!.onPacket(connected)
      })
      if (position.startMs) stored?.setHistory({ startMs: position.startMs })
      await this.#save()
    }
    if (this.#phase === 'starting') this.#phase = 'started'
    this.#saveAtMs = 0
    return stored?.isResumed === true
  }

  /**
   * Opens the stored session. A session from a backup would redeliver everything that its client
   * has acknowledged since. It is replaced by a new session, which MQTT reports as Session Present
   * 0.
   */
  async #open(cluster: ConnectedCluster): Promise<StoredSession | undefined> {
    const { uid, deviceId, assignedClientId, cleanStart, sessionSeconds } = this.#request
    if (assignedClientId !== undefined && sessionSeconds === 0) return undefined
    const { budgets, store } = this.#env
    const open = (cleanStart: boolean) =>
      budgets.run(uid, () => store.open(uid, deviceId, { cleanStart, sessionSeconds }))
    const found = await open(cleanStart)
    const stored = found?.isRestored(cluster) ? await open(true) : found
    stored?.setHistory({ clusterId: cluster.clusterId })
    return stored
  }

  /** Pushes before the start are ignored: the first PING finds their messages. */
  onGatewayPacket(received: Packet): void {
    if (this.#core.state !== 'connected') return
    this.deliveries.admit(received, () => {
      this.#gateway!.onPacket(received)
      if (this.#core.isCurrent) this.deliveries.caughtUp()
    })
  }

  /** SUBACK is sent only after rooms are joined and a persistent session is saved. */
  async subscribe({ messageId = 0, subscriptions, properties }: ISubscribePacket): Promise<void> {
    this.#admitFilters(messageId, subscriptions.length)
    const id = numberOf(properties?.subscriptionIdentifier, 1, undefined)
    const granted: number[] = []
    let refusal: RingsetError | undefined
    for (const { topic: filter, qos, nl, rh } of subscriptions) {
      const wanted = { filter, qos: qos === 0 ? 0 : 1, noLocal: nl || undefined, id } as const
      try {
        granted.push(await this.#subscriptions.add(wanted, rh !== withoutRetained))
      } catch (error) {
        if (!(error instanceof RingsetError)) throw error
        refusal ??= error
        const reasonCode = reasons[reasonOf(error, 'suback')]
        granted.push(this.#wire.hasReasons ? reasonCode : subscriptionFailed)
      }
    }
    await this.#saveSubscriptions()
    this.#wire.answer({ cmd: 'suback', messageId, granted }, refusal)
  }

  async unsubscribe({ messageId = 0, unsubscriptions }: IUnsubscribePacket): Promise<void> {
    this.#admitFilters(messageId, unsubscriptions.length)
    const granted = unsubscriptions.map(filter =>
      this.#subscriptions.remove(filter) ? reasons.success : reasons.noSubscription
    )
    await this.#saveSubscriptions()
    this.#wire.send({ cmd: 'unsuback', messageId, granted })
  }

  /** An MQTT 5 DISCONNECT may change the lifetime of a persistent session. */
  setSeconds(seconds: number): void {
    if (this.#stored !== undefined) this.#stored.seconds = seconds
  }

  tick(): void {
    this.#core.tick()
    this.#subscriptions.tick()
    this.deliveries.tick()
    const stored = this.#stored
    if (this.#phase !== 'started' || this.#env.clock.nowMs() < this.#saveAtMs) return
    const cursors = this.deliveries.takeAcknowledged()
    stored?.advance(cursors)
    stored?.settleStart(this.deliveries.inbox.position.startMs)
    if (!stored?.needsSave) return
    this.#saveAtMs = Number.POSITIVE_INFINITY
    this.#env.budgets
      .run(this.#request.uid, () => this.#save())
      .catch(error => this.#onSaveFailed(error))
      .finally(() => {
        this.#saveAtMs = this.#env.clock.nowMs() + saveMs
      })
  }

  /** Stops delivery to the client. The client's pending publishes continue. Idempotent. */
  async end(): Promise<void> {
    const wasStarted = this.#phase === 'started'
    this.#phase = 'ended'
    this.deliveries.stop()
    if (!wasStarted) return
    const cursors = this.deliveries.inbox.takeAcks(lastAcksMax)
    if (cursors.length > 0) this.#core.post(packet('PUSH_ACK', { cursors }))
    await this.#save(true).catch(error => this.#onSaveFailed(error))
  }

  #admitFilters(packetId: number, count: number): void {
    if (!(packetId > 0 && count > 0 && count <= filtersMax)) {
      const text = `a packet needs an identifier and 1 to ${filtersMax} filters`
      throw violation('protocolError', text)
    }
  }

  async #saveSubscriptions(): Promise<void> {
    if (this.#stored === undefined || this.#phase === 'ended') return
    await this.#save()
  }

  async #save(isLast = false): Promise<void> {
    this.#stored?.advance(this.deliveries.takeAcknowledged())
    if (this.#stored && this.#core.isCurrent && this.deliveries.isDrained) {
      this.#stored.position = this.deliveries.inbox.position.current
    }
    await this.#stored?.save(this.#subscriptions.all, isLast)
  }

  /** A failed save leaves stale cursors, which only causes duplicates. */
  #onSaveFailed(error: unknown): void {
    if (error instanceof RingsetError && error.code === 'DEVICE_REPLACED') this.#wire.fail(error)
    else this.#env.metrics.count('mqtt_save_failures_total')
  }
}
