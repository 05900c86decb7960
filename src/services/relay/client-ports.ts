import { createServer, type Server, type Socket } from 'node:net'
import { type Instruments, RingsetError } from '@ringset/base'
import { ByteWriter } from '@ringset/base/encoding'
import {
  AcceptedConnections,
  type Certificate,
  type HostPort,
  listenOn,
  SocketTransport
} from '@ringset/net'
import type { Transport } from '@ringset/net/portable'
import {
  ClientOrigins,
  defaultClientLimits,
  type OriginLimits,
  WebSocketAcceptor,
  WebSocketTransport
} from '@ringset/net/server'
import {
  decodeFrame,
  encodeFrame,
  errorPayload,
  linkIndex,
  type Packet,
  packet
} from '@ringset/protocol/packets'
import { closeSoon, joinTunnel } from './tunnel.ts'
import type { Upstreams } from './upstreams.ts'

export interface RelayLimits extends OriginLimits {
  readonly connections: number
  /** The maximum size of a client's WebSocket message. */
  readonly frameBytes: number
  /**
   * The time allowed from accept to the RELAY packet. From then on, the timeouts of the gateway
   * apply.
   */
  readonly handshakeMs: number
}

export interface ClientPortsOptions extends Instruments {
  /** The relay's id. */
  readonly id: string
  readonly upstreams: Pick<Upstreams, 'routeTo'>
  readonly certificate: Certificate | undefined
  readonly limits: RelayLimits
}

/** The maximum number of connections that no gateway has accepted yet. */
const greetingsMax = 4_000
/**
 * The maximum number of reads from a connection that no gateway has accepted, including reads after
 * a refusal.
 */
const greetingReadsMax = 256
/** The maximum length of an allowed origin. */
const originCharactersMax = 300
const { greetingFrameBytes, greetingBytes } = defaultClientLimits

/** Accepts the clients of a relay, and connects each one to the gateway that it asks for. */
export class ClientPorts {
  readonly #options: ClientPortsOptions
  readonly #servers: Server[] = []
  readonly #clients = new Set<Transport>()
  readonly #accepted: AcceptedConnections<Transport>
  readonly #origins: ClientOrigins
  readonly #webSockets: WebSocketAcceptor

  constructor(options: ClientPortsOptions) {
    const { limits, clock, log, metrics } = options
    const greetings = Math.min(greetingsMax, Math.ceil(limits.connections / 4))
    this.#options = options
    this.#accepted = new AcceptedConnections(limits.connections, greetings)
    this.#origins = new ClientOrigins(limits, clock, options.metrics)
    // The gateway checks a page's origin.
    const sizes = { messageBytes: limits.frameBytes, unauthenticatedBytes: greetingBytes }
    this.#webSockets = new WebSocketAcceptor({ ...sizes, pages: undefined, log, metrics })
  }

  /** Resolves with the bound port. Rejects with a `listenFailure`. */
  listen(at: HostPort, isWebSocket: boolean): Promise<HostPort> {
    const server = createServer({ noDelay: true }, socket => this.#accept(socket, isWebSocket))
    this.#servers.push(server)
    return listenOn(server, at, this.#options.log)
  }

  /** Closes the ports. Clients then reconnect through another relay, or directly. */
  async close(): Promise<void> {
    const closed = this.#servers.map(server => new Promise(resolve => server.close(resolve)))
    for (const client of this.#clients) client.destroy()
    await Promise.all(closed)
  }

  #accept(socket: Socket, isWebSocket: boolean): void {
    const { certificate, clock, metrics } = this.#options
    const address = socket.remoteAddress
    const origin = address === undefined ? undefined : this.#origins.enter(address)
    if (address === undefined || origin === undefined || !this.#accepted.hasRoom(clock.nowMs())) {
      if (origin !== undefined) this.#origins.leave(origin)
      metrics.count('relay_connections_refused_total')
      socket.destroy()
      return
    }
    const stream = certificate?.secure(socket) ?? socket
    const client = isWebSocket
      ? this.#webSockets.accept(stream, origin)
      : new SocketTransport(stream)
    this.#clients.add(client)
    this.#accepted.add(client, clock.nowMs())
    this.#greet(client, address, () => {
      this.#clients.delete(client)
      this.#accepted.closed(client)
      this.#origins.leave(origin)
    })
  }

  #greet(client: Transport, address: string, onClosed: () => void): void {
    let bytes: Buffer | undefined = Buffer.alloc(0)
    let reads = 0
    const refuse = ({ code, message: text }: RingsetError): void => {
      if (bytes === undefined) return
      bytes = undefined
      clearTimeout(timer)
      if (client.writable) client.write(frameOf(packet('ERROR', errorPayload(code, text))))
      timer = closeSoon(client)
    }
    const late = () => refuse(new RingsetError('HANDSHAKE_TIMEOUT'))
    let timer = setTimeout(late, this.#options.limits.handshakeMs)
    client.owner = {
      transport: client,
      received: chunk => {
        if (++reads > greetingReadsMax) client.destroy()
        if (bytes === undefined || reads > greetingReadsMax) return
        bytes = Buffer.concat([bytes, chunk])
        try {
          const request = readRequest(bytes)
          if (request === undefined) return
          this.#join(client, address, request.addresses, onClosed)
          clearTimeout(timer)
          client.owner.received(request.rest)
        } catch (error) {
          if (!(error instanceof RingsetError)) throw error
          refuse(error)
        }
      },
      drained: () => {},
      failed: refuse,
      closed: () => {
        clearTimeout(timer)
        onClosed()
      }
    }
  }

  /** Throws UNREACHABLE. */
  #join(client: Transport, address: string, wanted: readonly string[], onClosed: () => void): void {
    const { id: relay, upstreams, metrics } = this.#options
    const page = client instanceof WebSocketTransport ? client.origin : undefined
    const origin = page?.slice(0, originCharactersMax)
    for (const gatewayAddress of wanted) {
      const route = upstreams.routeTo(gatewayAddress)
      if (route === undefined) continue
      const facts = { relay, address, origin, gateway: route.gateway.id, gatewayAddress }
      client.write(frameOf(packet('RELAY_OK', { address: gatewayAddress })))
      const onConnected = () => this.#accepted.authenticated(client)
      joinTunnel(client, route.link.open(facts), { onConnected, onClosed })
      metrics.count('relay_accepted_total')
      return
    }
    metrics.count('relay_unreachable_total')
    throw new RingsetError('UNREACHABLE', `relay ${relay} has no link to these gateways`)
  }
}

/** A client's first packet; undefined while it is incomplete. Throws a RingsetError. */
function readRequest(bytes: Buffer): { addresses: readonly string[]; rest: Buffer } | undefined {
  if (bytes.length < 4) return undefined
  const end = 4 + bytes.readUInt32BE(0)
  if (end > greetingFrameBytes) throw new RingsetError('FRAME_TOO_LARGE')
  if (bytes.length < end) return undefined
  const first = decodeFrame(bytes, 0, end).packet
  if (first.kind === 'RELAY') return { ...first.payload, rest: bytes.subarray(end) }
  throw new RingsetError('UNEXPECTED_PACKET', 'this is a relay: the first packet must be RELAY')
}

function frameOf(sent: Packet): Buffer {
  const writer = new ByteWriter(512)
  encodeFrame(writer, sent, linkIndex, linkIndex, 0, 0)
  return writer.finish()
}
