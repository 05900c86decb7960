/*
 * Decides on this node whether a maintenance command may take effect.
 *
 * A check by the command line is stale when its request arrives. So the node confirms the caller's
 * maintenance lease with the arbiters (fencing.ts), and before it stops, it samples the cluster
 * itself and applies `stopFault`.
 *
 * Invariants:
 * - The sample is taken after the request has arrived, and the stop begins as soon as it is judged.
 * - The node reports itself as stopping before it takes the sample. Of two nodes that decide at the
 *   same time, at least one therefore counts the other as gone, even without a lease.
 * - A node that cannot decide refuses, with an error that says that nothing was done.
 */

import { RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import { stopFault } from '@ringset/control/health'
import {
  type ClusterControl,
  type LeaseState,
  leaseFault,
  type NodeStatus,
  type RequestOf,
  renewAtLeader
} from '@ringset/control/interface'
import type { RoutingTable } from '@ringset/routing-table'

type Cluster = Pick<ClusterControl, 'sample' | 'node'> & Disposable

export interface GuardPorts {
  status(): NodeStatus
  table(): RoutingTable | undefined
  /** Opens new connections to the control ports of all nodes. */
  connect(): Cluster
  /** Renews a lease at this node's arbiter. Throws unless that is the leader. */
  renewHere(id: string): Promise<LeaseState>
  stop(graceful: boolean, restart: boolean): void
}

/** How long to look for the arbiter leader. It covers an election. */
const findLeaderMs = 3_000
const pollMs = 200
/** An answer that took longer is discarded, because this process may have been suspended. */
const answerMaxAgeMs = 10_000

export class MaintenanceGuard {
  readonly #ports: GuardPorts
  #pendingStops = 0

  constructor(ports: GuardPorts) {
    this.#ports = ports
  }

  /** This node's status as others must see it. */
  reported(status: NodeStatus): NodeStatus {
    return this.#pendingStops > 0 ? { ...status, state: 'stopping' } : status
  }

  /** Throws MAINTENANCE_LEASE_LOST, NO_LEADER and OVERLOADED. */
  async confirmLease(id: string): Promise<void> {
    const fault = leaseFault(await promptly(() => this.#renew(id, this.#forwarders())), id)
    if (fault !== undefined) throw fault
  }

  renewLease({ id, mayForward }: RequestOf<'renewMaintenanceLease'>): Promise<LeaseState> {
    return mayForward ? this.#renew(id, []) : this.#ports.renewHere(id)
  }

  /** Throws the result of `stopFault`, and OVERLOADED. */
  async checkStop(request: RequestOf<'checkStop'>): Promise<void> {
    const [forwarder] = request.isForwarded ? [] : this.#forwarders()
    await promptly(() =>
      this.#connected(async cluster => {
        if (forwarder !== undefined) return await askForwarder(cluster, forwarder, request)
        const fault = stopFault(await cluster.sample({ isBrief: true }), request.nodes, request)
        if (fault !== undefined) throw fault
      })
    )
  }

  /** Throws NOT_SUPERVISED and the errors of `checkStop`. */
  async stopIfSafe({ graceful, restart, ...scope }: RequestOf<'stopIfSafe'>): Promise<void> {
    const { nodeId, supervised } = this.#ports.status()
    if (restart && !supervised) throw new RingsetError('NOT_SUPERVISED')
    this.#pendingStops++
    try {
      await this.checkStop({ ...scope, nodes: [nodeId], isForwarded: false })
      this.#ports.stop(graceful, restart)
    } finally {
      this.#pendingStops--
    }
  }

  /**
   * The nodes that forward this node's traffic around broken links. Control calls take no detours,
   * so these nodes reach more of the cluster than this one does.
   */
  #forwarders(): string[] {
    return [...new Set(this.#ports.status().shortages.flatMap(({ via }) => via || []))]
  }

  /** Asks all arbiters at once, so that a dead one causes no delay. Only the leader succeeds. */
  async #renew(id: string, forwarders: readonly string[]): Promise<LeaseState> {
    const own = await this.#ports.renewHere(id).catch(() => undefined)
    if (own !== undefined) return own
    let table = this.#ports.table()
    const state = await this.#connected(cluster => {
      const look = async (isLast: boolean) => {
        const found = await Promise.any([
          ...(table?.arbiters ?? []).map(async ({ nodeId }) =>
            renewAtLeader(cluster.node(nodeId), id)
          ),
          ...forwarders.map(async nodeId =>
            cluster.node(nodeId).calls.renewMaintenanceLease({ id, mayForward: true })
          )
        ]).catch(() => undefined)
        // A node that has left its groups may not know the current arbiters.
        if (found === undefined && !isLast) table = (await cluster.sample({ isBrief: true })).table
        return found
      }
      return waitUntil(look, { timeoutMs: findLeaderMs, intervalMs: pollMs })
    })
    if (state !== undefined) return state
    const text = `node ${this.#ports.status().nodeId} cannot confirm the maintenance lease: the arbiters have no leader, or it cannot reach their control ports`
    throw new RingsetError('NO_LEADER', text)
  }

  async #connected<T>(work: (cluster: Cluster) => Promise<T>): Promise<T> {
    using cluster = this.#ports.connect()
    return await work(cluster)
  }
}

async function askForwarder(
  cluster: Cluster,
  nodeId: string,
  request: RequestOf<'checkStop'>
): Promise<void> {
  try {
    await cluster.node(nodeId).calls.checkStop({ ...request, isForwarded: true })
  } catch (error) {
    if (!(error instanceof RingsetError) || error.outcome === 'not-done') throw error
    throw new RingsetError('UNREACHABLE', `node ${nodeId} did not respond`, {}, error)
  }
}

async function promptly<T>(ask: () => Promise<T>): Promise<T> {
  const startMs = performance.now()
  const answer = await ask()
  if (performance.now() - startMs <= answerMaxAgeMs) return answer
  throw new RingsetError('OVERLOADED', 'the node took too long to check the cluster')
}
