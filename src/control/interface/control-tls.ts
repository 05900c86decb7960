import type { Socket } from 'node:net'
import { connect, type TLSSocket } from 'node:tls'
import { CallCredentials, ChannelCredentials } from '@grpc/grpc-js'
import { RingsetError } from '@ringset/base'
import {
  type Credential,
  closeOnError,
  dialOptions,
  handshakeError,
  parseCredential,
  refuseExpired
} from '@ringset/net'

/** The gRPC type that prepares connections. */
type Connector = ReturnType<ChannelCredentials['_createSecureConnector']>

/** HTTP/2 (RFC 9113): an empty SETTINGS frame, and the size of GOAWAY before its text. */
const emptySettings = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0])
const goAwayBytes = 17
const goAwayType = 7
const inadequateSecurity = 0xc

/**
 * The HTTP/2 frames that a control port sends to a rejected client. gRPC tools display the error
 * text.
 */
export function refusalFrames({ message }: RingsetError): Buffer {
  const text = Buffer.from(message)
  const goAway = Buffer.alloc(goAwayBytes)
  goAway.writeUIntBE(8 + text.length, 0, 3)
  goAway[3] = goAwayType
  goAway[goAwayBytes - 1] = inadequateSecurity
  return Buffer.concat([emptySettings, goAway, text])
}

/** The reverse of `refusalFrames`. @param first the first bytes received from a control port. */
function refusalIn(first: Buffer): RingsetError | undefined {
  const start = emptySettings.length
  if (!first.subarray(0, start).equals(emptySettings)) return undefined
  if (first[start + 3] !== goAwayType) return undefined
  return new RingsetError('UNAUTHENTICATED', first.subarray(start + goAwayBytes).toString())
}

/** Cached, because the clients for all nodes share one credential. */
let parsed: { readonly text: string; readonly credential: Credential } | undefined

/**
 * Mutual TLS for the connections to one node. The built-in grpc-js credentials do not report why a
 * handshake failed, and cannot abort a handshake with a paused node.
 */
export class NodeCredentials extends ChannelCredentials {
  /** Error of the last connection attempt, if its handshake failed. */
  refusal: RingsetError | undefined
  readonly #credential: Credential
  readonly #nodeId: string
  readonly #sockets = new Set<Socket>()
  #closed = false

  /**
   * Throws BAD_CREDENTIAL. @param nodeId the expected node id, or an empty string to accept any
   * node.
   */
  constructor(text: string, nodeId: string) {
    super()
    if (parsed?.text !== text) parsed = { text, credential: parseCredential(text) }
    refuseExpired(parsed.credential, Date.now())
    this.#credential = parsed.credential
    this.#nodeId = nodeId
  }

  /** Destroys the sockets, because gRPC would keep waiting for unfinished handshakes. */
  close(): void {
    this.#closed = true
    for (const socket of this.#sockets) socket.destroy()
  }

  override _isSecure(): boolean {
    return true
  }

  override _equals(other: ChannelCredentials): boolean {
    return this === other
  }

  override _createSecureConnector(): Connector {
    const callCredentials = CallCredentials.createEmpty()
    return {
      // gRPC calls this just before it begins to connect.
      waitForReady: async () => {
        this.refusal = undefined
      },
      connect: async socket => ({ socket: await this.#secure(socket), secure: true }),
      getCallCredentials: () => callCredentials,
      destroy: () => {}
    }
  }

  /**
   * Performs the TLS handshake and waits for the server's first data. In TLS 1.3, only that data
   * shows that the server has accepted the client.
   */
  #secure(tcp: Socket): Promise<TLSSocket> {
    // Destroy a connection that completes after `close`. gRPC would leak it, which keeps the
    // process from exiting.
    if (this.#closed) {
      tcp.destroy()
      return Promise.reject(new RingsetError('UNREACHABLE'))
    }
    const socket = connect({
      socket: tcp,
      ...dialOptions(this.#credential, 'control', this.#nodeId)
    })
    this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)))
    return new Promise((resolve, reject) => {
      const onClose = (): void => {
        this.refusal = handshakeError(socket.errored, 'control')
        reject(this.refusal ?? new RingsetError('UNREACHABLE'))
      }
      socket.on('error', closeOnError).once('close', onClose)
      socket.once('data', (first: Buffer) => {
        const refusal = refusalIn(first)
        if (refusal !== undefined) {
          socket.destroy(refusal)
          return
        }
        socket.off('close', onClose).pause().unshift(first)
        resolve(socket)
      })
    })
  }
}
