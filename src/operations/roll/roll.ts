import { setTimeout as sleep } from 'node:timers/promises'
import { RingsetError } from '../../base/errors.ts'
import { type ClusterConfig, type NodeConfig, setOfRole } from '../../config/schema/schema.ts'
import type { ClusterSample } from '../control/cluster-control.ts'
import { type DrainProgress, TransferOperator } from '../control/operators/transfer-operator.ts'
import type { RunningCluster } from '../launch/running-cluster.ts'
import { nextNode, stopFault, wholenessFault } from './fitness.ts'

/** A node that has been restarted. */
export interface RolledNode {
  readonly id: string
  /** From the start of its drain until it was up to date again. */
  readonly ms: number
}

export interface RollProgress {
  readonly node: string
  readonly step: 'drain' | 'stop' | 'start' | 'level' | 'done'
  /** Completed nodes, of `total`. */
  readonly done: number
  readonly total: number
  readonly ms: number
  readonly drain?: DrainProgress
  /** The condition that it waits for. */
  readonly waitingFor?: string
}

export interface RollOptions {
  /** Restart only nodes with a role in these sets. Undefined: all nodes. */
  readonly sets?: readonly string[] | undefined
  /** Aborted: stop after the present node. */
  readonly signal?: AbortSignal
  readonly onProgress: (progress: RollProgress) => void
  /** Called after each completed node. */
  readonly onNode: (node: RolledNode) => void
}

const pollMs = 200
const levelMs = 60_000
/** Tolerates recent changes that are still in progress, such as a new table. */
const settleMs = 10_000
const checkMs = 1_000

/**
 * Restarts the nodes of a running cluster, one at a time. A node is stopped only when all groups
 * are healthy and keep their majority without it. Its gateways are drained, and SIGTERM makes it
 * hand leadership over. The next node follows when this one is up to date again.
 */
export class Roll {
  readonly #cluster: RunningCluster
  readonly #operator: TransferOperator
  readonly #options: RollOptions
  readonly #total: number
  /** Nodes that were not restarted yet. */
  readonly #left: NodeConfig[]

  /** Throws SET_UNKNOWN. */
  constructor(cluster: RunningCluster, options: RollOptions) {
    this.#cluster = cluster
    this.#operator = new TransferOperator(cluster.control)
    this.#options = options
    this.#left = nodesOf(cluster, options.sets)
    this.#total = this.#left.length
  }

  get left(): string[] {
    return this.#left.map(({ id }) => id)
  }

  /**
   * Throws, with the name of the group, when the cluster is not healthy or one of the nodes must
   * not stop.
   */
  async check(): Promise<void> {
    await this.#whole(checkMs, (sample, config) => {
      const faults = this.#left.map(({ id }) => stopFault(config, sample, id))
      return faults.find(fault => fault !== undefined)
    })
  }

  /**
   * Restarts the nodes. After an abort it stops when the present node is complete. Throws when a
   * node does not stop or start.
   */
  async run(): Promise<void> {
    while (this.#left.length > 0 && !this.#options.signal?.aborted) {
      const node = await this.#choose()
      const startMs = performance.now()
      await this.#restart(node.id, startMs)
      this.#left.splice(this.#left.indexOf(node), 1)
      const ms = Math.round(performance.now() - startMs)
      this.#tell(node.id, 'done', startMs)
      this.#options.onNode({ id: node.id, ms })
    }
  }

  /** Waits until the cluster can spare the next node. */
  async #choose(): Promise<NodeConfig> {
    let node: NodeConfig | undefined
    await this.#whole(settleMs, (sample, config) => {
      node = nextNode(this.#left, sample)
      return stopFault(config, sample, node.id)
    })
    return node!
  }

  /**
   * Waits until the cluster is healthy and `more` finds no fault. Throws the fault after the
   * timeout.
   */
  async #whole(
    withinMs: number,
    more: (sample: ClusterSample, config: ClusterConfig) => RingsetError | undefined,
    onFault: (fault: RingsetError) => void = () => {}
  ): Promise<void> {
    const { config, control } = this.#cluster
    const endMs = performance.now() + withinMs
    for (;;) {
      const sample = await control.sample()
      const fault = wholenessFault(config, sample) ?? more(sample, config)
      if (fault === undefined) return
      if (performance.now() > endMs) throw fault
      onFault(fault)
      await sleep(pollMs)
    }
  }

  async #restart(id: string, startMs: number): Promise<void> {
    await this.#drain(id, startMs)
    this.#tell(id, 'stop', startMs)
    const { how } = await this.#cluster.stopNode(id)
    if (how === 'stuck') throw new RingsetError('NODE_FAILED', `node ${id} cannot be stopped`)
    this.#tell(id, 'start', startMs)
    await this.#cluster.startNode(id)
    const none = () => undefined
    await this.#whole(levelMs, none, fault => {
      this.#tell(id, 'level', startMs, { waitingFor: fault.message })
    })
  }

  /** If a drain fails, all gateways of the node accept clients again. */
  async #drain(id: string, startMs: number): Promise<void> {
    const roles = this.#cluster.config.nodes.find(node => node.id === id)?.roles ?? []
    const gateways = roles.flatMap(role => (role.role === 'transfer' ? [role.id] : []))
    try {
      const drains = gateways.map(gateway =>
        this.#operator.drain(gateway, {
          onProgress: drain => this.#tell(id, 'drain', startMs, { drain })
        })
      )
      await Promise.all(drains)
    } catch (error) {
      for (const gateway of gateways) await this.#operator.undrain(gateway).catch(() => {})
      throw error
    }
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

function nodesOf({ config }: RunningCluster, sets: readonly string[] | undefined): NodeConfig[] {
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
