import { randomBytes } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { RingsetError } from '@ringset/core/base/errors.ts'
import type { ClientScheme } from '@ringset/core/base/host-port.ts'
import type { Clock, Metrics } from '@ringset/core/base/ports.ts'
import {
  decodePollingHead,
  type PollingHead,
  pollingHeadBytes,
  pollingOperations,
  pollingStatuses,
  pollingWaitMs,
  secretBytes
} from '../transports/polling-protocol.ts'
import { PollingTransport, respond } from '../transports/polling-transport.ts'
import { ignoreError } from '../transports/socket-transport.ts'
import type { Transport } from '../transports/transport.ts'
import type { ClientLimits } from './client-limits.ts'
import { HttpServer } from './http-server.ts'

/** How a socket has reached the gateway. */
export interface Arrival {
  readonly scheme: ClientScheme
  /** IP address of the client. */
  readonly address: string
}

export interface PollingServerOptions {
  readonly limits: ClientLimits
  readonly clock: Clock
  readonly metrics: Metrics
  /** Treats a new connection like a socket. Does not call `open` if it exceeds a limit. */
  admit(arrival: Arrival, open: (charge: (sizeBytes: number) => void) => Transport): void
  /** ORIGIN_REFUSED, if the request comes from a page that may not connect. */
  refusalOf(request: IncomingMessage): RingsetError | undefined
}

/** A browser asks again for the permission to send requests after this time. */
const preflightSeconds = 7_200

/**
 * Answers the requests of clients that use long polling. It has no port: the gateway passes on the
 * sockets of its WebSocket ports that do not begin with an upgrade.
 */
export class PollingServer {
  readonly #options: PollingServerOptions
  readonly #http: HttpServer
  readonly #arrivals = new WeakMap<Socket, Arrival>()
  /** The key of a transport is its secret, in hexadecimal. */
  readonly #transports = new Map<string, PollingTransport>()
  readonly #heldSockets = new WeakMap<PollingTransport, Socket>()
  #isStopping = false

  constructor(options: PollingServerOptions) {
    const { limits, clock, metrics } = options
    this.#options = options
    const httpLimits = {
      exemptNetworks: limits.exemptNetworks,
      requestMs: limits.greetingTimeoutMs,
      idleMs: 6 * limits.greetingTimeoutMs,
      responseMs: 12 * limits.greetingTimeoutMs,
      get connections() {
        return limits.greetings
      },
      /** A client sends on one socket while it waits on another. */
      get connectionsPerAddress() {
        return 2 * limits.connectionsPerAddress
      },
      get connectionsPerSecondPerAddress() {
        return limits.connectionsPerSecondPerAddress
      }
    }
    const onRefused = () => metrics.count('client_connections_refused_total')
    // A proxy that has kept the socket then repeats the upgrade on a new one.
    const onUpgrade = (_: IncomingMessage, socket: Socket) => socket.destroy()
    this.#http = new HttpServer(
      { limits: httpLimits, clock, metrics: options.metrics, onRefused, onUpgrade },
      (request, response) => this.#onRequest(request, response)
    )
  }

  /** Open connections of clients, not sockets. */
  get connections(): number {
    return this.#transports.size
  }

  /** @param socket its first request is unread. */
  accept(socket: Socket, arrival: Arrival): void {
    const parsed = this.#isStopping ? undefined : this.#http.adopt(socket, arrival.address)
    if (parsed === undefined) socket.destroy()
    else this.#arrivals.set(parsed, arrival)
  }

  /** Closes all sockets as soon as the owners have closed the connections of the clients. */
  stop(): void {
    this.#isStopping = true
    this.#closeIfDone()
  }

  #closeIfDone(): void {
    // The last responses are written in this turn.
    if (this.#isStopping && this.connections === 0)
      setImmediate(() => this.#http.closeConnections())
  }

  #onRequest(request: IncomingMessage, response: ServerResponse): void {
    request.on('error', ignoreError)
    if (request.method === 'OPTIONS') {
      response.setHeader('Access-Control-Allow-Headers', 'Content-Type')
      response.setHeader('Access-Control-Max-Age', preflightSeconds)
      respond(response, 200)
    } else if (request.method !== 'POST') respond(response, pollingStatuses.invalid)
    else {
      readHead(request, head => {
        if (head === undefined) respond(response, pollingStatuses.invalid)
        else this.#serve(request, response, head)
      })
    }
  }

  #serve(request: IncomingMessage, response: ServerResponse, head: PollingHead): void {
    const { operation, secret, offset } = head
    const transport = this.#transports.get(Buffer.from(secret).toString('hex'))
    this.#options.metrics.count('client_polling_requests_total')
    if (operation === pollingOperations.open) {
      request.resume()
      this.#open(request, response)
    } else if (transport === undefined) respond(response, pollingStatuses.unknown)
    else if (operation === pollingOperations.receive) {
      request.resume()
      transport.receive(response, offset)
      if (transport.isAuthenticated && transport.writable) this.#hold(transport, request.socket)
    } else if (operation === pollingOperations.send || operation === pollingOperations.close) {
      // An upload may be on a slow link, or wait for the budget of its user.
      this.#http.extend(request.socket)
      transport.send(request, response, offset, operation === pollingOperations.close)
    } else respond(response, pollingStatuses.invalid)
  }

  /** Each connection of a user has one socket that is not evicted for others. */
  #hold(transport: PollingTransport, socket: Socket): void {
    if (this.#heldSockets.get(transport) !== socket) this.#release(transport)
    this.#heldSockets.set(transport, socket)
    this.#http.hold(socket, pollingWaitMs)
  }

  #release(transport: PollingTransport): void {
    const socket = this.#heldSockets.get(transport)
    if (socket !== undefined) this.#http.release(socket)
  }

  #open(request: IncomingMessage, response: ServerResponse): void {
    const secret = randomBytes(secretBytes)
    const key = secret.toString('hex')
    const onClosed = (): void => {
      this.#release(this.#transports.get(key)!)
      this.#transports.delete(key)
      this.#closeIfDone()
    }
    this.#options.admit(this.#arrivals.get(request.socket)!, charge => {
      const opened = new PollingTransport({ charge, onClosed })
      this.#transports.set(key, opened)
      return opened
    })
    const transport = this.#transports.get(key)
    if (transport === undefined) {
      respond(response, 429)
      return
    }
    const refusal = this.#options.refusalOf(request)
    if (refusal !== undefined) transport.owner.failed(refusal)
    transport.open(response, secret)
  }
}

/** Calls `onHead` once, unless the socket closes first; with undefined if the body is too short. */
function readHead(request: IncomingMessage, onHead: (head: PollingHead | undefined) => void): void {
  const finish = (bytes?: Buffer): void => {
    request.off('readable', read).off('end', finish)
    onHead(bytes?.length === pollingHeadBytes ? decodePollingHead(bytes) : undefined)
  }
  const read = (): void => {
    const bytes: Buffer | null = request.read(pollingHeadBytes)
    if (bytes !== null) finish(bytes)
  }
  request.on('readable', read).on('end', finish)
}
