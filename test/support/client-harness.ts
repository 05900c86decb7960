import { type ErrorCode, errorCodes, Prng, type RingsetError } from '@ringset/base'
import {
  answer,
  type HistoryPage,
  type KindName,
  type Message,
  type Packet,
  type Page,
  packet
} from '@ringset/protocol/packets'
import {
  AddressBook,
  ClientCore,
  type ClientState,
  type DialEvents,
  defaultOutboxOptions,
  Inbox,
  Outbox
} from '@ringset/sdk/internal/client'
import { pongWith, position } from './heartbeats.ts'

export interface Dialed {
  readonly address: string
  readonly events: DialEvents
  readonly sent: Packet[]
  closed: boolean
  /** The send buffer is full. */
  full: boolean
}

/** A client core whose connections the test controls. */
export class ClientHarness {
  now = 1_000
  readonly dialed: Dialed[] = []
  readonly states: [ClientState, ErrorCode | undefined][] = []
  readonly got: number[] = []
  token: string | RingsetError = 'token'
  /** How long it takes to get a token. */
  tokenDelayMs = 0
  readonly inbox: Inbox
  readonly outbox: Outbox
  readonly core: ClientCore

  /** @param seed 0: delays and intervals have no jitter. */
  constructor(freshTokens = false, seed = 1) {
    const random = new Prng(seed)
    if (seed === 0) random.float = () => 0
    this.inbox = new Inbox((_, { msgid }) => {
      this.got.push(msgid)
      return 'done'
    })
    this.outbox = new Outbox(this.now, 1, 1, 1_000_000, defaultOutboxOptions)
    const options = { deviceId: 'd', class: 'desktop' as const, connSeq: 0, freshTokens }
    const book = new AddressBook(['tcp://one:1', 'tcp://two:1'], random)
    const env = {
      nowMs: () => this.now,
      wallMs: () => 5_000,
      random,
      dial: (address: string, events: DialEvents) => {
        this.dialed.push({ address, events, sent: [], closed: false, full: false })
      },
      token: (done: (token: string | RingsetError) => void) => {
        this.now += this.tokenDelayMs
        done(this.token)
      },
      onState: (state: ClientState, error: RingsetError | undefined) => {
        this.states.push([state, error?.code])
      }
    }
    this.core = new ClientCore(env, options, book, this.inbox, this.outbox)
    this.core.start()
  }

  get last(): Dialed {
    return this.dialed.at(-1)!
  }

  /** Establishes the latest connection, up to CONNECT. */
  open(): Dialed {
    const { last } = this
    last.events.onOpen({
      send: packet => {
        const takes = !last.closed && !last.full
        if (takes) last.sent.push({ ...packet })
        return takes
      },
      close: () => {
        last.closed = true
      }
    })
    return last
  }

  /** @param heartbeatMaxMs the longest interval that the gateway accepts. */
  online(heartbeatMaxMs = 60_000, takesDeferred?: boolean): Dialed {
    const link = this.open()
    const bounds = { heartbeatMinMs: 1_000, heartbeatMaxMs, reconnectMs: 2_000, restoredEra: 0 }
    const welcome = {
      bootId: 1,
      connId: 1,
      serverTimeMs: 1,
      bodyLimitBytes: 99,
      clusterId: 7,
      position,
      takesDeferred,
      ...bounds
    }
    link.events.onPacket(packet('CONNECTED', welcome))
    return link
  }

  take<K extends KindName>(link: Dialed, kind: K): Packet<K>[] {
    const taken = link.sent.filter(packet => packet.kind === kind)
    for (const packet of taken) link.sent.splice(link.sent.indexOf(packet), 1)
    return taken as Packet<K>[]
  }

  pong(link: Dialed, ping: Packet, more = false): void {
    link.events.onPacket(answer(ping, 'PONG', pongWith({ more })))
  }

  push(link: Dialed, ...pages: Page[]): void {
    link.events.onPacket(packet('PUSH', { pages }))
  }

  error(link: Dialed, request: Packet, code: ErrorCode, retryAfterMs = 0): void {
    const payload = { code: errorCodes[code].number, text: '', retryAfterMs, hint: undefined }
    link.events.onPacket(answer(request, 'ERROR', payload))
  }

  pass(ms: number): void {
    for (const end = this.now + ms; this.now < end;) {
      this.now += 100
      this.core.tick()
    }
  }
}

export const page = (from: number, to: number): HistoryPage => ({
  session: 's',
  first: 1,
  latest: to,
  stale: false,
  messages: Array.from(
    { length: to - from + 1 },
    (_, i): Message => ({
      msgid: from + i,
      from: 'a',
      deviceId: 'd',
      clientMsgId: from + i,
      type: 0,
      atMs: 0,
      body: Buffer.alloc(0)
    })
  )
})
