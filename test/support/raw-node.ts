import type { Socket } from 'node:net'
import { connect, createServer, type Server } from 'node:tls'
import { type Credential, dialOptions } from '@ringset/net'
import {
  decodeFrame,
  type Frame,
  FrameReader,
  type PayloadOf,
  packet
} from '@ringset/protocol/packets'
import type { LinkPurpose } from '../../src/net/peers/peer-link.ts'
import { protocols } from '../../src/net/tls/tls-dial.ts'
import { testCredential } from './credentials.ts'
import { frameOf, RawPeer } from './raw-peer.ts'

/** The fields of a HELLO from a simulated node. */
export interface Claims {
  /** Default: one that fits `purpose` and `nodeId`. */
  readonly credential?: Credential
  readonly purpose?: LinkPurpose
  readonly nodeId?: string
  readonly bootId?: number
  readonly endpoints?: PayloadOf<'HELLO'>['endpoints']
  readonly secretIds?: string[]
  readonly clusterTag?: number
  readonly epoch?: number
}

/** A TLS connection to a peer port. */
export async function dialRaw(port: number, claims: Claims = {}): Promise<RawPeer> {
  const role = claims.purpose === 'logic-client' ? 'backend' : 'node'
  const credential = claims.credential ?? (await testCredential(role, claims.nodeId ?? 'raw'))
  const socket = connect({ host: '127.0.0.1', port, ...dialOptions(credential, 'peer', '') })
  return new RawPeer(socket.setNoDelay(true))
}

/** A TLS connection to a peer port that has sent HELLO. */
export async function greetRaw(port: number, claims: Claims = {}): Promise<RawPeer> {
  const raw = await dialRaw(port, claims)
  raw.write(helloFrame(claims))
  return raw
}

export function helloFrame(claims: Claims): Buffer {
  const { nodeId = 'raw', bootId = 5, purpose = 'node', clusterTag = 0, epoch = 0 } = claims
  const { endpoints = [{ index: 0, id: 'logic/raw' }], secretIds = [] } = claims
  const hello = packet('HELLO', { nodeId, bootId, purpose, endpoints, secretIds })
  return frameOf(hello, { clusterTag, epoch })
}

/**
 * Listens as node `silent` with boot id 4 and one endpoint. Completes the handshake with the first
 * connection and sends nothing afterwards.
 */
export class SilentNode {
  #server: Server | undefined
  readonly #sockets = new Set<Socket>()
  readonly #endpoint: string
  readonly #credential: Credential | undefined
  readonly #onHello: () => void
  /** Frames received after the handshake. */
  readonly frames: Frame[] = []
  #greeted = false

  /** @param onHello called before the response to a HELLO. */
  constructor(endpoint: string, credential?: Credential, onHello = (): void => {}) {
    this.#endpoint = endpoint
    this.#credential = credential
    this.#onHello = onHello
  }

  async listen(): Promise<string> {
    const { settings } = this.#credential ?? (await testCredential('node', 'silent'))
    const options = { ...settings, ALPNProtocols: [protocols.peer] }
    const server = createServer(options, socket => this.#accept(socket))
    this.#server = server.on('connection', socket => this.#sockets.add(socket))
    await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
    const address = server.address()
    return `127.0.0.1:${typeof address === 'object' && address !== null ? address.port : 0}`
  }

  #accept(socket: Socket): void {
    socket.on('error', () => {})
    if (this.#greeted) return
    this.#greeted = true
    const reader = new FrameReader(1 << 20)
    socket.on('data', (chunk: Buffer) => {
      reader.push(chunk)
      while (reader.next()) {
        const frame = decodeFrame(reader.buffer, reader.start, reader.end)
        if (frame.packet.kind !== 'HELLO') this.frames.push(frame)
        else {
          this.#onHello()
          this.#welcome(socket)
        }
      }
    })
  }

  #welcome(socket: Socket): void {
    const endpoints = [{ index: 0, id: this.#endpoint }]
    const welcome = { nodeId: 'silent', bootId: 4, endpoints, hints: [], secretIds: [] }
    socket.write(frameOf(packet('WELCOME', welcome)))
  }

  close(): void {
    this.#server?.close()
    for (const socket of this.#sockets) socket.destroy()
  }
}
