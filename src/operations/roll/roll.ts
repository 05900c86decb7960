import { RingsetError } from '@ringset/base/errors.ts'
import { waitUntil } from '@ringset/base/wait.ts'
import {
  type ClusterConfig,
  type NodeConfig,
  setOfRole
} from '@ringset/server/config/schema/schema.ts'
import type {
  ClusterControl,
  ClusterSample
} from '@ringset/server/services/control/cluster-control.ts'
import type { NodeStatus } from '@ringset/server/services/control/control-source.ts'
import { reportedConfig } from '../launch/reported-config.ts'
import { type DrainProgress, TransferOperator } from '../operators/transfer-operator.ts'
import {
  expectedPauseMs,
  lacksRedundancy,
  nextNode,
  raftGroupFault,
  stopFault,
  wholenessFault
} from './fitness.ts'
import { type RestartOptions, Restarts } from './restarts.ts'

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
  /** Also restarts a cluster without redundancy, at the cost of a brief outage. */
  readonly mayPause?: boolean
  /** Set if the arbiters are down. Only the sets then need to be healthy. */
  readonly withoutArbiters?: boolean | undefined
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
 * Restarts the nodes of a running cluster, one at a time. A node is stopped only when all groups
 * are healthy and keep their majority without it. Its gateways are drained, and it transfers
 * leadership when it stops. The next node is restarted only after the previous node has caught up.
 */
export class Roll {
  readonly #cluster: RolledCluster
  readonly #restarts: Restarts
  readonly #operator: TransferOperator
  readonly #options: RollOptions
  #total: number
  /** Nodes that were not restarted yet. */
  #left: NodeConfig[]
  #pauseMs = 0

  /** Throws SET_UNKNOWN, and USAGE for an unknown host. */
  constructor(cluster: RolledCluster, options: RollOptions) {
    this.#cluster = cluster
    this.#operator = new TransferOperator(cluster.control)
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

  /** The expected outage per restarted node, or 0 if there is none. Valid only after `check`. */
  get pauseMs(): number {
    return this.#pauseMs
  }

  /**
   * Throws, with the name of the group, when the cluster is not healthy or one of the nodes must
   * not stop.
   * @param withinMs how long to wait for the cluster to become healthy.
   */
  async check(withinMs = checkMs): Promise<void> {
    const getsSignal = (this.#options.local ?? this.#options.command) !== undefined
    await this.#whole(withinMs, (sample, config) => {
      this.#pauseMs =
        this.#options.mayPause && lacksRedundancy(sample) ? expectedPauseMs(sample, getsSignal) : 0
      const faults = this.#left.map(({ id }) => {
        const status = statusOf(sample, id)
        return (
          fileFault(status) ?? this.#stopFault(config, sample, id) ?? this.#restarts.fault(status)
        )
      })
      return faults.find(fault => fault !== undefined)
    })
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

  #stopFault(config: ClusterConfig, sample: ClusterSample, id: string): RingsetError | undefined {
    return this.#pauseMs > 0 ? undefined : stopFault(config, sample, id, this.#options)
  }

  /** Waits until the cluster can tolerate losing the next node. */
  async #choose(): Promise<{ node: NodeConfig; before: NodeStatus }> {
    const sample = await this.#whole(settleMs, (sample, config) => {
      return this.#stopFault(config, sample, nextNode(this.#left, sample).id)
    })
    const node = nextNode(this.#left, sample)
    return { node, before: statusOf(sample, node.id) }
  }

  /**
   * Waits until the cluster is healthy and `more` finds no fault. Throws the fault after the
   * timeout.
   */
  async #whole(
    withinMs: number,
    more: (sample: ClusterSample, config: ClusterConfig) => RingsetError | undefined,
    onFault: (fault: RingsetError) => void = () => {}
  ): Promise<ClusterSample> {
    const { config, control } = this.#cluster
    const look = async (isLast: boolean) => {
      const sample = await control.sample()
      const fault = wholenessFault(config, sample, this.#options) ?? more(sample, config)
      if (fault === undefined) return sample
      if (isLast) throw fault
      onFault(fault)
      return undefined
    }
    return (await waitUntil(look, { timeoutMs: withinMs, intervalMs: pollMs }))!
  }

  /** Restarts one node, and resolves with the status of the new process. */
  async #restart(before: NodeStatus, startMs: number): Promise<NodeStatus> {
    const id = before.nodeId
    const { table } = await this.#cluster.control.sample()
    const isListed = ({ set }: { set: string }) =>
      table?.sets.some(other => other.id === set) ?? true
    const gateways =
      this.#pauseMs > 0 ? [] : before.transfers.filter(isListed).map(gateway => gateway.id)
    const after = await this.#drain(id, gateways, startMs)
      .then(() => {
        this.#tell(id, 'stop', startMs)
        return this.#restarts.restart(
          before,
          () => this.#tell(id, 'start', startMs),
          this.#pauseMs === 0
        )
      })
      .catch(async error => {
        // Undrain the gateways, because the old process may still be running.
        for (const gateway of gateways) await this.#operator.undrain(gateway).catch(() => {})
        throw error
      })
    const none = () => undefined
    await this.#whole(this.#options.timeoutMs, none, fault => {
      this.#tell(id, 'level', startMs, { waitingFor: fault.message })
    })
    return after
  }

  async #drain(id: string, gateways: readonly string[], startMs: number): Promise<void> {
    const drains = gateways.map(gateway =>
      this.#operator.drain(gateway, {
        onProgress: drain => this.#tell(id, 'drain', startMs, { drain })
      })
    )
    await Promise.all(drains)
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

/** @param sample the sample of a healthy cluster, in which every node responds. */
function statusOf({ nodes }: ClusterSample, nodeId: string): NodeStatus {
  return nodes.find(({ id }) => id === nodeId)!.status!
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
