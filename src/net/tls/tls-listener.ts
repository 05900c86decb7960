import { constants, type X509Certificate } from 'node:crypto'
import { createServer, type Server, type Socket } from 'node:net'
import { createServer as createTlsServer, type TLSSocket, type Server as TlsServer } from 'node:tls'
import { hostPort, type Log, RingsetError } from '@ringset/base'
import { type HostPort, listenOn } from '../address.ts'
import { FailureLog } from '../failure-log.ts'
import type { Current } from '../reloaded.ts'
import { closeOnError } from '../transports/socket-transport.ts'
import { AcceptedConnections } from './accepted-connections.ts'
import { type Credential, type Identity, identityOf, issuerOf } from './credential.ts'
import { SeenCertificates } from './seen-certificates.ts'
import {
  detourProtocol,
  detourSuffix,
  distrustOf,
  forwardProtocol,
  keyProtocol,
  type PortKind,
  protocols
} from './tls-dial.ts'

export interface TlsListenerOptions {
  readonly port: PortKind
  readonly credential: Current<Credential>
  /** Limits on total and on unauthenticated connections. */
  readonly connections: number
  readonly handshakes: number
  /** An unauthenticated connection is closed after this time. */
  readonly handshakeMs: number
  readonly log: Log
  nowMs(): number
  /**
   * Called when a client has authenticated. Throw a RingsetError to refuse it.
   * @param handshakeMs the duration of the handshake, at least one round trip.
   */
  onAuthenticated(socket: TLSSocket, peer: Identity, handshakeMs: number): void
  /** Called when a client requests a detour to a node. Throw a RingsetError to refuse it. */
  onDetour?(socket: TLSSocket, peer: Identity, nodeId: string): void
  /** Called when a node connects with `forwardProtocol`. Throw a RingsetError to refuse it. */
  onForwarded?(socket: TLSSocket): void
  /**
   * Called when a client sends an API key with `keyProtocol`. Throw a RingsetError to refuse it.
   */
  onKey?(socket: TLSSocket, key: string, handshakeMs: number): void
  /** Encodes a rejection in the port's protocol. */
  refusal(error: RingsetError): Buffer
  /** Called when a connection is closed immediately because of a limit. */
  onFull?(): void
}

/** The first byte that a TLS client sends (RFC 8446, section 5.1). */
const handshakeRecord = 22
const keyLineBytes = 1_025
const lineFeed = 10
const refusalEvents = {
  peer: 'peer_connection_refused',
  control: 'control_connection_refused',
  relay: 'relay_connection_refused'
}

interface Connection {
  readonly tcp: Socket
  readonly acceptedAtMs: number
  readonly timer: NodeJS.Timeout
  /** Set when the client is authenticated. */
  certificate?: X509Certificate
  isForwarded?: boolean
  /** Whether the client has presented a valid API key. */
  hasKey?: boolean
}

/**
 * A port that requires TLS 1.3, and a client certificate or an API key. It accepts connections with
 * a plain TCP server, so that the limits apply before the handshake. No data from an
 * unauthenticated client reaches the application protocol.
 */
export class TlsListener {
  /** The certificates of the clients that are not nodes. */
  readonly certificates = new SeenCertificates(() => this.#options.nowMs())
  readonly #options: TlsListenerOptions
  readonly #server: Server
  /** This server never listens; it is handed accepted sockets. */
  readonly #tls: TlsServer
  readonly #accepted: AcceptedConnections<Socket>
  readonly #failures: FailureLog
  /** Keyed by `endsOf`. */
  readonly #connections = new Map<string, Connection>()

  constructor(options: TlsListenerOptions) {
    this.#options = options
    this.#accepted = new AcceptedConnections(options.connections, options.handshakes)
    this.#failures = new FailureLog(options.log, refusalEvents[options.port])
    this.#server = createServer({ noDelay: true }, socket => this.#accept(socket))
    this.#tls = createTlsServer({
      ...this.#settings(),
      ALPNProtocols: [
        protocols[options.port],
        ...(options.onForwarded ? [forwardProtocol] : []),
        ...(options.onDetour ? [detourProtocol] : []),
        ...(options.onKey ? [keyProtocol] : [])
      ],
      requestCert: true,
      // `#identify` rejects invalid certificates itself, so that the client learns the reason.
      rejectUnauthorized: false
    })
    this.#tls.on('secureConnection', socket => this.#admit(socket))
    this.#tls.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
      if (error.code?.startsWith('ERR_SSL_')) this.#logRefusal(socket, 'BAD_FRAME', error.code)
      socket.destroy()
    })
    options.credential.onChange(() => this.#useNewCredential())
  }

  /** Resolves with the bound port. Rejects with a `listenFailure`. */
  listen(at: HostPort): Promise<HostPort> {
    return listenOn(this.#server, at, this.#options.log)
  }

  /** Closes the port and the unauthenticated connections. Resolves when all are closed. */
  close(): Promise<void> {
    this.#accepted.closeUnauthenticated()
    return new Promise(resolve => this.#server.close(() => resolve()))
  }

  /** Closes all connections, including those whose clients do not read. */
  cut(): void {
    for (const { tcp } of this.#connections.values()) tcp.destroy()
  }

  /** Disables session resumption, so each connection must present a currently valid certificate. */
  #settings() {
    return { ...this.#options.credential.value.settings, secureOptions: constants.SSL_OP_NO_TICKET }
  }

  #useNewCredential(): void {
    this.#tls.setSecureContext(this.#settings())
    for (const { tcp, certificate, hasKey } of this.#connections.values()) {
      if (hasKey) continue
      if (certificate === undefined || !this.#trusts(certificate)) tcp.destroy()
    }
  }

  #trusts(certificate: X509Certificate): boolean {
    return issuerOf(certificate, this.#options.credential.value.authorities) !== undefined
  }

  #accept(tcp: Socket): void {
    const nowMs = this.#options.nowMs()
    tcp.on('error', closeOnError)
    // A connection that was reset has no address.
    if (tcp.remotePort === undefined || !this.#accepted.hasRoom(nowMs)) {
      if (tcp.remotePort !== undefined) this.#options.onFull?.()
      tcp.destroy()
      return
    }
    const ends = endsOf(tcp)
    const connection: Connection = {
      tcp,
      acceptedAtMs: nowMs,
      timer: setTimeout(() => tcp.destroy(), this.#options.handshakeMs)
    }
    this.#connections.set(ends, connection)
    this.#accepted.add(tcp, nowMs)
    tcp.once('close', () => {
      clearTimeout(connection.timer)
      if (!connection.isForwarded) this.#accepted.closed(tcp)
      if (this.#connections.get(ends) === connection) this.#connections.delete(ends)
    })
    tcp.once('data', (first: Buffer) => this.#begin(tcp, first))
  }

  /**
   * Starts the TLS handshake, or tells a plaintext client, in its own protocol, that it has the
   * wrong port.
   */
  #begin(tcp: Socket, first: Buffer): void {
    if (first[0] === handshakeRecord) {
      tcp.pause().unshift(first)
      this.#tls.emit('connection', tcp)
      return
    }
    const text = `this ${this.#options.port} port requires TLS`
    this.#refuse(tcp, new RingsetError('UNEXPECTED_PACKET', text))
  }

  #refuse(socket: Socket, error: RingsetError): void {
    this.#logRefusal(socket, error.code, error.message)
    socket.end(this.#options.refusal(error))
    socket.resume()
  }

  #admit(socket: TLSSocket): void {
    socket.on('error', closeOnError)
    const connection = this.#connections.get(endsOf(socket))
    if (connection === undefined) {
      socket.destroy()
      return
    }
    if (socket.alpnProtocol === keyProtocol) {
      this.#readKey(socket, connection)
      return
    }
    try {
      const { certificate, peer } = this.#identify(socket)
      const isForwarded = socket.alpnProtocol === forwardProtocol
      if (isForwarded) this.#options.onForwarded!(socket)
      else if (socket.alpnProtocol === detourProtocol) {
        this.#options.onDetour!(socket, peer, detourTarget(socket))
      } else this.#options.onAuthenticated(socket, peer, this.#ageMs(connection))
      if (peer.role !== 'node') {
        this.certificates.add(peer.name, Date.parse(certificate.validTo), connection.tcp)
      }
      connection.certificate = certificate
      connection.isForwarded = isForwarded
      clearTimeout(connection.timer)
      // A forwarded client counts against the gateway's limits, and must not displace a link.
      if (isForwarded) this.#accepted.closed(connection.tcp)
      else this.#accepted.authenticated(connection.tcp)
    } catch (error) {
      if (!(error instanceof RingsetError)) throw error
      this.#refuse(socket, error)
    }
  }

  #ageMs({ acceptedAtMs }: Connection): number {
    return this.#options.nowMs() - acceptedAtMs
  }

  /**
   * Reads the client's API key. The connection counts as unauthenticated until the key is accepted.
   */
  #readKey(socket: TLSSocket, connection: Connection): void {
    let head = Buffer.alloc(0)
    const onData = (data: Buffer): void => {
      head = Buffer.concat([head, data])
      const end = head.subarray(0, keyLineBytes).indexOf(lineFeed)
      if (end < 0 && head.length < keyLineBytes) return
      socket.off('data', onData).pause()
      try {
        if (end < 0) throw new RingsetError('API_KEY_INVALID')
        socket.unshift(head.subarray(end + 1))
        this.#options.onKey!(socket, head.toString('latin1', 0, end), this.#ageMs(connection))
        connection.hasKey = true
        clearTimeout(connection.timer)
        this.#accepted.authenticated(connection.tcp)
        socket.resume()
      } catch (error) {
        if (!(error instanceof RingsetError)) throw error
        this.#refuse(socket, error)
      }
    }
    socket.on('data', onData)
  }

  /** Verifies the client's certificate. Throws UNAUTHENTICATED or WRONG_PORT. */
  #identify(socket: TLSSocket): { certificate: X509Certificate; peer: Identity } {
    const { port } = this.#options
    const refused = (reason: string) =>
      new RingsetError('UNAUTHENTICATED', `the client certificate ${reason}`)
    const certificate = socket.getPeerX509Certificate()
    if (certificate === undefined) throw refused('is missing')
    if (!socket.authorized) throw refused(distrustOf(String(socket.authorizationError)))
    const peer = identityOf(certificate)
    if (peer === undefined) throw refused('has no role')
    // Relays run on less trusted machines, so they are confined to the relay port.
    if ((peer.role === 'relay') !== (port === 'relay')) {
      throw refused(`has the role ${peer.role}, which may not use a ${port} port`)
    }
    if (socket.alpnProtocol === forwardProtocol) {
      if (peer.role !== 'node') throw refused('is not a node certificate')
    } else if (socket.alpnProtocol !== protocols[port] && socket.alpnProtocol !== detourProtocol) {
      throw new RingsetError('WRONG_PORT', `this ${port} port requires ALPN ${protocols[port]}`)
    }
    return { certificate, peer }
  }

  #logRefusal({ remoteAddress = '', remotePort = 0 }: Socket, code: string, reason: string): void {
    // Log each reason separately, so that a port scan does not hide the expired certificate of a
    // node.
    this.#failures.warn(reason, { code, reason, address: hostPort(remoteAddress, remotePort) })
  }
}

/** Extracts the target node id from the SNI server name. Returns '' if there is none. */
function detourTarget({ servername }: TLSSocket): string {
  const name = servername || ''
  return name.endsWith(detourSuffix) ? name.slice(0, -detourSuffix.length) : ''
}

/** Identifies a TCP connection, and the TLS connection over it, within one listener. */
function endsOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`
}
