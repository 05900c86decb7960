import type { Duplex } from 'node:stream'
import { ByteWriter } from '@ringset/core/base/bytes.ts'
import { RingsetError } from '@ringset/core/base/errors.ts'
import {
  decodeFrame,
  encodeFrame,
  FrameReader,
  linkIndex
} from '@ringset/core/protocol/packets/frame.ts'
import { hardLimits } from '@ringset/core/protocol/packets/layouts.ts'
import type { Packet } from '@ringset/core/protocol/packets/packet.ts'
import type { Transport, TransportOwner } from '@ringset/net/transports/transport.ts'
import type { Forwarder } from '@ringset/server/services/foundation/devices/forwarder.ts'
import { MqttCodec } from './mqtt-codec.ts'
import { MqttConnection, type MqttEnv, type MqttLink } from './mqtt-connection.ts'

/** Largest packet before CONNACK. */
const connectBytesMax = 4 * 1024
/** Time for a client to read the last packets. */
const closingMs = 1_000
/** A closing connection discards its input, for which no user pays, up to this number of reads. */
const discardedReadsMax = 64
/** Time for the gateway of a forwarded client to read the last packets. */
const lingerMs = 30_000

interface MqttTransportOptions extends MqttEnv {
  /** Undefined for a connection that was forwarded already. */
  readonly forwarder: Forwarder | undefined
}

/**
 * Shows the socket of an MQTT client to the gateway as a connection of the client protocol, so
 * that all of its limits and rules apply. The work is done in `#run`, never during a call from the
 * gateway.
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
  /** From the gateway, and not handled yet. */
  #packets: Packet[] = []
  readonly #connection: MqttConnection
  #firstPacket: Buffer | undefined
  /** To the gateway that serves a forwarded client. */
  #upstream: Duplex | undefined
  #isReading = true
  #isScheduled = false
  /** The gateway has ended the connection. */
  #isEnded = false
  /** This side has nothing more to say. */
  #isClosing = false
  #discardedReads = 0
  #isSocketClosed = false
  #isClosed = false
  #timer: NodeJS.Timeout | undefined

  /** @param charge charges a packet to the budget of the user. */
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

  /** Also after the client has left: its last messages still need their acknowledgements. */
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
    // The packets refer to the buffer, which the gateway uses again.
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
    // Unread data would make the close a reset, and the client might lose the last packets.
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
    // Many small pieces of a packet cost more than their bytes.
    if (bytesRead === this.bytesRead && !this.#isClosed) this.charge(0)
  }

  readonly #run = (): void => {
    this.#isScheduled = false
    if (this.#isClosed) return
    const socket = this.#socket
    socket.cork()
    this.#connection.guarded(() => this.#exchange())
    socket.uncork()
    // The last packets of the gateway have the reason.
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
      this.#firstPacket ??= read.bytes
      this.bytesRead += read.bytes.length
      connection.onClientPacket(read.packet, read.bytes.length)
    }
    connection.flush()
  }

  #mayRead(): boolean {
    return this.#isReading && !this.#isEnded && this.#connection.takesPackets
  }
}
