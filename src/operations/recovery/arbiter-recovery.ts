import { RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import type { Callable, ClusterSample, NodeStatus, ReplicaStatus } from '@ringset/control/interface'
import type { RoutingTable } from '@ringset/routing-table'
import { arbiterGroup, type OperatedCluster, ReplicaOperator } from '#operators/replica-operator.ts'

/** An arbiter, and what a recovery does with it. */
export interface ArbiterFate {
  readonly replica: number
  readonly node: string
  /**
   * With `continues`, the arbiter becomes the only voter. With `kept`, it copies that voter's log
   * and is then promoted again. With `removed`, it leaves the group permanently.
   */
  readonly fate: 'continues' | 'kept' | 'removed'
  /**
   * The epoch of the newest table in the arbiter's log. It is 0 if the log has no table, and null
   * if the arbiter does not respond.
   */
  readonly epoch: number | null
}

export interface ArbiterRecoveryPlan {
  /** `sets` means that no arbiter with data is left, so only the nodes' routing table remains. */
  readonly source: 'survivor' | 'sets'
  readonly arbiters: readonly ArbiterFate[]
  /** Nodes that do not respond. They may have a newer table. */
  readonly silent: readonly string[]
  /** The newest table of any node. */
  readonly table: RoutingTable
  /** The highest term of the responsive arbiters. */
  readonly term: number
  /** The highest log index among the responsive arbiters. */
  readonly lastIndex: number
}

interface RecoveredCluster extends OperatedCluster {
  node(id: string): ReturnType<OperatedCluster['node']> & Callable<'recoverArbiters'>
}

interface Responder {
  readonly node: string
  readonly raft: ReplicaStatus
  readonly epoch: number
  readonly stateLost: boolean
}

const catchUpMs = 20_000
const pollMs = 200

/**
 * Chooses the arbiter from which to rebuild a group that has lost its quorum. Throws NO_TABLE,
 * WRONG_CLUSTER, TABLE_LOST, NO_ARBITER, SURVIVOR_BEHIND.
 * @param nodeId the node of the arbiter to rebuild from. Defaults to the arbiter with the most
 * committed entries.
 */
export function planArbiterRecovery(sample: ClusterSample, nodeId?: string): ArbiterRecoveryPlan {
  const { table } = sample
  if (table === undefined)
    throw new RingsetError('NO_TABLE', 'no reachable node has a routing table')
  const answered = sample.nodes.flatMap(({ status }) => status ?? [])
  mustBeOneCluster(answered, table)
  const responders = answered.flatMap(({ nodeId: node, arbiters }) =>
    arbiters.flatMap(({ raft, epoch, stateLost }) => (raft ? { node, raft, epoch, stateLost } : []))
  )
  const listed = responders.filter(({ raft }) =>
    table.arbiters.some(({ replicaId }) => replicaId === raft.replica)
  )
  mustHaveNewestTable(answered, table)
  const unused = responders.filter(
    responder => !listed.includes(responder) && responder.raft.lastIndex === 0
  )
  const chosen = choose([...listed, ...unused], nodeId)
  const arbiters = [...new Set([chosen, ...listed])].map((responder): ArbiterFate => {
    const { node, raft, epoch } = responder
    return { replica: raft.replica, node, fate: responder === chosen ? 'continues' : 'kept', epoch }
  })
  for (const { replicaId: replica, nodeId: node } of table.arbiters) {
    if (arbiters.some(arbiter => arbiter.replica === replica)) continue
    arbiters.push({ replica, node, fate: 'removed', epoch: null })
  }
  return {
    source: chosen.epoch > 0 ? 'survivor' : 'sets',
    arbiters: arbiters.sort((a, b) => a.replica - b.replica),
    silent: sample.nodes.flatMap(({ id, status }) => (status === undefined ? id : [])),
    table,
    term: Math.max(0, ...listed.map(({ raft }) => raft.term)),
    lastIndex: Math.max(0, ...listed.map(({ raft }) => raft.lastIndex))
  }
}

/** Executes a plan, and promotes the kept arbiters to voters. Throws the errors of the arbiter. */
export async function recoverArbiters(
  cluster: RecoveredCluster,
  { arbiters, table, term, lastIndex }: ArbiterRecoveryPlan
): Promise<void> {
  const first = arbiters.find(({ fate }) => fate === 'continues')!
  const kept = arbiters.flatMap(({ fate, replica }) => (fate === 'kept' ? replica : []))
  const request = { table: JSON.stringify(table), kept, term, lastIndex }
  await cluster.node(first.node).calls.recoverArbiters(request)
  await promoteArbiters(cluster, kept)
}

/** Promotes these arbiters to voters once they have caught up. Throws the last refusal. */
export async function promoteArbiters(
  cluster: OperatedCluster,
  replicas: readonly number[]
): Promise<void> {
  const operator = new ReplicaOperator(cluster)
  for (const replica of replicas) {
    const attempt = (isLast: boolean) =>
      operator.promote(arbiterGroup, replica, true).catch(error => {
        if (isLast || !(error instanceof RingsetError)) throw error
      })
    await waitUntil(attempt, { timeoutMs: catchUpMs, intervalMs: pollMs })
  }
}

function mustBeOneCluster(answered: readonly NodeStatus[], table: RoutingTable): void {
  const other = answered.find(({ clusterId }) => clusterId !== '' && clusterId !== table.clusterId)
  if (other === undefined) return
  const text = `node ${other.nodeId} belongs to cluster ${other.clusterId}, not ${table.clusterId}`
  throw new RingsetError('WRONG_CLUSTER', text, {
    node: other.nodeId,
    remedy: 'Stop the nodes of the other cluster, and rerun the command.'
  })
}

/**
 * Throws unless this is the newest table. An older table would assign slots to sets that have
 * already handed them over.
 */
function mustHaveNewestTable(answered: readonly NodeStatus[], { epoch }: RoutingTable): void {
  const routers = answered.flatMap(({ routers }) => routers)
  const ahead = routers.find(({ routeEpoch }) => routeEpoch > epoch)
  if (ahead === undefined) return
  const text = `set ${ahead.set} has used the table of epoch ${ahead.routeEpoch}, but the newest table on any node has epoch ${epoch}`
  throw new RingsetError('TABLE_LOST', text, { set: ahead.set })
}

/** Chooses the arbiter whose log will replace the logs of the others. */
function choose(candidates: readonly Responder[], nodeId: string | undefined): Responder {
  const [best] = candidates.toSorted((a, b) => {
    return b.raft.commit - a.raft.commit || Number(b.stateLost) - Number(a.stateLost)
  })
  const chosen = nodeId === undefined ? best : candidates.find(({ node }) => node === nodeId)
  if (chosen === undefined || best === undefined) {
    const where = nodeId === undefined ? '' : ` on node ${nodeId}`
    throw new RingsetError('NO_ARBITER', `no existing or new arbiter is responding${where}`)
  }
  if (chosen.raft.commit >= best.raft.commit) return chosen
  const text = `the arbiter on node ${best.node} has more entries than the one on node ${chosen.node}`
  throw new RingsetError('SURVIVOR_BEHIND', text, { node: best.node })
}
