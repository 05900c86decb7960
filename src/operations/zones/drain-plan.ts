import { counted, RingsetError } from '@ringset/base'
import {
  connectionsOf,
  interruptionsOf,
  livingSets,
  undrainCommand,
  workIn
} from '@ringset/control/health'
import type { ClusterSample } from '@ringset/control/interface'
import { clusterStatus, type SetView, zonesOf } from '@ringset/control/status'
import { isDrained, nodeOfZone } from '@ringset/routing-table'

export interface DrainPlan {
  readonly zone: string
  /** The ids of the zone's nodes, ascending. */
  readonly nodes: readonly string[]
  /** A description of each item that has to move. */
  readonly work: readonly string[]
  /** Why the other zones cannot do that work. Empty if they can. */
  readonly obstacles: readonly string[]
  /** How to remove the obstacles, if other nodes are their cause. */
  readonly remedy?: string | undefined
}

/** The maximum allowed utilization of the remaining gateways and CPUs. */
const usableShare = 0.9

/** Whether a node is outside both this zone and any zone that is already drained. */
type Remains = (nodeId: string) => boolean

/**
 * Determines whether the rest of the cluster can do without a zone. Throws ZONE_UNKNOWN.
 * @param cpuShares the CPU utilization of each node's machine, keyed by node id, where known.
 */
export function planDrain(
  sample: ClusterSample,
  zone: string,
  cpuShares: ReadonlyMap<string, number>
): DrainPlan {
  const nodes = nodesOf(sample, zone)
  const status = clusterStatus(sample)
  const remains: Remains = id => !nodes.includes(id) && !isDrained(sample.table, id)
  const interruptions = interruptionsOf(sample, nodes, { withoutDrained: true, isDrain: true })
  const obstacles = [
    ...interruptions.map(({ text }) => text),
    ...livingSets(status).flatMap(set => connectionBlocker(sample, set, remains)),
    ...cpuBlocker(sample, cpuShares, remains)
  ]
  const unavailable = [...new Set(interruptions.flatMap(one => one.unavailable))]
  const remedy = remedyFor(sample, unavailable)
  return { zone, nodes, work: workIn(sample, nodes), obstacles, remedy }
}

function remedyFor({ table }: ClusterSample, unavailable: readonly string[]): string | undefined {
  const drains = (table?.drainedZones ?? []).filter(({ nodes }) =>
    nodes.some(id => unavailable.includes(id))
  )
  const broken = unavailable.filter(id => !isDrained(table, id))
  const steps = [
    ...drains.map(({ zone }) => `run \`${undrainCommand(zone)}\``),
    ...(broken.length > 0 ? [`start or repair ${broken.join(', ')}`] : [])
  ]
  return steps.length > 0 ? `First ${steps.join(', and ')}.` : undefined
}

/** The sorted ids of a zone's nodes. Throws ZONE_UNKNOWN, and NODE_UNKNOWN for a `zoneOfNode`. */
export function nodesOf(sample: ClusterSample, zone: string): string[] {
  const nodeId = nodeOfZone(zone)
  if (nodeId !== undefined) {
    const ids = sample.nodes.map(({ id }) => id)
    if (ids.includes(nodeId)) return [nodeId]
    const text = `unknown node ${nodeId}; the nodes are ${ids.join(', ')}`
    throw new RingsetError('NODE_UNKNOWN', text, { id: nodeId })
  }
  const zones = zonesOf(sample)
  const nodes = [...zones.keys()].filter(id => zones.get(id) === zone)
  if (nodes.length > 0) return nodes.sort()
  const known = [...new Set(zones.values())].sort().join(', ')
  throw new RingsetError('ZONE_UNKNOWN', `there is no zone ${zone}; known zones: ${known}`, {
    zone
  })
}

function connectionBlocker(sample: ClusterSample, set: SetView, remains: Remains): string[] {
  const gateways = set.transfers.filter(({ node, state }) => remains(node) && state === 'up')
  const connections = set.transfers.reduce(
    (sum, gateway) => sum + (connectionsOf(sample, set, gateway) ?? 0),
    0
  )
  const limitOf = (node: string): number =>
    sample.nodes.find(({ id }) => id === node)?.status?.metrics.transfer_connections_limit ??
    Number.POSITIVE_INFINITY
  const capacity = Math.floor(usableShare * gateways.reduce((sum, g) => sum + limitOf(g.node), 0))
  if (gateways.length === 0 || connections <= capacity) return []
  const has = counted(connections, 'connection')
  return [
    `set ${set.id}: it has ${has}, but the remaining gateways should have at most ${capacity}`
  ]
}

/**
 * Checks whether the remaining machines have enough CPU. It assumes identical machines, and that
 * all work of the zone moves. That is conservative, because its replicas continue to store their
 * logs.
 */
function cpuBlocker(
  { nodes }: ClusterSample,
  cpuShares: ReadonlyMap<string, number>,
  remains: Remains
): string[] {
  const shares = new Map<string, number>()
  const remaining = new Set<string>()
  for (const { id, controlAddress } of nodes) {
    const machine = controlAddress.replace(/:\d+$/, '')
    const share = cpuShares.get(id)
    if (share === undefined) continue
    shares.set(machine, share)
    if (remains(id)) remaining.add(machine)
  }
  if (remaining.size === 0 || remaining.size === shares.size) return []
  const usual =
    [...remaining].reduce((sum, machine) => sum + shares.get(machine)!, 0) / remaining.size
  // Cap the load of a machine in the zone: it may be busy because it is faulty, and that load will
  // not move.
  const total = [...shares].reduce(
    (sum, [machine, share]) => sum + (remaining.has(machine) ? share : Math.min(share, 2 * usual)),
    0
  )
  const percent = Math.round((100 * total) / remaining.size)
  if (percent <= 100 * usableShare) return []
  return [`the remaining machines would need about ${percent} % of their CPU time`]
}
