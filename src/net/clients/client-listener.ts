/*
 * The network side of a gateway. It accepts TCP, TLS, WebSocket, long-polling and relayed
 * connections, and presents them all to the `Transfer` role as connection ids and packets. Anybody
 * can connect, so most of this file bounds what a peer can consume in each state of its link:
 *
 * - `greeting`, before a valid token: small frames, few inputs, a timeout, and a limited number of
 *   such links. `ClientOrigins` limits the connections from each address.
 * - `authenticated`: `ClientPacer` limits the input rate, and `ClientBacklogs` the unsent output. A
 *   slow reader first loses pushes, which heartbeats repair, and then its connection.
 * - `closing`: queued data gets `closingMs` to drain.
 *
 * Invariants: a listener never reuses a connection id, and reports the close of each connection
 * that it has announced exactly once.
 */

import type { IncomingMessage } from 'node:http'
import { createServer, type Server, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import {
  assert,
  type ClientScheme,
  type ErrorCode,
  errorCodeOf,
  errorCodes,
  type Instruments,
  type RingsetError,
  withDefaults
} from '@ringset/base'
import { ByteWriter } from '@ringset/base/encoding'
import type { TenantWork } from '@ringset/limits'
import type { ClientEvents, ClientLinks } from '@ringset/protocol'
import {
  answer,
  encodeFrame,
  errorPayload,
  hardLimits,
  linkIndex,
  type Packet,
  packet,
  priorities
} from '@ringset/protocol/packets'
import { type HostPort, listenOn } from '../address.ts'
import type { Certificate } from '../certificate.ts'
import { FailureLog } from '../failure-log.ts'
import { clientPeer, type LinkFaults } from '../faults/link-faults.ts'
import { packetMetrics } from '../packet-metrics.ts'
import { type TurnEnd, WriteTurn } from '../packet-stream.ts'
import { Periodic } from '../periodic.ts'
import { PollingTransport } from '../transports/polling-transport.ts'
import { SocketTransport } from '../transports/socket-transport.ts'
import type { Transport } from '../transports/transport.ts'
import { refuseUpgrade, WebSocketAcceptor } from '../transports/web-socket-acceptor.ts'
import { turnEnd } from '../turn-end.ts'
import type { AllowedPages } from './allowed-pages.ts'
import { ClientBacklogs } from './client-backlogs.ts'
import { type ClientLimits, defaultClientLimits } from './client-limits.ts'
import { ClientLink, type ClientLinkHost } from './client-link.ts'
import { type ClientOrigin, ClientOrigins } from './client-origins.ts'
import { type Charged, ClientPacer } from './client-pacer.ts'
import type { PollingPeers } from './polling-links.ts'
import { PollingServer } from './polling-server.ts'
import { ClientAddresses } from './proxy-protocol.ts'
import { RelayShares } from './relay-shares.ts'

export interface ClientListenerOptions extends Instruments {
  readonly limits?: Partial<ClientLimits> | undefined
  /** Returns the tag derived from the cluster id, or 0 if the id is not known yet. */
  clusterTag(): number
  readonly pages?: AllowedPages | undefined
  /** The gateways to which long-polling requests are forwarded. */
  readonly peers?: PollingPeers | undefined
  /** Defaults to a dedicated `setImmediate`. */
  readonly turnEnd?: TurnEnd
  /** Enforces per-tenant limits. If omitted, a tenant's users have no shared limit. */
  readonly tenantWork?: TenantWork | undefined
  /** Injects faults into connections. */
  readonly faults?: LinkFaults | undefined
}

/**
 * Adapts a connection that speaks another protocol to the client protocol.
 * @param charge charges the user's budget for received data that produces no frame.
 */
export type Translate = (stream: Duplex, charge: (sizeBytes: number) => void) => Transport

/** @param link returns the transport's connection. Call it only after this function returns. */
type OpenTransport = (charge: (sizeBytes: number) => void, link: () => ClientLink) => Transport

/** A client port. */
export interface ClientPort extends HostPort {
  /** The scheme of the address that clients use. A proxy may have terminated TLS. */
  readonly scheme: ClientScheme
  /** If set, connections use TLS with this certificate. */
  readonly certificate?: Certificate | undefined
  readonly translate?: Translate | undefined
}

const sweepMs = 250
/** At the limit of unauthenticated connections, the oldest is closed once it reaches this age. */
const graceMs = 1_000

/**
 * The maximum number of reads, packets and polling requests on a connection that is not signed in
 * or is closing. No per-user rate limit applies to such a connection, so this limit and the
 * connection rate limit together bound the work that an anonymous address can cause.
 */
const unpaidInputsMax = 256

const scarceLogMs = 60_000
/** The errors that count as protocol violations, because a correct client rarely causes them. */
const violations = new Set<ErrorCode>(['BAD_PACKET', 'UNKNOWN_KIND', 'UNEXPECTED_PACKET'])

/** The client connections of one gateway. */
export class ClientListener implements ClientLinks, ClientLinkHost {
  readonly turn: WriteTurn
  readonly #options: ClientListenerOptions
  readonly #limits: ClientLimits
  readonly #servers: Server[] = []
  readonly #webSockets: WebSocketAcceptor
  readonly #polling: PollingServer
  readonly #pacer: ClientPacer
  readonly #addresses: ClientAddresses
  readonly #origins: ClientOrigins
  readonly #limitedAddresses: FailureLog
  readonly #relays: RelayShares
  readonly #limitedRelays: FailureLog
  readonly #backlogs: ClientBacklogs
  #events: ClientEvents | undefined
  readonly #links = new Map<number, ClientLink>()
  /** The unauthenticated connections, oldest first. `#closing` has the same order. */
  readonly #greeting = new Set<ClientLink>()
  readonly #closing = new Set<ClientLink>()
  #lastConnId = 0
  /** When a shortage of file descriptors was last logged. */
  #scarceAtMs = Number.NEGATIVE_INFINITY
  readonly #sweeper: Periodic
  #stopped: Promise<void> | undefined
  /** The most recently sent packet. Its encoding is cached once it has a third receiver. */
  #repeated: Packet | undefined
  #receivers = 0
  readonly #stamp = { clusterTag: 0, epoch: 0 }
  #repeatedFrame: Buffer | undefined
  /**
   * Caches encoded pushes. `#repeated` is not enough for a large fan-out, because interleaved
   * packets evict it.
   */
  readonly #pushFrames = new WeakMap<Packet, Buffer>()

  constructor(options: ClientListenerOptions) {
    this.#options = options
    this.#limits = withDefaults(defaultClientLimits, options.limits)
    this.#webSockets = new WebSocketAcceptor({
      messageBytes: this.#limits.frameBytes,
      unauthenticatedBytes: this.#limits.greetingBytes,
      pages: options.pages ?? { origins: [], loopback: false, entryPoints: [] },
      log: options.log,
      metrics: options.metrics
    })
    this.#polling = new PollingServer({
      limits: this.#limits,
      clock: options.clock,
      metrics: options.metrics,
      admit: ({ scheme, address }, request, open) =>
        this.#admitFrom(this.#origins.clientOf(address, request), scheme, open),
      peers: options.peers,
      upgrade: ({ scheme, address }, request, socket, head) => {
        const open = () => this.#webSockets.transportOf(socket)
        const client = this.#origins.clientOf(address, request)
        if (this.#admitFrom(client, scheme, open)) this.#webSockets.upgrade(request, socket, head)
        else refuseUpgrade(socket, 429)
      },
      refusalOf: request => this.#webSockets.refusalOf(request)
    })
    const schedule = options.turnEnd ?? turnEnd
    this.turn = new WriteTurn(schedule)
    this.#pacer = new ClientPacer(options, schedule, this.#limits)
    this.#addresses = new ClientAddresses(this.#limits, options.log, options.metrics)
    this.#limitedAddresses = new FailureLog(options.log, 'client_address_limited')
    this.#origins = new ClientOrigins(this.#limits, options.clock, options.metrics)
    this.#relays = new RelayShares(this.#limits)
    this.#limitedRelays = new FailureLog(options.log, 'relay_limited')
    this.#backlogs = new ClientBacklogs(this.#limits, {
      onSlow: link => this.#close(link, 'SLOW_CONSUMER'),
      onCut: link => {
        options.metrics.count('client_backlogs_cut_total')
        this.#cut(link)
      }
    })
    this.#sweeper = new Periodic(sweepMs, () => this.#sweep())
  }

  /**
   * Opens another port for the same gateway. Returns its address. Rejects with ALREADY_RUNNING when
   * the port is in use.
   */
  listen(at: ClientPort, events: ClientEvents): Promise<HostPort> {
    assert(this.#events === undefined || this.#events === events, 'a listener serves one transfer')
    this.#events = events
    const server = createServer({ noDelay: true }, socket => {
      // MQTT and TCP have no `X-Forwarded-For`, so the generated proxy sends the client's address
      // in a PROXY header.
      const mayHaveHeader =
        ['mqtts', 'tls'].includes(at.scheme) && this.#origins.isExempt(socket.remoteAddress ?? '')
      this.#addresses.find(socket, address => this.#accept(socket, at, address), mayHaveHeader)
    })
    this.#servers.push(server)
    return listenOn(server, at, this.#options.log)
  }

  /** The number of open connections, including those that are closing. */
  get connections(): number {
    return this.#links.size
  }

  send(connId: number, sent: Packet): boolean {
    const link = this.#links.get(connId)
    if (link === undefined || link.state === 'closing') return false
    const { softBacklogBytes } = this.#limits
    const { backlogBytes } = link.stream
    if (sent.priority === priorities.low && backlogBytes > softBacklogBytes / 4) return false
    const { clock, metrics } = this.#options
    const room =
      backlogBytes <= softBacklogBytes ? 'enough' : this.#backlogs.roomFor(link, clock.nowMs())
    if (room === 'none') {
      this.#close(link, 'SLOW_CONSUMER')
      return false
    }
    if (room === 'little' && (sent.kind === 'PUSH' || sent.kind === 'NOTICE')) {
      metrics.count('client_pushes_dropped_total')
      return false
    }
    metrics.count(packetMetrics.toClients[sent.kind])
    if (link.polling !== undefined && !isPush(sent) && sent.kind !== 'NOTICE') link.polling.hurry()
    const queued = this.#send(link, sent)
    this.#backlogs.sent(link, backlogBytes)
    if (!queued && link.stream.transport.writable) {
      this.#options.log.error('client_frame_too_large', { kind: sent.kind, uid: link.uid })
    }
    if (sent.kind === 'ERROR') this.#refused(link, errorCodeOf(sent.payload.code))
    return queued
  }

  /** Charges the user for a refusal that is the client's fault, and closes repeat offenders. */
  #refused(link: ClientLink, code: ErrorCode): void {
    if (!errorCodes[code].retry && code !== 'HANDLER_FAILED') this.#pacer.charge(link, 'ERROR', 0)
    if (violations.has(code) && link.violates(this.#options.clock.nowMs())) {
      this.#options.metrics.count('client_violators_closed_total')
      this.#close(link, 'BAD_FRAME', 'too many invalid packets')
    }
  }

  #send(link: ClientLink, sent: Packet): boolean {
    // `limits.frameBytes` bounds only what clients send: stored data may be larger.
    const { frameBytes } = hardLimits
    const clusterTag = this.#options.clusterTag()
    if (sent !== this.#repeated) {
      this.#repeated = sent
      this.#receivers = 1
      this.#repeatedFrame = isPush(sent) ? this.#pushFrames.get(sent) : undefined
    } else if (this.#repeatedFrame === undefined && ++this.#receivers > 2) {
      this.#repeatedFrame = encoded(sent, clusterTag)
      if (isPush(sent)) this.#pushFrames.set(sent, this.#repeatedFrame)
    }
    if (this.#repeatedFrame === undefined) {
      this.#stamp.clusterTag = clusterTag
      return link.stream.send(sent, linkIndex, linkIndex, this.#stamp, frameBytes)
    }
    const fits = this.#repeatedFrame.length <= frameBytes
    return fits && link.stream.sendEncoded(this.#repeatedFrame)
  }

  charge(caller: string, workBytes: number): void {
    this.#pacer.chargeWork(caller, workBytes)
  }

  authenticated(connId: number, caller: string): void {
    const link = this.#links.get(connId)
    if (link === undefined || link.state === 'closing') return
    if (link.polling && link.origin && link.uid === undefined) link.origin.pollers++
    link.uid = caller
    this.#pacer.charge(link, 'CONNECT', 0)
    if (link.state !== 'greeting') return
    link.state = 'authenticated'
    link.unpaidInputs = 0
    this.#relays.onState(link)
    link.stream.authenticated(this.#limits.frameBytes)
    this.#greeting.delete(link)
  }

  close(connId: number, code?: ErrorCode, text?: string, retryAfterMs?: number): void {
    const link = this.#links.get(connId)
    if (link !== undefined) this.#close(link, code, text, retryAfterMs)
  }

  #close(link: ClientLink, code?: ErrorCode, text?: string, retryAfterMs?: number): void {
    if (link.state === 'closing') return
    this.#greeting.delete(link)
    this.#backlogs.closing(link)
    if (code !== undefined) this.#send(link, errorPacket(code, text, { retryAfterMs }))
    link.state = 'closing'
    link.sinceMs = this.#options.clock.nowMs()
    this.#closing.add(link)
    this.#relays.onState(link)
    link.stream.finish()
  }

  /** Writes the queued packets now. Otherwise they are written once per event-loop turn. */
  flush(): void {
    this.turn.flush()
  }

  /** Checks for connection timeouts. A fallback timer does this if `tick` is not called. */
  tick(): void {
    this.#sweeper.tick()
  }

  /** Stops accepting, sends the queued data within `closingMs`, and closes all connections. */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop()
    return this.#stopped
  }

  async #stop(): Promise<void> {
    const closed = this.#servers.map(
      server =>
        new Promise<void>(resolve => {
          server.once('close', () => resolve())
          if (server.listening) server.close()
          else server.close(() => resolve())
        })
    )
    this.#addresses.closeWaiting()
    for (const link of this.#links.values()) this.#close(link)
    this.#polling.stop()
    await Promise.all(closed)
    this.#sweeper.stop()
    this.#pacer.stop()
  }

  /**
   * Adopts a client that another gateway has already accepted and counted against its address
   * limit. Returns false if this gateway has no open port.
   */
  adopt(stream: Duplex, scheme: ClientScheme, translate: Translate): boolean {
    if (this.#events === undefined || this.#stopped !== undefined) return false
    this.#admit(scheme, undefined, charge => translate(stream, charge))
    return true
  }

  /** Adopts a link on which another gateway forwards long-polling requests. */
  adoptPollingLink(stream: Duplex): void {
    this.#polling.acceptLink(stream)
  }

  #accept(socket: Socket, at: ClientPort, address: string): void {
    if (!this.#isAccepting) {
      socket.destroy()
      return
    }
    const scarce = descriptorOf(socket) >= this.#limits.descriptors
    const origin = scarce ? undefined : this.#origins.enter(address)
    if (origin === undefined) {
      if (scarce) this.#warnOfScarcity()
      else this.#limitedAddresses.warn('', { address })
      this.#refuseAtOnce(socket, at.scheme)
      return
    }
    this.#admit(at.scheme, origin, (charge, link) => {
      const { scheme, certificate, translate } = at
      const stream = certificate?.secure(socket) ?? socket
      if (translate !== undefined) return translate(stream, charge)
      if (scheme !== 'ws' && scheme !== 'wss') return new SocketTransport(stream)
      return this.#webSockets.accept(stream, origin, {
        onPolling: () => this.#polling.accept(stream, { scheme, address }),
        mayUpgrade: request => this.#countForClient(link(), address, request)
      })
    })
  }

  /**
   * Counts a connection against the client that the request identifies, instead of against its
   * proxy. Returns false if that client is over a limit.
   */
  #countForClient(link: ClientLink, peer: string, request: IncomingMessage): boolean {
    const client = this.#origins.clientOf(peer, request)
    if (client === peer || link.origin === undefined) return true
    this.#origins.leave(link.origin)
    link.origin = this.#enter(client)
    return link.origin !== undefined
  }

  /**
   * Accepts a connection that a relay carries. Returns false if it exceeds a limit; the caller must
   * then close the transport.
   *
   * @param address the client's IP address.
   * @param relay the relay's name, from the certificate that it presented.
   */
  acceptRelayed(
    transport: Transport,
    scheme: ClientScheme,
    address: string,
    relay: string
  ): boolean {
    if (!this.#relays.hasRoom(relay, this.#links.size)) {
      this.#limitedRelays.warn(relay, { relay })
      this.#options.metrics.count('client_connections_refused_total')
      return false
    }
    return this.#admitFrom(address, scheme, () => transport, relay)
  }

  /**
   * Admits a connection that did not arrive as a newly accepted socket. Returns false if it exceeds
   * a limit.
   */
  #admitFrom(address: string, scheme: ClientScheme, open: OpenTransport, relay?: string): boolean {
    if (!this.#isAccepting) return false
    const origin = this.#enter(address)
    if (origin !== undefined) this.#admit(scheme, origin, open, relay)
    return origin !== undefined
  }

  /** Like `ClientOrigins.enter`, but also reports refused connections. */
  #enter(address: string): ClientOrigin | undefined {
    const origin = this.#origins.enter(address)
    if (origin !== undefined) return origin
    this.#limitedAddresses.warn('', { address })
    this.#options.metrics.count('client_connections_refused_total')
    return undefined
  }

  get #isAccepting(): boolean {
    return this.#stopped === undefined && this.#closing.size <= this.#limits.greetings
  }

  #admit(
    scheme: ClientScheme,
    origin: ClientOrigin | undefined,
    open: OpenTransport,
    relay?: string
  ): void {
    const { connections, greetings, greetingFrameBytes } = this.#limits
    const { clock, metrics } = this.#options
    if (this.#greeting.size >= greetings) this.#makeRoom(clock.nowMs())
    const full = this.#links.size >= connections || this.#greeting.size >= greetings
    const connId = full ? 0 : ++this.#lastConnId
    const transport = open(
      sizeBytes => this.#charge(link, undefined, sizeBytes),
      () => link
    )
    const link: ClientLink = new ClientLink(
      this,
      connId,
      transport,
      clock.nowMs(),
      greetingFrameBytes
    )
    link.origin = origin
    if (transport instanceof PollingTransport) link.polling = transport
    if (relay !== undefined) this.#relays.enter(relay, link)
    if (full) {
      metrics.count('client_connections_refused_total')
      this.#close(link, 'TOO_MANY_CONNECTIONS')
      return
    }
    this.#links.set(connId, link)
    this.#options.faults?.watch(link.stream, '', clientPeer)
    this.#greeting.add(link)
    this.#events!.onClientOpen(connId, scheme)
  }

  #warnOfScarcity(): void {
    const { clock, log } = this.#options
    if (clock.nowMs() - this.#scarceAtMs <= scarceLogMs) return
    this.#scarceAtMs = clock.nowMs()
    const remedy = errorCodes.NO_DESCRIPTORS.remedy
    log.warn('clients_refused_for_descriptors', { connections: this.#links.size, remedy })
  }

  /**
   * Closes a socket without a handshake, and without waiting until the client has read the reason.
   * That frees the descriptor at once, and keeps refusals cheap.
   */
  #refuseAtOnce(socket: Socket, scheme: ClientScheme): void {
    const { metrics, clusterTag } = this.#options
    metrics.count('client_connections_refused_total')
    socket.on('error', () => {})
    const refusal = errorPacket('TOO_MANY_CONNECTIONS')
    if (scheme === 'tcp') socket.write(encoded(refusal, clusterTag()))
    socket.destroy()
  }

  /**
   * Evicts the oldest unauthenticated connection after `graceMs`, so that idle ones cannot lock
   * clients out.
   */
  #makeRoom(nowMs: number): void {
    const [oldest] = this.#greeting
    if (oldest === undefined || nowMs - oldest.sinceMs < graceMs) return
    this.#cut(oldest)
  }

  #cut(link: ClientLink): void {
    link.stream.destroy()
    this.onLinkClosed(link)
  }

  /**
   * Charges an input to the connection's user. If the connection is not authenticated, the input
   * counts towards `unpaidInputsMax`.
   */
  #charge(link: ClientLink, kind: Charged, sizeBytes: number): void {
    this.#pacer.charge(link, kind, sizeBytes)
    if (link.state === 'authenticated' || ++link.unpaidInputs <= unpaidInputsMax) return
    this.#close(link, 'UNEXPECTED_PACKET', 'too many packets before CONNECT')
    link.stream.transport.reading = false
  }

  onLinkPiece(link: ClientLink, sizeBytes: number): void {
    this.#charge(link, sizeBytes > 0 ? 'piece' : undefined, 0)
  }

  onLinkPacket(link: ClientLink, received: Packet): void {
    const { metrics } = this.#options
    const clusterTag = this.#options.clusterTag()
    metrics.count('client_packets_total')
    metrics.count(packetMetrics.fromClients[received.kind])
    this.#charge(link, received.kind, link.stream.frameBytes)
    if (link.state === 'closing') return
    if (link.state === 'greeting' && link.stream.transport.bytesRead > this.#limits.greetingBytes) {
      this.#close(link, 'UNEXPECTED_PACKET', 'too many bytes before CONNECT')
    } else if (
      clusterTag !== 0 &&
      received.clusterTag !== 0 &&
      clusterTag !== received.clusterTag
    ) {
      this.#close(link, 'WRONG_CLUSTER')
    } else if (received.kind === 'LINK_PING') {
      this.send(link.connId, answer(received, 'LINK_PONG', {}))
    } else {
      this.#events!.onClientPacket(link.connId, received)
    }
  }

  onLinkRefused(link: ClientLink, error: RingsetError): void {
    const { bootId, sequence, kind } = error.facts
    this.#options.metrics.count('client_packets_refused_total')
    this.#pacer.charge(link, undefined, link.stream.frameBytes)
    if (link.state === 'greeting') {
      // Connections that do not start with CONNECT are closed to save resources.
      this.#close(link, error.code, error.message.slice(0, 200))
      return
    }
    if (kind === 'ERROR') return
    const ids = { bootId, sequence } as { bootId: number; sequence: number }
    this.send(link.connId, errorPacket(error.code, error.message.slice(0, 200), ids))
  }

  onLinkGarbage(link: ClientLink, error: RingsetError): void {
    this.#options.metrics.count('client_garbage_total')
    this.#close(link, error.code, error.message)
  }

  onLinkClosed(link: ClientLink): void {
    this.#greeting.delete(link)
    this.#closing.delete(link)
    this.#backlogs.closed(link)
    this.#relays.leave(link)
    if (link.polling && link.origin && link.uid !== undefined) link.origin.pollers--
    if (link.origin !== undefined) this.#origins.leave(link.origin)
    link.origin = undefined
    this.#options.faults?.forget(link.stream)
    link.state = 'closing'
    if (this.#links.delete(link.connId)) this.#events!.onClientClosed(link.connId)
  }

  #sweep(): void {
    const nowMs = this.#options.clock.nowMs()
    const { greetingTimeoutMs, closingMs } = this.#limits
    this.#repeated = undefined
    this.#repeatedFrame = undefined
    for (const link of this.#greeting) {
      if (nowMs - link.sinceMs <= greetingTimeoutMs) break
      this.#close(link, 'HANDSHAKE_TIMEOUT')
    }
    for (const link of this.#closing) {
      if (nowMs - link.sinceMs <= closingMs) break
      link.stream.destroy()
    }
    this.#backlogs.sweep(this.#links, nowMs)
    this.#options.metrics.gauge('client_connections', this.#links.size)
    this.#options.metrics.gauge('client_polling_connections', this.#polling.connections)
  }
}

/**
 * The socket's file descriptor. The operating system assigns the lowest free number, so at least
 * that many descriptors are in use.
 */
function descriptorOf(socket: Socket): number {
  const { _handle } = socket as unknown as { readonly _handle: { readonly fd?: number } | null }
  return _handle?.fd ?? 0
}

function encoded(sent: Packet, clusterTag: number): Buffer {
  const writer = new ByteWriter(512)
  encodeFrame(writer, sent, linkIndex, linkIndex, clusterTag, 0)
  return writer.finish()
}

function errorPacket(
  code: ErrorCode,
  text?: string,
  details: { bootId?: number; sequence?: number; retryAfterMs?: number | undefined } = {}
): Packet<'ERROR'> {
  const { bootId = 0, sequence = 0, retryAfterMs = 0 } = details
  return packet('ERROR', errorPayload(code, text, retryAfterMs), { bootId, sequence })
}

function isPush({ kind }: Packet): boolean {
  return kind === 'PUSH' || kind === 'ROOM_PUSH'
}
