import { createServer, type IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { WebSocketServer } from 'ws'
import { isLoopback } from '../../base/host-port.ts'
import type { Log, Metrics } from '../../base/ports.ts'
import { FailureLog } from '../failure-log.ts'
import { MessageCompressor } from './message-compressor.ts'
import { WebSocketTransport } from './web-socket-transport.ts'

/** Limit of the frames of one message: as many as it has pieces of this size, and some more. */
const fragmentBytes = 16 * 1024
const fragmentsMin = 16

const loggedOriginMax = 300

export interface WebSocketOptions {
  /** Largest message from a client. */
  readonly messageBytes: number
  /** Limit of all messages of an unauthenticated client. */
  readonly unauthenticatedBytes: number
  readonly pages: AllowedPages
  readonly log: Log
  readonly metrics: Metrics
}

/** The web pages that may connect. Programs that are not browsers have no origin and always may. */
export interface AllowedPages {
  /** Without any, pages from `hosts`, loopback and the host of the gateway may connect. */
  readonly origins: readonly string[]
  /** Hosts of the entry points, which serve the chat page. */
  readonly hosts: readonly string[]
}

/** Answers the HTTP requests by which clients open a WebSocket. Has no port of its own. */
export class WebSocketAcceptor {
  readonly #options: WebSocketOptions
  readonly #http = createServer()
  readonly #webSockets: WebSocketServer
  readonly #refused: FailureLog
  readonly #compressor = new MessageCompressor()

  constructor(options: WebSocketOptions) {
    this.#options = options
    this.#refused = new FailureLog(options.log, 'origin_refused')
    this.#webSockets = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      maxPayload: options.messageBytes,
      maxFragments: fragmentsMin + Math.ceil(options.messageBytes / fragmentBytes),
      // One frame per turn of the event loop: thousands of pings fit into one piece of data.
      allowSynchronousEvents: false,
      autoPong: false
    })
    this.#http.on('upgrade', (request, socket, head) =>
      this.#upgrade(request, socket as Socket, head)
    )
    this.#http.on('request', (_, response) => {
      response.writeHead(426, { Connection: 'close', Upgrade: 'websocket' })
      response.end('This port accepts WebSocket connections only.\n')
    })
  }

  /** @param socket a new connection, over TCP or TLS. */
  accept(socket: Socket): WebSocketTransport {
    const transport = new WebSocketTransport(socket, this.#options.unauthenticatedBytes)
    this.#http.emit('connection', socket)
    return transport
  }

  #upgrade(request: IncomingMessage, socket: Socket, head: Buffer): void {
    const { origin, host } = request.headers
    if (origin !== undefined && !isAllowedOrigin(origin, host, this.#options.pages)) {
      this.#options.metrics.count('client_origins_refused_total')
      this.#refused.warn('', { origin: origin.slice(0, loggedOriginMax) })
      socket.end('HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Length: 0\r\n\r\n')
      socket.destroySoon()
      return
    }
    const compressor = acceptsZlib(request.url!) ? this.#compressor : undefined
    this.#webSockets.handleUpgrade(request, socket, head, webSocket =>
      WebSocketTransport.of(socket).open(webSocket, head.length, compressor)
    )
  }
}

/** Whether a client has asked for compressed messages. */
function acceptsZlib(url: string): boolean {
  return new URLSearchParams(url.split('?')[1]).get('compress') === 'zlib'
}

/** @param host the `Host` header. */
export function isAllowedOrigin(
  origin: string,
  host: string | undefined,
  { origins, hosts }: AllowedPages
): boolean {
  if (origins.length > 0) return origins.includes(origin)
  const page = hostNameOf(origin)
  if (page === undefined) return false
  return isLoopback(page) || page === hostNameOf(`http://${host}`) || hosts.includes(page)
}

function hostNameOf(url: string): string | undefined {
  if (!URL.canParse(url)) return undefined
  // An IPv6 address comes in brackets.
  return new URL(url).hostname.replace(/^\[|\]$/g, '')
}
