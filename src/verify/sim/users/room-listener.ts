import { Prng, RingsetError } from '@ringset/base'
import { messageTypes } from '@ringset/protocol/content'
import type { Packet, RoomMessage } from '@ringset/protocol/packets'
import { type ClientCore, Membership } from '@ringset/sdk/internal/client'
import type { SimContext } from '../context.ts'
import { SimFailure } from '../invariants/invariants.ts'

/** The simulated rooms. Back ends configure the second room to retain messages. */
export const simRooms = ['lobby', 'stage'] as const
const sendDeadlineMs = 20_000
/** Probabilities per device tick. */
const sendChance = 0.05
const leaveChance = 0.005
const joinChance = 0.1

/** Records the messages sent to rooms. Each body is the message's number. */
export class RoomWatch {
  readonly #sent: { readonly room: string; readonly from: string; id?: number }[] = []
  /** Room and id → number. */
  readonly #numbers = new Map<string, number>()

  /** Registers a new message, and returns its number. */
  add(room: string, from: string): number {
    return this.#sent.push({ room, from }) - 1
  }

  /**
   * Records an acknowledged or received message, and checks that ids map to messages one to one.
   */
  seen(room: string, from: string, number: number, id: number): void {
    const sent = this.#sent[number]
    const other = this.#numbers.get(`${room} ${id}`) ?? number
    const what = `message ${number} of ${from} with id ${id} in ${room}`
    if (sent?.room !== room || sent.from !== from)
      throw new SimFailure('rooms', `${what}: not sent`)
    if ((sent.id ?? id) !== id) throw new SimFailure('rooms', `${what} also has id ${sent.id}`)
    if (other !== number) throw new SimFailure('rooms', `${what} has the id of ${other}`)
    sent.id = id
    this.#numbers.set(`${room} ${id}`, number)
  }
}

export type RoomContext = SimContext & { readonly roomWatch: RoomWatch }

/**
 * The part of a device that joins and leaves one room, sends to it, and checks what it receives.
 */
export class RoomListener {
  readonly room: string
  /** The numbers of the messages since the last join. */
  readonly received = new Set<number>()
  readonly #world: RoomContext
  readonly #name: string
  readonly #uid: string
  readonly #random: Prng
  #core: ClientCore | undefined
  #membership: Membership | undefined
  #newestId = 0
  /** The newest id that the gateway has pushed since the last response to a join. */
  #pushedId = 0

  constructor(world: RoomContext, name: string, uid: string) {
    this.#world = world
    this.#name = name
    this.#uid = uid
    this.#random = new Prng(world.seed, `rooms ${name}`)
    this.room = simRooms[this.#random.below(simRooms.length)]!
  }

  /** The number of listeners that the device sees; undefined unless it is in the room. */
  get listeners(): number | undefined {
    return this.#membership?.state === 'joined' ? this.#membership.listeners : undefined
  }

  /** Called when the application starts. */
  start(core: ClientCore): void {
    const { kernel, swarm } = this.#world
    if (!swarm.rooms) return
    this.#core = core
    this.#newestId = 0
    const env = { random: this.#random, nowMs: () => kernel.nowMs(), core: () => core }
    this.#membership = new Membership(this.room, env, messages => this.#deliver(messages))
  }

  onState(isConnected: boolean, error: RingsetError | undefined): void {
    if (isConnected) this.#membership?.connected()
    else this.#membership?.disconnected(error)
  }

  /** Sees each packet before the client does, because the client would filter out duplicates. */
  receive(received: Packet): void {
    if (received.kind === 'ROOM_JOIN_OK') this.#pushedId = 0
    if (received.kind === 'ROOM_LEFT') this.#world.marks.hit('listener told that it left a room')
    if (received.kind !== 'ROOM_PUSH' && received.kind !== 'ROOM_LEFT') return
    for (const { id } of received.kind === 'ROOM_PUSH' ? received.payload.messages : []) {
      if (id <= this.#pushedId) this.#fail(`got a push of id ${id} after ${this.#pushedId}`)
      this.#pushedId = id
    }
    this.#membership?.received(received)
  }

  /** @param isActive if false, the device stays in the room without sending or leaving. */
  tick(isActive: boolean): void {
    const membership = this.#membership
    if (membership === undefined) return
    membership.tick()
    const chance = isActive ? this.#random.float() : 0
    if (membership.state === 'left' && chance < joinChance) {
      this.received.clear()
      this.#newestId = 0
      membership.leave()
      membership.join()
    } else if (isActive && chance < leaveChance) membership.leave()
    else if (isActive && chance < sendChance) this.send()
  }

  /** @param onAccepted receives the number of the message. */
  send(onAccepted?: (number: number) => void): void {
    const { room } = this
    const { roomWatch } = this.#world
    const number = roomWatch.add(room, this.#uid)
    const body = Buffer.from(`${number}`)
    const message = { room, nonce: this.#random.id48(), type: messageTypes.text, body }
    this.#core!.request('ROOM_SEND', message, sendDeadlineMs, result => {
      if (result instanceof RingsetError) return
      roomWatch.seen(room, this.#uid, number, result.id)
      onAccepted?.(number)
    })
  }

  #deliver(messages: readonly RoomMessage[]): void {
    for (const { id, from, body } of messages) {
      const number = Number(body.toString())
      this.#world.roomWatch.seen(this.room, from, number, id)
      if (id <= this.#newestId) this.#fail(`got id ${id} after ${this.#newestId}`)
      this.#newestId = id
      this.received.add(number)
      this.#world.marks.hit('room message received')
    }
  }

  #fail(text: string): never {
    throw new SimFailure('rooms', `${this.#name} ${text} in ${this.room}`)
  }
}
