import { once } from 'node:events'
import type { TLSSocket } from 'node:tls'
import { RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import {
  allowsDetours,
  detourCandidates,
  hostOf,
  PathSelector,
  type PathState,
  peerAddresses,
  type Trial,
  type TrialEvents
} from '@ringset/protocol'
import type { RoutingTable } from '@ringset/routing-table'
import type { DialedAddress } from '../address.ts'
import type { PeerDial } from '../dial/dial-peer.ts'
import type { Dialer, DialerBook } from '../peers/dialer.ts'
import type { DialedOrigin, PeerLink } from '../peers/peer-link.ts'
import type { PeerProcess } from '../peers/peer-process.ts'
import { closeOnError } from '../transports/socket-transport.ts'

/** The per-hop handshake timeout for a stream. */
const streamTimeoutMs = 2_000
/** The limit on detoured streams, which leaves room for links at the forwarding node. */
const detouredStreamsMax = 128

/** The error codes that mean the other machine did not respond to a TCP handshake. */
const silenceCodes = ['ETIMEDOUT', 'EHOSTUNREACH', 'ENETUNREACH']

export interface PathsHost {
  readonly nodeId: string
  readonly dialers: DialerBook
  /** The linked nodes by id. */
  readonly processes: ReadonlyMap<string, PeerProcess>
  nowMs(): number
  lagMs(): number
  table(): RoutingTable | undefined
  /** Opens and keeps a link to the node. */
  connect(nodeId: string): void
  dial(request: Omit<PeerDial, 'credential' | 'timeoutMs'>): Promise<TLSSocket>
  link(socket: TLSSocket, origin: DialedOrigin): PeerLink
}

/** Runs a `PathSelector` for each node in the routing table, and opens sockets for its trials. */
export class PeerPaths {
  readonly #host: PathsHost
  /** The path selectors, by node id. Only nodes whose link has had a problem have a selector. */
  readonly #selectors = new Map<string, PathSelector>()
  /** The streams that use the direct path, by node id. */
  readonly #directStreams = new Map<string, Set<TLSSocket>>()
  #detouredStreams = 0
  /** The nodes without a link whose last connection attempt was lost on the path. */
  readonly #silent = new Set<string>()

  constructor(host: PathsHost) {
    this.#host = host
  }

  tick(): void {
    for (const id of this.#silent) if (this.#stateOf(id) !== 'missing') this.#silent.delete(id)
    const table = this.#host.table()
    if (!allowsDetours(table)) return
    const addresses = peerAddresses(table)
    for (const nodeId of addresses.keys()) {
      const state = this.#stateOf(nodeId) ?? 'unused'
      if (state === 'direct' || state === 'unused') this.#selectors.get(nodeId)?.tick(state)
      else getOrInsert(this.#selectors, nodeId, () => this.#select(nodeId)).tick(state)
      this.#watchStreams(nodeId, state)
    }
    for (const [nodeId, selector] of this.#selectors) {
      if (addresses.has(nodeId)) continue
      selector.stop()
      this.#selectors.delete(nodeId)
    }
  }

  stop(): void {
    for (const selector of this.#selectors.values()) selector.stop()
  }

  /** Returns another node's peer address from the routing table, if this process may dial it. */
  addressOf(nodeId: string): string | undefined {
    return this.#dialerOf(nodeId)?.address
  }

  /** Records that the path to a running node has lost a connection attempt. */
  onPathFailed(nodeId: string): void {
    this.#silent.add(nodeId)
  }

  onDialFailed(nodeId: string, { code = '' }: NodeJS.ErrnoException): void {
    if (silenceCodes.includes(code)) this.#silent.add(nodeId)
    else this.#silent.delete(nodeId)
  }

  /**
   * Returns the hosts that cannot be reached directly. A slow or crashed process does not count.
   * Regular calls keep one link to each machine active, so that its failure is detected.
   */
  unreachableHosts(): string[] {
    const table = this.#host.table()
    if (table === undefined) return []
    const addresses = peerAddresses(table)
    const nodesByHost = new Map([...addresses].map(([id, address]) => [hostOf(address), id]))
    nodesByHost.delete(hostOf(addresses.get(this.#host.nodeId)))
    const hosts: string[] = []
    for (const [host, nodeId] of nodesByHost) {
      this.#host.connect(nodeId)
      for (const link of this.#host.processes.get(nodeId)?.links ?? []) link.wake()
      if (this.#silent.has(nodeId) || this.#selectors.get(nodeId)?.isDirectPathBroken)
        hosts.push(host)
    }
    return hosts
  }

  /** The node that forwards the link to `nodeId`; empty if there is no detour. */
  viaOf(nodeId: string): string {
    return this.#host.processes.get(nodeId)?.sending.via ?? ''
  }

  /**
   * Opens a separate connection to a peer port, over the same path as the node's link. A direct
   * connection is closed when the link switches to a detour. Rejects if the node is unreachable.
   * @param protocol the ALPN protocol name.
   */
  async openStream(to: DialedAddress, protocol: string): Promise<TLSSocket> {
    const via = this.#dialerOf(this.viaOf(to.nodeId))
    if (via && this.#detouredStreams >= detouredStreamsMax) throw new RingsetError('OVERLOADED')
    const signal = AbortSignal.timeout((via ? 2 : 1) * streamTimeoutMs)
    const socket = (await this.#host.dial({ to, via, protocol, signal })).on('error', closeOnError)
    if (via === undefined) {
      const streams = getOrInsert(this.#directStreams, to.nodeId, () => new Set<TLSSocket>())
      streams.add(socket.once('close', () => streams.delete(socket)))
    } else {
      this.#detouredStreams++
      socket.once('close', () => this.#detouredStreams--)
    }
    try {
      await once(socket, 'secureConnect', { signal })
      return socket
    } catch (error) {
      socket.destroy()
      throw error
    }
  }

  /**
   * Monitors the direct streams to a node. Streams have no pings, so the link to their node must
   * not go idle.
   */
  #watchStreams(nodeId: string, state: PathState): void {
    const streams = this.#directStreams.get(nodeId)
    if (streams === undefined || streams.size === 0) return
    if (state === 'detour') for (const socket of streams) socket.destroy()
    else this.#host.processes.get(nodeId)?.sending.wake()
  }

  #dialerOf(nodeId: string): Dialer | undefined {
    const table = this.#host.table()
    const address = table && peerAddresses(table).get(nodeId)
    const dialer = address === undefined ? undefined : this.#host.dialers.at(address)
    return dialer?.nodeId === nodeId && nodeId !== this.#host.nodeId ? dialer : undefined
  }

  #stateOf(nodeId: string): PathState | undefined {
    const dialer = this.#dialerOf(nodeId)
    if (dialer === undefined) return undefined
    const link = this.#host.processes.get(nodeId)?.sending
    if (link !== undefined)
      return link.via !== '' ? 'detour' : link.isStalled ? 'stalled' : 'direct'
    if (!dialer.wanted) return 'unused'
    return dialer.wasRefused ? 'refused' : 'missing'
  }

  #select(nodeId: string): PathSelector {
    const host = this.#host
    return new PathSelector({
      nowMs: () => host.nowMs(),
      lagMs: () => Math.max(host.lagMs(), host.processes.get(nodeId)?.lagMs ?? 0),
      candidates: () =>
        detourCandidates(host.table()!, host.nodeId, nodeId, id => this.#stateOf(id)),
      open: (via, events) => this.#openTrial(nodeId, via, events)
    })
  }

  #openTrial(nodeId: string, viaId: string, trial: TrialEvents): Trial {
    const closed = new AbortController()
    let link: PeerLink | undefined
    const open = async (): Promise<void> => {
      const to = this.#dialerOf(nodeId)
      if (to === undefined) throw new RingsetError('UNREACHABLE')
      const via = this.#dialerOf(viaId)
      const socket = await this.#host.dial({ to, via, signal: closed.signal })
      link = this.#host.link(socket, { address: to.address, via, trial })
    }
    open().catch(() => trial.onClosed())
    return {
      probe: () => link?.probe(),
      adopt: () => link?.greet(),
      close: () => {
        closed.abort()
        link?.destroy()
      }
    }
  }
}
