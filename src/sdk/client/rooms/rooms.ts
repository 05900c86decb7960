import { type Log, RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import * as rules from '@ringset/protocol/arguments'
import { textOf, typeName } from '@ringset/protocol/content'
import type { Packet, RoomMessage as ProtocolMessage } from '@ringset/protocol/packets'
import type { Call } from '../calls.ts'
import { aborted, notSent } from '../client-ended.ts'
import { Emitter } from '../emitter.ts'
import { onAbort, unlessAborted } from '../promises.ts'
import { Membership, type MembershipEnv } from './membership.ts'
import type {
  Room,
  RoomCallOptions,
  RoomEvents,
  RoomMessage,
  RoomSendOptions,
  RoomSent,
  RoomSnapshot
} from './room-api.ts'
import { roomContent, roomMessageType, roomName } from './room-arguments.ts'

const shownMessages = 200
/** Unsent messages per room in the SDK. At the limit: `OVERLOADED`. */
const unsentMax = 100

const callFields = {
  signal: rules.optional(rules.signal),
  timeoutMs: rules.optional(rules.durationMs, 10_000)
}
const joinOptions = rules.fields(callFields)
const sendOptions = rules.fields({ ...callFields, type: roomMessageType })
const eventName = rules.oneOf(['message', 'change'])

interface RoomsEnv extends MembershipEnv {
  readonly call: Call
  log(): Log
  /** Defined when the client has closed. */
  closeError(): RingsetError | undefined
}

export function shownMessage(room: string, message: ProtocolMessage): RoomMessage {
  const { id, from, body, atMs } = message
  const name = typeName(message.type)
  const type = name === 'text' || name === 'bytes' || name === 'url' ? name : 'other'
  return { room, id, from, type, body, text: textOf(body), atMs }
}

/** A client's rooms. */
export class Rooms {
  readonly #env: RoomsEnv
  readonly #rooms = new Map<string, ClientRoom>()
  /** The memberships of rooms that the client has not left. */
  readonly #memberships = new Map<string, Membership>()

  constructor(env: RoomsEnv) {
    this.#env = env
  }

  /** The first room that the client is in or tries to join. */
  get first(): string | undefined {
    return this.#memberships.keys().next().value
  }

  /** Throws BAD_ROOM, INVALID_ARGUMENT. */
  get(given: string): Room {
    const name = roomName(given, 'room.name')
    return getOrInsert(this.#rooms, name, () => new ClientRoom(name, this.#env, this.#memberships))
  }

  received(notice: Packet): void {
    if (notice.kind !== 'ROOM_PUSH' && notice.kind !== 'ROOM_LEFT') return
    this.#memberships.get(notice.payload.room)?.received(notice)
  }

  /** Call when the connection state changes or the client closes. */
  onConnection(isConnected: boolean, error: RingsetError | undefined): void {
    const closeError = this.#env.closeError()
    for (const membership of this.#memberships.values()) {
      if (closeError !== undefined) membership.leave(closeError)
      else if (isConnected) membership.connected()
      else membership.disconnected(error)
    }
  }

  reset(): void {
    for (const membership of this.#memberships.values()) membership.reset()
  }

  tick(): void {
    if (this.#memberships.size === 0) return
    for (const membership of this.#memberships.values()) membership.tick()
  }
}

class ClientRoom implements Room {
  readonly name: string
  snapshot: RoomSnapshot = {
    state: 'left',
    error: undefined,
    listeners: 0,
    readOnly: false,
    messages: []
  }
  readonly #env: RoomsEnv
  readonly #membership: Membership
  readonly #events: Emitter<RoomEvents>
  /** Settles when the last `send` call has finished. */
  #sending: Promise<unknown> = Promise.resolve()
  #unsent = 0

  constructor(name: string, env: RoomsEnv, memberships: Map<string, Membership>) {
    this.name = name
    this.#env = env
    this.#events = new Emitter((event, error) => {
      env.log().warn('client_listener_failed', { event, error: `${error}` })
    })
    this.#membership = new Membership(name, env, messages => {
      if (this.#membership.state === 'left') memberships.delete(name)
      else memberships.set(name, this.#membership)
      this.#onChange(messages.map(message => shownMessage(name, message)))
    })
  }

  on<E extends keyof RoomEvents>(
    event: E,
    listener: (value: RoomEvents[E]) => unknown
  ): () => void {
    eventName(event, 'on.event')
    rules.callable()(listener, 'on.listener')
    return this.#events.on(event, listener)
  }

  async join(options: RoomCallOptions = {}): Promise<void> {
    const { signal, timeoutMs } = joinOptions(options, 'join.options')
    const closeError = this.#env.closeError()
    if (closeError !== undefined) throw notSent(closeError)
    if (signal?.aborted) throw aborted(signal)
    this.#membership.join()
    await new Promise<void>((resolve, reject) => {
      // A listener of the room may have aborted the signal.
      if (signal?.aborted) throw aborted(signal)
      const end = (error?: RingsetError): void => {
        clearTimeout(timer)
        stop()
        unwatch()
        if (error === undefined) resolve()
        else reject(error)
      }
      const check = ({ state, error }: RoomSnapshot): void => {
        if (state === 'joined') end()
        else if (state === 'left')
          end(error ?? new RingsetError('CANCELLED', 'the client has left the room'))
      }
      const timer = setTimeout(() => {
        end(new RingsetError('TIMEOUT', undefined, {}, this.snapshot.error))
      }, timeoutMs)
      const stop = this.#events.on('change', check)
      const unwatch = onAbort(signal, end)
      check(this.snapshot)
    })
  }

  leave(): void {
    const { state, error } = this.snapshot
    if (state !== 'left' || error !== undefined) this.#membership.leave()
  }

  [Symbol.dispose](): void {
    this.leave()
  }

  async send(body: string | Uint8Array, options: RoomSendOptions = {}): Promise<RoomSent> {
    const { signal, timeoutMs, type } = sendOptions(options, 'send.options')
    const { random, call } = this.#env
    const message = { ...roomContent(this.name, body, type), nonce: random.id48() }
    if (this.#unsent >= unsentMax) throw new RingsetError('OVERLOADED')
    const deadlineAtMs = this.#env.nowMs() + timeoutMs
    this.#unsent++
    const sent = this.#sending.then(() => {
      const leftMs = deadlineAtMs - this.#env.nowMs()
      if (leftMs < 1) throw new RingsetError('TIMEOUT')
      return call('ROOM_SEND', message, { signal, timeoutMs: leftMs })
    })
    this.#sending = sent.catch(() => {}).then(() => this.#unsent--)
    return await unlessAborted(sent, signal)
  }

  #onChange(fresh: readonly RoomMessage[]): void {
    const { state, error, listeners, readOnly } = this.#membership
    let { messages } = this.snapshot
    if (state === 'left' && error === undefined) messages = []
    else if (fresh.length > 0) messages = [...messages, ...fresh].slice(-shownMessages)
    this.snapshot = { state, error, listeners, readOnly, messages }
    // Check the state each time, because a listener may leave the room.
    for (const message of fresh) {
      if (this.#membership.state === 'joined') this.#events.emit('message', message)
    }
    this.#events.emit('change', this.snapshot)
  }
}
