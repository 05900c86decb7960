import { Prng, RingsetError } from '@ringset/base'
import { p2pSession } from '@ringset/protocol'
import type { Packet, Visibility } from '@ringset/protocol/packets'
import { type ClientCore, type ClientEvents, Emitter, Presence } from '@ringset/sdk/internal/client'
import type { SimContext } from '../context.ts'
import { SimFailure } from '../invariants/invariants.ts'

export interface PresenceContext extends SimContext {
  readonly contactWatch: ContactWatch
  readonly devices: readonly { readonly uid: string }[]
}

const requestMs = 5_000
/** The probability per tick that a user toggles their visibility. */
const changeShare = 0.005

/** Tracks who has written to whom, and who hides their presence. */
export class ContactWatch {
  /** The `FROM SESSION` pairs with a message that may have been stored, or definitely was. */
  readonly #tried = new Set<string>()
  readonly #stored = new Set<string>()
  /** Users who are hidden. */
  readonly hidden = new Set<string>()

  sends(from: string, session: string): void {
    this.#tried.add(`${from} ${session}`)
  }

  stored(from: string, session: string): void {
    this.#stored.add(`${from} ${session}`)
  }

  /** Whether `from` has written to `to`; undefined if unknown. */
  hasWritten(from: string, to: string): boolean | undefined {
    const key = `${from} ${p2pSession(from, to)}`
    return this.#stored.has(key) || (this.#tried.has(key) ? undefined : false)
  }
}

/** The part of a device that watches every user's presence, and sometimes hides its own. */
export class PresenceFollower {
  readonly #world: PresenceContext
  readonly #name: string
  readonly #uid: string
  readonly #random: Prng
  /** Whether this device changes the visibility. Only one per user does, so the order is known. */
  readonly #changes: boolean
  #presence: Presence
  readonly #online = new Set<string>()
  #visibility: Visibility = { visible: true, changes: 0 }
  /** The visibility that the last request should have set. */
  #wanted = true
  #asking = false
  /** Whether the last request went unanswered, and so may have taken effect. */
  #inDoubt = false

  constructor(world: PresenceContext, name: string, uid: string, first: boolean) {
    this.#world = world
    this.#name = name
    this.#uid = uid
    this.#changes = first
    this.#random = new Prng(world.seed, `presence ${name}`)
    this.#presence = this.#create()
  }

  /** Called when the application starts. */
  start(): void {
    this.#inDoubt ||= this.#asking
    this.#asking = false
    this.#online.clear()
    this.#presence = this.#create()
    this.#presence.watch([...new Set(this.#world.devices.map(({ uid }) => uid)), 'unknown'])
  }

  connected(): void {
    this.#presence.connected()
  }

  received(received: Packet): void {
    if (received.kind === 'PRESENCE') this.#presence.received(received.payload.online)
  }

  tick(core: ClientCore, changes: boolean): void {
    this.#presence.tick(this.#world.kernel.nowMs(), core)
    if (!this.#changes || this.#asking) return
    if (changes && this.#random.float() < changeShare) this.#wanted = !this.#wanted
    if (this.#isPending()) this.#show(core)
  }

  /** Describes a user whose presence the device has wrong, although all users are online. */
  problem(): string | undefined {
    const { contactWatch, devices } = this.#world
    if (this.#isPending()) {
      return `${this.#name} is waiting for its visibility to change`
    }
    for (const { uid } of devices) {
      const hasWritten = contactWatch.hasWritten(uid, this.#uid)
      const isShown = this.#online.has(uid)
      if (hasWritten === undefined && !contactWatch.hidden.has(uid)) continue
      const wanted = hasWritten === true && !contactWatch.hidden.has(uid)
      if (isShown === wanted || uid === this.#uid) continue
      return `${this.#name} sees ${uid} ${isShown ? 'online' : 'offline'}, which is wrong`
    }
    return undefined
  }

  #isPending(): boolean {
    return this.#inDoubt || this.#wanted !== this.#visibility.visible
  }

  #show(core: ClientCore): void {
    const request = { uid: this.#uid, visible: this.#wanted, changes: this.#visibility.changes }
    this.#asking = true
    core.request('VISIBILITY', request, requestMs, result => {
      this.#asking = false
      this.#inDoubt = result instanceof RingsetError
      if (result instanceof RingsetError) return
      this.#visibility = result
      const { hidden } = this.#world.contactWatch
      if (result.visible) hidden.delete(this.#uid)
      else hidden.add(this.#uid)
      this.#world.marks.hit('user hidden')
    })
  }

  #create(): Presence {
    const events = new Emitter<ClientEvents>((_, error) => {
      throw error
    })
    events.on('presence', ({ uid, online }) => this.#learn(uid, online))
    const show = (): never => {
      throw new RingsetError('UNSUPPORTED')
    }
    return new Presence({ uid: () => this.#uid, events, show })
  }

  #learn(uid: string, online: boolean): void {
    if (!online) {
      this.#online.delete(uid)
      return
    }
    this.#online.add(uid)
    if (uid !== this.#uid && this.#world.contactWatch.hasWritten(uid, this.#uid) === false) {
      throw new SimFailure('presence', `${this.#name} sees ${uid}, who has never written to it`)
    }
    this.#world.marks.hit('contact seen online')
  }
}
