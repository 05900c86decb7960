import { createServer, type IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { Log, Metrics } from '@ringset/core/base/ports.ts'
import { WebSocketServer } from 'ws'
import { type AllowedPages, isAllowedAtGateway, originRefusal } from '../clients/allowed-pages.ts'
import { FailureLog } from '../failure-log.ts'
import { MessageCompressor } from './message-compressor.ts'
import { WebSocketTransport } from './web-socket-transport.ts'

/** Limit of the frames of one message: as many as it has pieces of this size, and some more. */
const fragmentBytes = 16 * 1024
const fragmentsMin = 16

export interface WebSocketOptions {
  /** Largest message from a client. */
  readonly messageBytes: number
  /** Limit of all messages of an unauthenticated client. */
  readonly unauthenticatedBytes: number
  /** Undefined: the origin is not checked. */
  readonly pages: AllowedPages | undefined
  readonly log: Log
  readonly metrics: Metrics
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
    const query = new URLSearchParams(request.url!.split('?')[1])
    const transport = WebSocketTransport.of(socket)
    const { pages } = this.#options
    transport.origin = pages === undefined ? origin : undefined
    if (origin !== undefined && pages !== undefined && !isAllowedAtGateway(origin, host, pages)) {
      const error = originRefusal(origin)
      this.#options.metrics.count('client_origins_refused_total')
      this.#refused.warn('', error.facts)
      if (query.get('refusal') !== 'frame') {
        socket.end('HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Length: 0\r\n\r\n')
        socket.destroySoon()
        return
      }
      // Browsers hide the status from a page. The WebSocket opens only to carry the error.
      transport.owner.failed(error)
    }
    const compressor = query.get('compress') === 'zlib' ? this.#compressor : undefined
    this.#webSockets.handleUpgrade(request, socket, head, webSocket =>
      transport.open(webSocket, head.length, compressor)
    )
  }
}
