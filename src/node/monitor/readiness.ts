import { isDrained, type RoutingTable, type TableView } from '@ringset/routing-table'
import type { NodeParts } from '../node-parts.ts'
import type { NodeRoles } from '../roles.ts'

/** Decides whether load balancers should use a node, and whether a rolling restart may continue. */
export class Readiness {
  /**
   * The sets whose local replica has joined its Raft group at least once since the node started.
   */
  readonly #joined = new Set<string>()
  readonly #parts: Pick<NodeParts, 'config' | 'node'>

  constructor(parts: Pick<NodeParts, 'config' | 'node'>) {
    this.#parts = parts
  }

  /**
   * Why a running node is not ready. Losing a leader after startup does not make a node unready.
   * Otherwise all nodes of the set would be unready at once, even for their other sets (I-5).
   *
   * @param gateway if set, only this gateway is considered. Used by its set's load balancer.
   */
  reasons(view: TableView, { routers, transfers }: NodeRoles, gateway?: string): string[] {
    if (view.epoch === 0) return ['the node has no routing table']
    const reasons: string[] = []
    const asked = transfers.filter(({ config }) => config.id === (gateway ?? config.id))
    for (const { config, role } of asked) {
      const { state, cutOff } = role.departure
      if (cutOff) reasons.push(`gateway ${config.id} cannot reach a leader of set ${config.set}`)
      else if (state !== 'up') reasons.push(`gateway ${config.id} is ${state}`)
    }
    if (gateway !== undefined) return asked.length > 0 ? reasons : ['the node has no such gateway']
    if (this.#yieldsHttp(view.table!)) reasons.push(`zone ${this.#parts.node.zone} is drained`)
    for (const { setId, replica, role } of routers) {
      if (this.#joined.has(setId) || !role.listed() || view.set(setId)?.state === 'lost') continue
      const { leader, quarantined } = replica.status()
      if (quarantined) reasons.push(`the replica of set ${setId} is in quarantine`)
      else if (leader === 0) reasons.push(`the replica of set ${setId} has not found a leader`)
      else this.#joined.add(setId)
    }
    return reasons
  }

  /** Whether this node is drained, and other nodes can serve all its HTTP roles. */
  #yieldsHttp(table: RoutingTable): boolean {
    const { config, node } = this.#parts
    if (!isDrained(table, node.id)) return false
    const others = config.nodes.filter(({ id }) => !isDrained(table, id) && !isDown(table, id))
    const own = node.roles.filter(({ role }) => role === 'entry' || role === 'api')
    const isServed = ({ role }: (typeof own)[number]): boolean =>
      others.some(({ roles }) => roles.some(other => other.role === role))
    return own.length > 0 && own.every(isServed)
  }
}

/** Whether the table marks a node as down. False for a node that has no process in the table. */
function isDown({ sets }: RoutingTable, nodeId: string): boolean {
  const processes = sets
    .flatMap(({ routers, transfers, logics }) => [...routers, ...transfers, ...logics])
    .filter(process => process.nodeId === nodeId)
  return processes.length > 0 && processes.every(({ state }) => state === 'down')
}
