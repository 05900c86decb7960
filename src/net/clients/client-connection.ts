import { errorCodeOf, RingsetError } from '@ringset/base'
import { answer, type Frame, hardLimits, linkIndex, type Packet } from '@ringset/protocol/packets'
import { PacketStream, type StreamOwner, type WriteTurn } from '../packet-stream.ts'
import type { Transport } from '../transports/transport.ts'

export interface ClientConnectionLimits {
  /** Largest frame, sent or received. */
  readonly frameBytes: number
  /** Limit on unsent bytes. Above it, `send` returns false. */
  readonly queueBytes: number
}

export interface ClientConnectionOptions {
  readonly limits?: Partial<ClientConnectionLimits> | undefined
  /** Aborts the attempt to connect. It has no effect on an open connection. */
  readonly signal?: AbortSignal | undefined
  /** Called before the other events, which may fire before `connect` resolves. */
  onOpen?(connection: ClientConnection): void
  onPacket(packet: Packet): void
  /** Called once when an established connection closes. `error` is undefined after `close`. */
  onClose(error: RingsetError | undefined): void
}

const defaultLimits: ClientConnectionLimits = {
  frameBytes: hardLimits.frameBytes,
  /** Unsent bytes per connection. At the limit: further data is sent later. */
  queueBytes: 4 * 1024 * 1024
}

/**
 * An empty stamp. A client accepts any cluster, and learns from CONNECTED if the cluster changed.
 */
const stamp = { clusterTag: 0, epoch: 0 }

/** How long a closing connection waits for the gateway to read the last packets. */
const closingMs = 1_000

/** Opens connections to gateways. Node and browsers have different implementations. */
export interface ClientTransports {
  /**
   * Batches the writes of all connections in the process and shares their buffers, so that
   * thousands of connections are cheap.
   */
  readonly turn: WriteTurn
  /** Rejects with UNREACHABLE, RATE_LIMITED, or CONFIG_INVALID for a bad address, or if aborted. */
  open(address: string, signal?: AbortSignal): Promise<Transport>
}

/** A client's connection to a gateway. It carries stamped packets without interpreting them. */
export class ClientConnection implements StreamOwner {
  readonly #options: ClientConnectionOptions
  readonly #limits: ClientConnectionLimits
  readonly #stream: PacketStream
  #closedByUs = false
  /** The reason that the gateway gave before it closed the connection. */
  #farewell: RingsetError | undefined
  #closing: ReturnType<typeof setTimeout> | undefined

  /** Connects to a gateway. Rejects with the same errors as `ClientTransports.open`. */
  static async connect(
    transports: ClientTransports,
    address: string,
    options: ClientConnectionOptions
  ): Promise<ClientConnection> {
    const transport = await transports.open(address, options.signal)
    const connection = new ClientConnection(transport, transports.turn, options)
    options.onOpen?.(connection)
    transport.start?.()
    return connection
  }

  private constructor(transport: Transport, turn: WriteTurn, options: ClientConnectionOptions) {
    this.#options = options
    this.#limits = { ...defaultLimits, ...options.limits }
    this.#stream = new PacketStream(transport, this, turn, this.#limits.frameBytes)
  }

  /**
   * Returns false when the packet was dropped: the connection is closed, the frame is too large, or
   * too many bytes are unsent.
   */
  send(sent: Packet): boolean {
    const { frameBytes, queueBytes } = this.#limits
    if (this.#closedByUs || this.#stream.backlogBytes > queueBytes) return false
    return this.#stream.send(sent, linkIndex, linkIndex, stamp, frameBytes)
  }

  /**
   * Sends the queued packets, then closes. No more packets are delivered; `onClose` is called
   * afterwards.
   */
  close(): void {
    if (this.#closedByUs) return
    this.#closedByUs = true
    this.#stream.finish()
    this.#closing = setTimeout(() => this.#stream.destroy(), closingMs)
  }

  onFrame({ packet: received }: Frame): void {
    if (received.kind === 'LINK_PING') {
      this.send(answer(received, 'LINK_PONG', {}))
      return
    }
    if (received.kind === 'ERROR' && received.bootId === 0) {
      const { code, text } = received.payload
      this.#farewell = new RingsetError(errorCodeOf(code), text || undefined)
    }
    this.#options.onPacket(received)
  }

  /** Ignores undecodable packets: a newer server may send kinds that this client does not know. */
  onRefused(): void {}

  onGarbage(error: RingsetError): void {
    this.#farewell = error
    this.#stream.destroy()
  }

  onClosed(): void {
    clearTimeout(this.#closing)
    if (this.#closedByUs) this.#options.onClose(undefined)
    else this.#options.onClose(this.#farewell ?? new RingsetError('UNREACHABLE', 'closed'))
  }
}
