import { RingsetError } from '@ringset/core/base/errors.ts'
import type { Random } from '@ringset/core/base/ports.ts'
import { Prng } from '@ringset/core/base/prng.ts'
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
import { checkPosition, decodePosition } from './position.ts'
import { SyncDevice } from './sync-device.ts'

/** A device stays connected for this time after a call. */
const lingerMs = 15_000
/** A call fails if its device has no connection or no answer of its set for this time. */
const connectMs = 10_000
/** An answer takes no further event when its bodies have this size. */
const answerBytes = 256 * 1024
/** A stream has an id at least this often. Proxies close a silent one after a minute. */
const keepAliveMs = 45_000
/** A stream ends after this time, because only the next one confirms its events. */
const streamMs = 600_000
/** Ticks are frequent for `activeMs` after a message. All devices are visited rarely. */
const tickMs = { active: 100, idle: 5_000 }
const activeMs = 1_000

/** The connection of a call. */
export interface SyncConnection {
  /** The call waits for up to this time. */
  hold(forMs: number): void
  onClose(listener: () => void): void
  /** Takes the events instead of the answer. */
  readonly stream?: EventStream
}

export interface SyncCall {
  readonly uid: string
  readonly device: string
  readonly since: string | undefined
  readonly waitMs: number
  readonly limit: number
  /** The token or the key of the call. */
  readonly secret: string
  /** For a key: `issue` makes a connect token, and `verify` rejects when the key has ended. */
  readonly key?: { issue(): string; verify(): Promise<unknown> }
  readonly connection: SyncConnection
}

export interface SyncAnswer {
  readonly events: SyncEvent[]
  readonly next: string
}

export interface SyncOptions {
  readonly forwarder: Forwarder
  readonly bootId: number
  /** Limit of the devices at this node. */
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

  /** Returns at once if it was woken since the last call. Rejects like `check`. */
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

/** A device name of a user. Its calls run one after the other. */
interface Slot {
  readonly key: string
  device: SyncDevice | undefined
  /** The newest call; undefined between calls. */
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
  readonly #slots = new Map<string, Slot>()
  /** The newest device of each token. */
  readonly #bySecret = new Map<string, SyncDevice>()
  readonly #active = new Set<Slot>()
  #idleTimer: NodeJS.Timeout | undefined
  #activeTimer: NodeJS.Timeout | undefined
  #isClosed = false

  constructor(context: ServiceContext, options: SyncOptions) {
    this.#context = context
    this.#options = options
    this.#store = new SessionStore(context.records, context.clock.wallMs)
    this.#random = new Prng(options.bootId, 'sync')
  }

  /** Rejects with BAD_REQUEST, OVERLOADED, SYNC_INTERRUPTED, and the errors of a connection. */
  async serve(call: SyncCall): Promise<SyncAnswer> {
    if (call.since !== undefined) checkPosition(call.since)
    const slot = this.#slotOf(`${call.device} ${call.uid}`)
    const turn = new Turn()
    slot.turn?.interrupt(new RingsetError('SYNC_INTERRUPTED'))
    slot.turn = turn
    call.connection.onClose(() => {
      if (slot.turn === turn) turn.interrupt(new RingsetError('SYNC_INTERRUPTED'))
    })
    const answer = slot.finished.then(() => this.#run(slot, turn, call))
    slot.finished = answer.then(noResult, noResult)
    try {
      return await answer
    } catch (error) {
      const isReplaced = error instanceof RingsetError && error.code === 'DEVICE_REPLACED'
      if (!isReplaced) throw error
      slot.device?.close()
      throw new RingsetError('SYNC_INTERRUPTED')
    } finally {
      if (slot.turn === turn) {
        slot.turn = undefined
        slot.idleSinceMs = this.#context.clock.nowMs()
        if (!slot.device?.isConnected) this.#remove(slot)
      }
    }
  }

  /** Whether a gateway has accepted this token, and has not ended its connection since. */
  isConnectedWith(token: string): boolean {
    return this.#bySecret.get(token)?.isConnected === true
  }

  close(): void {
    this.#isClosed = true
    for (const slot of this.#slots.values()) {
      slot.turn?.interrupt(new RingsetError('UNREACHABLE'))
      this.#remove(slot)
    }
  }

  #slotOf(key: string): Slot {
    let slot = this.#slots.get(key)
    if (slot !== undefined) return slot
    if (this.#isClosed) throw new RingsetError('UNREACHABLE')
    if (this.#slots.size >= this.#options.devicesMax()) throw new RingsetError('OVERLOADED')
    const finished = Promise.resolve()
    slot = { key, device: undefined, turn: undefined, finished, idleSinceMs: 0, activeUntilMs: 0 }
    this.#slots.set(key, slot)
    const idleMs = Math.min(tickMs.idle, this.#context.config.presence.heartbeatMinMs / 2)
    this.#idleTimer ??= setInterval(() => this.#tickAll(), idleMs).unref()
    return slot
  }

  #closeDevice({ device }: Slot): void {
    device?.close()
    if (device && this.#bySecret.get(device.secret) === device) this.#bySecret.delete(device.secret)
  }

  #remove(slot: Slot): void {
    this.#closeDevice(slot)
    this.#slots.delete(slot.key)
    this.#active.delete(slot)
  }

  async #run(slot: Slot, turn: Turn, call: SyncCall): Promise<SyncAnswer> {
    const { clock } = this.#context
    const { stream, hold } = call.connection
    turn.check()
    const continues = slot.device?.continues(call.secret, call.since) === true
    if (!continues) await this.#open(slot, turn, call)
    const device = slot.device!
    if (stream === undefined) {
      hold(call.waitMs)
      const events = await this.#collect(device, turn, call)
      return { events, next: device.position }
    }
    stream.onDrain(turn.wake)
    const endMs = clock.nowMs() + streamMs
    // The first id shows the client that its device exists.
    for (let waitMs = 0; clock.nowMs() < endMs && !device.isFull; waitMs = keepAliveMs) {
      hold(waitMs)
      const [event] = await this.#collect(device, turn, { ...call, waitMs, limit: 1 })
      stream.write(device.position, event)
      // The deadline of the connection ends this.
      while (stream.isFull) await turn.sleep(keepAliveMs)
    }
    return { events: [], next: device.position }
  }

  /** Replaces the device by one at the position of the call. */
  async #open(slot: Slot, turn: Turn, call: SyncCall): Promise<void> {
    const { uid, secret, since } = call
    const deviceId = httpPrefix + call.device
    this.#closeDevice(slot)
    this.#context.metrics.count('sync_opened_total')
    const lifetime = { cleanStart: false, sessionSeconds: sessionSecondsMax }
    const stored = (await this.#store.open(uid, deviceId, lifetime))!
    turn.check()
    slot.device = new SyncDevice({
      context: this.#context,
      forwarder: this.#options.forwarder,
      random: this.#random,
      uid,
      deviceId,
      stored,
      presented:
        since === undefined ? 'nothing' : (decodePosition(stored.secret, since) ?? 'unknown'),
      secret,
      issue: call.key?.issue,
      onChange: () => slot.turn?.wake(),
      onActivity: () => this.#activate(slot)
    })
    this.#bySecret.set(secret, slot.device)
    slot.device.start()
  }

  /** Waits until there are events, or until the time has passed and there are certainly none. */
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

  #activate(slot: Slot): void {
    slot.activeUntilMs = this.#context.clock.nowMs() + activeMs
    this.#active.add(slot)
    this.#activeTimer ??= setInterval(() => this.#tickActive(), tickMs.active).unref()
  }

  #tickActive(): void {
    const nowMs = this.#context.clock.nowMs()
    for (const slot of this.#active) {
      const isBusy = slot.turn !== undefined && slot.device?.isCurrent === false
      if (nowMs > slot.activeUntilMs && !isBusy) this.#active.delete(slot)
      slot.device?.tick()
    }
    if (this.#active.size > 0) return
    clearInterval(this.#activeTimer)
    this.#activeTimer = undefined
  }

  #tickAll(): void {
    const { clock, metrics } = this.#context
    const unusedMs = clock.nowMs() - lingerMs
    for (const slot of this.#slots.values()) {
      // A device that connects again would replace that of the client's next call elsewhere.
      const isOver =
        slot.turn === undefined && (slot.idleSinceMs < unusedMs || !slot.device?.isConnected)
      if (isOver) this.#remove(slot)
      else slot.device?.tick()
    }
    metrics.gauge('sync_devices', this.#slots.size)
    if (this.#slots.size > 0) return
    clearInterval(this.#idleTimer)
    this.#idleTimer = undefined
  }
}

const noResult = (): void => {}

async function fill(events: SyncEvent[], device: SyncDevice, limit: number): Promise<void> {
  for (let bytes = 0; events.length < limit && bytes < answerBytes; ) {
    await currentWork()?.pace()
    const taken = await device.take().catch(error => {
      // The next call meets the error again.
      if (events.length === 0) throw error
    })
    if (!taken) return
    events.push(taken.event)
    bytes += taken.sizeBytes
  }
}
