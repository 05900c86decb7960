import type { Socket } from 'node:net'
import { RingsetError } from '@ringset/base'
import type { RawData, WebSocket } from 'ws'
import type { MessageCompressor } from './message-compressor.ts'
import { ignoreError, resetSocket } from './socket-transport.ts'
import type { Transport, TransportOwner } from './transport.ts'

const noBytes = Buffer.alloc(0)
/**
 * If more than this is queued behind a message that is being compressed, that message is sent
 * uncompressed. Otherwise the client would seem to read slowly.
 */
const queueBytes = 32 * 1024
/**
 * Limit on the messages, control frames and socket reads of a client that has not signed in. Each
 * takes an event loop turn, and there is no user yet to charge it to.
 */
const earlyEventsMax = 32
/** The fragment limit per message before sign-in. The library emits no event for fragments. */
const earlyFragmentsMax = 3

/** The private frame parser of `ws`. A test fails if a new version changes these members. */
interface Receiver {
  _maxFragments: number
  startLoop(): void
}

/** The state that is kept while a message is being compressed. */
interface CompressionQueue {
  /** Sends the message uncompressed now. */
  skip(): void
  /** The messages queued behind the one being compressed. */
  readonly messages: Buffer[]
  bytes: number
}

/**
 * The accepting side of a WebSocket. It exists from the start of the connection, so that the limits
 * of unauthenticated connections also apply to the HTTP request. A refusal is deferred until the
 * WebSocket is open: browsers do not show the response to a failed request.
 */
export class WebSocketTransport implements Transport {
  owner!: TransportOwner
  /** The origin of the client's web page, if it has not been checked yet. */
  origin: string | undefined
  readonly #socket: Socket
  #webSocket: WebSocket | undefined
  /** Data written before the WebSocket is open. */
  #waiting: Buffer | undefined
  /** Undefined if the client has not asked for compression. */
  #compressor: MessageCompressor | undefined
  #queue: CompressionQueue | undefined
  #ending = false
  #requestBytes = 0
  /** Limit on fragments that applies after `authenticated`. */
  #fragmentsMax = 0
  /** What is left of `earlyEventsMax`; undefined after `authenticated`. */
  #earlyEventsLeft: number | undefined = earlyEventsMax
  readonly #unauthenticatedBytes: number

  /**
   * @param unauthenticatedBytes the limit on total message bytes before `authenticated` is called.
   *   Without it, the library would buffer a message up to the largest size allowed for any client.
   */
  constructor(socket: Socket, unauthenticatedBytes: number) {
    this.#socket = socket
    this.#unauthenticatedBytes = unauthenticatedBytes
    ;(socket as OwnedSocket)[transportOf] = this
    // Add an error listener, because the HTTP server removes its own at the upgrade, even if the
    // upgrade is then refused.
    socket.on('error', ignoreError)
    socket.on('close', onClose)
  }

  /** The transport of a socket that was passed to the constructor. */
  static of(socket: Socket): WebSocketTransport {
    return (socket as OwnedSocket)[transportOf]
  }

  /**
   * @param headBytes the number of bytes already received after the HTTP request.
   * @param compressor compresses large messages; undefined if the client does not accept that.
   */
  open(webSocket: WebSocket, headBytes: number, compressor: MessageCompressor | undefined): void {
    this.#webSocket = webSocket
    this.#compressor = compressor
    this.#fragmentsMax = this.#receiver!._maxFragments
    this.#receiver!._maxFragments = earlyFragmentsMax
    this.#requestBytes = this.#socket.bytesRead - headBytes
    ;(webSocket as OwnedWebSocket)[transportOf] = this
    this.#socket.on('data', limitEarlyData)
    this.#socket.on('drain', onDrain)
    webSocket.on('message', onMessage)
    webSocket.on('ping', onPing)
    webSocket.on('pong', onControl)
    webSocket.on('error', onError)
    if (this.#waiting !== undefined) webSocket.send(this.#waiting)
    this.#waiting = undefined
    if (this.#ending) webSocket.close(1000)
  }

  /** Closes the transport but leaves its socket open. Used if the socket was not upgraded. */
  release(): void {
    this.#socket.off('close', onClose)
    this.owner.closed()
  }

  get reading(): boolean {
    return !this.#socket.isPaused()
  }

  set reading(reading: boolean) {
    const paused = this.#webSocket ?? this.#socket
    if (reading) paused.resume()
    else paused.pause()
  }

  get writable(): boolean {
    if (this.#ending || !this.#socket.writable) return false
    const webSocket = this.#webSocket
    return webSocket === undefined || webSocket.readyState === webSocket.OPEN
  }

  /**
   * The unsent bytes. Excludes a message that is being compressed, because it is not waiting for
   * the client.
   */
  get pendingBytes(): number {
    return this.#socket.writableLength + (this.#queue?.bytes ?? 0)
  }

  get full(): boolean {
    return this.#socket.writableLength > 0 && this.#socket.writableNeedDrain
  }

  /** The bytes received, excluding the HTTP request. */
  get bytesRead(): number {
    return this.#socket.bytesRead - this.#requestBytes
  }

  get error(): Error | null {
    return this.#socket.errored
  }

  authenticated(): void {
    this.#socket.off('data', limitEarlyData)
    this.#earlyEventsLeft = undefined
    if (this.#receiver !== undefined) this.#receiver._maxFragments = this.#fragmentsMax
  }

  get #receiver(): Receiver | undefined {
    return (this.#webSocket as { _receiver?: Receiver } | undefined)?._receiver
  }

  /** Counts a frame or read from an unauthenticated client. Fails the connection above a limit. */
  limitEarlyData(): void {
    if (this.#earlyEventsLeft === undefined) return
    const hasEventsLeft = --this.#earlyEventsLeft >= 0
    if (hasEventsLeft && this.bytesRead <= this.#unauthenticatedBytes) return
    this.stopParser()
    const text = `too many ${hasEventsLeft ? 'bytes' : 'frames'} before CONNECT`
    this.owner.failed(new RingsetError('UNEXPECTED_PACKET', text))
  }

  /**
   * Ignores all further input. The library has no public way to do that: it parses the data that it
   * has buffered even after the socket has closed, and one read can hold 10,000 frames. A receiver
   * that never finishes a write makes the library pause the socket.
   */
  stopParser(): void {
    if (this.#receiver !== undefined) this.#receiver.startLoop = () => {}
  }

  /** Passes a message to the owner; an empty message stands for a control frame. */
  deliver(message: Buffer): void {
    this.owner.received(message)
    this.limitEarlyData()
  }

  write(bytes: Buffer): void {
    if (this.#webSocket === undefined) {
      this.#waiting = Buffer.concat([this.#waiting ?? noBytes, bytes])
    } else if (this.#queue !== undefined) {
      this.#queue.messages.push(bytes)
      this.#queue.bytes += bytes.length
      if (this.#queue.bytes > queueBytes) this.#queue.skip()
    } else {
      const skip = this.#compressor?.start(bytes, result => this.#compressed(result))
      if (skip === undefined) this.#webSocket.send(bytes)
      else this.#queue = { skip, messages: [], bytes: 0 }
    }
  }

  #compressed(result: Buffer): void {
    const { messages } = this.#queue!
    this.#queue = undefined
    this.#webSocket!.send(result)
    for (const bytes of messages) this.write(bytes)
  }

  end(): void {
    this.#queue?.skip()
    this.#ending = true
    this.#webSocket?.close(1000)
  }

  destroy(): void {
    this.#socket.destroy()
  }

  reset(): void {
    resetSocket(this.#socket)
  }
}

const transportOf = Symbol('transport')
type OwnedSocket = Socket & { [transportOf]: WebSocketTransport }
type OwnedWebSocket = WebSocket & { [transportOf]: WebSocketTransport }

// This listener is shared by all connections, because a closure per connection costs memory.
function onMessage(this: WebSocket, message: RawData, isBinary: boolean): void {
  const transport = (this as OwnedWebSocket)[transportOf]
  if (!isBinary) {
    transport.owner.failed(new RingsetError('BAD_FRAME', 'WebSocket messages must be binary'))
  }
  transport.deliver(isBinary ? (message as Buffer) : noBytes)
}

function onPing(this: WebSocket, data: Buffer): void {
  const transport = (this as OwnedWebSocket)[transportOf]
  // Skip the pong if the client is not reading. Only the latest ping requires a response.
  if (transport.writable && transport.pendingBytes === 0) this.pong(data)
  transport.deliver(noBytes)
}

function onControl(this: WebSocket): void {
  ;(this as OwnedWebSocket)[transportOf].deliver(noBytes)
}

/** Handles a WebSocket error. The library has already sent the reason as a close code. */
function onError(this: WebSocket, error: Error): void {
  const { code } = error as NodeJS.ErrnoException
  const tooLarge = code === 'WS_ERR_UNSUPPORTED_MESSAGE_LENGTH'
  const { owner } = (this as OwnedWebSocket)[transportOf]
  owner.failed(new RingsetError(tooLarge ? 'FRAME_TOO_LARGE' : 'BAD_FRAME', error.message))
}

function limitEarlyData(this: Socket): void {
  ;(this as OwnedSocket)[transportOf].limitEarlyData()
}

function onDrain(this: Socket): void {
  ;(this as OwnedSocket)[transportOf].owner.drained()
}

function onClose(this: Socket): void {
  const transport = (this as OwnedSocket)[transportOf]
  transport.stopParser()
  transport.owner.closed()
}
