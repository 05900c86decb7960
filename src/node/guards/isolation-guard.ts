import { FlapDamper, type Log, RingsetError, stretchedMs } from '@ringset/base'
import type { PeerNetwork } from '@ringset/net'
import {
  type EndpointId,
  observerEndpoint,
  onOtherMachines,
  peerAddresses
} from '@ringset/protocol'
import type { RoutingTable } from '@ringset/routing-table'

/** The grace period for reconnecting after the last link closes. */
const graceMs = 500
/** After a contact that was shorter than this, the next one must last this long to count. */
const steadyMs = 5_000

type Network = Pick<PeerNetwork, 'nodeId' | 'view' | 'reaches' | 'interest' | 'nowMs' | 'lagMs'>

/**
 * Detects that this node's machine cannot reach any other machine or serve any set on its own. Its
 * HTTP servers then fail immediately, so that clients and load balancers move to another machine.
 */
export class IsolationGuard {
  readonly #network: Network
  readonly #address: string
  readonly #log: Log
  #table: RoutingTable | undefined
  /**
   * One endpoint per node on another machine. Empty if this machine does not depend on those nodes.
   */
  #needed: readonly EndpointId[] = []
  readonly #contact = new FlapDamper(steadyMs)
  #aloneSinceMs: number | undefined
  #wasIsolated = false

  /** @param address the address of this node's peer port. */
  constructor(network: Network, address: string, log: Log) {
    this.#network = network
    this.#address = address
    this.#log = log
  }

  /** Whether the node is isolated. The node also calls it once a second. */
  check(): boolean {
    const network = this.#network
    const needed = this.#neededEndpoints()
    const nowMs = network.nowMs()
    if (needed.length > 0)
      this.#contact.set(
        needed.some(one => network.reaches(one)),
        nowMs
      )
    if (needed.length === 0 || this.#contact.isUp(nowMs)) {
      this.#aloneSinceMs = undefined
    } else if (this.#aloneSinceMs === undefined) {
      this.#aloneSinceMs = nowMs
      // Request a link to each of these nodes. Links are opened on demand, so some have never been
      // tried.
      for (const endpoint of needed) network.interest(endpoint)
    }
    const isIsolated = nowMs - (this.#aloneSinceMs ?? nowMs) > stretchedMs(graceMs, network.lagMs())
    if (isIsolated && !this.#wasIsolated) this.#log.warn('isolation_began')
    if (!isIsolated && this.#wasIsolated) this.#log.info('isolation_ended')
    this.#wasIsolated = isIsolated
    return isIsolated
  }

  /** Throws SET_UNAVAILABLE while the node is isolated. */
  readonly refuse = (): void => {
    if (!this.check()) return
    const text = 'this server cannot reach the rest of the cluster; try another one'
    throw new RingsetError('SET_UNAVAILABLE', text, { reason: 'isolated' })
  }

  #neededEndpoints(): readonly EndpointId[] {
    const { table } = this.#network.view()
    if (table === undefined || table === this.#table) return this.#needed
    const own = { nodeId: this.#network.nodeId, address: this.#address }
    const nodes = [...peerAddresses(table)].map(([nodeId, address]) => ({ nodeId, address }))
    const far = new Set(onOtherMachines(own, nodes).map(({ nodeId }) => nodeId))
    const servesAlone = table.sets.some(({ routers }) => {
      const voters = routers.filter(({ role }) => role === 'voter')
      return 2 * voters.filter(({ nodeId }) => !far.has(nodeId)).length > voters.length
    })
    this.#table = table
    this.#needed = servesAlone ? [] : [...far].map(observerEndpoint)
    this.#aloneSinceMs = undefined
    return this.#needed
  }
}
