import { randomBytes } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { type Duplex, Readable } from 'node:stream'
import type { ClientScheme, Clock, Metrics, RingsetError } from '@ringset/base'
import {
  decodePollingHead,
  pollingHeadBytes,
  pollingHeader,
  pollingOperations,
  pollingStatuses,
  pollingWaitMs,
  secretBytes
} from '../transports/polling-protocol.ts'
import { HttpReply, type PollingReply } from '../transports/polling-reply.ts'
import { PollingTransport } from '../transports/polling-transport.ts'
import { ignoreError } from '../transports/socket-transport.ts'
import type { ClientLimits } from './client-limits.ts'
import { HttpServer } from './http-server.ts'
import { forwardedBytesMax, PollingLinks, type PollingPeers } from './polling-links.ts'

/** How a socket reached the gateway. */
export interface Arrival {
  readonly scheme: ClientScheme
  /** IP address of the client. */
  readonly address: string
}

export interface PollingServerOptions {
  readonly limits: ClientLimits
  readonly clock: Clock
  readonly metrics: Metrics
  /** The other gateways. If omitted, a request for another gateway is refused. */
  readonly peers?: PollingPeers | undefined
  /** Admits a new polling connection like a new socket. Skips `open` if a limit is exceeded. */
  admit(
    arrival: Arrival,
    request: IncomingMessage,
    open: (charge: (sizeBytes: number) => void) => PollingTransport
  ): void
  /**
   * Hands a socket back for a WebSocket upgrade. A proxy uses its idle connections for requests of
   * any kind.
   */
  upgrade(arrival: Arrival, request: IncomingMessage, socket: Socket, head: Buffer): void
  /** Returns ORIGIN_REFUSED if the request comes from a page that may not connect. */
  refusalOf(request: IncomingMessage): RingsetError | undefined
}

/** How long a browser may cache a CORS preflight response. */
const preflightSeconds = 7_200

const noPeers: PollingPeers = { ownTag: 0, find: () => undefined, dial: async () => undefined }

/**
 * Answers the requests of clients that use long polling. It has no port of its own: the gateway
 * hands it any socket on a WebSocket port whose first request is not an upgrade.
 */
export class PollingServer {
  readonly #options: PollingServerOptions
  readonly #http: HttpServer
  readonly #peers: PollingPeers
  readonly #links: PollingLinks
  readonly #arrivals = new WeakMap<Socket, Arrival>()
  /** The transports, keyed by their hex-encoded secret. */
  readonly #transports = new Map<string, PollingTransport>()
  readonly #heldSockets = new WeakMap<PollingTransport, Socket>()
  /**
   * The transport that last held each socket. A proxy reuses one socket for many clients, so only
   * that transport may release it.
   */
  readonly #holders = new WeakMap<Socket, PollingTransport>()
  #isStopping = false

  constructor(options: PollingServerOptions) {
    const { limits, clock, metrics } = options
    this.#options = options
    this.#peers = options.peers ?? noPeers
    this.#links = new PollingLinks(this.#peers, (request, reply) => {
      const transport = this.#transports.get(keyOf(request))
      if (transport === undefined) reply.send(pollingStatuses.ended)
      else if (serve(transport, request, undefined, reply)) reply.hold()
    })
    const httpLimits = {
      exemptNetworks: limits.exemptNetworks,
      requestMs: limits.greetingTimeoutMs,
      idleMs: 6 * limits.greetingTimeoutMs,
      responseMs: 12 * limits.greetingTimeoutMs,
      get connections() {
        return limits.greetings
      },
      /** Double the limit, because a client sends on one socket while it waits on another. */
      get connectionsPerAddress() {
        return 2 * limits.connectionsPerAddress
      },
      /** Disabled, because the gateway already applied this limit when it accepted the socket. */
      connectionsPerSecondPerAddress: 0
    }
    const onRefused = () => metrics.count('client_connections_refused_total')
    const onUpgrade = (request: IncomingMessage, socket: Socket, head: Buffer) =>
      options.upgrade(this.#arrivals.get(request.socket)!, request, socket, head)
    this.#http = new HttpServer(
      { limits: httpLimits, clock, metrics: options.metrics, onRefused, onUpgrade },
      (request, response) => this.#onRequest(request, response)
    )
  }

  /** The number of open client connections, as opposed to sockets. */
  get connections(): number {
    return this.#transports.size
  }

  /** Serves a socket whose first request is still unread. */
  accept(socket: Socket, arrival: Arrival): void {
    const parsed = this.#isStopping ? undefined : this.#http.adopt(socket, arrival.address)
    if (parsed === undefined) socket.destroy()
    else this.#arrivals.set(parsed, arrival)
  }

  /** Serves the requests that another gateway forwards on this link. */
  acceptLink(stream: Duplex): void {
    this.#links.accept(stream)
  }

  /** Closes all sockets once every client connection has been closed by its owner. */
  stop(): void {
    this.#isStopping = true
    this.#closeIfDone()
  }

  #closeIfDone(): void {
    if (!this.#isStopping || this.connections > 0) return
    // Defer closing, because the last responses are written in this event loop turn.
    setImmediate(() => {
      this.#http.closeConnections()
      this.#links.close()
    })
  }

  #onRequest(request: IncomingMessage, response: ServerResponse): void {
    const reply = new HttpReply(response)
    request.on('error', ignoreError)
    if (request.method === 'GET') {
      const header = request.headers[pollingHeader]
      const bytes = Buffer.from(typeof header === 'string' ? header : '', 'hex')
      // Reject `open` in a GET: a proxy may retry it, and each retry would create a connection.
      if (bytes.length < pollingHeadBytes || bytes[0] === pollingOperations.open) {
        reply.send(pollingStatuses.invalid)
      } else this.#route(response, reply, bytes, undefined)
    } else if (request.method === 'POST') {
      readHead(request, head => {
        if (head === undefined || head[0] === pollingOperations.exchange) {
          reply.send(pollingStatuses.invalid)
        } else this.#route(response, reply, head, request)
      })
    } else if (request.method === 'OPTIONS') {
      response.setHeader('Access-Control-Allow-Headers', `Content-Type, ${pollingHeader}`)
      response.setHeader('Access-Control-Max-Age', preflightSeconds)
      reply.send(200)
    } else reply.send(pollingStatuses.invalid)
  }

  /**
   * Routes a request to the connection or gateway that it addresses.
   * @param bytes the request's head, followed by its data if `body` is omitted.
   * @param body the stream that contains the data.
   */
  #route(response: ServerResponse, reply: PollingReply, bytes: Buffer, body?: Readable): void {
    const { req: request } = response
    this.#options.metrics.count('client_polling_requests_total')
    if (bytes[0] === pollingOperations.open) {
      request.resume()
      this.#open(request, reply)
      return
    }
    const transport = this.#transports.get(keyOf(bytes))
    const tag = bytes.readUInt32BE(1)
    const isOwn = tag === this.#peers.ownTag
    const owner = isOwn ? undefined : this.#peers.find(tag)
    if (transport === undefined && owner === undefined) {
      reply.send(isOwn ? pollingStatuses.ended : pollingStatuses.unknown)
      return
    }
    // Extend the timeout: an upload may be on a slow link, or throttled by its user's budget.
    if (isUpload(bytes[0]!)) this.#http.extend(request.socket)
    if (transport !== undefined) {
      if (serve(transport, bytes, body, reply)) this.#hold(transport, request.socket)
    } else if (body === undefined) this.#forward(owner!, response, reply, bytes)
    else {
      readRest(bytes, body, whole => {
        if (whole === undefined) reply.send(pollingStatuses.invalid)
        else this.#forward(owner!, response, reply, whole)
      })
    }
  }

  #forward(owner: string, response: ServerResponse, reply: PollingReply, bytes: Buffer): void {
    const { socket } = response.req
    if (socket.destroyed) return
    this.#options.metrics.count('client_polling_forwarded_total')
    // The owning gateway completes a connection's pending request when the next one arrives, which
    // bounds the number of holds.
    this.#links.forward(owner, bytes, reply, () => {
      this.#holders.delete(socket)
      this.#http.hold(socket, pollingWaitMs)
      response.prependOnceListener('close', () => this.#http.release(socket))
    })
  }

  /** Protects this socket from eviction. Each user connection can hold one socket. */
  #hold(transport: PollingTransport, socket: Socket): void {
    if (this.#heldSockets.get(transport) !== socket) this.#release(transport)
    this.#heldSockets.set(transport, socket)
    this.#holders.set(socket, transport)
    this.#http.hold(socket, pollingWaitMs)
  }

  #release(transport: PollingTransport): void {
    const socket = this.#heldSockets.get(transport)
    if (socket !== undefined && this.#holders.get(socket) === transport) this.#http.release(socket)
  }

  #open(request: IncomingMessage, reply: PollingReply): void {
    const secret = randomBytes(secretBytes)
    secret.writeUInt32BE(this.#peers.ownTag)
    const key = secret.toString('hex')
    const onClosed = (): void => {
      this.#release(this.#transports.get(key)!)
      this.#transports.delete(key)
      this.#closeIfDone()
    }
    this.#options.admit(this.#arrivals.get(request.socket)!, request, charge => {
      const opened = new PollingTransport({ charge, onClosed })
      this.#transports.set(key, opened)
      return opened
    })
    const transport = this.#transports.get(key)
    if (transport === undefined) {
      reply.send(429)
      return
    }
    const refusal = this.#options.refusalOf(request)
    if (refusal !== undefined) transport.owner.failed(refusal)
    transport.open(reply, secret)
  }
}

function keyOf(request: Buffer): string {
  return request.toString('hex', 1, 1 + secretBytes)
}

function isUpload(operation: number): boolean {
  return operation === pollingOperations.send || operation === pollingOperations.close
}

/** Passes a request to its connection. Returns whether it is a signed-in user's poll for data. */
function serve(
  transport: PollingTransport,
  bytes: Buffer,
  body: Readable | undefined,
  reply: PollingReply
): boolean {
  const { operation, offset } = decodePollingHead(bytes)
  const rest = bytes.subarray(pollingHeadBytes)
  if (isUpload(operation)) {
    transport.send(body ?? streamOf(rest), reply, offset, operation === pollingOperations.close)
    return false
  }
  body?.resume()
  if (operation === pollingOperations.exchange) transport.exchange(reply, offset, rest)
  else if (operation === pollingOperations.receive) transport.receive(reply, offset)
  else {
    reply.send(pollingStatuses.invalid)
    return false
  }
  return transport.isAuthenticated && transport.writable
}

function streamOf(data: Buffer): Readable {
  const stream = new Readable({ read() {} })
  stream.push(data)
  stream.push(null)
  return stream
}

/**
 * Reads a request's head, and calls `onHead` once unless the socket closes first. Passes undefined
 * if the body is too short.
 */
function readHead(request: IncomingMessage, onHead: (head: Buffer | undefined) => void): void {
  const finish = (bytes?: Buffer): void => {
    request.off('readable', read).off('end', finish)
    onHead(bytes?.length === pollingHeadBytes ? bytes : undefined)
  }
  const read = (): void => {
    const bytes: Buffer | null = request.read(pollingHeadBytes)
    if (bytes !== null) finish(bytes)
  }
  request.on('readable', read).on('end', finish)
}

/**
 * Reads the rest of a request, and calls `onWhole` once unless the socket closes first. Passes
 * undefined if the body is too long.
 */
function readRest(head: Buffer, body: Readable, onWhole: (whole?: Buffer) => void): void {
  const pieces = [head]
  let sizeBytes = head.length
  const finish = (): void => {
    body.off('readable', read).off('end', finish)
    onWhole(sizeBytes > forwardedBytesMax ? undefined : Buffer.concat(pieces))
  }
  const read = (): void => {
    for (let piece = body.read(); piece !== null; piece = body.read()) {
      pieces.push(piece)
      sizeBytes += piece.length
      if (sizeBytes > forwardedBytesMax) break
    }
    if (sizeBytes > forwardedBytesMax) finish()
  }
  body.on('readable', read).on('end', finish)
  read()
}
