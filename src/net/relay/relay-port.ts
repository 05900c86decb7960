import {
  createServer,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream
} from 'node:http2'
import type { TLSSocket } from 'node:tls'
import { type Clock, type Log, RingsetError } from '@ringset/base'
import type { HostPort } from '../address.ts'
import type { Current } from '../reloaded.ts'
import type { Credential } from '../tls/credential.ts'
import { TlsListener } from '../tls/tls-listener.ts'
import { ignoreError } from '../transports/socket-transport.ts'
import type { Transport } from '../transports/transport.ts'
import {
  decodeClient,
  type EncodedDirectory,
  headers,
  linkWindowBytes,
  paths,
  type RelayedClient,
  StreamTransport,
  sessionOptions
} from './link-protocol.ts'

export interface RelayPortOptions {
  readonly credential: Current<Credential>
  readonly log: Log
  readonly clock: Clock
  /** Overrides the handshake and heartbeat timeouts. */
  readonly timeoutMs?: number | undefined
  /** Whether the cluster has a relay with this id now. */
  isListed(relay: string): boolean
  directory(): EncodedDirectory
  /**
   * Handles a new client. Must either set the transport's owner and return true, or return false to
   * refuse the client.
   * @param linked the id of the directly linked relay. Unlike `client.relay`, it is authenticated.
   */
  onClient(client: RelayedClient, transport: Transport, linked: string): boolean
}

/** One relay's usage of a port. */
export interface RelayUse {
  /** The number of links, including those of a second relay that this relay connects through. */
  readonly links: number
  readonly connections: number
}

/** Links per relay on one port. At the limit: `TOO_MANY_CONNECTIONS`; the connection is closed. */
const linksPerRelay = 8
/**
 * Incomplete handshakes on a relay port. At the limit: the oldest connection is closed if it is
 * older than 200 ms; otherwise the new connection is closed.
 */
const handshakesMax = 64
const handshakeMs = 5_000
/** A link without a heartbeat for this long is closed with all its clients. */
const silenceMs = 10_000
const sweepMs = 500
const closingMs = 1_000
/** The maximum stream ids per heartbeat, which keeps the header below Node's 64 KiB limit. */
const destroyedPerHeartbeat = 2_000

interface Link {
  readonly relay: string
  readonly socket: TLSSocket
  readonly session: ServerHttp2Session
  heartbeatAtMs: number
  /** The relays that are linked to this relay. */
  behind: readonly string[]
  /** Ids of the streams that the relay has yet to end. */
  readonly destroyed: Set<number>
}

/** Accepts links from relays. It runs in gateways, and in relays that others connect through. */
export class RelayPort {
  readonly #options: RelayPortOptions
  readonly #listener: TlsListener
  /** This server never listens; it is handed accepted sockets. */
  readonly #http = createServer(sessionOptions)
  readonly #links = new Set<Link>()
  /** The number of open client connections, keyed by the relay that accepted them. */
  readonly #connections = new Map<string, number>()
  /** The sweep timer, which runs only while there are links. */
  #sweeper: NodeJS.Timeout | undefined

  constructor(options: RelayPortOptions) {
    this.#options = options
    this.#listener = new TlsListener({
      port: 'relay',
      credential: options.credential,
      connections: Number.MAX_SAFE_INTEGER,
      handshakes: handshakesMax,
      handshakeMs: options.timeoutMs ?? handshakeMs,
      log: options.log,
      nowMs: () => options.clock.nowMs(),
      onAuthenticated: (socket, { name }) => this.#admit(socket, name),
      refusal: goAwayFrames
    })
  }

  /** Resolves with the bound port. Rejects with a `listenFailure`. */
  listen(at: HostPort): Promise<HostPort> {
    return this.#listener.listen(at)
  }

  /** The ids of the directly linked relays. */
  get linkedRelays(): string[] {
    return [...new Set([...this.#links].map(({ relay }) => relay))]
  }

  useBy(id: string): RelayUse {
    const links = [...this.#links].filter(link => link.relay === id || link.behind.includes(id))
    return { links: links.length, connections: this.#connections.get(id) ?? 0 }
  }

  /** Gives the streams a second to end, then closes all links. */
  async close(): Promise<void> {
    for (const { session } of this.#links) session.close()
    const timer = setTimeout(() => this.#listener.cut(), closingMs)
    await this.#listener.close()
    clearTimeout(timer)
  }

  #admit(socket: TLSSocket, relay: string): void {
    const { clock, log } = this.#options
    if (!this.#options.isListed(relay)) {
      throw new RingsetError('UNAUTHENTICATED', `relay ${relay} is not in \`cluster.relays\``)
    }
    if ([...this.#links].filter(link => link.relay === relay).length >= linksPerRelay) {
      throw new RingsetError('TOO_MANY_CONNECTIONS', `relay ${relay} has too many links`)
    }
    this.#http.once('session', session => {
      const heartbeatAtMs = clock.nowMs()
      const link: Link = { relay, socket, session, heartbeatAtMs, behind: [], destroyed: new Set() }
      this.#links.add(link)
      this.#sweeper ??= setInterval(() => this.#sweep(), sweepMs)
      log.info('relay_linked', { relay, address: socket.remoteAddress })
      session.setLocalWindowSize(linkWindowBytes)
      session.on('error', ignoreError)
      session.on('stream', (stream, request) => this.#serve(link, stream, request))
    })
    this.#http.emit('connection', socket)
  }

  #sweep(): void {
    const { clock, log, timeoutMs = silenceMs } = this.#options
    for (const link of this.#links) {
      const { relay, session, socket } = link
      const isSilent = clock.nowMs() - link.heartbeatAtMs > timeoutMs
      const isListed = this.#options.isListed(relay)
      if (isListed && !isSilent && !session.destroyed) continue
      const reason = session.destroyed ? 'closed' : isListed ? 'silent' : 'not listed'
      log.info('relay_unlinked', { relay, reason })
      this.#links.delete(link)
      session.destroy()
      // The listener references the socket, which would keep a failed session from being freed.
      session.removeAllListeners('stream')
      // Destroy the socket too, because the session would wait for the peer to close it.
      socket.destroy()
    }
    if (this.#links.size > 0) return
    clearInterval(this.#sweeper)
    this.#sweeper = undefined
  }

  #serve(link: Link, stream: ServerHttp2Stream, request: IncomingHttpHeaders): void {
    stream.on('error', ignoreError)
    if (stream.destroyed || stream.closed) return
    const { ':method': method, ':path': path } = request
    if (method === 'POST' && path === paths.client) {
      this.#serveClient(link, stream, request)
    } else if ((method === 'HEAD' || method === 'GET') && path === paths.directory) {
      const { epoch, etag, body } = this.#options.directory()
      const destroyed = [...link.destroyed].slice(0, destroyedPerHeartbeat).join(',')
      const response = { etag, [headers.epoch]: epoch, [headers.destroyed]: destroyed }
      stream.respond({ ':status': 200, ...response })
      if (method === 'GET') stream.end(body)
      else {
        link.heartbeatAtMs = this.#options.clock.nowMs()
        link.behind = String(request[headers.behind] ?? '').split(',')
      }
    } else stream.respond({ ':status': 404 }, { endStream: true })
  }

  #serveClient(link: Link, stream: ServerHttp2Stream, request: IncomingHttpHeaders): void {
    const client = decodeClient(request[headers.client])
    const isAllowed = client !== undefined && this.#options.isListed(client.relay)
    stream.respond({ ':status': isAllowed ? 200 : 403 })
    const id = stream.id!
    const transport = new StreamTransport(stream, () => link.destroyed.add(id))
    stream.once('close', () => link.destroyed.delete(id))
    if (!(isAllowed && this.#options.onClient(client, transport, link.relay))) {
      transport.owner = { transport, received() {}, drained() {}, failed() {}, closed() {} }
      transport.destroy()
      return
    }
    this.#count(client.relay, 1)
    stream.once('close', () => this.#count(client.relay, -1))
  }

  #count(relay: string, change: number): void {
    this.#connections.set(relay, (this.#connections.get(relay) ?? 0) + change)
  }
}

/**
 * Encodes an empty SETTINGS frame, and GOAWAY with the reason as debug data (RFC 9113, section
 * 6.8).
 */
function goAwayFrames({ message }: RingsetError): Buffer {
  const reason = Buffer.from(message)
  const frames = Buffer.alloc(9 + 9 + 8)
  frames[3] = 4
  frames.writeUIntBE(8 + reason.length, 9, 3)
  frames[12] = 7
  return Buffer.concat([frames, reason])
}
