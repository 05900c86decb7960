import type { RequestListener, ServerResponse } from 'node:http'
import { createServer, type Server, type Socket } from 'node:net'
import { type Clock, networkOf, noMetrics } from '@ringset/base'
import { Limiter, limiterEnv } from '@ringset/limits'
import type { Certificate } from '../certificate.ts'
import { type ClientOrigin, ClientOrigins, type OriginLimits } from './client-origins.ts'
import {
  type HttpConnection,
  HttpProtocol,
  type HttpProtocolOptions,
  type HttpTimeouts
} from './http-protocol.ts'

export interface HttpLimits extends OriginLimits, Partial<HttpTimeouts> {
  /** Limit on all open connections. */
  readonly connections: number
  /** The per-address rate limit that `chargeDocument` enforces. Default: no limit. */
  readonly documentBytesPerMinute?: number
}

export interface HttpServerOptions
  extends Pick<HttpProtocolOptions, 'malformedAnswer' | 'metrics' | 'onUpgrade'> {
  /** The TLS certificate. If omitted, the server speaks plain HTTP. */
  readonly certificate?: Certificate | undefined
  readonly limits: HttpLimits
  readonly clock: Clock
  /** Called when a connection is refused or closed because of a limit. */
  onRefused(): void
}

/** Number of connections considered for eviction when a new one needs room. */
const evictionCandidates = 32
/**
 * How long a held connection may take to send its next request. One message can complete thousands
 * of long polls at once.
 */
const heldAfterMs = 5_000
/** The fixed cost of a document, which is added to its size. */
const documentPriceBytes = 16 * 1024

interface Connection {
  readonly origin: ClientOrigin
  readonly http: HttpConnection
  /** Whether `hold` was called for the current request. */
  isHeld: boolean
  /** Releases the hold unless another request arrives first. */
  releaseTimer: NodeJS.Timeout | undefined
}

/**
 * An HTTP or HTTPS server for untrusted clients. It applies admission control, so that no group of
 * addresses can take all connections, and serves them with `HttpProtocol`.
 */
export class HttpServer {
  /** The underlying server. The caller must start it listening. */
  readonly server: Server
  readonly #options: HttpServerOptions
  readonly #origins: ClientOrigins
  readonly #protocol: HttpProtocol
  readonly #documents: Limiter
  /** The connections, ordered by the start of their last request, oldest first. */
  readonly #connections = new Map<Socket, Connection>()
  /** The connections that are exempt from `limits.connections`: see `hold`. */
  readonly #held = new Map<Socket, Connection>()
  #isClosing = false

  constructor(options: HttpServerOptions, handler: RequestListener) {
    const { limits, clock, metrics = noMetrics } = options
    const documentBytes = () => limits.documentBytesPerMinute ?? 0
    this.#options = options
    this.#origins = new ClientOrigins(limits, clock, metrics)
    this.#documents = new Limiter('documentBytes', limiterEnv({ clock, metrics }), documentBytes)
    this.#protocol = new HttpProtocol({ ...options, timeouts: limits }, handler)
    this.server = createServer({ allowHalfOpen: true, noDelay: true }, socket => {
      this.adopt(socket, socket.remoteAddress ?? '')
    })
  }

  /**
   * Serves a connection, which may have been accepted on another port. Returns the socket that its
   * requests will have, or undefined if the connection is refused. Refusal happens before any
   * parsing or TLS handshake.
   *
   * @param address the client's IP address.
   */
  adopt(plain: Socket, address: string): Socket | undefined {
    const { certificate, limits } = this.#options
    const origin = this.#origins.enter(address)
    if (origin === undefined) {
      this.#refuse(plain)
      return undefined
    }
    if (this.#connections.size >= limits.connections) this.#evict()
    const http = this.#protocol.serve(certificate?.secure(plain) ?? plain, origin, {
      onRequest: () => this.#onRequest(socket, connection),
      onResponse: () => this.#onResponse(socket, connection)
    })
    const { socket } = http
    const connection: Connection = { origin, http, isHeld: false, releaseTimer: undefined }
    this.#connections.set(socket, connection)
    return socket.once('close', () => this.#forget(socket))
  }

  /**
   * Charges the client's address for the size of a public response, such as a chat page script.
   * Call it before the response begins. Throws RATE_LIMITED.
   */
  chargeDocument(response: ServerResponse): void {
    const { socket } = response.req
    const client = this.#origins.clientOf(socket.remoteAddress ?? '', response.req)
    if (this.#origins.isExempt(client)) return
    const budget = () => this.#documents.of(networkOf(client))
    const startBytes = socket.bytesWritten
    budget().take(documentPriceBytes)
    response.once('close', () => budget().charge(socket.bytesWritten - startBytes))
  }

  /** Stops listening. Closes each connection when its request completes, or after `graceMs`. */
  async close(graceMs: number): Promise<void> {
    this.#isClosing = true
    const closed = new Promise(resolve => this.server.close(resolve))
    for (const [socket, { http }] of [...this.#connections, ...this.#held]) {
      if (http.isIdle) socket.destroy()
    }
    const timer = setTimeout(() => this.closeConnections(), graceMs)
    await closed
    clearTimeout(timer)
  }

  /** Closes all connections, including those with a request in progress. */
  closeConnections(): void {
    for (const socket of [...this.#connections.keys(), ...this.#held.keys()]) socket.destroy()
  }

  /**
   * Resets the response timeout of this socket's current request, including its body. The handler
   * of a long upload or download calls this as long as the transfer is fast enough.
   */
  extend(socket: Socket): void {
    this.#connectionOf(socket)?.http.extend()
  }

  /**
   * Declares that this socket's current request may wait up to `forMs` for its response. While such
   * requests keep coming, the connection does not count towards `limits.connections`, so it causes
   * no evictions. The caller must limit these requests.
   */
  hold(socket: Socket, forMs: number): void {
    const connection = this.#connectionOf(socket)
    if (connection === undefined) return
    this.#connections.delete(socket)
    this.#held.set(socket, connection)
    connection.isHeld = true
    connection.http.extend(forMs)
  }

  /** Releases a hold: the connection counts towards `limits.connections` again, or is closed. */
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

  #onRequest(socket: Socket, connection: Connection): void {
    clearTimeout(connection.releaseTimer)
    if (this.#connections.delete(socket)) this.#connections.set(socket, connection)
  }

  #onResponse(socket: Socket, connection: Connection): void {
    if (this.#isClosing) socket.destroy()
    else if (connection.isHeld && !socket.destroyed) {
      connection.isHeld = false
      connection.releaseTimer = setTimeout(() => this.release(socket), heldAfterMs)
    } else if (!socket.destroyed) this.release(socket)
  }

  /** Among the oldest connections, closes the one whose address has the most connections. */
  #evict(): void {
    let selected: Socket | undefined
    let most = 0
    let examined = 0
    for (const [socket, { origin }] of this.#connections) {
      // Do not weight an exempt address by its connection count, because a proxy carries the
      // connections of many clients.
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
    clearTimeout(connection.releaseTimer)
    this.#origins.leave(connection.origin)
  }
}
