import { connect, type Socket } from 'node:net'
import { p2pSession } from '@ringset/protocol'
import { FrameReader, kinds, packet } from '@ringset/protocol/packets'
import { frameOf } from './raw-peer.ts'

/** The behaviour of one connection of a heavy or hostile user. */
export interface Flood {
  readonly uid: string
  readonly connections: number
  /** Unanswered requests of a connection; infinite: it sends whatever the gateway accepts. */
  readonly inFlight: number
  /** The bytes of the request with this number. */
  next(n: number): Buffer
  readonly overWebSocket?: boolean
  /** Closes the connection after the first response, and opens another one. */
  readonly reconnects?: boolean
}

/** Uids of the users who flood. They belong to the gateway's set. */
export interface Flooders {
  readonly sender: string
  /** Has a long conversation with `archivist`. */
  readonly reader: string
  /** Has very many conversations. */
  readonly popular: string
}

export const archivist = 'archivist'

const pieceBytes = 32 * 1024
const ids = (n: number) => ({ bootId: 7, sequence: n % 2 ** 40 })
/** Over WebSocket, a client masks its data; with these zeros the data stays as it is. */
const noMask = Buffer.alloc(4)
const webSocketPing = Buffer.concat([Buffer.from([0x89, 0x80]), noMask])
const emptyFragments = Buffer.concat([
  ...[0x02, ...Array<number>(14).fill(0), 0x80].flatMap(first => [
    Buffer.from([first, 0x80]),
    noMask
  ])
])

function sendTo(to: (n: number) => string, bytes: number): Flood['next'] {
  const body = Buffer.alloc(bytes, 'x')
  return n => frameOf(packet('SEND', { clientMsgId: n, session: to(n), type: 0, body }, ids(n)))
}

function unknownKind(n: number): Buffer {
  const frame = frameOf(packet('LINK_PING', {}, ids(n)))
  frame[5] = 255
  return frame
}

/** The floods that are measured, by name. */
export function floodsOf({ sender, reader, popular }: Flooders): Record<string, readonly Flood[]> {
  const one = { uid: sender, connections: 1, inFlight: Number.POSITIVE_INFINITY }
  const peer = (n: number): string => p2pSession(sender, `peer-${n % 4}`)
  const history = { session: p2pSession(reader, archivist), from: 1, limit: 1_000 }
  const reads: Flood = {
    uid: reader,
    connections: 10,
    inFlight: 4,
    next: n => frameOf(packet('HISTORY', history, ids(n)))
  }
  const cursors: Flood = {
    uid: popular,
    connections: 10,
    inFlight: 1,
    // A small share: the router examines all conversations and returns a few.
    next: n => {
      const share = 2 ** 14 + (n % 1_000)
      const ping = {
        intervalMs: 30_000,
        share,
        cursors: [],
        fromNewest: true,
        position: undefined,
        periodic: false
      }
      return frameOf(packet('PING', ping, ids(n)))
    }
  }
  return {
    heavy: [{ ...one, next: sendTo(peer, 60_000) }, reads],
    large: [{ ...one, next: sendTo(peer, 60_000) }],
    small: [{ ...one, next: sendTo(peer, 1) }],
    refused: [{ ...one, next: sendTo(() => p2pSession('some', 'others'), 1) }],
    unknown: [{ ...one, next: unknownKind }],
    history: [reads],
    cursors: [cursors],
    control: [{ ...one, overWebSocket: true, next: () => webSocketPing }],
    fragments: [{ ...one, overWebSocket: true, next: () => emptyFragments }],
    connects: [{ ...one, connections: 10, inFlight: 0, reconnects: true, next: () => noMask }]
  }
}

/** Runs floods over plain sockets, with little work for each packet. */
export class FloodRunner {
  readonly #ports: { readonly tcp: number; readonly ws: number }
  readonly #token: (uid: string) => string
  readonly #sockets = new Set<Socket>()
  readonly #answers = new Map<string, number>()
  #running = false
  #connSeq = Date.now()

  constructor(ports: { tcp: number; ws: number }, token: (uid: string) => string) {
    this.#ports = ports
    this.#token = token
  }

  start(floods: readonly Flood[]): void {
    this.#running = true
    for (const flood of floods) {
      for (let i = 0; i < flood.connections; i++) this.#open(flood, i)
    }
  }

  /** Closes all connections. @returns the number of received packets of each kind. */
  stop(): Record<string, number> {
    this.#running = false
    for (const socket of this.#sockets) socket.destroy()
    const answers = Object.fromEntries(this.#answers)
    this.#answers.clear()
    return answers
  }

  #count(kind: string): void {
    this.#answers.set(kind, (this.#answers.get(kind) ?? 0) + 1)
  }

  #open(flood: Flood, index: number): void {
    const { tcp, ws } = this.#ports
    const socket = connect({
      host: '127.0.0.1',
      port: flood.overWebSocket ? ws : tcp,
      // The limits for client addresses do not apply to 127.0.0.1.
      localAddress: '127.0.0.2',
      noDelay: true
    })
    this.#sockets.add(socket)
    const reader = new FrameReader(1 << 24)
    const hello = this.#greeting(flood.uid, `d${index}`)
    // Ids grow over all connections of a device.
    let n = Date.now() * 1_000
    const more = (count: number): void => {
      const parts: Buffer[] = []
      for (let bytes = 0, i = 0; i < count && bytes < pieceBytes; i++) {
        const part = flood.next(n++)
        parts.push(part)
        bytes += part.length
      }
      if (parts.length === 0) return
      socket.write(Buffer.concat(parts), error => {
        if (!error && flood.inFlight === Number.POSITIVE_INFINITY) more(flood.inFlight)
      })
    }
    let open = false
    const enter = (): void => {
      open = true
      if (flood.reconnects) socket.destroy()
      else more(flood.inFlight)
    }
    socket.on('error', () => {})
    socket.on('close', () => {
      this.#sockets.delete(socket)
      this.#count('closed')
      if (this.#running) setTimeout(() => this.#running && this.#open(flood, index), 1)
    })
    if (flood.overWebSocket) {
      socket.write(upgradeRequest)
      socket.once('data', () => {
        socket.write(Buffer.concat([webSocketHeader(hello.length), hello]))
        socket.once('data', enter)
        socket.resume()
      })
      return
    }
    socket.write(hello)
    socket.on('data', chunk => {
      reader.push(chunk)
      while (reader.next()) {
        const kind = kindNames.get(reader.buffer[reader.start + 5]!) ?? '?'
        this.#count(kind)
        if (!open) {
          if (kind === 'CONNECTED') enter()
        } else if (flood.inFlight !== Number.POSITIVE_INFINITY && answers.has(kind)) more(1)
      }
    })
  }

  #greeting(uid: string, deviceId: string): Buffer {
    const connSeq = this.#connSeq++
    const token = this.#token(uid)
    return frameOf(packet('CONNECT', { token, deviceId, class: 'bot', sdkVersion: '', connSeq }))
  }
}

const answers = new Set(['ACK', 'HISTORY_OK', 'PONG', 'ERROR'])
const kindNames = new Map(Object.entries(kinds).map(([name, { number }]) => [number, name]))
const upgradeRequest = [
  'GET / HTTP/1.1',
  'Host: 127.0.0.1',
  'Connection: Upgrade',
  'Upgrade: websocket',
  'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==',
  'Sec-WebSocket-Version: 13',
  '\r\n'
].join('\r\n')

function webSocketHeader(bytes: number): Buffer {
  return Buffer.concat([Buffer.from([0x82, 0x80 | 126, bytes >> 8, bytes & 0xff]), noMask])
}
