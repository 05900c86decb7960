import type { Socket } from 'node:net'
import { CallCredentials, ChannelCredentials } from '@grpc/grpc-js'
import { RingsetError } from '../../base/errors.ts'
import type { DialedAddress } from '../../net/address.ts'
import { dialerHandshake } from '../../net/peers/socket-handshake.ts'

/** The gRPC type that prepares connections. */
type Connector = ReturnType<ChannelCredentials['_createSecureConnector']>

/**
 * Authenticates both ends of each connection before its first HTTP/2 byte. The credential itself is
 * never sent, and a process that uses the port of a stopped node receives no calls.
 */
export class HandshakeCredentials extends ChannelCredentials {
  /** Error of the last connection attempt, if its handshake failed. */
  refusal: RingsetError | undefined
  readonly #key: Buffer
  readonly #dialed: DialedAddress
  readonly #greeting = new Set<Socket>()

  constructor(credential: string, dialed: DialedAddress) {
    super()
    this.#key = Buffer.from(credential)
    this.#dialed = dialed
  }

  /** Ends the handshakes in progress: gRPC closes only connections that have completed theirs. */
  close(): void {
    for (const socket of this.#greeting) socket.destroy()
  }

  override _isSecure(): boolean {
    return false
  }

  override _equals(other: ChannelCredentials): boolean {
    return this === other
  }

  override _createSecureConnector(): Connector {
    const callCredentials = CallCredentials.createEmpty()
    let startedMs = 0
    return {
      // gRPC calls this directly before it begins to connect.
      waitForReady: async () => {
        this.refusal = undefined
        startedMs = performance.now()
      },
      connect: async socket => {
        await this.#greet(socket, startedMs)
        return { socket, secure: false }
      },
      getCallCredentials: () => callCredentials,
      destroy: () => {}
    }
  }

  async #greet(socket: Socket, startedMs: number): Promise<void> {
    this.#greeting.add(socket)
    // gRPC has removed its own listener, and adds one only after the handshake.
    socket.on('error', () => {})
    try {
      await dialerHandshake(socket, this.#key, this.#dialed, startedMs)
    } catch (error) {
      if (error instanceof RingsetError && error.code !== 'UNREACHABLE') this.refusal = error
      throw error
    } finally {
      this.#greeting.delete(socket)
    }
  }
}
