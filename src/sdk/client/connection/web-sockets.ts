import { RingsetError } from '@ringset/base'
import { platformBytes } from '@ringset/base/encoding'
import type { Transport, TransportOwner } from '@ringset/net/portable'
import { headerBytes } from '@ringset/protocol/packets'

/**
 * The subset of the standard `WebSocket` that the SDK uses, as provided by browsers and some Node
 * libraries.
 */
export interface StandardWebSocket {
  binaryType: string
  readonly readyState: number
  /** Not available in React Native. */
  readonly bufferedAmount?: number
  onopen: ((event: never) => void) | null
  onmessage: ((event: never) => void) | null
  onclose: ((event: never) => void) | null
  send(bytes: Uint8Array<ArrayBuffer>): void
  close(): void
  /** Only in the package `ws`, whose `close` waits 30 s for a server that does not respond. */
  terminate?(): void
}

type Message = Uint8Array<ArrayBuffer>

export type CreateWebSocket = (address: string) => StandardWebSocket

const openState = 1
/** First byte of a compressed message. Frames start with their length, which is much smaller. */
const zlibStart = 0x78
const connectTimeoutMs = 5_000

/**
 * Connects to `ws://host:port/path` or `wss://…`. Rejects with UNREACHABLE, or CONFIG_INVALID for a
 * bad address.
 */
export function openWebSocket(
  create: CreateWebSocket,
  address: string,
  signal?: AbortSignal
): Promise<Transport> {
  return new Promise((resolve, reject) => {
    let socket: StandardWebSocket
    try {
      socket = create(withOptions(address))
    } catch (cause) {
      throw new RingsetError('CONFIG_INVALID', `${cause}`, { address }, cause)
    }
    const fail = (): void => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', fail)
      socket.onopen = null
      socket.close()
      // Browsers do not expose the reason to the page.
      reject(new RingsetError('UNREACHABLE', `cannot connect to ${address}`, { address }))
    }
    const timer = setTimeout(fail, connectTimeoutMs)
    socket.binaryType = 'arraybuffer'
    socket.onclose = fail
    socket.onopen = () => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', fail)
      resolve(new WebSocketClientTransport(socket))
    }
    if (signal?.aborted) fail()
    else signal?.addEventListener('abort', fail)
  })
}

/** React Native cannot decompress. There, a compressed message is refused as an invalid frame. */
const canDecompress = () => 'DecompressionStream' in globalThis && 'stream' in Blob.prototype

/** Asks the gateway to compress large messages, and to tell a page why it is refused. */
function withOptions(address: string): string {
  const url = new URL(address)
  if (canDecompress()) url.searchParams.set('compress', 'zlib')
  if ('location' in globalThis) url.searchParams.set('refusal', 'frame')
  return url.href
}

/** A transport over a WebSocket. Each message contains whole frames or part of a frame. */
class WebSocketClientTransport implements Transport {
  owner!: TransportOwner
  /** The standard WebSocket API cannot pause reading. */
  reading = true
  readonly full = false
  readonly error = null
  bytesRead = 0
  readonly #socket: StandardWebSocket
  /** Messages waiting for `start` or for a decompression; undefined while none has to wait. */
  #queuedMessages: (Message | undefined)[] | undefined = []
  #closed = false

  constructor(socket: StandardWebSocket) {
    this.#socket = socket
    socket.onclose = () => this.#receive(undefined)
    socket.onmessage = ({ data }: { readonly data: unknown }) => {
      // A text message is not a valid frame, so substitute zeros, which are rejected as invalid.
      const bytes = data instanceof ArrayBuffer ? data : new ArrayBuffer(headerBytes)
      this.bytesRead += bytes.byteLength
      this.#receive(new Uint8Array(bytes))
    }
  }

  start(): void {
    const queued = this.#queuedMessages ?? []
    this.#queuedMessages = undefined
    for (const message of queued) this.#receive(message)
  }

  /** @param message the received message, or undefined if the connection has closed. */
  #receive(message: Message | undefined): void {
    if (this.#closed) return
    if (this.#queuedMessages !== undefined) this.#queuedMessages.push(message)
    else if (message === undefined) this.destroy()
    else if (message[0] === zlibStart && canDecompress()) void this.#decompress(message)
    else this.owner.received(platformBytes.view(message))
  }

  async #decompress(message: Message): Promise<void> {
    this.#queuedMessages = []
    const format = new DecompressionStream('deflate')
    const parts = new Blob([message]).stream().pipeThrough(format).getReader()
    let part = await readPart(parts)
    // Pass on each part immediately, so that the owner can enforce the frame size limit.
    while (part instanceof Uint8Array && !this.#closed) {
      this.owner.received(platformBytes.view(part))
      part = await readPart(parts)
    }
    if (part instanceof RingsetError && !this.#closed) this.owner.failed(part)
    this.start()
  }

  get writable(): boolean {
    return !this.#closed && this.#socket.readyState === openState
  }

  get pendingBytes(): number {
    return this.#socket.bufferedAmount ?? 0
  }

  /** This transport has no separate limits before authentication, so it has none to lift. */
  authenticated(): void {}

  write(bytes: Buffer): void {
    this.#socket.send(bytes as Uint8Array as Uint8Array<ArrayBuffer>)
  }

  end(): void {
    this.#socket.close()
  }

  /**
   * Closes the socket without waiting for the closing handshake, which is slow if the peer is
   * unresponsive.
   */
  destroy(): void {
    if (this.#closed) return
    this.#closed = true
    if (this.#socket.terminate) this.#socket.terminate()
    else this.#socket.close()
    this.owner.closed()
  }

  reset(): void {
    this.destroy()
  }
}

/** Returns the next part of a message, undefined at the end, or a BAD_FRAME error. */
async function readPart(
  parts: ReadableStreamDefaultReader<Uint8Array>
): Promise<Uint8Array | RingsetError | undefined> {
  try {
    return (await parts.read()).value
  } catch (cause) {
    return new RingsetError('BAD_FRAME', 'invalid compression', {}, cause)
  }
}
