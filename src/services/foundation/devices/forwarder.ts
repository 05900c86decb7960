import { type Duplex, duplexPair } from 'node:stream'
import { isTranslated, RingsetError, schemeOf } from '@ringset/base'
import { gatewayRank } from '@ringset/limits'
import { forwardProtocol, ignoreError, type PeerNetwork } from '@ringset/net'
import { gatewayTag, type PollingPeers } from '@ringset/net/server'
import { transferEndpoint } from '@ringset/protocol'
import type { TableView, TransferEntry } from '@ringset/routing-table'

/**
 * The maximum number of simultaneous handshakes. It is low because the links between nodes use the
 * same ports.
 */
const dialsMax = 8
/** Forwarded clients waiting for a handshake. At the limit: `OVERLOADED`. */
const waitingDialsMax = 1_000
const dialTimeoutMs = 2_000
const attemptsMax = 3
/**
 * The TCP keep-alive delay, for detecting a machine that failed without closing its connections.
 */
const keepAliveMs = 30_000

/**
 * What a forwarded connection carries. `client`: the frames of the client protocol. `polling`: the
 * requests of many clients. `translated`: a foreign protocol.
 */
export type ForwardedProtocol = 'translated' | 'client' | 'polling'

/**
 * The protocols whose preamble is the protocol name, a tab and the gateway id. For `translated` the
 * id stands alone.
 */
const namedProtocols = ['client', 'polling'] as const

export interface ForwarderOptions {
  readonly nodeId: string
  readonly network: Pick<PeerNetwork, 'paths' | 'interest'>
  table(): TableView
  /** Ids of the gateways that get clients only when the others have failed. */
  readonly standbys: readonly string[]
  /**
   * Passes a connection to a gateway of this node. Returns false if the node has no such gateway.
   */
  adopt(gatewayId: string, stream: Duplex, protocol: ForwardedProtocol): boolean
}

/**
 * Connects a client that cannot follow redirects (MQTT or HTTP) to a gateway of its user's set.
 * Each client has its own connection to the peer port of that node (ADR 126).
 */
export class Forwarder {
  readonly #options: ForwarderOptions
  #dials = 0
  readonly #waiting: (() => void)[] = []
  /** A table's gateways, by their tags. */
  #tagged: { readonly view: TableView; readonly gateways: Map<number, TransferEntry> } | undefined

  constructor(options: ForwarderOptions) {
    this.#options = options
  }

  /**
   * Rejects with OVERLOADED and SET_UNAVAILABLE.
   * @param isWanted returns false once the client has disconnected.
   */
  async open(uid: string, protocol: ForwardedProtocol, isWanted: () => boolean): Promise<Duplex> {
    for (const gateway of this.#gatewaysOf(uid, protocol).slice(0, attemptsMax)) {
      const stream = await this.#connect(gateway, protocol, isWanted)
      if (stream !== undefined) return stream
    }
    throw new RingsetError('SET_UNAVAILABLE', "no gateway in the user's set is reachable")
  }

  /** Lets a gateway of this node forward long-polling requests. */
  pollingPeers(ownId: string): PollingPeers {
    return {
      ownTag: gatewayTag(ownId),
      find: tag => this.#gatewayWith(tag)?.id,
      dial: async id => {
        const gateway = this.#gatewayWith(gatewayTag(id))
        return gateway && this.#connect(gateway, 'polling', () => true).catch(() => undefined)
      }
    }
  }

  /** Accepts a connection from another node. Its first bytes identify the gateway. */
  accept(socket: Duplex): void {
    const timer = setTimeout(() => socket.destroy(), dialTimeoutMs)
    socket.once('data', (first: Buffer) => {
      clearTimeout(timer)
      const end = first.indexOf('\n')
      socket.pause().unshift(first.subarray(end + 1))
      const line = first.toString('utf8', 0, end)
      const protocol = namedProtocols.find(name => line.startsWith(`${name}\t`)) ?? 'translated'
      const gatewayId = protocol === 'translated' ? line : line.slice(protocol.length + 1)
      if (end < 0 || !this.#options.adopt(gatewayId, socket, protocol)) socket.destroy()
    })
  }

  #gatewayWith(tag: number): TransferEntry | undefined {
    const view = this.#options.table()
    if (this.#tagged?.view !== view) {
      const all = view.table?.sets.flatMap(({ transfers }) => transfers) ?? []
      this.#tagged = { view, gateways: new Map(all.map(one => [gatewayTag(one.id), one])) }
    }
    return this.#tagged.gateways.get(tag)
  }

  /** Resolves with undefined if the gateway is not reachable. Rejects with OVERLOADED. */
  async #connect(
    gateway: TransferEntry,
    protocol: ForwardedProtocol,
    isWanted: () => boolean
  ): Promise<Duplex | undefined> {
    const { nodeId, adopt } = this.#options
    if (gateway.nodeId === nodeId) {
      const [own, other] = linkedPair()
      return adopt(gateway.id, other, protocol) ? own : undefined
    }
    await this.#takeTurn()
    const socket = isWanted() ? await this.#dial(gateway, protocol) : undefined
    this.#passTurn()
    return socket
  }

  /**
   * The gateways of a user's set that serve a protocol, in the order of preference. Among equals,
   * those on this node come first, then those with a direct link, each in random order.
   */
  #gatewaysOf(uid: string, protocol: ForwardedProtocol): TransferEntry[] {
    const { table, nodeId, standbys, network } = this.#options
    const view = table()
    const gateways = view.set(view.owner(view.slotOf(uid))?.setId ?? '')?.transfers ?? []
    return gateways
      .filter(
        ({ clientAddresses }) =>
          protocol === 'client' || clientAddresses.some(address => isTranslated(schemeOf(address)))
      )
      .map(gateway => {
        const rank = gatewayRank(view.table, gateway, { isStandby: standbys.includes(gateway.id) })
        const hops =
          Number(gateway.nodeId !== nodeId) + Number(network.paths.viaOf(gateway.nodeId) !== '')
        return { gateway, rank: 3 * rank + hops + Math.random() }
      })
      .sort((a, b) => a.rank - b.rank)
      .map(({ gateway }) => gateway)
  }

  async #dial(gateway: TransferEntry, protocol: ForwardedProtocol): Promise<Duplex | undefined> {
    const { network } = this.#options
    // Keep a peer link to the node, because that link detects a broken network path.
    network.interest(transferEndpoint(gateway.id))
    const socket = await network.paths.openStream(gateway, forwardProtocol).catch(() => undefined)
    const line = protocol === 'translated' ? gateway.id : `${protocol}\t${gateway.id}`
    socket?.setNoDelay().setKeepAlive(true, keepAliveMs).write(`${line}\n`)
    return socket
  }

  async #takeTurn(): Promise<void> {
    if (this.#dials < dialsMax) this.#dials++
    else if (this.#waiting.length >= waitingDialsMax) throw new RingsetError('OVERLOADED')
    else await new Promise<void>(resolve => this.#waiting.push(resolve))
  }

  #passTurn(): void {
    const next = this.#waiting.shift()
    if (next === undefined) this.#dials--
    else next()
  }
}

/**
 * An in-memory socket pair. As with sockets, each end can read all pending data before it closes.
 */
function linkedPair(): [Duplex, Duplex] {
  const pair = duplexPair()
  for (const [i, end] of pair.entries()) {
    const other = pair[1 - i]!
    end.on('error', ignoreError)
    end.once('end', () => end.destroy())
    end.once('close', () => other.push(null))
  }
  return pair
}
