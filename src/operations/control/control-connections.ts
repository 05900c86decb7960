import type { Socket } from 'node:net'
import { RingsetError } from '../../base/errors.ts'
import { hostPort } from '../../base/host-port.ts'
import type { Log } from '../../base/ports.ts'
import { FailureLog } from '../../net/failure-log.ts'
import { AcceptedConnections } from '../../net/peers/accepted-connections.ts'
import { notListening } from '../../net/peers/handshake.ts'
import { acceptorHandshake } from '../../net/peers/socket-handshake.ts'

const unauthenticatedMax = 256
const handshakeMs = 2_000

interface Identity {
  readonly nodeId: string
  readonly credential: string
  readonly unauthenticatedConnections?: number
  readonly log: Log
}

/**
 * The connections of a control port. gRPC receives a connection only after the client has
 * authenticated.
 */
export class ControlConnections {
  /** Set when the port is open. */
  listening = notListening
  readonly #identity: Identity
  readonly #onAuthenticated: (socket: Socket) => void
  readonly #failures: FailureLog
  readonly #accepted: AcceptedConnections<Socket>
  readonly #sockets = new Set<Socket>()

  constructor(identity: Identity, onAuthenticated: (socket: Socket) => void) {
    this.#identity = identity
    this.#onAuthenticated = onAuthenticated
    this.#failures = new FailureLog(identity.log, 'control_connection_refused')
    const limit = Math.min(
      identity.unauthenticatedConnections ?? unauthenticatedMax,
      unauthenticatedMax
    )
    this.#accepted = new AcceptedConnections(Number.MAX_SAFE_INTEGER, limit)
  }

  async accept(socket: Socket): Promise<void> {
    const { nodeId, credential } = this.#identity
    const nowMs = performance.now()
    if (!this.#accepted.hasRoom(nowMs)) {
      socket.destroy()
      return
    }
    const address = hostPort(socket.remoteAddress ?? '', socket.remotePort ?? 0)
    this.#accepted.add(socket, nowMs)
    this.#sockets.add(socket)
    socket.on('error', () => {})
    socket.once('close', () => {
      this.#accepted.closed(socket)
      this.#sockets.delete(socket)
    })
    const timer = setTimeout(() => socket.destroy(), handshakeMs)
    try {
      const key = Buffer.from(credential)
      await acceptorHandshake(socket, key, nodeId, this.listening)
      this.#accepted.authenticated(socket)
      this.#onAuthenticated(socket)
    } catch (error) {
      socket.destroySoon()
      const code = error instanceof RingsetError ? error.code : 'INTERNAL'
      if (code !== 'UNREACHABLE') this.#failures.warn('', { code, address })
    } finally {
      clearTimeout(timer)
    }
  }

  /** Closes the unauthenticated connections, which have no calls. */
  stop(): void {
    this.#accepted.closeUnauthenticated()
  }

  /** Closes all connections, including those whose clients do not read. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy()
  }
}
