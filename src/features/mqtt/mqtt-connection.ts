import { errorCodeOf, type Log, RingsetError } from '@ringset/base'
import type { FailureLog } from '@ringset/net'
import { type Packet, prices, workOfValue } from '@ringset/protocol/packets'
import { type CallWork, uncharged } from '@ringset/services/foundation'
import type { IConnectPacket, IDisconnectPacket, Packet as MqttPacket } from 'mqtt-packet'
import type { ClientWire } from './client-wire.ts'
import {
  type ConnectRequest,
  connectRequestOf,
  numberOf,
  sessionSecondsOf
} from './connect-request.ts'
import type { MqttCodec } from './mqtt-codec.ts'
import { MqttSession, type SessionEnv } from './mqtt-session.ts'
import { receiveMaximum } from './publishes.ts'
import { problemOf, reasonOf, reasons, returnCodeOf, violation } from './reasons.ts'

/** The PUBLISH overhead allowed on top of the largest body. */
const envelopeBytesMax = 4 * 1024
/** The time allowed between CONNECT and CONNACK. */
const startTimeoutMs = 30_000
/** The grace period for a departing client to acknowledge its messages. */
const leaveMs = 1_000
/** Ticks are frequent for `activeMs` after a message. An idle connection is visited rarely. */
const tickMs = { active: 100, idle: 5_000 }
const activeMs = 2_000
/** A silent client is disconnected after this many keep-alive intervals (section 3.1.2.10). */
const keepAliveFactor = 1.5

export interface MqttEnv extends SessionEnv {
  readonly log: Log
  readonly refusals: FailureLog
}

/** The socket of a client and the link to its gateway. */
export interface MqttLink {
  readonly codec: MqttCodec
  readonly pendingBytes: number
  /** False while the user's budget is used up. */
  readonly reading: boolean
  toClient(bytes: Buffer): void
  toGateway(packet: Packet): boolean
  charge(sizeBytes: number): void
  /** Hands the connection over to a gateway of the user's set. Rejects if that fails. */
  forward(uid: string): Promise<void>
  /** Closes the connection after flushing pending packets. */
  close(): void
  /** Signals that it may be possible to read or write packets again. */
  wake(): void
}

/**
 * The lifecycle of an MQTT connection.
 * - `starting`: between CONNECT and CONNACK. `forwarded`: another gateway has the session.
 * - `leaving`: the gateway is drained. New publishes are ignored; the client sends them again.
 * - `ending`: the client has left, and its last publishes are still pending.
 */
export class MqttConnection implements ClientWire {
  readonly #link: MqttLink
  readonly #env: MqttEnv
  /** Whether deliveries are waiting for the user's budget to refill. */
  #isPaced = false
  #lastWork: CallWork | undefined
  #phase: 'new' | 'starting' | 'forwarded' | 'open' | 'leaving' | 'ending' | 'closed' = 'new'
  #request: ConnectRequest | undefined
  #session: MqttSession | undefined
  #isAccepted = false
  /** Whether a SUBSCRIBE or UNSUBSCRIBE is in progress. Later packets wait until it completes. */
  #isBusy = false
  #wantsProblems = true
  #packetBytesMax = Number.POSITIVE_INFINITY
  /** The servers to which the gateway redirected the client. */
  #otherServers: readonly string[] = []
  #leaveAtMs = Number.POSITIVE_INFINITY
  #heardAtMs = 0
  #activeUntilMs = 0
  #idleTickMs = tickMs.idle
  #timer: NodeJS.Timeout | undefined

  constructor(link: MqttLink, env: MqttEnv) {
    this.#link = link
    this.#env = env
  }

  get hasReasons(): boolean {
    return this.#link.codec.version === 5
  }

  get backlogBytes(): number {
    return this.#link.pendingBytes
  }

  get takesPackets(): boolean {
    if (this.#phase !== 'open' && this.#phase !== 'leaving') return this.#phase === 'new'
    return !this.#isBusy && this.#session!.publishes.hasRoom
  }

  /** Runs a step. An error closes only this connection. */
  guarded(step: () => void): void {
    try {
      step()
    } catch (error) {
      this.#onError(error)
    }
  }

  onClientPacket(packet: MqttPacket, sizeBytes: number): void {
    this.#heardAtMs = this.#env.clock.nowMs()
    if (this.#phase === 'new') {
      if (packet.cmd === 'connect') this.#connect(packet)
      else throw violation('protocolError', 'the first packet must be CONNECT')
      return
    }
    const session = this.#session!
    if (packet.cmd !== 'pingreq') this.#onActivity()
    const unpaidBytes = sizeBytes - this.#serve(session, packet, sizeBytes)
    if (unpaidBytes > 0) this.#link.charge(unpaidBytes)
  }

  /** @returns how many of the packet's bytes are already covered by the charge for its message. */
  #serve(session: MqttSession, packet: MqttPacket, sizeBytes: number): number {
    if (packet.cmd === 'publish' && this.#phase === 'open') {
      this.#env.metrics.count('mqtt_publishes_total')
      return session.publishes.add(packet, sizeBytes)
    }
    const isAwaited = packet.cmd === 'puback' && session.deliveries.onPuback(packet.messageId!)
    if (isAwaited && packet.properties === undefined) return sizeBytes
    if (packet.cmd === 'pingreq') this.send({ cmd: 'pingresp' })
    else if (packet.cmd === 'subscribe') this.#work(packet, () => session.subscribe(packet))
    else if (packet.cmd === 'unsubscribe') this.#work(packet, () => session.unsubscribe(packet))
    else if (packet.cmd === 'disconnect') this.#disconnect(packet)
    else if (packet.cmd !== 'puback' && packet.cmd !== 'publish') {
      throw violation('protocolError', `${packet.cmd.toUpperCase()} is not expected`)
    }
    return 0
  }

  /** Charges a packet and all work for it to the user. The next packet waits for that work. */
  #work(packet: object, task: () => Promise<void>): void {
    const charged = this.#env.budgets.run(this.#request!.uid, async work => {
      this.#lastWork = work
      work.debit(workOfValue(packet, prices.requestValue))
      await work.pace()
      if (this.#phase !== 'closed') await task()
    })
    this.#waitFor(charged)
  }

  /** Called when the client has disconnected and all of its packets have been read. */
  onClientEnd(): void {
    if (this.#phase === 'new') this.#close()
    else {
      this.#phase = 'ending'
      void this.#session!.end()
    }
  }

  onGatewayPacket(received: Packet): void {
    if (this.#phase === 'closed') return
    if (received.kind === 'ERROR' && received.bootId === 0) {
      this.fail(new RingsetError(errorCodeOf(received.payload.code), received.payload.text))
    } else if (received.kind === 'KICK') this.fail(kickError(received))
    else if (received.kind === 'CONNECTED') this.#work(received, () => this.#start(received))
    else if (received.kind === 'REDIRECT') this.#redirect(received.payload.addresses)
    else if (received.kind === 'RECONNECT') {
      const { withinMs, addresses } = received.payload
      this.#otherServers = addresses
      // Leave in the first half of the period. The second half is for pending publishes.
      this.#leaveAtMs = this.#env.clock.nowMs() + (withinMs / 2) * this.#env.random.float()
      if (this.#phase === 'forwarded') this.#close()
      else this.#onActivity()
    } else {
      if (received.kind !== 'PONG') this.#onActivity()
      this.#session?.onGatewayPacket(received)
    }
  }

  onGatewayEnd(): void {
    if (this.#phase === 'closed') return
    this.fail(new RingsetError(this.#otherServers.length > 0 ? 'MOVED' : 'UNREACHABLE'))
  }

  /** Makes progress after a packet or a timer has changed the state. */
  flush(): void {
    const session = this.#session
    if (session === undefined || this.#phase === 'closed') return
    session.deliveries.flush()
    if (!session.publishes.isIdle) return
    if (this.#phase === 'ending') this.#close()
    else if (this.#phase === 'leaving') {
      const isLate = this.#env.clock.nowMs() >= this.#leaveAtMs + leaveMs
      if (session.deliveries.isIdle || isLate) this.fail(new RingsetError('MOVED'))
    }
  }

  send(packet: MqttPacket): boolean {
    const bytes = this.#link.codec.encode(packet)
    if (bytes.length > this.#packetBytesMax) return false
    if (this.#phase !== 'closed') this.#link.toClient(bytes)
    return true
  }

  answer(packet: MqttPacket, error: RingsetError | undefined): void {
    const mayExplain =
      this.#wantsProblems || packet.cmd === 'connack' || packet.cmd === 'disconnect'
    if (error !== undefined && mayExplain && this.hasReasons) {
      const properties = { ...problemOf(error), ...this.#serverReference(error) }
      if (this.send({ ...packet, properties } as MqttPacket)) return
    }
    this.send(packet)
  }

  toGateway(packet: Packet): boolean {
    return this.#phase !== 'closed' && uncharged(() => this.#link.toGateway(packet))
  }

  debit(workBytes: number): void {
    if (workBytes > 0) this.#env.budgets.delivery.of(this.#request!.uid).charge(workBytes)
  }

  mayWork(): boolean {
    const { budgets } = this.#env
    const { uid } = this.#request!
    if (this.#isPaced) return false
    if (budgets.delivery.of(uid).hasRoom) return true
    this.#isPaced = true
    void budgets
      .run(uid, work => work.pace(), budgets.delivery)
      .then(() => {
        this.#isPaced = false
        this.#link.wake()
      })
    return false
  }

  fail(error: RingsetError): void {
    if (this.#phase === 'closed') return
    if (this.#phase !== 'forwarded') this.#report(error)
    if (this.#isAccepted && this.hasReasons) {
      this.answer({ cmd: 'disconnect', reasonCode: reasons[reasonOf(error, 'disconnect')] }, error)
    } else if (this.#phase === 'starting' || error.facts.mqttReason === 'unsupportedVersion') {
      const reason = reasonOf(error, 'connack')
      const codes = { reasonCode: reasons[reason], returnCode: returnCodeOf(reason) }
      this.answer({ cmd: 'connack', sessionPresent: false, ...codes }, error)
    }
    this.#close()
  }

  /**
   * Logs the reason, because MQTT 3.1.1 cannot tell a client why it was refused or disconnected.
   */
  #report({ code, message }: RingsetError): void {
    this.#env.metrics.count('mqtt_disconnects_total')
    if (code === 'MOVED') return
    const stage = this.#isAccepted ? 'connected' : 'connecting'
    this.#env.refusals.warn(code, { code, reason: message, stage, uid: this.#request?.uid })
  }

  #connect(packet: IConnectPacket): void {
    const { maximumPacketSize, requestProblemInformation } = packet.properties ?? {}
    this.#phase = 'starting'
    this.#link.codec.version = packet.protocolVersion === 5 ? 5 : 4
    this.#packetBytesMax = numberOf(maximumPacketSize, 1, Number.POSITIVE_INFINITY)
    this.#wantsProblems = requestProblemInformation !== false
    this.#request = connectRequestOf(packet)
    this.#session = new MqttSession(this.#request, this, this.#env)
    this.#session.connect()
    this.#onActivity()
  }

  async #start(connected: Packet<'CONNECTED'>): Promise<void> {
    const { bodyLimitBytes, heartbeatMinMs } = connected.payload
    const { assignedClientId, sessionSeconds, keepAliveMs } = this.#request!
    const session = this.#session!
    this.#idleTickMs = Math.min(tickMs.idle, heartbeatMinMs / 2, keepAliveMs / 2 || tickMs.idle)
    const sessionPresent = await session.start(connected)
    if (this.#phase !== 'starting') return
    this.#link.codec.limitBytes = bodyLimitBytes + envelopeBytesMax
    const properties = {
      ...(assignedClientId !== undefined && { assignedClientIdentifier: assignedClientId }),
      sessionExpiryInterval: sessionSeconds,
      receiveMaximum,
      maximumPacketSize: this.#link.codec.limitBytes,
      maximumQoS: 1,
      retainAvailable: false,
      sharedSubscriptionAvailable: false
    }
    this.send({ cmd: 'connack', sessionPresent, reasonCode: 0, returnCode: 0, properties })
    this.#env.metrics.count('mqtt_connects_total')
    this.#phase = 'open'
    this.#isAccepted = true
    this.#heardAtMs = this.#env.clock.nowMs()
    session.deliveries.open()
  }

  /**
   * On an open connection, a redirect means that the user has moved; the gateway closes the
   * connection next.
   */
  #redirect(addresses: readonly string[]): void {
    this.#otherServers = addresses
    if (this.#phase !== 'starting') return
    const forwarded = this.#link.forward(this.#request!.uid).then(() => {
      if (this.#phase === 'starting') this.#phase = 'forwarded'
    })
    this.#session = undefined
    clearTimeout(this.#timer)
    this.#waitFor(forwarded)
  }

  #disconnect({ properties }: IDisconnectPacket): void {
    const { sessionSeconds } = this.#request!
    this.#session!.setSeconds(sessionSecondsOf(properties?.sessionExpiryInterval, sessionSeconds))
    this.onClientEnd()
  }

  #serverReference({ code }: RingsetError): { serverReference?: string } {
    const servers = new Set(this.#otherServers.map(address => address.replace(/^\w+:\/\//, '')))
    return code === 'MOVED' && servers.size > 0 ? { serverReference: [...servers].join(' ') } : {}
  }

  #waitFor(work: Promise<void>): void {
    this.#isBusy = true
    work
      .catch(error => this.#onError(error))
      .finally(() => {
        this.#isBusy = false
        this.#link.wake()
      })
  }

  #onError(error: unknown): void {
    const isCoded = error instanceof RingsetError && error.code !== 'INTERNAL'
    if (!isCoded) this.#env.log.error('mqtt_connection_failed', { error })
    this.fail(isCoded ? error : new RingsetError('INTERNAL'))
  }

  #close(): void {
    void this.#session?.end()
    // Abandon the work, because `start` may never settle once the session has ended.
    this.#lastWork?.abandon()
    this.#phase = 'closed'
    clearTimeout(this.#timer)
    this.#link.close()
  }

  #onActivity(): void {
    const nowMs = this.#env.clock.nowMs()
    if (nowMs >= this.#activeUntilMs) this.#tickAfter(tickMs.active)
    this.#activeUntilMs = nowMs + activeMs
  }

  #tickAfter(delayMs: number): void {
    clearTimeout(this.#timer)
    if (this.#session === undefined || this.#phase === 'closed') return
    this.#timer = setTimeout(() => this.guarded(() => this.#tick()), delayMs).unref()
  }

  #tick(): void {
    const nowMs = this.#env.clock.nowMs()
    const session = this.#session!
    const { keepAliveMs } = this.#request!
    // Do not count silence while reading is paused, because the client's packets may be waiting
    // unread.
    if (this.#isAccepted && !(this.takesPackets && this.#link.reading)) this.#heardAtMs = nowMs
    const limitMs = this.#isAccepted ? keepAliveMs * keepAliveFactor : startTimeoutMs
    if (limitMs > 0 && nowMs - this.#heardAtMs > limitMs) {
      throw new RingsetError(this.#isAccepted ? 'IDLE_TIMEOUT' : 'TIMEOUT')
    }
    if (nowMs >= this.#leaveAtMs && this.#phase === 'open') {
      this.#phase = 'leaving'
      session.deliveries.stop()
    }
    session.tick()
    const isQuiet = this.#phase === 'open' && session.publishes.isIdle
    if (!isQuiet || this.#leaveAtMs < Number.POSITIVE_INFINITY) {
      this.#activeUntilMs = nowMs + activeMs
    }
    this.#tickAfter(nowMs < this.#activeUntilMs ? tickMs.active : this.#idleTickMs)
    this.#link.wake()
  }
}

/** A connection with a higher connSeq may come from a gateway whose clock is ahead. */
function kickError({ payload: { reason, connSeq } }: Packet<'KICK'>): RingsetError {
  if (connSeq > 0)
    return new RingsetError(
      'OVERLOADED',
      'the connection was replaced by a newer one from the same client'
    )
  const isReplaced = reason === 'same-device' || reason === 'device-limit'
  return new RingsetError(isReplaced ? 'DEVICE_REPLACED' : 'KICKED')
}
