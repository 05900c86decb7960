import { type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http'
import type { Socket } from 'node:net'
import type { Log, Metrics, RingsetError } from '@ringset/base'
import { WebSocketServer } from 'ws'
import { type AllowedPages, isAllowedAtGateway, originRefusal } from '../clients/allowed-pages.ts'
import type { ClientOrigin } from '../clients/client-origins.ts'
import { HttpProtocol } from '../clients/http-protocol.ts'
import { FailureLog } from '../failure-log.ts'
import { MessageCompressor } from './message-compressor.ts'
import { pollingParameter } from './polling-protocol.ts'
import { ignoreError } from './socket-transport.ts'
import { WebSocketTransport } from './web-socket-transport.ts'

/** The fragment limit per message is `messageBytes` divided by this size, plus `fragmentsMin`. */
const fragmentBytes = 16 * 1024
const fragmentsMin = 16
/** Matches the start of a POST, an OPTIONS, or a GET that is not an upgrade. */
const pollingStart = new RegExp(`^(?:[PO]|GET \\S*[?&]${pollingParameter}=)`)
const requestLineBytes = 1_024
/** The upgrade timeout. It is longer than any timeout that a transport's owner can set. */
const upgradeMs = 120_000

export interface WebSocketOptions {
  /** Largest message from a client. */
  readonly messageBytes: number
  /** The limit on the total size of an unauthenticated client's messages. */
  readonly unauthenticatedBytes: number
  /** The pages that may connect; undefined if the origin is not checked. */
  readonly pages: AllowedPages | undefined
  readonly log: Log
  readonly metrics: Metrics
}

/** The callbacks that a connection's owner provides for its first request. */
export interface FirstRequestHandlers {
  /** Takes over a socket for long polling. Its transport has already reported itself closed. */
  onPolling(): void
  /** Whether the client of this request may open a WebSocket. Otherwise it gets status 429. */
  mayUpgrade(request: IncomingMessage): boolean
}

/** Handles WebSocket upgrade requests. It has no port of its own. */
export class WebSocketAcceptor {
  readonly #options: WebSocketOptions
  readonly #http: HttpProtocol
  readonly #webSockets: WebSocketServer
  readonly #refused: FailureLog
  readonly #compressor = new MessageCompressor()
  readonly #handlers = new WeakMap<Socket, FirstRequestHandlers | undefined>()

  constructor(options: WebSocketOptions) {
    this.#options = options
    this.#refused = new FailureLog(options.log, 'origin_refused')
    this.#webSockets = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      maxPayload: options.messageBytes,
      maxFragments: fragmentsMin + Math.ceil(options.messageBytes / fragmentBytes),
      // Handle one frame per event loop turn, because thousands of pings fit into one chunk.
      allowSynchronousEvents: false,
      autoPong: false
    })
    this.#http = new HttpProtocol(
      {
        timeouts: { requestMs: upgradeMs },
        metrics: options.metrics,
        onRefused() {},
        onUpgrade: (request, socket, head) => {
          const handlers = this.#handlers.get(socket)
          this.#handlers.delete(socket)
          if (handlers?.mayUpgrade(request) === false) refuseUpgrade(socket, 429)
          else this.upgrade(request, socket, head)
        }
      },
      requireUpgrade
    )
  }

  /**
   * Reads the first request of a connection, and returns its transport.
   * @param socket a new connection, over TCP or TLS.
   * @param origin the origin of the client, whose budget is charged for parsing.
   */
  accept(
    socket: Socket,
    origin: ClientOrigin,
    handlers?: FirstRequestHandlers
  ): WebSocketTransport {
    const transport = this.transportOf(socket)
    const read = (): void => {
      const first: Buffer | null = socket.read()
      if (first === null) return
      socket.off('readable', read).unshift(first)
      if (
        handlers !== undefined &&
        pollingStart.test(first.toString('latin1', 0, requestLineBytes))
      ) {
        transport.release()
        handlers.onPolling()
      } else {
        this.#handlers.set(socket, handlers)
        this.#http.serve(socket, origin)
      }
    }
    socket.on('readable', read)
    return transport
  }

  /** Creates a transport for a socket whose requests the caller parses. Call `upgrade` next. */
  transportOf(socket: Socket): WebSocketTransport {
    return new WebSocketTransport(socket, this.#options.unauthenticatedBytes)
  }

  /** Returns ORIGIN_REFUSED if the request comes from a page that may not connect. */
  refusalOf({ headers: { origin, host } }: IncomingMessage): RingsetError | undefined {
    const { pages, metrics } = this.#options
    if (origin === undefined || pages === undefined) return undefined
    if (isAllowedAtGateway(origin, host, pages)) return undefined
    const error = originRefusal(origin)
    metrics.count('client_origins_refused_total')
    this.#refused.warn('', error.facts)
    return error
  }

  /** Responds to a WebSocket upgrade request. The socket's transport must already have an owner. */
  upgrade(request: IncomingMessage, socket: Socket, head: Buffer): void {
    const query = new URLSearchParams(request.url!.split('?')[1])
    const transport = WebSocketTransport.of(socket)
    transport.origin = this.#options.pages === undefined ? request.headers.origin : undefined
    const error = this.refusalOf(request)
    if (error !== undefined) {
      if (query.get('refusal') !== 'frame') {
        refuseUpgrade(socket, 403)
        return
      }
      // Browsers hide the HTTP status from the page, so open the WebSocket just to send the error.
      transport.owner.failed(error)
    }
    const compressor = query.get('compress') === 'zlib' ? this.#compressor : undefined
    const earlyBytes = head.length + socket.readableLength
    this.#webSockets.handleUpgrade(request, socket, head, webSocket =>
      transport.open(webSocket, earlyBytes, compressor)
    )
    // Resume the socket, which the parser has read in paused mode.
    socket.resume()
  }
}

/** Rejects a WebSocket upgrade with an HTTP status, and closes the socket. */
export function refuseUpgrade(socket: Socket, status: number): void {
  const statusLine = `HTTP/1.1 ${status} ${STATUS_CODES[status]}`
  socket.on('error', ignoreError)
  socket.end(`${statusLine}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`)
  socket.destroySoon()
}

function requireUpgrade(_: IncomingMessage, response: ServerResponse): void {
  response.writeHead(426, { Connection: 'close', Upgrade: 'websocket' })
  response.end('This port accepts WebSocket connections only.\n')
}
