import {
  createServer,
  IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse
} from 'node:http'
import type { Socket } from 'node:net'
import type { Metrics } from '@ringset/base'
import { PieceBudget } from '../piece-budget.ts'
import { ignoreError } from '../transports/socket-transport.ts'
import type { ClientOrigin } from './client-origins.ts'
import { SocketPacer, sliced, unpaced } from './paced-socket.ts'

export interface HttpTimeouts {
  /**
   * The timeout for receiving a request's head, and separately its body. For the first request, it
   * includes the TLS handshake. Later heads may take up to twice as long from their first byte.
   */
  readonly requestMs: number
  /** An unused connection is closed after this time. */
  readonly idleMs: number
  /** The timeout from the start of a request until the client has received the whole response. */
  readonly responseMs: number
}

export interface HttpProtocolOptions {
  readonly timeouts?: Partial<HttpTimeouts>
  /** Where to report rate-limited addresses. */
  readonly metrics?: Metrics
  /** The raw response to a malformed or timed-out request. The default response has no body. */
  readonly malformedAnswer?: string | undefined
  /** Called when a connection is closed for having too many queued requests. */
  onRefused(): void
  /**
   * Takes over an idle connection whose request asks for another protocol. `socket` is the one that
   * was passed to `serve`. Without this option, such a request is handled like any other.
   */
  readonly onUpgrade?:
    | ((request: IncomingMessage, socket: Socket, head: Buffer) => void)
    | undefined
}

/** Tells the owner of a connection whether it is in use. */
export interface HttpActivity {
  onRequest(): void
  /** Called when a response has finished. */
  onResponse(): void
}

const defaultTimeouts: HttpTimeouts = { requestMs: 10_000, idleMs: 30_000, responseMs: 60_000 }
/** The maximum number of pipelined requests that can be queued on one connection. */
const pipelinedMax = 16
const lateAnswer = 'HTTP/1.1 408 Request Timeout\r\nConnection: close\r\n\r\n'

/**
 * A request that limits how fragmented its body may be. Counting chunks in a `data` listener would
 * start the stream flowing before the handler reads it.
 */
class BoundedRequest extends IncomingMessage {
  readonly #budget = new PieceBudget()

  override push(piece: Buffer | null): boolean {
    if (piece === null || this.#budget.take(piece.length)) return super.push(piece)
    this.destroy()
    return false
  }
}

/**
 * Serves HTTP/1.1 to untrusted clients. This is the only user of the `node:http` server. The parser
 * is fed small slices, and each connection has one request in progress and a deadline at all times.
 * The caller accepts, counts and decrypts the connections.
 */
export class HttpProtocol {
  readonly #options: HttpProtocolOptions
  readonly #timeouts: HttpTimeouts
  /**
   * This server only parses requests. It never listens, so Node's request timeouts do not apply.
   */
  readonly #parser: Server
  readonly #pacer: SocketPacer
  readonly #connections = new WeakMap<object, HttpConnection>()

  constructor(options: HttpProtocolOptions, handler: RequestListener) {
    const { malformedAnswer, onUpgrade } = options
    this.#options = options
    this.#pacer = new SocketPacer(options.metrics)
    this.#timeouts = { ...defaultTimeouts, ...options.timeouts }
    // Node must not respond on its own, because that would bypass the connection's request queue.
    this.#parser = createServer({
      IncomingMessage: BoundedRequest,
      keepAliveTimeout: this.#timeouts.idleMs,
      requireHostHeader: false
    })
    const serve: RequestListener = (request, response) => {
      if (request.httpVersion !== '1.1' || 'host' in request.headers) handler(request, response)
      else response.writeHead(400, { connection: 'close' }).end()
    }
    this.#queueEach('request', serve)
    this.#queueEach('checkContinue', (request, response) => {
      response.writeContinue()
      serve(request, response)
    })
    this.#queueEach('checkExpectation', (_, response) => response.writeHead(417).end())
    if (malformedAnswer !== undefined) {
      this.#parser.on('clientError', (_, socket) => this.#connections.get(socket)?.fail())
    }
    if (onUpgrade === undefined) return
    this.#parser.on('upgrade', (request, stream, head) => {
      // Newer versions of Node pass another stream if the request has a body.
      if (this.#connections.get(stream)?.detach()) onUpgrade(request, unpaced(stream), head)
      else request.socket.destroy()
    })
  }

  /**
   * Serves HTTP on a connection.
   * @param socket a TCP or TLS socket from which nothing has been read.
   */
  serve(socket: Socket, origin: ClientOrigin, activity?: HttpActivity): HttpConnection {
    // Slice a load balancer's input too. It is exempt from rate limits, but may still forward an
    // attacker's bytes.
    const input = origin.exempt ? sliced(socket) : this.#pacer.pace(socket, origin)
    const answer = this.#options.malformedAnswer ?? lateAnswer
    const connection = new HttpConnection(input, this.#timeouts, answer, activity)
    this.#connections.set(input, connection)
    // Drop a connection that was reset before this call. It has no address, and handlers rely on
    // the address.
    if (input.remoteAddress === undefined) input.destroy()
    else this.#parser.emit('connection', input)
    return connection
  }

  #queueEach(event: string, serve: RequestListener): void {
    this.#parser.on(event, (request: IncomingMessage, response: ServerResponse) => {
      const { socket } = request
      if (socket.destroyed || this.#connections.get(socket)!.add({ request, response, serve }))
        return
      this.#options.onRefused()
      socket.destroy()
    })
  }
}

interface Exchange {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly serve: RequestListener
}

/** Tracks the requests and the deadline of one `HttpProtocol` connection. */
export class HttpConnection {
  /** The socket that handlers see as `request.socket`. */
  readonly socket: Socket
  readonly #timeouts: HttpTimeouts
  readonly #failureAnswer: string
  readonly #activity: HttpActivity | undefined
  /** The unanswered requests with their responses. The first one is in progress. */
  readonly #exchanges: Exchange[] = []
  #deadline: NodeJS.Timeout | undefined

  constructor(socket: Socket, timeouts: HttpTimeouts, answer: string, activity?: HttpActivity) {
    this.socket = socket
    this.#timeouts = timeouts
    this.#failureAnswer = answer
    this.#activity = activity
    socket.on('error', ignoreError).once('close', () => clearTimeout(this.#deadline))
    this.#after(timeouts.requestMs, () => this.fail())
  }

  /** Whether no request is in progress. */
  get isIdle(): boolean {
    return this.#exchanges.length === 0
  }

  /** Resets the response timeout of the current request and its body, adding `extraMs`. */
  extend(extraMs = 0): void {
    if (this.isIdle) return
    this.#after(extraMs + this.#timeouts.responseMs, () => this.socket.destroy())
  }

  /**
   * Queues a request, or returns false if the queue is full. Node emits all pipelined requests at
   * once, but notifies only the first response when the connection closes. Without this queue, the
   * other responses would keep their files open forever.
   */
  add(exchange: Exchange): boolean {
    if (this.#exchanges.length > pipelinedMax) return false
    if (this.#exchanges.push(exchange) === 1) this.#start(exchange)
    return true
  }

  /** Cancels the deadline before an upgrade. Returns false if another request is in progress. */
  detach(): boolean {
    if (!this.isIdle || !this.socket.writable) return false
    clearTimeout(this.#deadline)
    return true
  }

  /** Closes the connection of a client whose request is malformed or late. */
  fail(): void {
    const { socket } = this
    // Send no error response on an unused connection. Browsers connect in advance, and would
    // mistake it for the response to their first request.
    const mayAnswer = socket.bytesRead > 0 && !this.#exchanges[0]?.response.headersSent
    if (socket.writable && mayAnswer) socket.write(this.#failureAnswer)
    // Use `destroy`, because `end` would keep the descriptor until the client closes its side.
    socket.destroy()
  }

  #start({ request, response, serve }: Exchange): void {
    const { requestMs, responseMs } = this.#timeouts
    this.#after(requestMs, () => {
      if (request.complete) this.#after(responseMs - requestMs, () => this.socket.destroy())
      else this.fail()
    })
    // The next handler must not run inside a `finish` or `socket` event. Node also emits these
    // events from the callback of a failed write, and a write at that point makes it finish a
    // response twice.
    response.once('close', () => this.#next())
    this.#activity?.onRequest()
    serve(request, response)
  }

  #next(): void {
    const { socket } = this
    this.#exchanges.shift()
    this.#activity?.onResponse()
    const [next] = this.#exchanges
    if (!socket.writable) this.#after(this.#timeouts.requestMs, () => socket.destroy())
    else if (next !== undefined) this.#start(next)
    else this.#awaitRequest(socket.bytesRead, this.#timeouts.idleMs)
  }

  /**
   * Polls for the start of the next request. Node has no event for its first byte, and every byte
   * resets Node's idle timeout.
   */
  #awaitRequest(bytesRead: number, leftMs: number): void {
    const { requestMs } = this.#timeouts
    this.#after(Math.min(requestMs, leftMs), () => {
      const isSilent = this.socket.bytesRead === bytesRead
      if (isSilent && leftMs > requestMs) this.#awaitRequest(bytesRead, leftMs - requestMs)
      else this.#after(requestMs, () => this.socket.destroy())
    })
  }

  #after(delayMs: number, run: () => void): void {
    clearTimeout(this.#deadline)
    if (!this.socket.destroyed) this.#deadline = setTimeout(run, Math.max(delayMs, 0))
  }
}
