import { RingsetError } from '@ringset/base'
import { type ClusterConfig, type NodeConfig, withoutRolesOf } from '@ringset/control/config'
import { type NamedGroup, namedGroups, type StopScope } from '@ringset/control/health'
import type { ClusterSample } from '@ringset/control/interface'
import type { ReplicaView } from '@ringset/control/status'
import { readiness, unlistedSets } from '../launch/readiness.ts'

/**
 * The first fault of any group, as an error that names the group. Undefined when every replica of
 * every group is up, healthy and up to date.
 */
export function raftGroupFault(sample: ClusterSample, scope?: StopScope): RingsetError | undefined {
  const lost = sample.table?.sets.find(({ state }) => state === 'lost')
  if (lost !== undefined) {
    const text = `set ${lost.id} is lost: first complete its recovery with \`ringset recover\``
    return new RingsetError('SET_LOST', text, { set: lost.id })
  }
  for (const group of namedGroups(sample, scope)) {
    const fault = faultOf(group)
    if (fault !== undefined) return fault
  }
  return undefined
}

/**
 * The cluster's first fault: a fault of a group, a stopped node, a process that is not up in the
 * routing table, or a node with an older table. Undefined when there is none.
 */
export function wholenessFault(
  config: ClusterConfig,
  sample: ClusterSample,
  scope?: StopScope
): RingsetError | undefined {
  const fault = raftGroupFault(sample, scope)
  if (fault !== undefined) return fault
  const isNeeded = (id: string) =>
    !scope?.withoutArbiters || config.nodes.some(node => node.id === id)
  const silent = sample.nodes.find(({ id, status }) => isNeeded(id) && status?.state !== 'running')
  if (silent !== undefined) {
    const state = silent.status?.state ?? 'does not respond'
    return new RingsetError('NODE_FAILED', `node ${silent.id}: ${state}`, { node: silent.id })
  }
  if (scope?.withoutArbiters) return undefined
  const listed = withoutRolesOf(config, unlistedSets(config, sample))
  const [missing] = readiness(listed, sample).waitingFor
  if (missing !== undefined) return new RingsetError('CHANGE_PENDING', `waiting until ${missing}`)
  const epoch = sample.table?.epoch ?? 0
  const stale = sample.nodes.find(({ status }) => status?.epoch !== epoch)
  if (stale === undefined) return undefined
  return new RingsetError(
    'CHANGE_PENDING',
    `node ${stale.id} does not have table epoch ${epoch} yet`
  )
}

/**
 * The time that a restart takes besides startup: the shutdown, the supervisor's restart delay, an
 * election, and the clients' next retry.
 */
const restartOverheadMs = 3_000
/** After SIGTERM, a gateway waits this long for its clients and their requests. */
const departureMs = 5_000
/** The startup time assumed for an unresponsive node. */
const usualStartMs = 2_000

/**
 * Estimates how long users must wait while a node restarts in a cluster without redundancy. The
 * estimate is based on recent startup times.
 */
export function expectedPauseMs({ nodes }: ClusterSample, getsSignal: boolean): number {
  const starts = nodes.map(({ status }) => status?.metrics.start_duration_ms ?? usualStartMs)
  return Math.round(Math.max(...starts)) + restartOverheadMs + (getsSignal ? departureMs : 0)
}

/**
 * The next node to restart: arbiters first, then routers, then the rest. Ties go to the node that
 * leads the fewest groups, to minimize elections, and then follow configuration order.
 */
export function nextNode(nodes: readonly NodeConfig[], sample: ClusterSample): NodeConfig {
  const leaders = namedGroups(sample).map(({ view }) => view.leader)
  const rank = ({ id, roles }: NodeConfig): number => {
    const kinds = roles.map(({ role }) => role)
    const phase = kinds.includes('arbiter') ? 0 : kinds.includes('router') ? 1 : 2
    return phase * 1_000_000 + leaders.filter(leader => leader === id).length
  }
  return nodes.reduce((best, node) => (rank(node) < rank(best) ? node : best))
}

const replicatingRoles = ['leader', 'follower', 'learner']

function faultOf({ id, name, view }: NamedGroup): RingsetError | undefined {
  const refusal = (
    code: 'REPLICA_DOWN' | 'REPLICA_QUARANTINED' | 'REPLICA_BEHIND',
    { id: replica, node }: ReplicaView,
    what: string
  ) =>
    new RingsetError(code, `${name}: replica ${replica} (${node}) ${what}`, { group: id, replica })
  const members = view.replicas.filter(({ role }) => role !== 'waiting' && role !== 'removed')
  for (const member of members) {
    const { role } = member
    if (role === 'unreachable') return refusal('REPLICA_DOWN', member, 'does not respond')
    if (role === 'quarantined') {
      return refusal('REPLICA_QUARANTINED', member, 'is in quarantine')
    }
  }
  if (view.leader === null) {
    return new RingsetError('NO_LEADER', `${name}: no leader`, { group: id })
  }
  if (view.joint) {
    const text = `${name}: a membership change is in progress`
    return new RingsetError('CHANGE_PENDING', text, { group: id })
  }
  for (const member of members) {
    if (!replicatingRoles.includes(member.role))
      return refusal('REPLICA_DOWN', member, `is ${member.role}`)
    if (member.isolated) return refusal('REPLICA_DOWN', member, 'has no contact with its leader')
    if (member.isBehind) {
      return refusal('REPLICA_BEHIND', member, `is ${view.commit - member.match} entries behind`)
    }
  }
  return undefined
}
