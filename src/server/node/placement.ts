import { RingsetError } from '@ringset/base/errors.ts'
import type { Log } from '@ringset/base/ports.ts'
import type { DialFailure } from '@ringset/net/dial-failure.ts'
import type { PeerNetwork } from '@ringset/net/peers/peer-network.ts'
import type { RoutingTable } from '@ringset/routing-table/table.ts'
import {
  configuredPlacement,
  type PlacementRecord,
  peerName,
  readPlacement,
  writePlacement
} from '#config/placement-file.ts'
import type { ClusterConfig } from '#config/schema/schema.ts'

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
 * the stale addresses in their data (ADR 93).
 */
export class Placement {
  /** Called when `mayDial` permits more addresses. */
  onPermitted: (() => void) | undefined
  readonly #options: PlacementOptions
  readonly #configured: PlacementRecord
  #record: PlacementRecord
  #probe: { readonly address: string; done(failure: DialFailure | undefined): void } | undefined

  constructor(options: PlacementOptions) {
    this.#options = options
    this.#configured = configuredPlacement(options.config, options.nodeId)
    this.#record = readPlacement(options.path) ?? this.#configured
  }

  /**
   * Must complete before the network knows any address. Throws NODE_COPIED.
   * @param table the routing table stored on disk, if any.
   */
  async establish(network: PeerNetwork, table: RoutingTable | undefined): Promise<void> {
    const before = this.#record
    const { address, peers } = this.#configured
    if (before.copyReason !== undefined) throw this.#copyError(before.copyReason)
    if (before.address === address) {
      this.#save({ ...before, peers })
      return
    }
    if (await this.#runsAt(network, before.address)) {
      throw this.#markCopy(`the original was running at ${before.address}`)
    }
    const formerPeers = [...new Set([...before.formerPeers, ...before.peers, ...peersOf(table)])]
    this.#save({ address, peers, movedFrom: before.address, formerPeers })
    this.#options.log.warn('node_moved', { from: before.address, to: address })
  }

  /** Returns false for an address from before the move, unless the configuration still lists it. */
  mayDial(nodeId: string, address: string): boolean {
    const name = peerName(nodeId, address)
    return !this.#record.formerPeers.includes(name) || this.#configured.peers.includes(name)
  }

  /** Called when a dial attempt completes. */
  onDial(address: string, failure: DialFailure | undefined): void {
    if (this.#probe?.address === address) this.#probe.done(failure)
    else if (failure?.error.code === 'NODE_DUPLICATE') {
      this.#options.onCopy(this.#markCopy(`the node at ${address} was connected to the original`))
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
    this.#save({ ...this.#record, copyReason })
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
