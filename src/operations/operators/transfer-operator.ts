import { randomUUID } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import type { Callable, ClusterSample, ControlClient } from '@ringset/control/interface'
import { clusterStatus } from '@ringset/control/status'

/** The part of `ClusterControl` that drains need. */
export interface DrainedCluster {
  sample(): Promise<ClusterSample>
  /** Throws NODE_UNKNOWN. */
  node(id: string): DrainedNode
}
export type DrainedNode = Pick<ControlClient, 'status' | 'table'> &
  Callable<'drainTransfer' | 'undrainTransfer'>

export interface DrainReport {
  readonly transfer: string
  /** The gateway's node. */
  readonly node: string
  /** `draining` or `up`. */
  readonly state: string
  /** Remaining connections. */
  readonly connections: number
  /** Connections that the drain has closed. */
  readonly moved: number
  /** How long the command took. */
  readonly seconds: number
  /** False when the gateway was already draining, or already accepted clients. */
  readonly changed: boolean
}

export interface DrainProgress {
  readonly left: number
  /** The sum of the remaining and the closed connections. */
  readonly total: number
  /** True if no other gateway of the set accepts clients, so the connections stay open. */
  readonly held: boolean
}

export interface DrainOptions {
  /**
   * Period over which the disconnections are spread. The default depends on the number of clients.
   */
  readonly overMs?: number | undefined
  /** The drain is complete when at most this many connections are left. Default: 0. */
  readonly threshold?: number | undefined
  /** Drain even if no other gateway of the set is up. */
  readonly force?: boolean | undefined
  /** Lets `withdrawDrains` undo this request. */
  readonly isRevocable?: boolean | undefined
  readonly onProgress?: ((progress: DrainProgress) => void) | undefined
}

const pollMs = 100
const usualWindowMs = 2_000
/** How long to wait for the next connection to close, in addition to the drain period. */
const defaultTimeoutMs = 15_000
/** If no connection closes for this long, the cause of the stall is diagnosed. */
const stalledMs = 1_000

/** Drains gateways of a running cluster. */
export class TransferOperator {
  readonly #cluster: DrainedCluster
  readonly #timeoutMs: number
  readonly #revocable: { node: DrainedNode; transfer: string; claim: string }[] = []

  /**
   * @param timeoutMs how long to wait for the next connection to close, in addition to the drain
   * period.
   */
  constructor(cluster: DrainedCluster, timeoutMs = defaultTimeoutMs) {
    this.#cluster = cluster
    this.#timeoutMs = timeoutMs
  }

  /**
   * Drains a gateway and waits until its clients have moved. After a timeout, the gateway keeps
   * draining. Throws TRANSFER_UNKNOWN, LAST_TRANSFER, UNREACHABLE; TIMEOUT when no more connections
   * close; CANCELLED when the drain was cancelled elsewhere.
   */
  async drain(id: string, options: DrainOptions = {}): Promise<DrainReport> {
    const { overMs, threshold = 0, force = false, onProgress } = options
    const startMs = performance.now()
    const { node, nodeId } = await this.#nodeOf(id)
    const claim = options.isRevocable ? randomUUID() : undefined
    if (claim !== undefined) this.#revocable.push({ node, transfer: id, claim })
    const { changed } = await node.calls.drainTransfer({ transfer: id, overMs, force, claim })
    const bound = (overMs ?? usualWindowMs) + this.#timeoutMs
    let total = 0
    let left = Number.POSITIVE_INFINITY
    let goneMs = startMs
    for (;;) {
      const now = await this.#look(node, id)
      total = Math.max(total, now.connections + now.moved)
      if (now.connections < left) goneMs = performance.now()
      left = now.connections
      const waitedMs = performance.now() - goneMs
      const held = left > threshold && waitedMs > stalledMs && (await isLastGateway(node, id))
      onProgress?.({ left, total, held })
      if (left <= threshold) {
        const seconds = secondsSince(startMs)
        return { transfer: id, node: nodeId, ...now, seconds, changed }
      }
      if (waitedMs > bound) {
        const why = held ? ': no other gateway in the set accepts clients' : ''
        throw new RingsetError(
          'TIMEOUT',
          `${id} is draining, but ${left} connections are left${why}`,
          { left }
        )
      }
      await pause(pollMs)
    }
  }

  /**
   * Undoes the revocable drains, except those that somebody else has asked for too. It takes no
   * sample, which would wait for any frozen node. Never rejects.
   */
  async withdrawDrains(): Promise<void> {
    const requests = this.#revocable.splice(0)
    await Promise.allSettled(requests.map(({ node, ...own }) => node.calls.undrainTransfer(own)))
  }

  /** Throws TRANSFER_UNKNOWN, UNREACHABLE. */
  async undrain(id: string): Promise<DrainReport> {
    const startMs = performance.now()
    const { node, nodeId } = await this.#nodeOf(id)
    const { changed, moved, connections } = await node.calls.undrainTransfer({ transfer: id })
    const { state } = await viewOf(node, id)
    return {
      transfer: id,
      node: nodeId,
      state,
      connections,
      moved,
      seconds: secondsSince(startMs),
      changed
    }
  }

  async #look(node: DrainedNode, id: string) {
    const { state, connections, moved } = await viewOf(node, id)
    if (state === 'up') {
      throw new RingsetError('CANCELLED', `the drain of ${id} was cancelled, or its node restarted`)
    }
    return { state, connections, moved }
  }

  async #nodeOf(id: string): Promise<{ node: DrainedNode; nodeId: string }> {
    const sample = await this.#cluster.sample()
    if (sample.nodes.every(({ status }) => status === undefined)) {
      const code = sample.nodes[0]?.error ?? 'UNREACHABLE'
      throw new RingsetError(code, 'no cluster node is responding')
    }
    const known = clusterStatus(sample).sets.flatMap(({ transfers }) => transfers)
    const found = known.find(transfer => transfer.id === id)
    if (found === undefined) {
      const names = known.map(transfer => transfer.id).join(', ')
      const text = `there is no gateway ${id}; known gateways: ${names || 'none'}`
      throw new RingsetError('TRANSFER_UNKNOWN', text, { id })
    }
    if (found.state === 'unreachable') {
      const text = `node ${found.node} of gateway ${id} is not responding`
      throw new RingsetError('UNREACHABLE', text, { peer: found.node })
    }
    return { node: this.#cluster.node(found.node), nodeId: found.node }
  }
}

async function viewOf(node: DrainedNode, id: string) {
  const found = (await node.status()).transfers.find(transfer => transfer.id === id)
  if (found !== undefined) return found
  throw new RingsetError('TRANSFER_UNKNOWN', `the node no longer has gateway ${id}`, { id })
}

async function isLastGateway(node: DrainedNode, id: string): Promise<boolean> {
  const { sets } = await node.table()
  const own = sets.find(({ transfers }) => transfers.some(transfer => transfer.id === id))
  return own?.transfers.every(({ id: other, state }) => other === id || state !== 'up') ?? false
}

export function secondsSince(startMs: number): number {
  return Math.round(performance.now() - startMs) / 1_000
}
