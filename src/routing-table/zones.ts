import type { DrainedZone, ReplicaEntry, RoutingTable } from './table.ts'

type Drains = Pick<RoutingTable, 'drainedZones'> | undefined

const drainedNodes = new WeakMap<readonly DrainedZone[], ReadonlySet<string>>()

/**
 * A single node is drained as a zone of its own, which this function names. No configured zone can
 * have such a name, and the longest node id still fits.
 */
export const zoneOfNode = (nodeId: string): string => `@${nodeId}`

/** The inverse of `zoneOfNode`. Undefined for a configured zone. */
export function nodeOfZone(zone: string): string | undefined {
  return zone.startsWith('@') ? zone.slice(1) : undefined
}

/** Names a drain in messages: `zone east` or `node m1`. */
export function drainSubject(zone: string): string {
  const nodeId = nodeOfZone(zone)
  return nodeId === undefined ? `zone ${zone}` : `node ${nodeId}`
}

/** Whether the node is drained, by itself or with its zone. */
export function isDrained(table: Drains, nodeId: string): boolean {
  const zones = table?.drainedZones
  if (zones === undefined) return false
  let nodes = drainedNodes.get(zones)
  if (nodes === undefined) {
    nodes = new Set(zones.flatMap(zone => zone.nodes))
    drainedNodes.set(zones, nodes)
  }
  return nodes.has(nodeId)
}

/** Like `isDrained`, for an endpoint that is named after its node, such as `control/NODE`. */
export function isDrainedService(table: Drains, endpoint: string): boolean {
  return isDrained(table, endpoint.slice(endpoint.indexOf('/') + 1))
}

/**
 * Whether a replica's node is in a drained zone.
 * @param setId the replica's set, or undefined for an arbiter.
 */
export function isDrainedReplica(
  table: RoutingTable | undefined,
  setId: string | undefined,
  replicaId: number
): boolean {
  if (table?.drainedZones === undefined) return false
  const replicas: readonly ReplicaEntry[] | undefined =
    setId === undefined ? table.arbiters : table.sets.find(({ id }) => id === setId)?.routers
  const nodeId = replicas?.find(replica => replica.replicaId === replicaId)?.nodeId
  return nodeId !== undefined && isDrained(table, nodeId)
}

/**
 * Returns the zone whose failure would cost a Raft group its majority, provided that spreading the
 * voters better could avoid this. Otherwise returns undefined.
 *
 * @param voters the zone of each voter.
 * @param zones the number of available zones.
 */
export function decisiveZone(voters: readonly string[], zones: number): string | undefined {
  const spare = Math.ceil(voters.length / 2) - 1
  if (spare < 1 || Math.ceil(voters.length / spare) > zones) return undefined
  const held = new Map<string, number>()
  for (const zone of voters) held.set(zone, (held.get(zone) ?? 0) + 1)
  for (const [zone, count] of held) if (count > spare) return zone
  return undefined
}
