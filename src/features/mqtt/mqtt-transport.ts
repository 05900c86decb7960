import type { Duplex } from 'node:stream'
import { RingsetError } from '@ringset/base'
import { ByteWriter, platformBytes } from '@ringset/base/encoding'
import type { Transport, TransportOwner } from '@ringset/net/portable'
import {
  decodeFrame,
  encodeFrame,
  FrameReader,
  hardLimits,
  linkIndex,
  type Packet
} from '@ringset/protocol/packets'
import type { Forwarder } from '@ringset/services/foundation'
import { MqttCodec } from './mqtt-codec.ts'
import { MqttConnection, type MqttEnv, type MqttLink } from './mqtt-connection.ts'

/**
 * The maximum packet size before CONNACK.
 * @limit MQTT: size of a CONNECT (bytes) → the connection is closed
 */
const connectBytesMax = 4 * 1024
/** How long a client has to read the final packets. */
const closingMs = 1_000
/**
 * The maximum number of reads that a closing connection discards. This input is not charged to any
 * user.
 */
const discardedReadsMax = 64
/** How long a forwarded client's gateway has to read the final packets. */
const lingerMs = 30_000

interface MqttTransportOptions extends MqttEnv {
  /** Undefined for a connection that was forwarded already. */
  readonly forwarder: Forwarder | undefined
}

/**
 * Presents an MQTT client's socket to the gateway as a native client connection, so that all of its
 * limits and rules apply. The work is done in `#run`, never during a call from the gateway.
 */
export class MqttTransport implements Transport, MqttLink {
  owner!: TransportOwner
  readonly full = false
  readonly codec = new MqttCodec(connectBytesMax)
  readonly charge: (sizeBytes: number) => void
  bytesRead = 0
  readonly #socket: Duplex
  readonly #options: MqttTransportOptions
  readonly #frames = new FrameReader(hardLimits.frameBytes)
  /** Packets from the gateway that have not been handled yet. */
  #packets: Packet[] = []
  readonly #connection: MqttConnection
  #firstPacket: Buffer | undefined
  /** The stream to the gateway that serves a forwarded client. */
  #upstream: Duplex | undefined
  #isReading = true
  #isScheduled = false
  /** Whether the gateway has closed the connection. */
  #isEnded = false
  /** Whether this side has finished writing. */
  #isClosing = false
  #discardedReads = 0
  #isSocketClosed = false
  #isClosed = false
  #timer: NodeJS.Timeout | undefined

  /** @param charge charges a packet to the user's budget. */
  constructor(socket: Duplex, charge: (sizeBytes: number) => void, options: MqttTransportOptions) {
    this.#socket = socket
    this.charge = charge
    this.#options = options
    this.#connection = new MqttConnection(this, options)
    socket.on('data', this.#onData).on('drain', this.wake)
    socket.on('error', error => socket.destroy(error))
    socket.on('close', () => {
      this.#isSocketClosed = true
      if (this.#upstream !== undefined) this.#endUpstream(this.#upstream)
      this.wake()
    })
    this.wake()
  }

  get reading(): boolean {
    return this.#isReading
  }

  set reading(reading: boolean) {
    this.#isReading = reading
    if (reading) this.wake()
  }

  /**
   * Stays true even after the client has left: its last messages still need their acknowledgements.
   */
  get writable(): boolean {
    return !this.#isEnded && !this.#isClosed
  }

  get pendingBytes(): number {
    return this.#socket.writableLength
  }

  get error(): Error | null {
    return this.#socket.errored
  }

  write(bytes: Buffer): void {
    const frames = this.#frames
    // Copy the bytes, because the packets reference a buffer that the gateway reuses.
    frames.push(Buffer.from(bytes))
    while (frames.next()) {
      this.#packets.push(decodeFrame(frames.buffer, frames.start, frames.end).packet)
    }
    this.wake()
  }

  end(): void {
    this.#isEnded = true
    this.wake()
  }

  destroy(): void {
    this.#upstream?.destroy()
    this.#socket.destroy()
    this.end()
  }

  reset(): void {
    this.destroy()
  }

  toClient(bytes: Buffer): void {
    if (this.#socket.writable) this.#socket.write(bytes)
  }

  toGateway(packet: Packet): boolean {
    if (!this.writable) return false
    const writer = new ByteWriter(256)
    encodeFrame(writer, packet, linkIndex, linkIndex, 0, 0)
    this.owner.received(writer.finish())
    return true
  }

  async forward(uid: string): Promise<void> {
    const { forwarder, metrics } = this.#options
    const isWanted = () => !this.#isEnded && !this.#isClosing
    if (forwarder === undefined || !isWanted()) throw new RingsetError('MOVED')
    const upstream = await forwarder.open(uid, 'translated', isWanted)
    if (!isWanted()) {
      upstream.destroy()
      return
    }
    metrics.count('mqtt_forwarded_total')
    this.#upstream = upstream
    upstream.once('close', () => this.close())
    upstream.write(Buffer.concat([this.#firstPacket!, this.codec.takeUnread()]))
    if (this.#isSocketClosed) this.#endUpstream(upstream)
    else this.#socket.off('data', this.#onData).pipe(upstream).pipe(this.#socket)
  }

  close(): void {
    if (this.#isClosing) return
    this.#isClosing = true
    this.#upstream?.destroy()
    // Discard unread data. It would turn the close into a TCP reset, and the client might lose the
    // last packets.
    this.#socket.unpipe().end().resume()
    this.#destroyAfter(closingMs)
    this.wake()
  }

  readonly wake = (): void => {
    if (this.#isScheduled) return
    this.#isScheduled = true
    queueMicrotask(this.#run)
  }

  #endUpstream(upstream: Duplex): void {
    upstream.unpipe().end().resume()
    this.#destroyAfter(lingerMs)
  }

  #destroyAfter(delayMs: number): void {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.destroy(), delayMs).unref()
  }

  readonly #onData = (chunk: Buffer): void => {
    if (this.#isClosing) {
      if (++this.#discardedReads > discardedReadsMax) this.#socket.pause()
      return
    }
    const { bytesRead } = this
    this.codec.push(chunk)
    this.#run()
    // Charge for each fragment, because a heavily fragmented packet costs more than its size
    // suggests.
    if (bytesRead === this.bytesRead && !this.#isClosed) this.charge(0)
  }

  readonly #run = (): void => {
    this.#isScheduled = false
    if (this.#isClosed) return
    const socket = this.#socket
    socket.cork()
    this.#connection.guarded(() => this.#exchange())
    socket.uncork()
    // Handle the gateway's last packets first, because they contain the reason for closing.
    if (this.#isEnded && this.#packets.length === 0) {
      this.#connection.onGatewayEnd()
      this.close()
    }
    if (!this.#isClosing && this.#upstream === undefined) {
      if (this.#mayRead()) socket.resume()
      else socket.pause()
    }
    if (!this.#isClosing || !this.#isSocketClosed) return
    this.#isClosed = true
    clearTimeout(this.#timer)
    this.owner.closed()
  }

  #exchange(): void {
    const connection = this.#connection
    const packets = this.#packets
    this.#packets = []
    for (const packet of packets) connection.onGatewayPacket(packet)
    while (this.#mayRead()) {
      const read = this.codec.next()
      if (read === undefined) {
        if (this.#isSocketClosed) connection.onClientEnd()
        break
      }
      this.#firstPacket ??= platformBytes.own(read.bytes)
      this.bytesRead += read.bytes.length
      connection.onClientPacket(read.packet, read.bytes.length)
    }
    connection.flush()
  }

  #mayRead(): boolean {
    return this.#isReading && !this.#isEnded && this.#connection.takesPackets
  }
}
