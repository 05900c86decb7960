import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { TLSSocket } from 'node:tls'
import type { Transport, TransportOwner } from './transport.ts'

/** A TCP or TLS socket. */
export class SocketTransport implements Transport {
  owner!: TransportOwner
  readonly #socket: Socket
  readonly #slackBytes: number
  /**
   * False while the operating system has accepted all writes, which it usually does immediately.
   */
  #mayHavePending = true

  /** @param slackBytes how many unwritten bytes the socket may buffer before it is `full`. */
  constructor(socket: Socket, slackBytes = 0) {
    this.#slackBytes = slackBytes
    this.#socket = socket
    const owned = socket as OwnedSocket
    owned[transportOf] = this
    socket.on('data', onData)
    socket.on('drain', onDrain)
    socket.on('error', closeOnError)
    socket.on('close', onClose)
  }

  get reading(): boolean {
    return !this.#socket.isPaused()
  }

  set reading(reading: boolean) {
    if (reading) this.#socket.resume()
    else this.#socket.pause()
  }

  get writable(): boolean {
    return this.#socket.writable
  }

  get pendingBytes(): number {
    if (!this.#mayHavePending) return 0
    const { writableLength } = this.#socket
    this.#mayHavePending = writableLength > 0
    return writableLength
  }

  get full(): boolean {
    return (
      this.#mayHavePending && this.pendingBytes > this.#slackBytes && this.#socket.writableNeedDrain
    )
  }

  get bytesRead(): number {
    return this.#socket.bytesRead
  }

  get error(): Error | null {
    return this.#socket.errored
  }

  write(bytes: Buffer): void {
    this.#mayHavePending = true
    this.#socket.write(bytes)
  }

  end(): void {
    this.#socket.end()
  }

  destroy(): void {
    this.#socket.destroy()
  }

  reset(): void {
    resetSocket(this.#socket)
  }
}

/** A stream that another part of the cluster has opened, possibly in memory. */
export class StreamTransport extends SocketTransport {
  constructor(stream: Duplex) {
    super(stream as Socket)
    // The forwarder paused the stream, and adding a `data` listener does not resume it.
    stream.resume()
  }

  /** Copies the data, because an in-memory reader retains the buffer while the writer reuses it. */
  override write(bytes: Buffer): void {
    super.write(Buffer.from(bytes))
  }

  override reset(): void {
    this.destroy()
  }
}

/** Resets the connection if possible: a TLS socket can only be destroyed. */
export function resetSocket(socket: Socket): void {
  if (socket instanceof TLSSocket) socket.destroy()
  else socket.resetAndDestroy()
}

const transportOf = Symbol('transport')
type OwnedSocket = Socket & { [transportOf]: SocketTransport }

// This listener is shared by all sockets, because a closure per connection costs memory.
function onData(this: Socket, chunk: Buffer): void {
  ;(this as OwnedSocket)[transportOf].owner.received(chunk)
}

function onDrain(this: Socket): void {
  ;(this as OwnedSocket)[transportOf].owner.drained()
}

/** A no-op `error` listener. An unhandled error would crash the process; `close` follows anyway. */
export function ignoreError(): void {}

/** Closes a socket on error. Node leaves a TLS socket open after an invalid record. */
export function closeOnError(this: Socket, error: Error): void {
  this.destroy(error)
}

function onClose(this: Socket): void {
  ;(this as OwnedSocket)[transportOf].owner.closed()
}
