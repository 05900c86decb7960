import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { inflateSync } from 'node:zlib'
import type { ClientScheme } from '@ringset/base'
import { ByteWriter } from '@ringset/base/encoding'
import {
  decodeFrame,
  encodeFrame,
  type Frame,
  FrameReader,
  type KindName,
  type Packet
} from '@ringset/protocol/packets'
import { type ClientOptions, WebSocket } from 'ws'
import { testAuthorities } from './certificates.ts'
import { until } from './until.ts'

/** The bytes of one frame. */
export function frameOf(
  packet: Packet,
  at: { to?: number; from?: number; clusterTag?: number; epoch?: number; table?: Buffer } = {}
): Buffer {
  const writer = new ByteWriter()
  const { to = 0xff, from = 0xff, clusterTag = 0, epoch = 0, table } = at
  encodeFrame(writer, packet, to, from, clusterTag, epoch, table)
  return writer.copy()
}

export interface RawPeerOptions extends ClientOptions {
  /** Asks for compressed messages. */
  readonly compress?: boolean
  /** The URL's query string, without `compress`. */
  readonly query?: string
}

function dial(port: number, isEncrypted: boolean): Socket {
  const at = { host: '127.0.0.1', port, noDelay: true }
  return isEncrypted ? connectTls({ ...at, ca: [...testAuthorities] }) : connect(at)
}

/** A connection without protocol logic: sends any bytes, and records all received frames. */
export class RawPeer {
  readonly socket: Socket
  /** Undefined over TCP. */
  readonly webSocket: WebSocket | undefined
  readonly frames: Frame[] = []
  /** Compressed messages received so far. */
  compressed = 0
  closed = false
  /** Receives each frame. By default it records them. */
  onFrame = (frame: Frame): unknown => this.frames.push(frame)
  /** Messages for a WebSocket that is not open yet. */
  readonly #waiting: (Buffer | string)[] = []

  /** @param port a loopback port, or a socket that carries frames. */
  constructor(port: number | Socket, scheme: ClientScheme = 'tcp', options: RawPeerOptions = {}) {
    const isEncrypted = scheme === 'tls' || scheme === 'wss'
    const socket = typeof port === 'number' ? dial(port, isEncrypted) : port
    this.socket = socket
    const reader = new FrameReader(1 << 24)
    const read = (chunk: Buffer): void => {
      reader.push(chunk)
      while (reader.next()) this.onFrame(decodeFrame(reader.buffer, reader.start, reader.end))
    }
    if (scheme === 'tcp' || scheme === 'tls') socket.on('data', read)
    else {
      const own = { createConnection: () => socket }
      const path = options.compress ? '?compress=zlib' : (options.query ?? '')
      this.webSocket = new WebSocket(`ws://127.0.0.1:${socket === port ? 1 : port}/${path}`, {
        ...options,
        ...own
      })
      this.webSocket.on('message', (message: Buffer) => {
        const isCompressed = message[0] === 0x78
        if (isCompressed) this.compressed++
        read(isCompressed ? inflateSync(message) : message)
      })
      this.webSocket.on('error', () => {})
      this.webSocket.on('open', () => this.write(...this.#waiting.splice(0)))
    }
    this.socket.on('error', () => {})
    this.socket.on('close', () => {
      this.closed = true
    })
  }

  /** Over WebSocket, each piece is a message. */
  write(...pieces: (Buffer | string)[]): void {
    const { webSocket } = this
    for (const piece of pieces) {
      if (webSocket === undefined) this.socket.write(piece)
      else if (webSocket.readyState === WebSocket.CONNECTING) this.#waiting.push(piece)
      else webSocket.send(Buffer.from(piece))
    }
  }

  /** Waits for the first packet of the kind. */
  async first<K extends KindName>(kind: K): Promise<Packet<K>> {
    const find = () => this.frames.find(frame => frame.packet.kind === kind)
    await until(`${kind} from the other end`, () => find() !== undefined || this.closed)
    const frame = find()
    if (frame === undefined) throw new Error(`closed without ${kind}`)
    return frame.packet as Packet<K>
  }

  /** Error numbers received so far. */
  get errors(): number[] {
    return this.frames.flatMap(({ packet }) =>
      packet.kind === 'ERROR' ? [packet.payload.code] : []
    )
  }

  gone(): Promise<void> {
    return until('the other end closes', () => this.closed)
  }
}
