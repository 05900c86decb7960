import { createServer, type Server, type Socket } from 'node:net'
import { helloMac, welcomeMac } from '../../src/net/peers/handshake.ts'
import type { LinkPurpose } from '../../src/net/peers/peer-link.ts'
import { decodeFrame, type Frame, FrameReader } from '../../src/protocol/packets/frame.ts'
import type { PayloadOf } from '../../src/protocol/packets/kinds.ts'
import { packet } from '../../src/protocol/packets/packet.ts'
import { testSecret } from './peer-network-harness.ts'
import { frameOf, type RawPeer } from './raw-peer.ts'

/** The fields of a HELLO from a simulated node. */
export interface Claims {
  readonly secret?: Buffer
  readonly purpose?: LinkPurpose
  readonly nodeId?: string
  readonly bootId?: number
  readonly to?: PayloadOf<'HELLO'>['to']
  readonly from?: string
  readonly ageMs?: number
  readonly endpoints?: PayloadOf<'HELLO'>['endpoints']
  readonly clusterTag?: number
  readonly epoch?: number
}

/** A HELLO for the challenge that `raw` has received. */
export async function helloFrame(raw: RawPeer, claims: Claims): Promise<Buffer> {
  const { nonce } = (await raw.first('CHALLENGE')).payload
  return helloFor(raw.socket, nonce, claims)
}

/** A HELLO for the nonce of a challenge that has arrived on `socket`. */
export function helloFor(socket: Socket, nonce: Buffer, claims: Claims): Buffer {
  const { remoteAddress, remotePort, localAddress, localPort } = socket
  const address = `${remoteAddress}:${remotePort}`
  const hello = {
    nodeId: claims.nodeId ?? 'raw',
    bootId: claims.bootId ?? 5,
    purpose: claims.purpose ?? 'node',
    to: claims.to ?? { nodeId: '', address, socketAddress: address },
    from: claims.from ?? `${localAddress}:${localPort}`,
    ageMs: claims.ageMs ?? 0,
    endpoints: claims.endpoints ?? [{ index: 0, id: 'logic/raw' }],
    nonce: Buffer.alloc(32, 1),
    mac: Buffer.alloc(0) as Buffer
  }
  hello.mac = helloMac(claims.secret ?? testSecret, nonce, hello)
  const { clusterTag = 0, epoch = 0 } = claims
  return frameOf(packet('HELLO', hello), { clusterTag, epoch })
}

/**
 * Listens as node `silent` with boot id 4 and one endpoint. Completes the handshake with the first
 * connection and sends nothing afterwards.
 */
export class SilentNode {
  readonly #server: Server
  readonly #sockets = new Set<Socket>()
  readonly #endpoint: string
  readonly #secret: Buffer
  readonly #onHello: () => void
  /** Frames received after the handshake. */
  readonly frames: Frame[] = []
  #greeted = false

  /** @param onHello called before the response to a HELLO. */
  constructor(endpoint: string, secret = testSecret, onHello = (): void => {}) {
    this.#endpoint = endpoint
    this.#secret = secret
    this.#onHello = onHello
    this.#server = createServer(socket => this.#accept(socket))
  }

  listen(): Promise<string> {
    return new Promise(resolve => {
      this.#server.listen(0, '127.0.0.1', () => {
        const address = this.#server.address()
        resolve(`127.0.0.1:${typeof address === 'object' && address !== null ? address.port : 0}`)
      })
    })
  }

  #accept(socket: Socket): void {
    this.#sockets.add(socket)
    socket.on('error', () => {})
    if (this.#greeted) return
    this.#greeted = true
    const nonce = Buffer.alloc(32, 3)
    const reader = new FrameReader(1 << 20)
    socket.on('data', (chunk: Buffer) => {
      reader.push(chunk)
      while (reader.next()) {
        const frame = decodeFrame(reader.buffer, reader.start, reader.end)
        if (frame.packet.kind !== 'HELLO') this.frames.push(frame)
        else {
          this.#onHello()
          this.#welcome(socket, frame.packet.payload.mac)
        }
      }
    })
    socket.write(frameOf(packet('CHALLENGE', { nonce })))
  }

  #welcome(socket: Socket, macOfHello: Buffer): void {
    const endpoints = [{ index: 0, id: this.#endpoint }]
    const welcome = { nodeId: 'silent', bootId: 4, endpoints, mac: macOfHello, hints: [] }
    welcome.mac = welcomeMac(this.#secret, macOfHello, welcome)
    socket.write(frameOf(packet('WELCOME', welcome)))
  }

  close(): void {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
  }
}
