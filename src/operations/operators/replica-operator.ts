import { setTimeout as pause } from 'node:timers/promises'
import { type ErrorCode, RingsetError } from '@ringset/base'
import {
  atLeader,
  type Callable,
  type ClusterSample,
  type ControlClient,
  type MemberChange,
  type Members,
  type NodeStatus,
  type ReplicaStatus,
  type RequestOf
} from '@ringset/control/interface'
import {
  clusterStatus,
  comparisonView,
  type PassView,
  type RaftGroupView,
  zonesOf
} from '@ringset/control/status'
import { decisiveZone } from '@ringset/routing-table'

/** The part of `ClusterControl` needed for replica changes. */
export interface OperatedCluster {
  sample(): Promise<ClusterSample>
  /** See `ClusterControl.slowdown`. Default: 1. */
  slowdown?(): number
  /** Throws NODE_UNKNOWN. */
  node(
    id: string
  ): Pick<ControlClient, 'status'> &
    Callable<'transferLeadership' | 'compareReplicas' | 'changeReplica' | 'placeReplica'>
}
type OperatedNode = ReturnType<OperatedCluster['node']>

/** A replica and its node; the node is empty if unknown. */
export interface PlacedReplica {
  readonly replica: number
  readonly node: string
}

export interface HandOverReport {
  readonly set: string
  readonly from: PlacedReplica
  readonly to: PlacedReplica
  readonly term: number
  /** Time without a leader. 0 when `to` was already the leader. */
  readonly gapMs: number
}

export interface ChangeReport extends PlacedReplica, Members {
  readonly set: string
  /** False when the group already had the change. */
  readonly changed: boolean
  /** The leadership transfer before the change; null when the replica was not the leader. */
  readonly handOver: HandOverReport | null
}

export interface ComparisonReport extends PassView {
  readonly set: string
}

/** Identifies the arbiter group wherever a set id is expected. */
export const arbiterGroup = ''

const defaultTimeoutMs = 5_000
const comparisonPollMs = 250
/** Transient errors that follow a leader or membership change. */
const passing: readonly ErrorCode[] = ['NOT_LEADER', 'NO_LEADER', 'UNREACHABLE', 'CHANGE_PENDING']

/**
 * Changes the replicas of a group in a running cluster; `set` may be `arbiterGroup`. Each step
 * calls its group's leader. A method that failed may be called again.
 */
export class ReplicaOperator {
  readonly #cluster: OperatedCluster
  readonly #timeoutMs: number
  readonly #over: AbortSignal | undefined

  /**
   * @param timeoutMs how long to wait for a leader, or for another change to finish.
   * @param over a signal that cancels waiting.
   */
  constructor(cluster: OperatedCluster, timeoutMs = defaultTimeoutMs, over?: AbortSignal) {
    this.#cluster = cluster
    this.#timeoutMs = timeoutMs
    this.#over = over
  }

  /**
   * Transfers leadership. Throws the leader's errors.
   * @param set a set id, or `arbiterGroup`.
   * @param to the new leader's replica id. If undefined, the current leader chooses.
   */
  handOver(set: string, to: number | undefined): Promise<HandOverReport> {
    return this.#atLeader(set, async (node, view) => {
      const done = await node.calls.transferLeadership({ set, to })
      return {
        set: shortName(set),
        from: placeOf(view, done.from),
        to: placeOf(view, done.to),
        term: done.term,
        gapMs: done.gapMs
      }
    })
  }

  /**
   * Compares all rows of a group's replicas in a new pass, and waits for its end.
   * @param chosen settles a dispute: this replica's rows win, and those that differ are rebuilt.
   */
  async compare(
    set: string,
    onProgress: (rows: number) => void,
    chosen?: number
  ): Promise<ComparisonReport> {
    let requested: number | undefined
    for (;;) {
      const { hasEnded, running, last } = await this.#atLeader(set, async (node, view) => {
        const { pass, comparison } = await node.calls.compareReplicas({
          set,
          pass: requested,
          chosen
        })
        requested = pass
        const hasEnded = (comparison?.last?.number ?? 0) >= pass
        return { hasEnded, ...comparisonView(comparison!, view.replicas) }
      })
      if (hasEnded) return { set: shortName(set), ...last! }
      if (running !== null) onProgress(running.rows)
      if (this.#over?.aborted) throw new RingsetError('CANCELLED', 'the pass continues')
      await pause(comparisonPollMs)
    }
  }

  /**
   * Makes the waiting replica of a node a learner of the group. The routing table is changed first,
   * because the leader finds the replica there. Throws NODE_UNKNOWN, SET_UNKNOWN, NOT_JOINING,
   * REPLICA_USED, ZONE_DECIDES, and the leader's errors.
   *
   * @param force if true, proceeds even if the new voter would make the quorum depend on its zone.
   */
  async add(set: string, nodeId: string, force = false): Promise<ChangeReport> {
    const seen = await this.#look(set)
    const status = await this.#cluster.node(nodeId).status()
    const replica = newcomer(status, set, seen)
    if (!force) mustSpread(seen, set, { replica, node: nodeId })
    const place = { set, replica, node: nodeId, address: status.peerAddress }
    await this.#place({ ...place, role: 'learner' })
    const members = await this.#change(set, replica, 'add')
    return { set: shortName(set), replica, node: nodeId, ...members, handOver: null }
  }

  /** Makes a learner a voter. Throws ZONE_DECIDES unless forced, and the leader's errors. */
  async promote(set: string, replica: number, force = false): Promise<ChangeReport> {
    const seen = await this.#look(set)
    const { view } = seen
    if (!force) mustSpread(seen, set, placeOf(view, replica))
    const members = await this.#change(set, replica, 'promote')
    await this.#place({ set, replica, role: 'voter', node: '', address: '' })
    return { set: shortName(set), ...placeOf(view, replica), ...members, handOver: null }
  }

  /**
   * Removes a replica from the group, then from the routing table. A leader first transfers
   * leadership. Throws the leader's errors.
   */
  async remove(set: string, replica: number): Promise<ChangeReport> {
    const { view, listed } = await this.#look(set)
    let handOver: HandOverReport | null = null
    let members: Members & { changed: boolean }
    try {
      members = await this.#change(set, replica, 'remove')
    } catch (error) {
      if (!isCode(error, 'REPLICA_LEADS')) throw error
      handOver = await this.handOver(set, undefined)
      members = await this.#change(set, replica, 'remove')
    }
    if (!members.changed && !listed.includes(replica)) {
      const known = listed.join(', ')
      throw new RingsetError(
        'REPLICA_UNKNOWN',
        `${nameOf(set)} has no replica ${replica}; its replicas are ${known}`
      )
    }
    await this.#place({ set, replica, role: 'none', node: '', address: '' })
    return { set: shortName(set), ...placeOf(view, replica), ...members, handOver }
  }

  #change(set: string, replica: number, change: MemberChange) {
    return this.#atLeader(set, node => node.calls.changeReplica({ set, replica, change }))
  }

  async #place(place: RequestOf<'placeReplica'>): Promise<void> {
    await this.#atLeader(arbiterGroup, node => node.calls.placeReplica(place)).catch(error => {
      if (!isCode(error, 'NO_LEADER') && !isCode(error, 'TIMEOUT')) throw error
      const text = `the arbiters did not add the change to the routing table: ${error.message}; retry the command when they have a leader`
      throw new RingsetError(error.code, text)
    })
  }

  /**
   * Throws SET_UNKNOWN, NO_TABLE, and NO_LEADER while the arbiters cannot change the routing table.
   */
  async #look(set: string): Promise<Seen> {
    const sample = await this.#cluster.sample()
    const seen = see(sample, set)
    if (clusterStatus(sample).arbiter.leader === null) {
      throw new RingsetError(
        'NO_LEADER',
        'the arbiter group has no leader, so the routing table cannot change'
      )
    }
    return seen
  }

  #atLeader<T>(
    set: string,
    ask: (node: OperatedNode, view: RaftGroupView) => Promise<T>
  ): Promise<T> {
    const look = async () => see(await this.#cluster.sample(), set).view
    const group = nameOf(set)
    const timeoutMs = this.#timeoutMs * (this.#cluster.slowdown?.() ?? 1)
    const led = { look, group, passing, timeoutMs, over: this.#over }
    return atLeader(led, (leader, view) => ask(this.#cluster.node(leader), view))
  }
}

interface Seen {
  readonly view: RaftGroupView
  /** The ids of the replicas in the routing table. */
  readonly listed: readonly number[]
  /** Each node's zone, keyed by node id. */
  readonly zones: ReadonlyMap<string, string>
}

function see(sample: ClusterSample, set: string): Seen {
  const answered = sample.nodes.flatMap(({ status }) => status ?? [])
  if (answered.length === 0) {
    const code = sample.nodes[0]?.error ?? 'UNREACHABLE'
    throw new RingsetError(code, 'no cluster node is responding')
  }
  const { arbiter, sets } = clusterStatus(sample)
  const zones = zonesOf(sample)
  const { table } = sample
  if (set === arbiterGroup) {
    return { view: arbiter, listed: table?.arbiters.map(({ replicaId }) => replicaId) ?? [], zones }
  }
  if (table === undefined) throw new RingsetError('NO_TABLE')
  const entry = table.sets.find(({ id }) => id === set)
  const view = sets.find(({ id }) => id === set)?.router
  if (entry === undefined || view === undefined) {
    const known = table.sets.map(({ id }) => id).join(', ')
    throw new RingsetError('SET_UNKNOWN', `there is no set ${set}; the sets are ${known}`, { set })
  }
  return {
    view,
    listed: entry.routers.map(({ replicaId }) => replicaId),
    zones
  }
}

/**
 * Throws ZONE_DECIDES when a new voter would make the quorum of reachable voters depend on its
 * zone. Unreachable voters do not count: they are probably about to be replaced.
 */
function mustSpread({ view, zones }: Seen, set: string, { replica, node }: PlacedReplica): void {
  const zone = zones.get(node)
  const there = view.replicas.filter(({ voter, role }) => voter && role !== 'unreachable')
  if (there.some(({ id }) => id === replica)) return
  const voters = [...there.map(other => zones.get(other.node)), zone]
  // The check needs the zones of all voters.
  if (voters.includes(undefined)) return
  const known = new Set(zones.values())
  if (zone === undefined || decisiveZone(voters as string[], known.size) !== zone) return
  const held = voters.filter(voter => voter === zone).length
  const text = `zone ${zone} would have ${held} of the ${voters.length} voters of ${nameOf(set)}, although there are nodes in ${[...known].join(', ')}`
  throw new RingsetError('ZONE_DECIDES', text, { zone, replica })
}

/** The id of the replica on a node that is waiting to be added. */
function newcomer(status: NodeStatus, set: string, { view, listed }: Seen): number {
  const node = status.nodeId
  const raft = replicaAt(status, set)
  if (raft === undefined) {
    const role = set === arbiterGroup ? 'arbiter' : `router for set ${set}`
    throw new RingsetError('NOT_JOINING', `node ${node} runs no ${role}`)
  }
  const { replica } = raft
  if (view.leader !== null && view.replicas.some(({ id, voter }) => id === replica && voter)) {
    const text = `node ${node} runs replica ${replica} of ${nameOf(set)}, which is already a voter`
    throw new RingsetError('NOT_JOINING', text, { replica })
  }
  // After a recovery, the log of a former arbiter may contradict that of the group.
  if (set === arbiterGroup && raft.membership === 'removed' && !listed.includes(replica)) {
    const text = `node ${node} has the data of a removed arbiter`
    throw new RingsetError('NOT_JOINING', text, { replica })
  }
  if (raft.voters.includes(replica) && raft.lastIndex === 0) {
    const text = `replica ${replica} on node ${node} was started without \`join: true\``
    throw new RingsetError('NOT_JOINING', text, { replica })
  }
  return replica
}

function replicaAt({ arbiters, routers }: NodeStatus, set: string): ReplicaStatus | undefined {
  return (set === arbiterGroup ? arbiters[0] : routers.find(router => router.set === set))?.raft
}

const nameOf = (set: string): string => (set === arbiterGroup ? 'the arbiter group' : `set ${set}`)
/** Returns the group's name for the `set` field of reports. */
const shortName = (set: string): string => (set === arbiterGroup ? 'arbiter' : set)

function placeOf(view: RaftGroupView, replica: number): PlacedReplica {
  return { replica, node: view.replicas.find(({ id }) => id === replica)?.node ?? '' }
}

function isCode(error: unknown, code: ErrorCode): error is RingsetError {
  return error instanceof RingsetError && error.code === code
}
