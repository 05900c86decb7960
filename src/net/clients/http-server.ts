import { createServer, IncomingMessage, type RequestListener, type Server } from 'node:http'
import type { Socket } from 'node:net'
import type { Clock } from '@ringset/core/base/ports.ts'
import type { Certificate } from '../certificate.ts'
import { PieceBudget } from '../piece-budget.ts'
import { ignoreError } from '../transports/socket-transport.ts'
import { type ClientOrigin, ClientOrigins, type OriginLimits } from './client-origins.ts'
import { SocketPacer } from './paced-socket.ts'

export interface HttpTimeouts {
  /** Time to receive a request. For the first one, it includes the TLS handshake. */
  readonly requestMs: number
  /** An unused connection is closed after this time. */
  readonly idleMs: number
  /** Time from the head of a request until the client has accepted the whole response. */
  readonly responseMs: number
}

export interface HttpLimits extends OriginLimits, Partial<HttpTimeouts> {
  /** Limit of all open connections. */
  readonly connections: number
}

export interface HttpServerOptions {
  /** Without it, the server speaks plain HTTP. */
  readonly certificate?: Certificate | undefined
  readonly limits: HttpLimits
  readonly clock: Clock
  /** A connection was refused or closed because of a limit. */
  onRefused(): void
}

const defaultTimeouts: HttpTimeouts = { requestMs: 10_000, idleMs: 30_000, responseMs: 60_000 }
/** Limit of the requests of one connection that wait for the response to an earlier one. */
const pipelinedMax = 16
/** Number of connections from which one is selected to make room for a new one. */
const evictionCandidates = 32
/** Time for the next request of a held connection. One message can end thousands of waits. */
const heldAfterMs = 5_000

interface Connection {
  readonly origin: ClientOrigin
  /** Requests that wait for their turn. */
  waiting: number
  deadline: NodeJS.Timeout | undefined
  /** See `extend`. */
  isExtended: boolean
  /** See `hold`. */
  isHeld: boolean
}

/** A listener for `data` would start the flow before the handler reads. */
class BoundedRequest extends IncomingMessage {
  readonly #budget = new PieceBudget()

  override push(piece: Buffer | null): boolean {
    if (piece === null || this.#budget.take(piece.length)) return super.push(piece)
    this.destroy()
    return false
  }
}

/**
 * An HTTP or HTTPS server for untrusted clients. It adds the limits that `node:http` lacks: each
 * connection has a deadline at all times and one request in progress, and no group of addresses can
 * take all connections or the time of the parser.
 */
export class HttpServer {
  /** Does not listen yet. */
  readonly server: Server
  readonly #options: HttpServerOptions
  readonly #timeouts: HttpTimeouts
  readonly #origins: ClientOrigins
  readonly #parse: (socket: Socket) => void
  readonly #pacer = new SocketPacer()
  /** The one whose last request began longest ago is first. */
  readonly #connections = new Map<Socket, Connection>()
  /** See `hold`. */
  readonly #held = new Map<Socket, Connection>()

  constructor(options: HttpServerOptions, handler: RequestListener) {
    this.#options = options
    this.#timeouts = { ...defaultTimeouts, ...options.limits }
    this.#origins = new ClientOrigins(options.limits, options.clock)
    const { requestMs, idleMs } = this.#timeouts
    const settings = {
      IncomingMessage: BoundedRequest,
      requestTimeout: requestMs,
      headersTimeout: requestMs,
      keepAliveTimeout: idleMs,
      connectionsCheckingInterval: Math.ceil(requestMs / 10)
    }
    this.server = createServer(settings, this.#oneAtATime(handler))
    // A refused connection must cost neither a parser nor a TLS handshake.
    this.#parse = this.server.listeners('connection')[0]!.bind(this.server)
    this.server.removeAllListeners('connection').on('connection', (socket: Socket) => {
      this.adopt(socket, socket.remoteAddress ?? '')
    })
  }

  /**
   * Serves a connection, also one of another port. Returns the socket of its requests, or undefined
   * if it was refused.
   *
   * @param address IP address of the client.
   */
  adopt(socket: Socket, address: string): Socket | undefined {
    const accepted = this.#accept(socket, address)
    if (accepted !== undefined) this.#parse(accepted)
    return accepted
  }

  /** Closes all connections, also those with a request in progress. */
  closeConnections(): void {
    for (const socket of [...this.#connections.keys(), ...this.#held.keys()]) socket.destroy()
  }

  /**
   * Gives the request in progress on this socket the time of a response again, also for its body.
   * The handler of a long upload or download calls it while that is fast enough.
   */
  extend(socket: Socket): void {
    const connection = this.#connections.get(socket)
    if (connection === undefined) return
    connection.isExtended = true
    this.#closeAfter(socket, connection, this.#timeouts.responseMs)
  }

  /**
   * The request in progress on this socket waits for up to this time before its response. Its
   * connection is not among `limits.connections` while such requests follow each other, so it
   * displaces no other one. The caller must limit these requests.
   */
  hold(socket: Socket, forMs: number): void {
    const connection = this.#connectionOf(socket)
    if (connection === undefined) return
    this.#connections.delete(socket)
    this.#held.set(socket, connection)
    connection.isHeld = true
    this.#closeAfter(socket, connection, forMs + this.#timeouts.responseMs)
  }

  /** Ends `hold`: the connection is among `limits.connections` again, or is closed. */
  release(socket: Socket): void {
    const connection = this.#held.get(socket)
    if (connection === undefined) return
    connection.isHeld = false
    if (this.#connections.size >= this.#options.limits.connections) this.#refuse(socket)
    else if (this.#held.delete(socket)) this.#connections.set(socket, connection)
  }

  #connectionOf(socket: Socket): Connection | undefined {
    return this.#connections.get(socket) ?? this.#held.get(socket)
  }

  /** Whether a `clientError` is only the request timeout of Node, which `extend` has replaced. */
  ignores(error: { readonly code?: string }, socket: Socket): boolean {
    const isExtended = this.#connections.get(socket)?.isExtended === true
    return isExtended && error.code === 'ERR_HTTP_REQUEST_TIMEOUT'
  }

  /** Returns the socket that carries HTTP, or undefined if the connection was refused. */
  #accept(plain: Socket, address: string): Socket | undefined {
    const { certificate, limits } = this.#options
    const origin = this.#origins.enter(address)
    if (origin === undefined) {
      this.#refuse(plain)
      return undefined
    }
    if (this.#connections.size >= limits.connections) this.#evict()
    const socket = this.#pacer.pace(certificate?.secure(plain) ?? plain, origin)
    const connection: Connection = {
      origin,
      waiting: 0,
      deadline: undefined,
      isExtended: false,
      isHeld: false
    }
    this.#connections.set(socket, connection)
    this.#awaitRequest(socket, connection)
    socket.on('error', ignoreError).once('close', () => this.#forget(socket))
    return socket
  }

  /** Closes one of the oldest connections: that of the address with the most connections. */
  #evict(): void {
    let selected: Socket | undefined
    let most = 0
    let examined = 0
    for (const [socket, { origin }] of this.#connections) {
      // A proxy has the connections of many clients.
      const weight = origin.exempt ? 1 : origin.connections
      if (weight > most) [selected, most] = [socket, weight]
      if (++examined === evictionCandidates) break
    }
    if (selected !== undefined) this.#refuse(selected)
  }

  #refuse(socket: Socket): void {
    this.#options.onRefused()
    this.#forget(socket)
    socket.destroy()
  }

  #forget(socket: Socket): void {
    const connection = this.#connectionOf(socket)
    if (connection === undefined) return
    this.#connections.delete(socket)
    this.#held.delete(socket)
    clearTimeout(connection.deadline)
    this.#origins.leave(connection.origin)
  }

  /**
   * Node starts all pipelined requests at once, and reports a closed connection only to the first
   * response. The others would keep their open files for ever.
   */
  #oneAtATime(handler: RequestListener): RequestListener {
    return (request, response) => {
      const { socket } = request
      const connection = this.#connectionOf(socket)
      if (connection === undefined) return
      const start = (): void => {
        connection.waiting--
        connection.isExtended = false
        if (socket.destroyed) return
        if (this.#connections.delete(socket)) this.#connections.set(socket, connection)
        this.#closeAfter(socket, connection, this.#timeouts.responseMs)
        // Before the listener of Node, which starts the next request.
        response.prependOnceListener('finish', () => this.#awaitRequest(socket, connection))
        handler(request, response)
      }
      connection.waiting++
      if (response.socket !== null) start()
      else if (connection.waiting > pipelinedMax) this.#refuse(socket)
      else response.once('socket', start)
    }
  }

  /** Empty lines restart the idle timeout of Node, and do not start its request timeout. */
  #awaitRequest(socket: Socket, connection: Connection): void {
    if (connection.isHeld) {
      connection.isHeld = false
      clearTimeout(connection.deadline)
      connection.deadline = setTimeout(() => this.#awaitRequest(socket, connection), heldAfterMs)
      return
    }
    this.release(socket)
    this.#closeAfter(socket, connection, this.#timeouts.idleMs + this.#timeouts.requestMs)
  }

  #closeAfter(socket: Socket, connection: Connection, delayMs: number): void {
    clearTimeout(connection.deadline)
    if (!socket.destroyed) connection.deadline = setTimeout(() => socket.destroy(), delayMs)
  }
}
