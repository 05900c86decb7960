import type { Duplex } from 'node:stream'
import type { TLSSocket } from 'node:tls'
import {
  assert,
  type ErrorCode,
  type Instruments,
  type Log,
  type Metrics,
  type Random,
  type RingsetError,
  stretchedMs
} from '@ringset/base'
import { ByteWriter } from '@ringset/base/encoding'
import type { Congestion } from '@ringset/limits'
import {
  type CarryMode,
  type EndpointId,
  hasReplaced,
  type NodePlace,
  observerEndpoint,
  replacementOf,
  stallMs
} from '@ringset/protocol'
import {
  answer,
  encodeFrame,
  errorPayload,
  type Frame,
  type LeaderHint,
  linkIndex,
  type Packet,
  packet
} from '@ringset/protocol/packets'
import type { TableKeeper, TableView } from '@ringset/routing-table'
import { type HostPort, parseDialed } from '../address.ts'
import { DetourForwarder } from '../detours/detour-forwarder.ts'
import { PeerPaths } from '../detours/peer-paths.ts'
import { DialError } from '../dial/dial.ts'
import { dialPeer, type PeerDial } from '../dial/dial-peer.ts'
import { type DialFailure, dialFailure, unreachable } from '../dial-failure.ts'
import { FailureLog } from '../failure-log.ts'
import type { LinkFaults } from '../faults/link-faults.ts'
import { type TurnEnd, WriteTurn } from '../packet-stream.ts'
import { Periodic } from '../periodic.ts'
import type { Current } from '../reloaded.ts'
import { type Credential, issuerOf, type KeyCredential } from '../tls/credential.ts'
import type { SeenCertificate } from '../tls/seen-certificates.ts'
import { TlsListener } from '../tls/tls-listener.ts'
import { turnEnd } from '../turn-end.ts'
import { type Dialer, DialerBook, type Endpoint } from './dialer.ts'
import { EndpointTable } from './endpoint-table.ts'
import type { HopTrace, TableArrival } from './hop-trace.ts'
import { KeyLinks } from './key-links.ts'
import { LocalQueue } from './local-queue.ts'
import { defaultPeerLimits, type PeerLimits } from './peer-limits.ts'
import {
  type Greeting,
  type LinkHost,
  type LinkOrigin,
  type LinkPurpose,
  PeerLink
} from './peer-link.ts'
import { type AnnouncedEndpoint, PeerProcess, type ProcessLink } from './peer-process.ts'
import { PeerReceiver } from './peer-receiver.ts'

export interface PeerNetworkOptions extends Instruments {
  readonly nodeId: string
  /** A random number, generated at each process start. */
  readonly bootId: number
  /** The credential of this process. A process that listens needs a certificate. */
  readonly credential: Current<Credential | KeyCredential>
  readonly purpose: LinkPurpose
  /** Where to listen; port 0 selects a free port. If omitted, the process only dials out. */
  readonly listen?: { readonly host: string; readonly port: number } | undefined
  readonly carry: CarryMode
  readonly limits?: Partial<PeerLimits> | undefined
  readonly keeper: TableKeeper
  readonly random: Random
  /** Defaults to a dedicated `setImmediate`. */
  readonly turnEnd?: TurnEnd
  /** Injects faults into links. */
  readonly faults?: LinkFaults | undefined
  /** The recurring lag of this process: see `RecurringLag`. Default: 0. */
  lagMs?(): number
  /** Leaders to report to a connecting process. At most 1,000 are sent. */
  hints?(): readonly LeaderHint[]
  /** See `LinkHost.secretIds`. Nodes compare them, and log any mismatch. */
  secretIds?(): string[]
  /** Called when a connection attempt succeeds or fails. */
  onDial?(address: string, failure: DialFailure | undefined): void
  onHints?(hints: readonly LeaderHint[]): void
  /** Receives a packet. It is never called synchronously from `send`. */
  onPacket(to: EndpointId, from: EndpointId, packet: Packet): void
  /** See `Role.onPeer`. Called once per change, and again if `refused` becomes known later. */
  onPeer(endpoint: EndpointId, up: boolean, refused: boolean): void
}

const sweepMs = 100
/** Endpoints per process. At the limit: refused at start. */
const maxLocalEndpoints = 255
/** Leader hints in WELCOME. At the limit: the remaining hints are omitted. */
const maxHints = 1_000
const untrustedKey = 'untrusted '

/**
 * The links of this process to all others. Opens and shares connections, transports packets between
 * endpoints, and distributes the routing table. Endpoints of this process exchange packets through
 * a queue, without encoding.
 */
export class PeerNetwork implements LinkHost {
  /** Handles a client connection that another node has forwarded. */
  onForwarded = (socket: Duplex): void => void socket.destroy()
  /** Called after a table from a link was adopted. */
  onTable = (_arrival: TableArrival): void => {}
  /** The active traces. Undefined if there are none, so the per-packet cost is one comparison. */
  traces: readonly HopTrace[] | undefined
  /** What this node shows in its handshakes, so that peers can tell whether it was replaced. */
  place: NodePlace | undefined
  readonly nodeId: string
  readonly bootId: number
  readonly purpose: LinkPurpose
  readonly limits: PeerLimits
  readonly keeper: TableKeeper
  readonly metrics: Metrics
  readonly carry: CarryMode
  readonly faults: LinkFaults | undefined
  readonly paths: PeerPaths
  readonly #forwarder: DetourForwarder
  readonly #options: PeerNetworkOptions
  readonly #log: Log
  readonly #failures: FailureLog
  readonly #turn: WriteTurn
  readonly #endpoints: EndpointTable
  readonly #localIds: EndpointId[] = []
  readonly #local: LocalQueue
  readonly #dialers: DialerBook
  readonly #processes = new Map<string, PeerProcess>()
  /** All connections in any state. Outgoing connections have a dialer, unless they were trials. */
  readonly #links = new Map<PeerLink, Dialer | undefined>()
  readonly #receiver: PeerReceiver
  #keyLinks: KeyLinks | undefined
  #untrustedCount = 0
  #listener: TlsListener | undefined
  #sweepAtMs: number
  readonly #sweeper: Periodic
  #closing: Promise<void> | undefined

  constructor(options: PeerNetworkOptions) {
    this.#options = options
    this.nodeId = options.nodeId
    this.bootId = options.bootId
    this.purpose = options.purpose
    this.keeper = options.keeper
    this.metrics = options.metrics
    this.carry = options.carry
    this.faults = options.faults
    this.limits = { ...defaultPeerLimits, ...options.limits }
    this.#log = options.log
    this.#failures = new FailureLog(options.log, 'link_failed')
    this.#endpoints = new EndpointTable((id, up, refused) => options.onPeer(id, up, refused))
    const schedule = options.turnEnd ?? turnEnd
    this.#turn = new WriteTurn(schedule)
    this.#local = new LocalQueue(this.limits.localPackets, schedule, options.onPacket.bind(options))
    this.#dialers = new DialerBook({
      random: options.random,
      connect: (to, signal) => this.#dial({ to, signal }),
      onConnected: (dialer, socket) => this.#link(socket, { address: dialer.address }, dialer),
      onUnreachable: (dialer, error) => this.#onUnreachable(dialer, error)
    })
    this.paths = new PeerPaths({
      connect: nodeId => this.interest(observerEndpoint(nodeId)),
      nodeId: this.purpose === 'node' ? this.nodeId : '',
      dialers: this.#dialers,
      processes: this.#processes,
      nowMs: () => this.nowMs(),
      lagMs: () => this.lagMs(),
      // Disable detours with an API key: nodes forward only for clients with a certificate.
      table: () => ('apiKey' in options.credential.value ? undefined : this.view().table),
      dial: request => this.#dial(request),
      link: (socket, origin) => this.#link(socket, origin)
    })
    this.#forwarder = new DetourForwarder(this, nodeId => this.paths.addressOf(nodeId))
    options.credential.onChange(() => this.#closeDistrusted())
    this.#receiver = new PeerReceiver({
      keeper: options.keeper,
      metrics: options.metrics,
      log: options.log,
      localIds: this.#localIds,
      nowMs: () => options.clock.nowMs(),
      bind: (link, endpoints) => this.#bind(link, endpoints),
      onTable: (carrier, arrival) => {
        for (const trace of this.traces ?? []) trace.adopted(carrier, arrival)
        this.onTable(arrival)
      },
      onPacket: options.onPacket.bind(options)
    })
    this.#sweepAtMs = options.clock.nowMs()
    this.#sweeper = new Periodic(sweepMs, () => this.#sweep())
  }

  /**
   * Adds an endpoint of this process and announces it on open links. A process can have at most 255
   * endpoints.
   */
  addLocal(id: EndpointId): void {
    const endpoint = this.#endpoints.of(id)
    if (endpoint.localIndex >= 0) return
    assert(this.#localIds.length < maxLocalEndpoints, 'too many endpoints in one process')
    endpoint.localIndex = this.#localIds.length
    this.#localIds.push(id)
    for (const process of this.#processes.values()) process.announce()
  }

  /**
   * Sets an endpoint's address, replacing any earlier one. Throws CONFIG_INVALID.
   *
   * @param at `host:port` or `node@host:port`.
   * @param nodeId expected node id. If it is unknown, the node verifies that the address is its
   *   own.
   */
  learn(id: EndpointId, at: string, nodeId = ''): void {
    const dialed = parseDialed(at)
    const endpoint = this.#endpoints.of(id)
    if (endpoint.localIndex >= 0) return
    this.#dialers.assign(endpoint, nodeId === '' ? dialed : { ...dialed, nodeId })
  }

  /** Forgets an endpoint's address and undoes `interest`. An open link is not closed. */
  forget(id: EndpointId): void {
    const endpoint = this.#endpoints.get(id)
    if (endpoint === undefined || endpoint.localIndex >= 0) return
    endpoint.wanted = false
    this.#dialers.release(endpoint)
    this.#endpoints.release(endpoint)
  }

  /**
   * Opens and keeps a link to the endpoint's process as soon as its address is known. Sending has
   * the same effect.
   */
  interest(id: EndpointId): void {
    const endpoint = this.#endpoints.of(id)
    if (endpoint.localIndex >= 0) return
    endpoint.wanted = true
    if (endpoint.process === undefined) endpoint.dialer?.dial()
  }

  /** Whether the endpoint is in this process, or its process has an open link. */
  reaches(id: EndpointId): boolean {
    const endpoint = this.#endpoints.get(id)
    return endpoint !== undefined && (endpoint.localIndex >= 0 || endpoint.process !== undefined)
  }

  /** Changes `PeerLimits.instanceTimeoutMs`. It applies to open links too. */
  set instanceTimeoutMs(instanceTimeoutMs: number) {
    Object.assign(this.limits, { instanceTimeoutMs })
  }

  /** Number of connections in any state. */
  get links(): number {
    return this.#links.size
  }

  /** See `RoleEnv.send`. `from` must be an endpoint of this process. */
  send(from: EndpointId, to: EndpointId, sent: Packet): boolean {
    const target = this.#endpoints.get(to)
    if (target === undefined || this.#closing !== undefined) return false
    const fromIndex = this.#localIds.indexOf(from)
    if (fromIndex < 0)
      assert(false, 'the sender of a packet is an endpoint of this process', { from })
    if (this.traces !== undefined) for (const trace of this.traces) trace.sent(sent)
    if (target.localIndex >= 0) {
      const { clusterTag, epoch } = this.keeper.view()
      sent.clusterTag = clusterTag
      sent.epoch = epoch
      if (sent.kind !== 'TABLE_PULL') return this.#local.add(to, from, sent)
      return this.#local.add(from, to, answer(sent, 'TABLE', {}))
    }
    target.wanted = true
    if (target.process !== undefined) return target.process.send(sent, target.index, fromIndex)
    const { dialer } = target
    if (dialer === undefined) return false
    dialer.dial()
    const { waitingPackets, waitingBytes } = this.limits
    return dialer.wait({ to: target, fromIndex, sent }, waitingPackets, waitingBytes)
  }

  /**
   * Delivers packets between endpoints of this process now instead of in the next turn. Returns
   * false when there were none.
   */
  deliverLocal(): boolean {
    return this.#local.drain()
  }

  /** Writes the queued packets now. Otherwise they are written once per event-loop turn. */
  flush(): void {
    this.#turn.flush()
  }

  /**
   * Starts to accept connections. Returns the address. Rejects with ALREADY_RUNNING when the port
   * is in use.
   */
  async listen(): Promise<HostPort> {
    const { listen, credential, lagMs } = this.#options
    const { limits } = this
    assert(listen !== undefined && this.#listener === undefined, 'listen once, with an address')
    assert(!('apiKey' in credential.value), 'a process that listens has a certificate')
    const keyLinks = new KeyLinks(this, this.#options.clock)
    this.#keyLinks = keyLinks
    this.#listener = new TlsListener({
      port: 'peer',
      credential: credential as Current<Credential>,
      connections: this.limits.acceptedLinks,
      handshakes: this.limits.handshakes,
      get handshakeMs() {
        return stretchedMs(limits.handshakeTimeoutMs, 2 * (lagMs?.() ?? 0))
      },
      log: this.#log,
      nowMs: () => this.nowMs(),
      onAuthenticated: (socket, peer, handshakeMs) =>
        void this.#link(socket, { peer, handshakeMs }),
      onKey: (socket, key, handshakeMs) => {
        keyLinks.open(key, peer => this.#link(socket, { peer, handshakeMs }))
      },
      onDetour: (socket, peer, nodeId) => this.#forwarder.accept(socket, peer, nodeId),
      onForwarded: socket => this.onForwarded(socket),
      refusal: errorFrame,
      onFull: () => this.metrics.count('link_accepts_refused_total')
    })
    return await this.#listener.listen(listen)
  }

  /**
   * Round-trip time to an endpoint's process; undefined while it is unknown. It is measured only
   * while this is called regularly.
   */
  roundTripMs(id: EndpointId): number | undefined {
    const process = this.#endpoints.get(id)?.process
    const sequence = process?.roundTrips.nextProbe(this.nowMs())
    if (sequence !== undefined) process!.sendOwn(packet('LINK_PING', {}, { sequence }))
    return process?.roundTrips.estimateMs || undefined
  }

  /** The bytes that a transfer may have in flight to an endpoint: see `RoleEnv.windowBytes`. */
  windowBytes(id: EndpointId): number {
    return this.#endpoints.get(id)?.process?.windowBytes() ?? Number.POSITIVE_INFINITY
  }

  /** The queueing delay of the link to an endpoint, in its slower direction. See `LinkWindow`. */
  queueMs(id: EndpointId): number {
    return this.#endpoints.get(id)?.process?.queueMs ?? 0
  }

  /** Returns the recurring lag of this process or the endpoint's process, whichever is larger. */
  lagWithMs(id: EndpointId): number {
    return Math.max(this.lagMs(), this.peerLagMs(id))
  }

  /** The `RecurringLag` last reported by an endpoint's process. */
  peerLagMs(id: EndpointId): number {
    return this.#endpoints.get(id)?.process?.lagMs ?? 0
  }

  /** Returns the recently congested links to other nodes, keyed by node id. */
  congestions(): Map<string, Congestion> {
    const found = new Map<string, Congestion>()
    for (const [nodeId, process] of this.#processes) {
      const congestion = process.congestion()
      if (congestion !== undefined) found.set(nodeId, congestion)
    }
    return found
  }

  /** Maps the id of each node that is reached by a detour to the id of its forwarding node. */
  detours(): Map<string, string> {
    const found = new Map<string, string>()
    for (const [key, { sending }] of this.#processes) {
      if (sending.via !== '' && !key.startsWith(untrustedKey)) found.set(key, sending.via)
    }
    return found
  }

  /** What the health checks need to know about the back ends that use this node. */
  backends() {
    const backendCertificates: SeenCertificate[] = this.#listener?.certificates.list() ?? []
    return { backendCertificates, backendDetours: this.#forwarder.ofBackends() }
  }

  /** Checks for link timeouts. A fallback timer does this if `tick` is not called. */
  tick(): void {
    this.#sweeper.tick()
  }

  /**
   * Stops accepting and connecting, sends the queued data within a second, and closes all links. No
   * callbacks are invoked afterwards.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    this.#turn.flush()
    this.#local.stop()
    this.#dialers.stop()
    this.paths.stop()
    this.#forwarder.close()
    const closed = [...this.#links.keys()].map(
      link => new Promise<void>(resolve => link.socket.once('close', () => resolve()))
    )
    for (const link of this.#links.keys()) link.finish()
    if (this.#listener !== undefined) closed.push(this.#listener.close())
    await Promise.all(closed)
    this.#sweeper.stop()
  }

  nowMs(): number {
    return this.#options.clock.nowMs()
  }

  lagMs(): number {
    return this.#options.lagMs?.() ?? 0
  }

  view(): TableView {
    return this.keeper.view()
  }

  announced(): AnnouncedEndpoint[] {
    return this.#localIds.map((id, index) => ({ index, id }))
  }

  hints(): LeaderHint[] {
    return (this.#options.hints?.() ?? []).slice(0, maxHints)
  }

  refusalOf(link: PeerLink, { nodeId, bootId, endpoints, place }: Greeting): ErrorCode | undefined {
    const isOwnId = this.purpose === 'node' && nodeId === this.nodeId
    const ids = endpoints.map(({ id }) => id)
    if (!isOwnId && replacementOf(this.view().table, nodeId, ids, place) === undefined) {
      const known = this.#processes.get(nodeId)
      if (known === undefined || known.bootId === bootId) return undefined
      if (hasReplaced(place, known.sending.place)) return undefined
      // The new process will retry. If the old one has exited, its links will be closed by then.
      if (!known.outlives(bootId, this.nowMs())) return 'UNREACHABLE'
    }
    this.metrics.count('link_duplicate_nodes_total')
    this.#log.error('duplicate_node', { nodeId, bootId, address: link.remote })
    return 'NODE_DUPLICATE'
  }

  secretIds(): string[] {
    return this.#options.secretIds?.() ?? []
  }

  onLinkOpen(
    link: PeerLink,
    endpoints: readonly AnnouncedEndpoint[],
    hints: readonly LeaderHint[]
  ): void {
    if (this.#closing !== undefined) return
    const { nodeId, bootId, dialed, peer, via } = link
    const who = peer?.role === 'instance' ? peer.role : `${peer?.role} ${peer?.name}`
    this.#log.info('link_open', { nodeId, bootId, dialed, peer: who, ...(via !== '' && { via }) })
    if (via !== '') this.metrics.count('link_detours_total')
    this.#compareSecrets(link)
    if (link.dialed) this.#options.onDial?.(link.remote, undefined)
    link.process = this.#join(link)
    link.process.carrier.onEpoch(link.shownEpoch)
    // Pull the table only if we have none. Otherwise the first response carries a smaller delta.
    if (this.purpose === 'logic-client' && this.keeper.view().epoch === 0) {
      this.#receiver.catchUp(link.process, link)
    }
    if (hints.length > 0) this.#options.onHints?.(hints)
    link.process.announce()
    this.#bind(link, endpoints)
  }

  /**
   * Logs a mismatch of cluster secrets. The link stays open, because the nodes can still work
   * together, although they accept different tokens.
   */
  #compareSecrets({ nodeId, secretIds: theirs, trusted }: PeerLink): void {
    const own = this.secretIds()
    if (!trusted || own.length === 0 || theirs.length === 0) return
    if (own.includes(theirs[0]!) && theirs.includes(own[0]!)) return
    this.metrics.count('secret_differences_total')
    this.#log.error('secret_differs', { nodeId, own: own.join(), theirs: theirs.join() })
  }

  #join(link: PeerLink): PeerProcess {
    const key = link.trusted ? link.nodeId : `${untrustedKey}${++this.#untrustedCount}`
    const known = this.#processes.get(key)
    if (known !== undefined && known.bootId === link.bootId) {
      for (const other of [...known.links]) {
        if (replaces(link, other)) other.destroy()
        else other.suspect()
      }
      known.links.push(link)
      return known
    }
    const context = link.peer?.role === 'instance' ? this.#keyLinks!.context : this
    const process = new PeerProcess(key, link.bootId, link, context, this.#turn)
    this.#processes.set(key, process)
    // A new process has the node's address, so the old one has exited.
    if (known !== undefined) this.#drop(known, true)
    return process
  }

  #bind(link: PeerLink, endpoints: readonly AnnouncedEndpoint[]): void {
    const process = link.process!
    const bound: Endpoint[] = []
    for (const { index, id } of endpoints) {
      if (index === linkIndex || process.endpoints[index] !== undefined) continue
      const endpoint = this.#endpoints.of(
        link.trusted ? id : `client/${link.bootId}/${++this.#untrustedCount}`
      )
      if (endpoint.localIndex >= 0) {
        this.#log.warn('link_claims_local_endpoint', { nodeId: link.nodeId, endpoint: id })
        continue
      }
      process.endpoints[index] = endpoint.id
      endpoint.process = process
      endpoint.index = index
      bound.push(endpoint)
    }
    for (const endpoint of bound) {
      for (const { to, fromIndex, sent } of endpoint.dialer?.takeWaiting() ?? []) {
        to.process?.send(sent, to.index, fromIndex)
      }
    }
    for (const endpoint of bound) this.#endpoints.up(endpoint)
  }

  onLinkFrame(link: PeerLink, frame: Frame): void {
    if (link.process !== undefined) this.#receiver.receive(link.process, link, frame)
  }

  onLinkRefused(link: PeerLink, error: RingsetError): void {
    if (link.process !== undefined) this.#receiver.refused(link.process, link, error)
  }

  onLinkClosed(link: PeerLink): void {
    const { process } = link
    const dialer = this.#links.get(link)
    this.#links.delete(link)
    this.#keyLinks?.closed(link)
    if (this.#closing !== undefined) return
    // Whatever caused the timeout may have broken the idle links too.
    if (link.hasTimedOut && link.trusted) for (const other of this.#links.keys()) other.wake()
    if (link.isProbed && link.openedAtMs === 0) return
    if (link.failure !== undefined) {
      const { nodeId, failure: code, failureText: reason, remote: address } = link
      this.metrics.count('link_failures_total')
      this.#failures.warn(dialer?.address ?? nodeId, { nodeId, code, reason, address })
    }
    if (process !== undefined) this.#leave(process, link)
    if (dialer === undefined) return
    if (link.hasLostHello) this.paths.onPathFailed(dialer.nodeId)
    if (link.openedAtMs === 0) this.#options.onDial?.(dialer.address, dialFailure(link))
    dialer.closed(this.nowMs())
  }

  #onUnreachable(dialer: Dialer, error: NodeJS.ErrnoException): void {
    const { address, nodeId } = dialer
    const isRefused = error instanceof DialError && error.isRefused && !this.faults?.hides(address)
    if (error.code === 'ETIMEDOUT') {
      const facts = { nodeId, code: 'HANDSHAKE_TIMEOUT', reason: error.message, address }
      this.metrics.count('link_failures_total')
      this.#failures.warn(address, facts)
    }
    this.#options.onDial?.(address, unreachable(address, error))
    for (const endpoint of isRefused ? [...dialer.endpoints] : []) {
      if (endpoint.process === undefined) this.#endpoints.down(endpoint, true)
    }
    this.paths.onDialFailed(dialer.nodeId, error)
    dialer.closed(this.nowMs(), isRefused)
  }

  #leave(process: PeerProcess, link: PeerLink): void {
    this.#log.info('link_closed', { nodeId: link.nodeId, bootId: link.bootId })
    link.process = undefined
    process.links.splice(process.links.indexOf(link), 1)
    const next = process.links[0]
    if (next === undefined) {
      this.#processes.delete(process.key)
      this.#drop(process, false)
    } else if (process.sending === link) {
      process.sending = next
      process.announce()
      // Report the endpoints as down and then up again, because packets in transit were lost even
      // though the process is still running.
      for (const endpoint of this.#endpoints.at(process)) {
        this.#endpoints.down(endpoint, false)
        this.#endpoints.up(endpoint)
      }
    }
  }

  /** Removes a process that has no links left or was `replaced`, and closes any remaining links. */
  #drop(process: PeerProcess, replaced: boolean): void {
    for (const link of process.links) {
      link.process = undefined
      link.destroy()
    }
    const endpoints = this.#endpoints.at(process)
    for (const endpoint of endpoints) {
      endpoint.process = undefined
      if (process.key.startsWith(untrustedKey)) endpoint.wanted = false
      // Keep dialing. Roles send nothing to an endpoint that is down, so only a new link can bring
      // it back up.
      else if (endpoint.dialer !== undefined) endpoint.wanted = true
      if (replaced || endpoint.dialer === undefined) this.#endpoints.down(endpoint, replaced)
      else this.#endpoints.lost(endpoint, this.nowMs())
      this.#endpoints.release(endpoint)
    }
    if (replaced) return
    for (const { dialer } of endpoints) {
      if (dialer?.wanted) dialer.dialNow()
    }
  }

  async #dial(request: Omit<PeerDial, 'credential' | 'timeoutMs'>): Promise<TLSSocket> {
    const credential = this.#options.credential.value
    const timeoutMs = this.limits.handshakeTimeoutMs
    const socket = await dialPeer({ ...request, credential, timeoutMs })
    // Send the key after the node's certificate has been verified, and before HELLO.
    if ('apiKey' in credential) {
      socket.once('secureConnect', () => socket.write(`${credential.apiKey}\n`))
    }
    return socket
  }

  #link(socket: TLSSocket, origin: LinkOrigin, dialer?: Dialer): PeerLink {
    const link = new PeerLink(this, socket, this.#turn, origin)
    this.#links.set(link, dialer)
    return link
  }

  /** Closes outgoing links to nodes whose CA was removed. The listener closes incoming links. */
  #closeDistrusted(): void {
    const { authorities } = this.#options.credential.value
    for (const link of this.#links.keys()) {
      const { dialed, certificate } = link
      if (dialed && !(certificate && issuerOf(certificate, authorities))) link.destroy()
    }
  }

  #sweep(): void {
    const nowMs = this.nowMs()
    const passedMs = nowMs - this.#sweepAtMs
    this.#sweepAtMs = nowMs
    const graceMs = passedMs > stallMs ? passedMs - sweepMs : 0
    for (const link of this.#links.keys()) link.sweep(nowMs, graceMs)
    if (this.#closing !== undefined) return
    for (const process of this.#processes.values()) {
      if (process.sending.announced < this.#localIds.length) process.announce()
    }
    this.#endpoints.sweep(nowMs, this.limits.lostMs)
    this.#keyLinks?.sweep()
    this.paths.tick()
  }
}

/** Whether a new link replaces an older one to the same process. Otherwise both may stay. */
function replaces(link: PeerLink, older: ProcessLink): boolean {
  // Only a `PathSelector` switches between the direct path and a detour.
  if ((link.via === '') !== (older.via === '')) return link.isProbed
  // The peer redials only if its old link is dead. Two outgoing links can both be alive, because
  // this process may have dialed two addresses of the same node.
  return !link.dialed && !older.dialed
}

function errorFrame({ code, message }: RingsetError): Buffer {
  const writer = new ByteWriter(512)
  encodeFrame(writer, packet('ERROR', errorPayload(code, message)), linkIndex, linkIndex, 0, 0)
  return writer.copy()
}
