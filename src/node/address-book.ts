import { hostPort } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import type { PeerNetwork } from '@ringset/net'
import {
  arbiterEndpoint,
  type EndpointId,
  endpointOf,
  logicEndpoint,
  observerEndpoint,
  pushEndpoint,
  routerEndpoint,
  transferEndpoint
} from '@ringset/protocol'
import type { RoutingTable, TableKeeper, TableView } from '@ringset/routing-table'
import type { Placement } from './placement.ts'

type Network = Pick<PeerNetwork, 'learn' | 'forget' | 'interest'>

/** A dummy endpoint, whose only purpose is to make the network connect to a node. */
const fallbackEndpoint = (nodeId: string): EndpointId => `configured/${nodeId}`

/**
 * Sets the address of each endpoint in the network: first from the configuration, then from the
 * routing table, which is usually newer. If a node is unreachable there, its configured address is
 * tried too. A node that has moved ignores the addresses from before its move.
 */
export class AddressBook {
  readonly #network: Network
  readonly #placement: Pick<Placement, 'mayDial'>
  /** Node id → its configured address. */
  readonly #configured = new Map<string, string>()
  /** Maps a routing table address to its node, if the node's configured address differs. */
  #fallbacks = new Map<string, NodeAddress>()
  /** Endpoints in the newest table. */
  #listed = new Set<EndpointId>()

  constructor(
    config: ClusterConfig,
    network: Network,
    keeper: TableKeeper,
    placement: Pick<Placement, 'mayDial' | 'onPermitted'>
  ) {
    this.#network = network
    this.#placement = placement
    for (const { id, host, peerPort, roles } of config.nodes) {
      const place = { nodeId: id, address: hostPort(host, peerPort) }
      this.#configured.set(id, place.address)
      this.#learn(observerEndpoint(id), place)
      if (roles.some(({ role }) => role === 'entry')) this.#learn(pushEndpoint(id), place)
      for (const role of roles) this.#learn(endpointOf(role), place)
    }
    this.#read(keeper.view())
    let earlier = keeper.view().table
    keeper.onAdopted(view => {
      if (earlier === undefined || hasOtherPlaces(view.table!, earlier)) this.#read(view)
      earlier = view.table
    })
    placement.onPermitted = () => this.#read(keeper.view())
  }

  /**
   * Called when a dial attempt completes. The table cannot be updated without at least one link.
   */
  onDial(address: string, failed: boolean): void {
    const fallback = this.#fallbacks.get(address)
    if (fallback === undefined) return
    const endpoint = fallbackEndpoint(fallback.nodeId)
    if (failed) {
      this.#learn(endpoint, fallback)
      this.#network.interest(endpoint)
    } else this.#network.forget(endpoint)
  }

  /**
   * Updates the addresses from a routing table. Endpoints that have left the table are no longer
   * dialed.
   */
  #read({ table }: TableView): void {
    if (table === undefined) return
    const before = this.#listed
    this.#listed = new Set()
    const places = placesOf(table)
    for (const [endpoint, place] of places) {
      this.#learn(endpoint, place)
      this.#listed.add(endpoint)
      before.delete(endpoint)
    }
    for (const endpoint of before) this.#network.forget(endpoint)
    this.#findFallbacks(places.map(([, place]) => place))
  }

  #findFallbacks(places: readonly NodeAddress[]): void {
    const before = this.#fallbacks
    const used = new Set(places.map(({ address }) => address))
    this.#fallbacks = new Map()
    for (const { nodeId, address } of places) {
      const configured = this.#configured.get(nodeId)
      if (configured === undefined || used.has(configured)) continue
      this.#fallbacks.set(address, { nodeId, address: configured })
    }
    for (const [address, { nodeId }] of before) {
      if (!this.#fallbacks.has(address)) this.#network.forget(fallbackEndpoint(nodeId))
    }
  }

  #learn(endpoint: EndpointId, { nodeId, address }: NodeAddress): void {
    if (address === '' || !this.#placement.mayDial(nodeId, address)) return
    this.#network.learn(endpoint, address, nodeId)
  }
}

interface NodeAddress {
  readonly nodeId: string
  readonly address: string
}

/**
 * Unchanged sets are usually the same objects, so this examines only the sets that were replaced.
 */
function hasOtherPlaces(table: RoutingTable, earlier: RoutingTable): boolean {
  const changed = ({ arbiters, sets }: RoutingTable, other: RoutingTable): string =>
    placesOf({ arbiters, sets: sets.filter((set, i) => set !== other.sets[i]) })
      .map(([endpoint, { nodeId, address }]) => `${endpoint} ${nodeId} ${address}`)
      .join('\n')
  return changed(table, earlier) !== changed(earlier, table)
}

function placesOf({
  arbiters,
  sets
}: Pick<RoutingTable, 'arbiters' | 'sets'>): [EndpointId, NodeAddress][] {
  const places: [EndpointId, NodeAddress][] = []
  const place = (endpoint: EndpointId, entry: NodeAddress): void => {
    places.push([endpoint, entry], [observerEndpoint(entry.nodeId), entry])
  }
  for (const entry of arbiters) place(arbiterEndpoint(entry.replicaId), entry)
  for (const { id: setId, transfers, logics, routers } of sets) {
    for (const entry of transfers) place(transferEndpoint(entry.id), entry)
    for (const entry of logics) place(logicEndpoint(entry.id), entry)
    for (const entry of routers) place(routerEndpoint(setId, entry.replicaId), entry)
  }
  return places
}
