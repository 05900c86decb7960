import { RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import { type ClusterConfig, type NodeConfig, setOfRole } from '@ringset/control/config'
import { interruptionsOf, lacksRedundancy, stopFault } from '@ringset/control/health'
import type { ClusterControl, ClusterSample, NodeStatus } from '@ringset/control/interface'
import { reportedConfig } from '../launch/reported-config.ts'
import type { DrainProgress } from '../operators/transfer-operator.ts'
import { expectedPauseMs, nextNode, raftGroupFault, wholenessFault } from './fitness.ts'
import { type RestartOptions, Restarts } from './restarts.ts'
import { Stops } from './stops.ts'

export interface RolledCluster {
  readonly control: ClusterControl
  readonly config: ClusterConfig
  /** If false, `config` has the cluster's nodes and roles, but default values for all settings. */
  readonly hasSettings: boolean
}

/**
 * Describes the cluster using the `up` configuration if that lists all nodes, and otherwise using
 * the configuration that the nodes report. Throws the fault of a group, or UNREACHABLE, if a node
 * does not respond.
 */
export function rolledCluster(
  control: ClusterControl,
  sample: ClusterSample,
  local: ClusterConfig | undefined
): RolledCluster {
  const ids = sample.nodes.map(({ id }) => id)
  const nodes = local?.nodes.filter(({ id }) => ids.includes(id))
  if (local !== undefined && nodes?.length === ids.length) {
    return { control, config: { ...local, nodes }, hasSettings: true }
  }
  const fault = sample.nodes.some(({ status }) => status === undefined) && raftGroupFault(sample)
  if (fault) throw fault
  return { control, config: reportedConfig(sample), hasSettings: false }
}

/** A node that has been restarted. */
export interface RolledNode {
  readonly id: string
  /** The time from the start of the node's drain until it had caught up again. */
  readonly ms: number
  /** The node's version before and after the restart. */
  readonly versionBefore: string
  readonly version: string
}

export interface RollProgress {
  readonly node: string
  readonly step: 'drain' | 'stop' | 'start' | 'level' | 'done'
  /** The number of nodes restarted so far, out of `total`. */
  readonly done: number
  readonly total: number
  readonly ms: number
  readonly drain?: DrainProgress
  /** The condition being awaited. */
  readonly waitingFor?: string
}

export interface RollOptions extends RestartOptions {
  /** Restart only nodes with a role in these sets. Defaults to all nodes. */
  readonly sets?: readonly string[] | undefined
  /** Restart only nodes on these machines. Defaults to all machines. */
  readonly hosts?: readonly string[] | undefined
  /**
   * The version that each node must have after its restart. By default, any version is accepted.
   */
  readonly version?: string | undefined
  /** When aborted, the rolling restart stops after the current node. */
  readonly signal?: AbortSignal
  readonly onProgress: (progress: RollProgress) => void
  /** Called after each completed node. */
  readonly onNode: (node: RolledNode) => void
}

const pollMs = 200
/** How long to wait for changes in progress to settle, such as a new routing table. */
const settleMs = 10_000
const checkMs = 1_000

/**
 * Restarts the nodes of a running cluster, one at a time. A node's turn begins when the cluster is
 * healthy. Its gateways are drained, and then the cluster decides whether it may stop. It transfers
 * leadership when it stops. The next node is restarted only after the previous node has caught up.
 */
export class Roll {
  readonly #cluster: RolledCluster
  readonly #restarts: Restarts
  readonly #stops: Stops
  readonly #options: RollOptions
  #total: number
  /** Nodes that were not restarted yet. */
  #left: NodeConfig[]
  #pauseMs = 0
  /** The sample of the last `check`. */
  #checked: ClusterSample | undefined

  /** Throws SET_UNKNOWN, and USAGE for an unknown host. */
  constructor(cluster: RolledCluster, options: RollOptions) {
    this.#cluster = cluster
    this.#stops = new Stops(cluster.control, options)
    this.#options = options
    this.#restarts = new Restarts(cluster.control, options)
    this.#left = onHosts(cluster, nodesOf(cluster, options.sets), options.hosts)
    this.#total = this.#left.length
  }

  get left(): string[] {
    return this.#left.map(({ id }) => id)
  }

  /** The machines of the nodes in `left`. */
  get hosts(): string[] {
    return [...new Set(this.#left.map(({ host }) => host))]
  }

  /** Leaves out the nodes that need no restart. Call it before `run`. */
  keepOnly(isNeeded: (node: NodeConfig) => boolean): void {
    this.#left = this.#left.filter(isNeeded)
    this.#total = this.#left.length
  }

  /**
   * How long messaging pauses for each restarted node, or 0 if it continues. Valid only after
   * `check`.
   */
  get pauseMs(): number {
    return this.#pauseMs
  }

  /** The roles that are interrupted while the nodes in `left` restart. Valid only after `check`. */
  get interruptions(): string[] {
    const sample = this.#checked
    if (sample === undefined) return []
    return this.left.flatMap(id => interruptionsOf(sample, [id], this.#options)).map(it => it.text)
  }

  /**
   * Throws, with the name of the group, when the cluster is not healthy or one of the nodes could
   * not stop now. This only avoids starting a restart that cannot finish, and permits nothing.
   * @param withinMs how long to wait for the cluster to become healthy.
   */
  async check(withinMs = checkMs): Promise<void> {
    const getsSignal = (this.#options.local ?? this.#options.command) !== undefined
    const { force } = this.#options
    const sample = await this.#whole(withinMs, sample => {
      this.#pauseMs =
        this.#options.mayPause && lacksRedundancy(sample) ? expectedPauseMs(sample, getsSignal) : 0
      return this.#firstFault(sample)
    })
    this.#checked = sample
    const fault = force && this.#firstFault(sample)
    if (fault) throw fault
  }

  #firstFault(sample: ClusterSample): RingsetError | undefined {
    const faults = this.#left.map(({ id }) => {
      const status = statusOf(sample, id)
      const risk = this.#options.force ? undefined : stopFault(sample, [id], this.#options)
      return fileFault(status) ?? risk ?? this.#restarts.fault(status)
    })
    return faults.find(fault => fault !== undefined)
  }

  /**
   * Restarts the nodes. After an abort it stops when the current node is complete. Throws when a
   * node does not stop, or does not start with the expected version.
   */
  async run(): Promise<void> {
    while (this.#left.length > 0 && !this.#options.signal?.aborted) {
      const { node, before } = await this.#choose()
      const startMs = performance.now()
      const { version } = await this.#restart(before, startMs)
      this.#left.splice(this.#left.indexOf(node), 1)
      const ms = Math.round(performance.now() - startMs)
      this.#tell(node.id, 'done', startMs)
      this.#options.onNode({ id: node.id, ms, versionBefore: before.version, version })
      const { version: expected = version } = this.#options
      if (version !== expected) {
        const text = `node ${node.id} has started with version ${version}: install ${expected} on ${node.host} first, or use --exec`
        throw new RingsetError('USAGE', text)
      }
    }
  }

  /** Waits until the cluster is healthy, and returns the next node. */
  async #choose(): Promise<{ node: NodeConfig; before: NodeStatus }> {
    const sample = await this.#whole(this.#options.force ? 0 : settleMs)
    const node = nextNode(this.#left, sample)
    return { node, before: statusOf(sample, node.id) }
  }

  /**
   * Waits until the cluster is healthy and `more` finds no fault. Throws the fault after the
   * timeout. A forced restart waits only briefly, and then continues.
   */
  async #whole(
    withinMs: number,
    more: (sample: ClusterSample) => RingsetError | undefined = () => undefined,
    onFault: (fault: RingsetError) => void = () => {}
  ): Promise<ClusterSample> {
    const { config, control } = this.#cluster
    const { force } = this.#options
    const look = async (isLast: boolean) => {
      const sample = await control.sample()
      const fault = wholenessFault(config, sample, this.#options) ?? more(sample)
      if (fault === undefined || (isLast && force)) return sample
      if (isLast) throw fault
      onFault(fault)
      return undefined
    }
    const timeoutMs = force ? Math.min(withinMs, settleMs) : withinMs
    return (await waitUntil(look, { timeoutMs, intervalMs: pollMs }))!
  }

  /** Restarts one node, and resolves with the status of the new process. */
  async #restart(before: NodeStatus, startMs: number): Promise<NodeStatus> {
    const id = before.nodeId
    const { table } = await this.#cluster.control.sample()
    const isListed = ({ set }: { set: string }) =>
      table?.sets.some(other => other.id === set) ?? true
    const gateways =
      this.#pauseMs > 0 ? [] : before.transfers.filter(isListed).map(gateway => gateway.id)
    const restart = () => {
      this.#tell(id, 'stop', startMs)
      const onStopped = () => this.#tell(id, 'start', startMs)
      return this.#restarts.restart(before, onStopped, this.#pauseMs === 0)
    }
    const after = await this.#stops.afterDrain(gateways, restart, {
      onProgress: drain => this.#tell(id, 'drain', startMs, { drain })
    })
    await this.#whole(this.#options.timeoutMs, undefined, fault => {
      this.#tell(id, 'level', startMs, { waitingFor: fault.message })
    })
    return after
  }

  #tell(
    node: string,
    step: RollProgress['step'],
    startMs: number,
    more: Pick<RollProgress, 'drain' | 'waitingFor'> = {}
  ): void {
    const done = this.#total - this.#left.length
    const ms = Math.round(performance.now() - startMs)
    this.#options.onProgress({ node, step, done, total: this.#total, ms, ...more })
  }
}

function fileFault({ nodeId, restartFault }: NodeStatus): RingsetError | undefined {
  if (!restartFault) return undefined
  return new RingsetError(
    'CHANGE_WITHOUT_EFFECT',
    `the configuration file of node ${nodeId}: ${restartFault}`
  )
}

/** Throws UNREACHABLE, which happens only in a forced restart. */
function statusOf({ nodes }: ClusterSample, nodeId: string): NodeStatus {
  const status = nodes.find(({ id }) => id === nodeId)?.status
  if (status !== undefined) return status
  throw new RingsetError('UNREACHABLE', `node ${nodeId} is not responding`, { peer: nodeId })
}

function nodesOf({ config }: RolledCluster, sets: readonly string[] | undefined): NodeConfig[] {
  if (sets === undefined) return [...config.nodes]
  const known = config.sets.map(({ id }) => id)
  const unknown = sets.find(set => !known.includes(set))
  if (unknown !== undefined) {
    const text = `there is no set ${unknown}; the sets are ${known.join(', ')}`
    throw new RingsetError('SET_UNKNOWN', text, { set: unknown })
  }
  return config.nodes.filter(({ roles }) =>
    roles.some(role => sets.includes(setOfRole(role) ?? ''))
  )
}

function onHosts(
  { config }: RolledCluster,
  nodes: NodeConfig[],
  hosts: readonly string[] | undefined
): NodeConfig[] {
  if (hosts === undefined) return nodes
  const known = [...new Set(config.nodes.map(({ host }) => host))]
  const unknown = hosts.find(host => !known.includes(host))
  if (unknown === undefined) return nodes.filter(({ host }) => hosts.includes(host))
  throw new RingsetError('USAGE', `no node is on ${unknown}; the machines are ${known.join(', ')}`)
}
