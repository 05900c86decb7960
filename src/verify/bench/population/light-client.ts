import { randomBytes } from 'node:crypto'
import { messageTypes } from '@ringset/protocol/content'
import type { Packet } from '@ringset/protocol/packets'
import {
  AddressBook,
  ClientCore,
  type ClientLink,
  type CoreEnv,
  connectFirst,
  type DialEvents,
  defaultOutboxOptions,
  freshStream,
  Inbox,
  Outbox,
  Outgoing,
  type SendResult
} from '@ringset/sdk/internal/client'
import type { ClientHost, PopulationClient } from './population-client.ts'

/** A client is busy for this many ticks after an event. */
const busyTicks = 10
const bodyBytes = 128
/** The size of the id that starts each body. */
const idBytes = 6
const bodyWithoutId = Buffer.alloc(bodyBytes, 'x').fill(0, 0, idBytes)

/**
 * The state machine of the SDK on a real connection, without the store, the events and the promises
 * of the SDK.
 */
export class LightClient implements PopulationClient {
  readonly #host: ClientHost
  readonly #core: ClientCore
  readonly #outbox = new Outbox(
    performance.now(),
    freshStream(),
    1,
    Number.MAX_SAFE_INTEGER,
    defaultOutboxOptions
  )
  #events: DialEvents | undefined
  #pings = 0
  #busyTicks = 0
  #connected = false

  constructor(host: ClientHost, uid: string) {
    this.#host = host
    const { random, addresses } = host
    const env: CoreEnv = {
      nowMs: () => performance.now(),
      wallMs: Date.now,
      random,
      dial: (address, events) => this.#dial(address, events),
      token: done => done(host.token(uid)),
      onState: (state, error) => {
        if (this.#connected && state !== 'closed') host.onDisconnected(this)
        if (state === 'waiting' && this.#connected) this.#setBusy()
        this.#connected = state === 'connected'
        if (state === 'kicked' || state === 'failed') host.onFailed(error!)
      },
      onStarted: () => {}
    }
    const inbox = new Inbox((_session, message) => {
      if (message.from !== uid) host.onMessage(message.body.readUIntBE(0, idBytes))
      return 'done'
    })
    inbox.position.startMs = 0
    const deviceId = randomBytes(16).toString('hex')
    const options = { deviceId, class: 'mobile', connSeq: 0, freshTokens: true } as const
    const book = new AddressBook(addresses, random)
    this.#core = new ClientCore(env, options, book, inbox, this.#outbox)
  }

  start(): void {
    this.#core.start()
  }

  tick(): boolean {
    this.#core.tick()
    return --this.#busyTicks > 0
  }

  send(session: string, id: number, deadlineAtMs: number, onDone: (r: SendResult) => void): void {
    const body = id === 0 ? bodyWithoutId : Buffer.from(bodyWithoutId)
    body.writeUIntBE(id, 0, idBytes)
    this.#outbox.add(new Outgoing(session, messageTypes.bytes, body, deadlineAtMs, onDone))
    this.#setBusy()
    this.#core.pump()
  }

  interrupt(): void {
    this.#events?.onClose(undefined)
  }

  close(): void {
    this.#core.close()
  }

  #setBusy(): void {
    if (this.#busyTicks <= 0) this.#host.onBusy(this)
    this.#busyTicks = busyTicks
  }

  #dial(address: string, events: DialEvents): void {
    this.#events = events
    connectFirst(this.#host.transports, [address], {
      onOpen: link => events.onOpen(this.#countingPings(link)),
      onClose: error => events.onClose(error),
      onPacket: received => {
        const pings = this.#pings
        if (received.kind === 'PUSH' || received.kind === 'ERROR') this.#setBusy()
        events.onPacket(received)
        const isLast = received.kind === 'PONG' && !received.payload.more && this.#pings === pings
        if (isLast) this.#host.onCaughtUp(this)
      }
    })
  }

  #countingPings(link: ClientLink): ClientLink {
    const send = (packet: Packet): boolean => {
      if (packet.kind === 'PING') this.#pings++
      return link.send(packet)
    }
    return { ...link, send }
  }
}
