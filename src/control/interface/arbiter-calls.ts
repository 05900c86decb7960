import { type ErrorCode, RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import type { RoutingTable } from '@ringset/routing-table'
import type { ClusterSample, NodeSample } from './cluster-control.ts'
import { clusterStatus } from './cluster-status.ts'
import { atLeader } from './leader-calls.ts'
import type { ClusterStatus } from './views/cluster-views.ts'

/**
 * The part of `ClusterControl` needed for routing table changes.
 * @typeParam N the calls to a node.
 */
export interface TableCluster<N> {
  sample(options?: { readonly isBrief?: boolean }): Promise<ClusterSample>
  /**
   * Reads the table from the node that was most up to date in the last sample. Returns undefined if
   * that node does not respond. Much cheaper than a sample.
   * @param epoch the call waits up to `waitMs` for a table newer than this epoch.
   */
  tableOfNewest(epoch: number, waitMs: number): Promise<RoutingTable | undefined>
  /** Throws NODE_UNKNOWN. */
  node(id: string): N
  /** See `ClusterControl.slowdown`. Default: 1. */
  slowdown?(): number
}

export const operatorTimeoutMs = 5_000
export const pollMs = 200
/** How long to wait for a change to reach all responsive nodes. */
const spreadMs = 3_000
const spreadPollMs = 50
/** For this long after polling all nodes, only the node with the newest table is queried. */
const recentLookMs = 5_000
/**
 * Errors after which a request is retried. Retrying a change that already took effect is harmless.
 */
export const passingErrors: readonly ErrorCode[] = [
  'NOT_LEADER',
  'NO_LEADER',
  'UNREACHABLE',
  'TIMEOUT',
  'CANCELLED',
  'PROPOSAL_DROPPED',
  'SETTINGS_CHANGED',
  'OVERLOADED'
]

/** Sends routing table changes to the arbiter leader, and reads the result. */
export class ArbiterCalls<N> {
  readonly #cluster: TableCluster<N>
  readonly #plainTimeoutMs: number
  readonly #over: AbortSignal | undefined
  /** The leader as of the last request or status. */
  #leader: string | undefined
  #lookedAtMs = Number.NEGATIVE_INFINITY

  /**
   * @param timeoutMs how long to wait for a leader and a responsive node.
   * @param over a signal that cancels waiting.
   */
  constructor(cluster: TableCluster<N>, timeoutMs: number, over?: AbortSignal) {
    this.#cluster = cluster
    this.#plainTimeoutMs = timeoutMs
    this.#over = over
  }

  get #timeoutMs(): number {
    return this.#plainTimeoutMs * (this.#cluster.slowdown?.() ?? 1)
  }

  #sample(): Promise<ClusterSample> {
    return this.#cluster.sample({ isBrief: true })
  }

  /** Throws the arbiters' errors. */
  ask<T>(ask: (node: N) => Promise<T>): Promise<T> {
    const look = async () => {
      const leader = this.#leader
      this.#leader = undefined
      return leader === undefined ? clusterStatus(await this.#sample()).arbiter : { leader }
    }
    const arbiters = {
      look,
      group: 'the arbiter group',
      passing: passingErrors,
      timeoutMs: this.#timeoutMs,
      over: this.#over
    }
    return atLeader(arbiters, async leader => {
      const answer = await ask(this.#cluster.node(leader))
      this.#leader = leader
      return answer
    })
  }

  /**
   * Returns the newest table on any node. Throws UNREACHABLE, NO_TABLE.
   * @param epoch the minimum epoch to wait for.
   */
  async table(epoch = 1): Promise<RoutingTable> {
    const isRecent = performance.now() - this.#lookedAtMs < recentLookMs
    const table = isRecent ? await this.tableOfNewest(epoch, epoch - 1, spreadPollMs) : undefined
    return table ?? (await this.look(epoch)).table
  }

  /**
   * Like `table`, but reads from one node only.
   * @param epoch the minimum acceptable epoch.
   * @param known the call waits up to `waitMs` for a table newer than this epoch.
   */
  async tableOfNewest(epoch: number, known = 0, waitMs = 0): Promise<RoutingTable | undefined> {
    const table = await this.#cluster.tableOfNewest(known, waitMs)
    return table !== undefined && table.epoch >= epoch ? table : undefined
  }

  /** Waits until all responsive nodes have this epoch. Returns the nodes that may not have it. */
  async spread(epoch: number): Promise<string[]> {
    let behind: readonly NodeSample[] = []
    const hasSpread = async (): Promise<boolean> => {
      const { nodes } = await this.#sample()
      behind = nodes.filter(({ status }) => (status?.epoch ?? 0) < epoch)
      return behind.every(({ status }) => status === undefined)
    }
    await waitUntil(hasSpread, { timeoutMs: spreadMs, intervalMs: spreadPollMs })
    return behind.map(({ id }) => id)
  }

  /** Like `table`, but also returns the status of all nodes from the same sample. */
  async look(epoch = 1): Promise<{ table: RoutingTable; status: ClusterStatus }> {
    const look = async (isLast: boolean) => {
      const sample = await this.#sample()
      const { nodes, table } = sample
      const silent = nodes.every(({ status }) => status === undefined)
      if (!silent && table !== undefined && table.epoch >= epoch) {
        const status = clusterStatus(sample)
        this.#lookedAtMs = performance.now()
        this.#leader = status.arbiter.leader ?? undefined
        return { table, status }
      }
      if (isLast) {
        if (!silent) throw new RingsetError('NO_TABLE', `no node has the table of epoch ${epoch}`)
        const code = nodes[0]?.error ?? 'UNREACHABLE'
        throw new RingsetError(code, 'no cluster node is responding')
      }
      return undefined
    }
    return (await waitUntil(look, {
      timeoutMs: this.#timeoutMs,
      intervalMs: pollMs,
      signal: this.#over
    }))!
  }
}
