import { connect } from 'node:net'
import { errorCodeOf, isWebSocket, RingsetError } from '@ringset/base'
import { ByteWriter } from '@ringset/base/encoding'
import { wholeShare } from '@ringset/protocol'
import {
  decodeFrame,
  encodeFrame,
  FrameReader,
  hardLimits,
  linkIndex,
  type Packet,
  packet
} from '@ringset/protocol/packets'
import { WebSocket } from 'ws'
import type { BenchCluster } from '../../../src/verify/bench/bench-cluster.ts'
import type { BenchTransport } from '../../../src/verify/bench/population/online-users.ts'
import { gatewayAddresses } from '../../../src/verify/traffic/addresses.ts'
import { Driver, longLivedToken, signInAll } from '../../../src/verify/traffic/driver.ts'

const signInTimeoutMs = 60_000
const heartbeatMs = 30_000
/** Offset of the kind in a frame. */
export const kindAt = 5

/** One connection of a user. */
export interface Listener {
  readonly index: number
  send(sent: Packet): void
}

/** The behaviour of a benchmark's listeners, apart from connecting and sending heartbeats. */
export interface ListenerScript {
  /** The script sends the heartbeats itself. */
  readonly sendsHeartbeats?: boolean
  /**
   * Receives each packet from CONNECTED on. Returns true when the listener is ready for messages.
   */
  onPacket(listener: Listener, received: Packet): boolean
  /**
   * Receives each frame first, and returns true if it needs no decoding. The generator could not
   * decode all messages of a large audience. `frame.buffer` is valid only during the call.
   */
  takesFrame(listener: Listener, frame: FrameReader): boolean
}

interface Wire {
  write(bytes: Buffer): void
  close(): void
}

interface WireEvents {
  onOpen(): void
  onData(chunk: Buffer): void
  onClose(): void
}

export const listenerUid = (index: number): string => `listener${index}`

/** All TCP connections read into this buffer. */
const readBuffer = Buffer.allocUnsafe(256 * 1024)

function dial(address: string, { onOpen, onData, onClose }: WireEvents): Wire {
  if (isWebSocket(address)) {
    const socket = new WebSocket(address, { perMessageDeflate: false })
    socket.on('open', onOpen).on('message', onData).on('close', onClose).on('error', onClose)
    return { write: bytes => socket.send(bytes), close: () => socket.terminate() }
  }
  const { hostname: host, port } = new URL(address)
  const callback = (sizeBytes: number): boolean => {
    onData(readBuffer.subarray(0, sizeBytes))
    return true
  }
  const onread = { buffer: readBuffer, callback }
  const socket = connect({ host, port: Number(port), noDelay: true, onread })
  socket.on('connect', onOpen).on('close', onClose).on('error', onClose)
  return { write: bytes => socket.write(bytes), close: () => socket.destroy() }
}

/**
 * Many connections that cost the generator as little as possible: they speak the protocol without
 * the SDK, and do not reconnect.
 */
export class Listeners {
  /** Connections that have ended after their sign-in. */
  disconnections = 0
  readonly #secret: Buffer
  readonly #addresses: readonly string[]
  readonly #script: ListenerScript
  readonly #ready: Listener[] = []
  readonly #wires = new Set<Wire>()
  readonly #writer = new ByteWriter(512)
  readonly #driver = new Driver()
  #pings = 0

  constructor({ config, secret }: BenchCluster, transport: BenchTransport, script: ListenerScript) {
    this.#secret = secret
    this.#script = script
    this.#addresses = [...gatewayAddresses(config, transport === 'ws').keys()]
    if (script.sendsHeartbeats) return
    this.#driver.sweep(this.#ready, heartbeatMs, listener => this.#ping(listener))
  }

  /** Resolves when `count` listeners are ready. Rejects if one of them is refused. */
  async signIn(count: number, onProgress: (done: number) => void): Promise<void> {
    const connect = async (index: number): Promise<void> => {
      const address = this.#addresses[index % this.#addresses.length]!
      this.#ready.push(await this.#connect(index, address))
    }
    await signInAll(Array(count).keys(), connect, done => {
      if (done % 2_000 === 0) onProgress(done)
    })
  }

  /** Drops all connections abruptly. `signIn` may follow. */
  disconnect(): void {
    for (const wire of this.#wires) wire.close()
    this.#wires.clear()
    this.#ready.length = 0
  }

  close(): void {
    void this.#driver.end()
    this.disconnect()
  }

  [Symbol.dispose](): void {
    this.close()
  }

  #connect(index: number, address: string): Promise<Listener> {
    return new Promise((resolve, reject) => {
      const reader = new FrameReader(hardLimits.frameBytes)
      const listener = { index, send: (sent: Packet) => wire.write(this.#encode(sent)) }
      const timer = setTimeout(() => reject(new RingsetError('TIMEOUT')), signInTimeoutMs).unref()
      let isReady = false
      const onPacket = (received: Packet): void => {
        if (received.kind === 'REDIRECT') {
          resolve(this.#connect(index, received.payload.addresses[0]!))
        } else if (received.kind === 'ERROR' && !isReady) {
          reject(new RingsetError(errorCodeOf(received.payload.code), received.payload.text))
        } else if (this.#script.onPacket(listener, received)) {
          isReady = true
          clearTimeout(timer)
          resolve(listener)
        }
      }
      const wire = dial(address, {
        onOpen: () => {
          const token = longLivedToken(this.#secret, listenerUid(index))
          const device = { deviceId: 'bench', class: 'mobile', sdkVersion: '1' } as const
          listener.send(packet('CONNECT', { token, ...device, connSeq: Date.now() }))
        },
        onData: chunk => {
          reader.push(chunk)
          while (reader.next()) {
            if (this.#script.takesFrame(listener, reader)) continue
            onPacket(decodeFrame(reader.buffer, reader.start, reader.end).packet)
          }
        },
        onClose: () => {
          if (this.#wires.delete(wire) && isReady) this.disconnections++
          if (!isReady) reject(new RingsetError('UNREACHABLE', `${address} closed a connection`))
        }
      })
      this.#wires.add(wire)
    })
  }

  #encode(sent: Packet): Buffer {
    this.#writer.reset()
    encodeFrame(this.#writer, sent, linkIndex, linkIndex, 0, 0)
    return this.#writer.copy()
  }

  #ping(listener: Listener): void {
    const ping = { intervalMs: heartbeatMs, share: wholeShare, cursors: [], fromNewest: true }
    listener.send(
      packet('PING', { ...ping, periodic: true }, { bootId: 1, sequence: ++this.#pings })
    )
  }
}
