import { isDialable, type PeerNetwork, type TableArrival } from '@ringset/net'
import { arbiterEndpoint, type EndpointId, routerEndpoint } from '@ringset/protocol'
import type { RouteClient } from '@ringset/route-client'
import type { ReplicaEntry, RoutingTable } from '@ringset/routing-table'

/** The events of `LogicClient.on`. */
export interface LogicClientEvents {
  /** The client has adopted a newer routing table. */
  readonly table: TableArrival
  /** The client discovered a set's leader, or found that leadership moved to another node. */
  readonly leader: {
    readonly set: string
    readonly node: string
    readonly previous: string | undefined
  }
  /** A link to the node of a router or arbiter was opened or lost. The client redials by itself. */
  readonly link: { readonly node: string; readonly isUp: boolean }
}

interface Ports {
  readonly network: Pick<PeerNetwork, 'learn' | 'forget' | 'interest'>
  readonly route: Pick<RouteClient, 'leaderOf' | 'lacksLeader'>
  emit<E extends keyof LogicClientEvents>(event: E, value: LogicClientEvents[E]): void
}

const searchEveryMs = 250
const dialsPerSearch = 3

/**
 * The routers and arbiters of a logic client's table, and which of them it reaches.
 *
 * Tables arrive only over links, and calls open links only to the sets that they need. If those
 * sets were removed, nothing would correct the table. So while the client has no link, or a request
 * finds no leader, it also dials the other nodes of its table.
 */
export class KnownNodes {
  readonly #ports: Ports
  #table: RoutingTable | undefined
  #replicas = new Map<EndpointId, ReplicaEntry>()
  /** The endpoints that have an open link. */
  readonly #linked = new Set<EndpointId>()
  /** The state last reported in events: the linked nodes, and each set's leader node. */
  #linkedNodes = new Set<string>()
  readonly #leaders = new Map<string, string>()
  #searchAtMs = 0
  #dials = 0

  constructor(ports: Ports) {
    this.#ports = ports
  }

  get hasLink(): boolean {
    return this.#linked.size > 0
  }

  onTable(table: RoutingTable): void {
    const { network } = this.#ports
    const routers = table.sets.flatMap(({ id, routers }) =>
      routers.map(router => [routerEndpoint(id, router.replicaId), router] as const)
    )
    const arbiters = table.arbiters.map(one => [arbiterEndpoint(one.replicaId), one] as const)
    const replicas = new Map([...routers, ...arbiters].filter(([, one]) => isDialable(one.address)))
    for (const [endpoint, { address, nodeId }] of replicas) network.learn(endpoint, address, nodeId)
    for (const endpoint of this.#replicas.keys()) {
      if (replicas.has(endpoint)) continue
      network.forget(endpoint)
      this.#linked.delete(endpoint)
    }
    this.#table = table
    this.#replicas = replicas
    this.#reportLinks()
    this.reportLeaders()
  }

  onPeer(endpoint: EndpointId, isUp: boolean): void {
    if (isUp) this.#linked.add(endpoint)
    else this.#linked.delete(endpoint)
    this.#reportLinks()
  }

  /** Returns the node that hosts a set's last known leader. */
  leaderOf(setId: string): string | undefined {
    return this.#replicas.get(routerEndpoint(setId, this.#ports.route.leaderOf(setId)))?.nodeId
  }

  reportLeaders(): void {
    for (const { id: set } of this.#table?.sets ?? []) {
      const [node, previous] = [this.leaderOf(set), this.#leaders.get(set)]
      if (node === undefined || node === previous) continue
      this.#leaders.set(set, node)
      this.#ports.emit('leader', { set, node, previous })
    }
  }

  tick(nowMs: number): void {
    if (this.hasLink && !this.#ports.route.lacksLeader) this.#searchAtMs = 0
    // The first search is delayed, because a normal election or handshake does not need one.
    else if (this.#searchAtMs === 0) this.#searchAtMs = nowMs + searchEveryMs
    else if (nowMs >= this.#searchAtMs) {
      this.#searchAtMs = nowMs + searchEveryMs
      const unlinked = [...this.#replicas.keys()].filter(endpoint => !this.#linked.has(endpoint))
      for (let i = 0; i < Math.min(dialsPerSearch, unlinked.length); i++) {
        this.#ports.network.interest(unlinked[this.#dials++ % unlinked.length]!)
      }
    }
  }

  #reportLinks(): void {
    const before = this.#linkedNodes
    const now = new Set([...this.#linked].flatMap(id => this.#replicas.get(id)?.nodeId ?? []))
    this.#linkedNodes = now
    for (const node of before) if (!now.has(node)) this.#ports.emit('link', { node, isUp: false })
    for (const node of now) if (!before.has(node)) this.#ports.emit('link', { node, isUp: true })
  }
}
