import type { ClusterConfig, NodeConfig } from '@ringset/control/config'
import type { ClusterSample, NodeStatus } from '@ringset/control/interface'
import { type ClusterStatus, clusterStatus } from '@ringset/control/status'

export interface Readiness {
  readonly ready: boolean
  /** The number of conditions met, out of `total`. */
  readonly done: number
  readonly total: number
  /** The unmet conditions. */
  readonly waitingFor: readonly string[]
  readonly status: ClusterStatus
}

/**
 * A cluster is ready when every node is running, every group except those of lost sets has a
 * leader, the table lists every process with its current boot id, and the entry points and server
 * APIs, which it does not list, have a table.
 */
export function readiness(config: ClusterConfig, sample: ClusterSample): Readiness {
  const status = clusterStatus(sample)
  const checks: [string, boolean][] = []
  for (const node of config.nodes) {
    const live = sample.nodes.find(({ id }) => id === node.id)?.status
    const runs = live?.state === 'running' && live.nodeId === node.id
    checks.push([`node ${node.id} is running`, runs])
    if (node.roles.some(({ role }) => role === 'entry' || role === 'api')) {
      checks.push([`node ${node.id} has a routing table`, runs && live.epoch > 0])
    }
    for (const [process, bootId] of tableEntries(node, sample, live)) {
      checks.push([`${process} is in the table`, runs && bootId === live.bootId])
    }
  }
  checks.push(['the arbiter has a leader', status.arbiter.leader !== null])
  for (const { id } of config.sets) {
    const set = status.sets.find(set => set.id === id)
    if (set?.state === 'lost') continue
    const leader = set?.router.leader ?? null
    checks.push([`set ${id} has a leader`, leader !== null])
  }
  const waitingFor = checks.filter(([, ok]) => !ok).map(([what]) => what)
  const done = checks.length - waitingFor.length
  return { ready: waitingFor.length === 0, done, total: checks.length, waitingFor, status }
}

/**
 * Whether all nodes are running, and a group has stopped without a working leader.
 * `ringset recover` needs these nodes running.
 */
export function needsOperator({ arbiter, sets, nodes }: ClusterStatus): boolean {
  const groups = [arbiter, ...sets.map(({ router }) => router)]
  return (
    nodes.every(({ state }) => state === 'running') &&
    groups.some(
      ({ stopped, leader }) => stopped && (leader === null || stopped.cause === 'minority')
    )
  )
}

/**
 * Sets that are in the configuration but not in the table, because of an unfinished `set add` or
 * `set remove`. Their processes stay idle until that command completes.
 */
export function unlistedSets({ sets }: ClusterConfig, { table }: ClusterSample): string[] {
  const known = table?.sets.map(({ id }) => id)
  return known === undefined ? [] : sets.map(({ id }) => id).filter(id => !known.includes(id))
}

/**
 * Returns the node's processes that the table should list. Each comes with its boot id from the
 * table, or 0 if the table does not list it as up.
 */
function tableEntries(
  node: NodeConfig,
  { table }: ClusterSample,
  live: NodeStatus | undefined
): [string, number][] {
  return node.roles.flatMap((role): [string, number][] => {
    if (role.role !== 'router' && role.role !== 'transfer' && role.role !== 'logic') return []
    const set = table?.sets.find(({ id }) => id === role.set)
    if (role.role === 'router') {
      if (isOutside(live, role.set)) return []
      const entry = set?.routers.find(({ replicaId }) => replicaId === role.replica)
      return [[`router ${role.set}/${role.replica}`, upBootId(entry)]]
    }
    const list = role.role === 'transfer' ? set?.transfers : set?.logics
    return [[`${role.role} ${role.id}`, upBootId(list?.find(({ id }) => id === role.id))]]
  })
}

/** Whether the node's replica of a set waits to be added, or was removed. */
function isOutside(live: NodeStatus | undefined, setId: string): boolean {
  const membership = live?.routers.find(({ set }) => set === setId)?.raft?.membership
  return membership === 'waiting' || membership === 'removed'
}

function upBootId(entry: { readonly state: string; readonly bootId: number } | undefined): number {
  return entry === undefined || entry.state === 'down' ? 0 : entry.bootId
}

/** Whether a node is running with this process id. */
export function nodeRuns(status: NodeStatus | undefined, pid: number): boolean {
  return status?.state === 'running' && status.pid === pid
}
