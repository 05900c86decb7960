import { Prng } from '@ringset/base'
import { isBreak } from '@ringset/protocol'
import type { Message } from '@ringset/protocol/packets'
import {
  AddressBook,
  ClientCore,
  type CoreEnv,
  defaultInboxOptions,
  defaultOutboxOptions,
  Inbox,
  Outbox
} from '@ringset/sdk/internal/client'
import type { ClientEnd, SimGates } from '../cluster/sim-gates.ts'
import { issueToken } from '../cluster/sim-tokens.ts'
import type { SimContext } from '../context.ts'
import { SimFailure } from '../invariants/invariants.ts'

/** The routers' `clockMarginMs`. It is short, so that a run has starts of both kinds. */
export const simClockMarginMs = 1_000
/** The margin, and the error of two clocks. */
const earlyMsMax = simClockMarginMs + 500
const tickMs = 100
const deviceId = 'new'

interface NewDeviceContext extends SimContext {
  readonly gates: SimGates
  readonly sentMs: readonly number[]
  /** Session and msgid → the number of the acknowledged message. */
  readonly acks: ReadonlyMap<string, number>
}

/**
 * A further device of a user, which is installed anew every few seconds and starts at the newest
 * messages. It must get each message that is sent after its start, and no old ones.
 */
export class NewDevice implements ClientEnd {
  readonly name: string
  readonly uid: string
  muted = false
  readsEveryMs = 0
  /** Whether the device is still installed anew. */
  working = true
  readonly #world: NewDeviceContext
  readonly #addresses: readonly string[]
  readonly #sessions: readonly string[]
  readonly #random: Prng
  #inbox = new Inbox(() => 'done')
  #core: ClientCore | undefined
  #life = 0
  #installedMs = 0
  /** The number of the first message that was sent after the start. Infinite until then. */
  #firstWanted = Number.POSITIVE_INFINITY
  /** Session and msgid of the messages since the installation. */
  readonly #received = new Set<string>()

  constructor(
    world: NewDeviceContext,
    uid: string,
    addresses: readonly string[],
    sessions: readonly string[]
  ) {
    this.#world = world
    this.uid = uid
    this.name = `${uid}/new`
    this.#addresses = addresses
    this.#sessions = sessions
    this.#random = new Prng(world.seed, this.name)
    this.#installLater()
  }

  /** Describes a message that the device is still waiting for. */
  get problem(): string | undefined {
    if (this.#core === undefined) return undefined
    if (this.#firstWanted === Number.POSITIVE_INFINITY) return `${this.name} has not started`
    const missing = this.#check()
    return missing && `${this.name} lacks ${missing}`
  }

  /** Throws if a wanted message was skipped. Otherwise returns one that has yet to arrive. */
  #check(): string | undefined {
    let missing: string | undefined
    for (const [key, number] of this.#world.acks) {
      if (number < this.#firstWanted || this.#received.has(key)) continue
      const [session = '', msgid] = key.split(' ')
      if (!this.#sessions.includes(session)) continue
      if (this.#inbox.cursor(session) < Number(msgid)) missing = key
      else throw new SimFailure('skipped', `${this.name} skipped ${key}, sent after its start`)
    }
    return missing
  }

  #installLater(): void {
    this.#world.kernel.schedule(300 + this.#random.below(3_000), () => {
      if (!this.working) return
      this.#install()
      this.#installLater()
    })
  }

  uninstall(): void {
    this.#check()
    this.#life++
    this.#core = undefined
    this.#world.history.presence.disconnected(this.uid, deviceId)
    this.#world.gates.reset(this)
  }

  #install(): void {
    const { kernel } = this.#world
    this.uninstall()
    const life = this.#life
    this.#installedMs = kernel.nowMs()
    this.#firstWanted = Number.POSITIVE_INFINITY
    this.#received.clear()
    const deliver = (session: string, message: Message) => this.#deliver(session, message)
    this.#inbox = new Inbox(deliver, [], defaultInboxOptions)
    this.#inbox.position.startMs = 0
    const random = new Prng(this.#random.id48())
    const options = { deviceId, class: 'bot', connSeq: life * 1e6, freshTokens: true } as const
    const outbox = new Outbox(kernel.nowMs(), 1, 1, 1, defaultOutboxOptions)
    const book = new AddressBook(this.#addresses, random)
    this.#core = new ClientCore(this.#env(life, random), options, book, this.#inbox, outbox)
    this.#core.start()
    this.#tick(life)
  }

  #env(life: number, random: Prng): CoreEnv {
    const { kernel, gates, history } = this.#world
    const isCurrent = (): boolean => this.#life === life
    return {
      nowMs: () => kernel.nowMs(),
      wallMs: () => 1_700_000_000_000 + kernel.nowMs(),
      random,
      dial: (address, events) =>
        gates.dial(address, this, {
          onOpen: link => (isCurrent() ? events.onOpen(link) : link.close()),
          onPacket: received => isCurrent() && events.onPacket(received),
          onClose: error => isCurrent() && events.onClose(error)
        }),
      token: done => done(issueToken(this.#world, this.uid)),
      onState: state => {
        const connSeq = this.#core?.connSeq
        if (state !== 'connected') history.presence.disconnected(this.uid, deviceId)
        else history.presence.connected(this.uid, deviceId, route => route.connSeq === connSeq)
        if (state !== 'kicked' && state !== 'failed') return
        kernel.schedule(500, () => isCurrent() && this.#install())
      },
      onStarted: () => {
        this.#firstWanted = this.#world.sentMs.length
        if (this.#inbox.position.startMs) this.#world.counted('device_started_from_time')
      }
    }
  }

  #deliver(session: string, message: Message): 'done' {
    this.#received.add(`${session} ${message.msgid}`)
    const earlyMs = 1_700_000_000_000 + this.#installedMs - message.atMs
    // Without a start time, a session that reaches the user's set late is delivered in full.
    if (isBreak(message) || !this.#inbox.position.startMs || earlyMs <= earlyMsMax) return 'done'
    const text = `received message ${message.msgid} of ${session}, stored ${earlyMs} ms before its start`
    throw new SimFailure('times', `${this.name} ${text}`)
  }

  #tick(life: number): void {
    this.#world.kernel.schedule(tickMs, () => {
      if (this.#life !== life) return
      this.#core!.tick()
      this.#tick(life)
    })
  }
}
