import { type Log, RingsetError } from '@ringset/base'
import {
  type ClusterConfig,
  configuredPlacement,
  type PlacementRecord,
  peerName,
  readPlacement,
  writePlacement
} from '@ringset/control/config'
import type { DialFailure, PeerNetwork } from '@ringset/net'
import {
  type EndpointId,
  endpointOf,
  listedRoles,
  type NodePlace,
  replacementOf
} from '@ringset/protocol'
import type { RoutingTable } from '@ringset/routing-table'

interface PlacementOptions {
  readonly config: ClusterConfig
  readonly nodeId: string
  /** The path of the `PlacementRecord` file. */
  readonly path: string
  readonly log: Log
  /** Called when the running node turns out to be a copy, and must stop. */
  onCopy(error: RingsetError): void
}

const formerSelf = 'former-self'

/**
 * Distinguishes a node that has moved from a copy of a running node, and prevents both from dialing
 * the stale addresses in their data (ADR 93). Stops a machine that another one has replaced.
 */
export class Placement {
  /** Called when `mayDial` permits more addresses. */
  onPermitted: (() => void) | undefined
  readonly #options: PlacementOptions
  readonly #configured: PlacementRecord
  readonly #endpoints: EndpointId[]
  #record: PlacementRecord
  #probe: { readonly address: string; done(failure: DialFailure | undefined): void } | undefined

  constructor(options: PlacementOptions) {
    this.#options = options
    this.#configured = configuredPlacement(options.config, options.nodeId)
    const { roles } = options.config.nodes.find(({ id }) => id === options.nodeId)!
    this.#endpoints = roles.map(endpointOf)
    this.#record = readPlacement(options.path) ?? this.#configured
  }

  /**
   * Must complete before the network knows any address. Throws NODE_COPIED.
   * @param table the routing table stored on disk, if any.
   */
  async establish(network: PeerNetwork, table: RoutingTable | undefined): Promise<void> {
    await this.#followMove(network, table)
    // The stored table of a node that has moved may date from an earlier stay at this address.
    if (this.#record.movedFrom === undefined) this.#noteListing(table)
    const replaced = this.#markIfReplaced(table)
    if (replaced !== undefined) throw replaced
    network.place = this.#place()
    network.keeper.onAdopted(({ table: adopted }) => {
      this.#noteListing(adopted, network.bootId)
      network.place = this.#place()
      const replaced = this.#markIfReplaced(adopted)
      if (replaced !== undefined) this.#options.onCopy(replaced)
    })
  }

  async #followMove(network: PeerNetwork, table: RoutingTable | undefined): Promise<void> {
    const before = this.#record
    const { address, peers } = this.#configured
    if (before.copyReason !== undefined) throw this.#copyError(before.copyReason)
    if (before.address === address) {
      // The table may still list a role that is new here at the address of a former machine.
      const hasNewRole = this.#endpoints.some(id => !before.listed?.endpoints.includes(id))
      this.#save({ ...before, peers, listed: hasNewRole ? undefined : before.listed })
      return
    }
    if (await this.#runsAt(network, before.address)) {
      throw this.#markCopy(`the original was running at ${before.address}`)
    }
    const formerPeers = [...new Set([...before.formerPeers, ...before.peers, ...peersOf(table)])]
    this.#save({ address, peers, movedFrom: before.address, formerPeers })
    this.#options.log.warn('node_moved', { from: before.address, to: address })
  }

  #place(): NodePlace | undefined {
    const { address, listed } = this.#record
    return listed && { address, epoch: listed.epoch }
  }

  /**
   * Records the first table that lists the node at its address.
   * @param bootId if given, the roles must have been announced by this process.
   */
  #noteListing(table: RoutingTable | undefined, bootId?: number): void {
    const { address, listed, copyReason } = this.#record
    if (table === undefined || listed !== undefined || copyReason !== undefined) return
    const roles = listedRoles(table, this.#options.nodeId, this.#endpoints)
    const isOwn = roles.some(role => bootId === undefined || role.bootId === bootId)
    const hasOnlyArbiter = roles.length > 0 && roles.every(role => role.bootId === undefined)
    if (!(isOwn || hasOnlyArbiter) || roles.some(role => role.address !== address)) return
    this.#save({ ...this.#record, listed: { epoch: table.epoch, endpoints: this.#endpoints } })
  }

  #markIfReplaced(table: RoutingTable | undefined): RingsetError | undefined {
    const address = replacementOf(table, this.#options.nodeId, this.#endpoints, this.#place())
    return address === undefined ? undefined : this.#markCopy(`it was replaced by ${address}`)
  }

  /**
   * Returns false for an address from before the move, unless the configuration still lists it, and
   * for any address of this node's id, where a replaced machine would call this one a duplicate.
   */
  mayDial(nodeId: string, address: string): boolean {
    if (nodeId === this.#options.nodeId) return false
    const name = peerName(nodeId, address)
    return !this.#record.formerPeers.includes(name) || this.#configured.peers.includes(name)
  }

  /** Called when a dial attempt completes. */
  onDial(address: string, failure: DialFailure | undefined): void {
    if (this.#probe?.address === address) this.#probe.done(failure)
    else if (failure?.error.code === 'NODE_DUPLICATE') {
      // A new directory copies nothing, and may start once the other process has stopped.
      const isNew = this.#record.listed === undefined && this.#record.movedFrom === undefined
      const reason = `the node at ${address} knows the original or a replacement`
      if (this.#record.copyReason !== undefined) return
      this.#options.onCopy(isNew ? failure.error : this.#markCopy(reason))
    } else if (failure === undefined) {
      // If a peer that has not moved accepts this node, the node still belongs to the same cluster.
      const name = this.#configured.peers.find(peer => peer.endsWith(`@${address}`))
      if (name === undefined || !this.#record.formerPeers.includes(name)) return
      this.#save({ ...this.#record, formerPeers: [] })
      this.onPermitted?.()
    }
  }

  /**
   * Whether the original node still runs at this address. If so, it refuses a link with its own id.
   */
  async #runsAt(network: PeerNetwork, address: string): Promise<boolean> {
    const failure = await new Promise<DialFailure | undefined>(done => {
      this.#probe = { address, done }
      network.learn(formerSelf, address, this.#options.nodeId)
      network.interest(formerSelf)
    })
    this.#probe = undefined
    network.forget(formerSelf)
    return failure?.error.code === 'NODE_DUPLICATE'
  }

  /**
   * Marks the data as a copy. This is permanent, because the copy must not take over when the
   * original restarts.
   */
  #markCopy(copyReason: string): RingsetError {
    this.#save({ ...this.#record, listed: undefined, copyReason })
    return this.#copyError(copyReason)
  }

  #copyError(reason: string): RingsetError {
    const { nodeId, log } = this.#options
    log.error('node_is_copy', { reason })
    const text = `the data of node ${nodeId} is a copy: ${reason}`
    return new RingsetError('NODE_COPIED', text, { nodeId })
  }

  #save(record: PlacementRecord): void {
    this.#record = record
    try {
      writePlacement(this.#options.path, record)
    } catch (error) {
      this.#options.log.error('placement_not_saved', { error: String(error) })
    }
  }
}

function peersOf(table: RoutingTable | undefined): string[] {
  if (table === undefined) return []
  const processes = table.sets.flatMap(set => [...set.transfers, ...set.logics, ...set.routers])
  return [...table.arbiters, ...processes].map(({ nodeId, address }) => peerName(nodeId, address))
}
