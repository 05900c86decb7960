import { Prng, type Random, RingsetError } from '@ringset/base'
import { SharedPool } from '@ringset/limits'
import { tenantOf } from '@ringset/routing-table'
import { currentWork } from '../../foundation/budgets/call-work.ts'
import type { ServiceContext } from '../../foundation/context/context.ts'
import type { Forwarder } from '../../foundation/devices/forwarder.ts'
import {
  httpPrefix,
  SessionStore,
  sessionSecondsMax
} from '../../foundation/devices/stored-session.ts'
import type { EventStream } from './event-stream.ts'
import type { SyncEvent } from './events.ts'
import { checkPosition, claimedTimeMs, decodePosition } from './position.ts'
import type { Subscription } from './subscription.ts'
import { SyncDevice, takenOver } from './sync-device.ts'

/**
 * A device stays connected for this long after a call.
 * @limit Server API: time for which a device stays connected after a call (ms) → the device goes
 * offline
 */
const lingerMs = 15_000
/** A call fails if its device has no connection or no response from its set for this long. */
const connectMs = 10_000
/** No more events are added to a response once its bodies reach this size. */
const answerBytes = 256 * 1024
/** A stream sends an id at least this often, because proxies close idle streams after a minute. */
const keepAliveMs = 45_000
/**
 * A stream ends after this long, because only the client's next request acknowledges its events.
 * @limit Server API: stream duration (ms) → the stream ends
 */
const streamMs = 600_000
/**
 * A device gets frequent ticks for `activeMs` after a message. Otherwise it gets only the
 * infrequent tick shared by all devices.
 */
const tickMs = { active: 100, idle: 5_000 }
const activeMs = 1_000

/** A call's connection. */
export interface SyncConnection {
  /** Keeps the connection open for a call that waits for up to this time. */
  hold(forMs: number): void
  onClose(listener: () => void): void
  /**
   * If the call asks for Server-Sent Events, they are written here instead of into the response.
   */
  readonly stream?: EventStream
}

export interface SyncCall {
  readonly uid: string
  readonly device: string
  /** Identifies one run of the client's program. */
  readonly poller: string | undefined
  readonly subscription: Subscription
  readonly since: string | undefined
  readonly waitMs: number
  readonly limit: number
  /** The call's token or key. */
  readonly secret: string
  /**
   * The functions of the API key, if the call has one. `issue` makes a connect token, and `verify`
   * rejects when the key is no longer valid.
   */
  readonly key?: { issue(): string; verify(): Promise<unknown> }
  readonly connection: SyncConnection
}

export interface SyncAnswer {
  readonly events: SyncEvent[]
  readonly next: string
  readonly isCurrent?: boolean | undefined
}

export interface SyncOptions {
  readonly forwarder: Forwarder
  readonly bootId: number
  /** The maximum number of devices at this node. */
  devicesMax(): number
}

/** A call in progress, which sleeps until something changes. */
class Turn {
  #error: RingsetError | undefined
  #isWoken = false
  #resume: (() => void) | undefined

  readonly wake = (): void => {
    this.#isWoken = true
    this.#resume?.()
  }

  interrupt(error: RingsetError): void {
    this.#error ??= error
    this.wake()
  }

  check(): void {
    if (this.#error !== undefined) throw this.#error
  }

  /**
   * Waits until the call is woken, or the time has passed. It returns immediately if the call was
   * woken since its last sleep. Rejects with the same errors as `check`.
   */
  async sleep(forMs: number): Promise<void> {
    if (!this.#isWoken) {
      const timer = setTimeout(this.wake, Math.ceil(forMs))
      await new Promise<void>(resolve => {
        this.#resume = resolve
      })
      clearTimeout(timer)
    }
    this.#isWoken = false
    this.check()
  }
}

/**
 * An HTTP client, identified by user and device name. Its calls run one at a time, and a new call
 * interrupts a waiting call.
 */
interface Client {
  readonly key: string
  /** Stops counting the client against this node's device limit. */
  readonly release: () => void
  device: SyncDevice | undefined
  /** The client's newest call; undefined between calls. */
  turn: Turn | undefined
  finished: Promise<unknown>
  idleSinceMs: number
  activeUntilMs: number
}

/** Serves `Sync` and its stream for the API servers of a node: see docs/build/http-client.md. */
export class SyncDevices {
  readonly #context: ServiceContext
  readonly #options: SyncOptions
  readonly #store: SessionStore
  readonly #random: Random
  readonly #pool = new SharedPool(() => this.#options.devicesMax())
  readonly #clients = new Map<string, Client>()
  /** Each token's newest device. */
  readonly #bySecret = new Map<string, SyncDevice>()
  readonly #active = new Set<Client>()
  #idleTimer: NodeJS.Timeout | undefined
  #activeTimer: NodeJS.Timeout | undefined
  #isClosed = false

  constructor(context: ServiceContext, options: SyncOptions) {
    this.#context = context
    this.#options = options
    this.#store = new SessionStore(context.records, context.clock.wallMs)
    this.#random = new Prng(options.bootId, 'sync')
  }

  /**
   * Serves one `Sync` call. Rejects with BAD_REQUEST, OVERLOADED, SYNC_INTERRUPTED,
   * DEVICE_REPLACED, and the errors of a connection.
   */
  async serve(call: SyncCall): Promise<SyncAnswer> {
    if (call.since !== undefined) checkPosition(call.since)
    const client = this.#clientOf(call)
    client.device?.checkPoller(call.poller)
    const turn = new Turn()
    client.turn?.interrupt(takenOver())
    client.turn = turn
    call.connection.onClose(() => {
      if (client.turn === turn) turn.interrupt(new RingsetError('SYNC_INTERRUPTED'))
    })
    const answer = client.finished.then(() => this.#run(client, turn, call))
    client.finished = answer.then(noResult, noResult)
    try {
      return await answer
    } finally {
      if (client.turn === turn) {
        client.turn = undefined
        client.idleSinceMs = this.#context.clock.nowMs()
        if (!client.device?.isConnected) this.#remove(client)
      }
    }
  }

  /** Whether a gateway has accepted this token, and has not closed its connection since. */
  isConnectedWith(token: string): boolean {
    return this.#bySecret.get(token)?.isConnected === true
  }

  close(): void {
    this.#isClosed = true
    for (const client of this.#clients.values()) {
      client.turn?.interrupt(new RingsetError('UNREACHABLE'))
      this.#remove(client)
    }
  }

  #clientOf({ device, uid }: SyncCall): Client {
    const key = `${device} ${uid}`
    let client = this.#clients.get(key)
    if (client !== undefined) return client
    if (this.#isClosed) throw new RingsetError('UNREACHABLE')
    const tenant = tenantOf(uid, this.#context.table().table)
    const release = this.#pool.tryAcquire(tenant?.id)
    if (release === undefined) throw new RingsetError('OVERLOADED')
    const finished = Promise.resolve()
    client = {
      key,
      release,
      device: undefined,
      turn: undefined,
      finished,
      idleSinceMs: 0,
      activeUntilMs: 0
    }
    this.#clients.set(key, client)
    const idleMs = Math.min(tickMs.idle, this.#context.config.presence.heartbeatMinMs / 2)
    this.#idleTimer ??= setInterval(() => this.#tickAll(), idleMs).unref()
    return client
  }

  #closeDevice({ device }: Client): void {
    device?.close()
    if (device && this.#bySecret.get(device.secret) === device) this.#bySecret.delete(device.secret)
  }

  #remove(client: Client): void {
    this.#closeDevice(client)
    client.release()
    this.#clients.delete(client.key)
    this.#active.delete(client)
  }

  async #run(client: Client, turn: Turn, call: SyncCall): Promise<SyncAnswer> {
    const { clock } = this.#context
    const { stream, hold } = call.connection
    turn.check()
    const continues = client.device?.continues(call, call.since) === true
    if (!continues) await this.#open(client, turn, call)
    const device = client.device!
    device.follow(call.subscription)
    if (stream === undefined) {
      hold(call.waitMs)
      const events = await this.#collect(device, turn, call)
      const isCurrent = call.subscription.include.size > 0 ? device.isDrained : undefined
      return { events, next: device.position, isCurrent }
    }
    stream.onDrain(turn.wake)
    const endMs = clock.nowMs() + streamMs
    // Draining the zone ends the stream, so that a load balancer can choose another node.
    const wasDrained = this.#context.isDrained()
    const mayStay = (): boolean =>
      clock.nowMs() < endMs && (wasDrained || !this.#context.isDrained())
    // Send the first id without waiting, so that the client knows that its device exists.
    for (let waitMs = 0; mayStay() && !device.isFull; waitMs = keepAliveMs) {
      hold(waitMs)
      const [event] = await this.#collect(device, turn, { ...call, waitMs, limit: 1 })
      stream.write(device.position, event)
      // If the client never reads, the deadline of the connection ends this wait.
      while (stream.isFull) await turn.sleep(keepAliveMs)
    }
    return { events: [], next: device.position }
  }

  /** Replaces the device with a new device at the call's position. */
  async #open(client: Client, turn: Turn, call: SyncCall): Promise<void> {
    const { uid, secret, since, poller, subscription } = call
    const deviceId = httpPrefix + call.device
    this.#closeDevice(client)
    this.#context.metrics.count('sync_opened_total')
    const lifetime = { cleanStart: false, sessionSeconds: sessionSecondsMax, poller }
    const stored = (await this.#store.open(uid, deviceId, lifetime))!
    turn.check()
    client.device = new SyncDevice({
      context: this.#context,
      forwarder: this.#options.forwarder,
      random: this.#random,
      uid,
      deviceId,
      stored,
      poller,
      subscription,
      presented:
        since === undefined ? 'nothing' : (decodePosition(stored.secret, since) ?? 'unknown'),
      seenMs: since === undefined ? 0 : claimedTimeMs(since),
      secret,
      issue: call.key?.issue,
      onChange: () => client.turn?.wake(),
      onActivity: () => this.#activate(client)
    })
    this.#bySecret.set(secret, client.device)
    client.device.start()
  }

  /** Waits until there are events, or until the time has passed and there are definitely none. */
  async #collect(
    device: SyncDevice,
    turn: Turn,
    { waitMs, limit, key }: SyncCall
  ): Promise<SyncEvent[]> {
    const { clock, metrics } = this.#context
    const events: SyncEvent[] = []
    const endMs = clock.nowMs() + waitMs
    let failAtMs = Number.POSITIVE_INFINITY
    for (;;) {
      turn.check()
      if (device.hasEnded) throw device.error ?? new RingsetError('SYNC_INTERRUPTED')
      const { isStarted } = device
      if (isStarted) {
        await device.save()
        await fill(events, device, limit)
        events.push(...(await device.takeStates(events.length > 0)))
      }
      const nowMs = clock.nowMs()
      if (isStarted && (events.length > 0 || (device.isCurrent && nowMs >= endMs))) break
      failAtMs = device.isCurrent ? Number.POSITIVE_INFINITY : Math.min(failAtMs, nowMs + connectMs)
      if (nowMs >= failAtMs) throw device.error ?? new RingsetError('TIMEOUT')
      await turn.sleep((device.isCurrent ? endMs : failAtMs) - nowMs)
    }
    await key?.verify()
    metrics.count('sync_events_total', events.length)
    return events
  }

  #activate(client: Client): void {
    client.activeUntilMs = this.#context.clock.nowMs() + activeMs
    this.#active.add(client)
    this.#activeTimer ??= setInterval(() => this.#tickActive(), tickMs.active).unref()
  }

  #tickActive(): void {
    const nowMs = this.#context.clock.nowMs()
    for (const client of this.#active) {
      const isBusy = client.turn !== undefined && client.device?.isCurrent === false
      if (nowMs > client.activeUntilMs && !isBusy) this.#active.delete(client)
      client.device?.tick()
    }
    if (this.#active.size > 0) return
    clearInterval(this.#activeTimer)
    this.#activeTimer = undefined
  }

  #tickAll(): void {
    const { clock, metrics } = this.#context
    const unusedMs = clock.nowMs() - lingerMs
    for (const client of this.#clients.values()) {
      // An idle device without a connection is removed immediately. If it connected again, it could
      // replace the device that the client's next call has opened at another node.
      const isOver =
        client.turn === undefined && (client.idleSinceMs < unusedMs || !client.device?.isConnected)
      if (isOver) this.#remove(client)
      else client.device?.tick()
    }
    metrics.gauge('sync_devices', this.#clients.size)
    if (this.#clients.size > 0) return
    clearInterval(this.#idleTimer)
    this.#idleTimer = undefined
  }
}

const noResult = (): void => {}

async function fill(events: SyncEvent[], device: SyncDevice, limit: number): Promise<void> {
  for (let count = 0, bytes = 0; count < limit && bytes < answerBytes; count++) {
    await currentWork()?.pace()
    const taken = await device.take().catch(error => {
      // The events that were already taken must be returned, so the error is left for the next
      // call, which will hit it again.
      if (events.length === 0 || device.hasEnded) throw error
    })
    if (!taken) return
    events.push(...taken.events)
    bytes += taken.sizeBytes
  }
}
