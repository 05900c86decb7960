import { counted, shellWord } from '@ringset/base'
import { nodeOfZone } from '@ringset/routing-table'
import type { ClusterSample } from '../interface/cluster-control.ts'
import { clusterStatus, listedSets } from '../interface/cluster-status.ts'
import type { ClusterStatus, RaftGroupView, SetView } from '../interface/views/cluster-views.ts'

/** The sets that serve users. */
export function livingSets(status: ClusterStatus): SetView[] {
  return listedSets(status).filter(({ state }) => state !== 'lost')
}

/** The Raft groups that need a leader, with their names for messages. */
export function groupsOf(
  status: ClusterStatus
): { name: string; set?: string; view: RaftGroupView }[] {
  const sets = livingSets(status).map(({ id, router }) => ({
    name: `set ${id}`,
    set: id,
    view: router
  }))
  return [{ name: 'the arbiters', view: status.arbiter }, ...sets]
}

/**
 * Returns a gateway's connection count. If the gateway does not respond, the count comes from its
 * lease at the set's leader, until that lease expires. Returns undefined if neither is available.
 */
export function connectionsOf(
  sample: ClusterSample,
  set: SetView,
  { id, state, connections }: SetView['transfers'][number]
): number | undefined {
  if (state !== 'unreachable') return connections
  const leader = sample.nodes.find(node => node.id === set.router.leader)?.status
  const leases = leader?.routers.find(router => router.set === set.id)?.leases
  const own = leases?.filter(({ transfer }) => transfer === id)
  if (own === undefined || own.some(lease => lease.connections === undefined)) return undefined
  return own.reduce((sum, lease) => sum + lease.connections!, 0)
}

/**
 * The leaders, connections and exports that these nodes have or may have, one description each. It
 * is empty only if the sample proves that they have none. The nodes themselves need not respond.
 */
export function workIn(sample: ClusterSample, nodes: readonly string[]): string[] {
  const status = clusterStatus(sample)
  const leaders = groupsOf(status).flatMap(({ name, view: { leader } }) => {
    if (leader === null) return `no leader of ${name} is responding`
    return nodes.includes(leader) ? `${leader} leads ${name}` : []
  })
  const connections = livingSets(status).flatMap(set =>
    set.transfers.flatMap(gateway => {
      const count = nodes.includes(gateway.node) ? connectionsOf(sample, set, gateway) : 0
      if (count === undefined) return `gateway ${gateway.id} may have connections`
      return count === 0 ? [] : `gateway ${gateway.id} has ${counted(count, 'connection')}`
    })
  )
  const exports = status.sinks.flatMap(({ id, exporters }) =>
    exporters.filter(node => nodes.includes(node)).map(node => `${node} exports to sink ${id}`)
  )
  return [...leaders, ...connections, ...exports]
}

/** The command that ends the drain of a zone, or of a node under the name `zoneOfNode`. */
export function undrainCommand(zone: string): string {
  const nodeId = nodeOfZone(zone)
  return `ringset node ${nodeId === undefined ? `zone undrain ${shellWord(zone)}` : `undrain ${nodeId}`}`
}
