import type { ErrorCode } from '../../base/error-codes/error-codes.ts'
import { RingsetError } from '../../base/errors.ts'
import type { RoutingTable } from '../../protocol/table/table.ts'
import { ControlClient } from './control-client.ts'
import type { NodeStatus } from './control-source.ts'

export interface NodePlace {
  readonly id: string
  /** `host:port` of its control interface. */
  readonly controlAddress: string
}

/** One node at one time: its status, or the reason why there is none. */
export interface NodeSample extends NodePlace {
  readonly status: NodeStatus | undefined
  readonly error: ErrorCode | undefined
}

/** All nodes at about the same time. */
export interface ClusterSample {
  /** Monotonic milliseconds, for rates between two samples. */
  readonly atMs: number
  /** In the order of the configuration. */
  readonly nodes: readonly NodeSample[]
  /** The newest table that any node has. */
  readonly table: RoutingTable | undefined
}

interface ClusterControlOptions {
  readonly nodes: readonly NodePlace[]
  readonly credential: string
  readonly timeoutMs?: number
}

/** The control clients of all nodes of a cluster. */
export class ClusterControl {
  readonly #clients = new Map<string, ControlClient>()
  readonly #connect: (address: string, nodeId: string) => ControlClient
  #table: RoutingTable | undefined
  /** Node with the newest table in the last sample. */
  #newest: string | undefined

  constructor({ nodes, credential, timeoutMs }: ClusterControlOptions) {
    const bound = timeoutMs === undefined ? {} : { timeoutMs }
    this.#connect = (address, nodeId) =>
      new ControlClient({ address, nodeId, credential, ...bound })
    this.setNodes(nodes)
  }

  /** Replaces the list of nodes. */
  setNodes(nodes: readonly NodePlace[]): void {
    const before = new Map(this.#clients)
    this.#clients.clear()
    for (const { id, controlAddress } of nodes) {
      const known = before.get(id)
      const kept = known?.address === controlAddress ? known : undefined
      if (kept !== undefined) before.delete(id)
      this.#clients.set(id, kept ?? this.#connect(controlAddress, id))
    }
    for (const client of before.values()) client.close()
  }

  /** Finds all nodes through one of them. */
  static async discover(
    address: string,
    credential: string,
    timeoutMs?: number
  ): Promise<ClusterControl> {
    const bound = timeoutMs === undefined ? {} : { timeoutMs }
    const first = new ControlClient({ address, credential, ...bound })
    try {
      const { nodes } = await first.status()
      return new ClusterControl({ nodes, credential, ...bound })
    } finally {
      first.close()
    }
  }

  /** Throws NODE_UNKNOWN. */
  node(id: string): ControlClient {
    const client = this.#clients.get(id)
    if (client === undefined)
      throw new RingsetError('NODE_UNKNOWN', `there is no node ${id}`, { id })
    return client
  }

  /**
   * Reads the status of all nodes at once. A node that does not respond is part of the result; it
   * causes no error.
   */
  async sample(): Promise<ClusterSample> {
    const nodes = await Promise.all(
      [...this.#clients].map(([id, client]) => sampleNode(id, client))
    )
    const epochOf = (node: NodeSample) => node.status?.epoch ?? 0
    const newest = nodes.reduce((best, node) => (epochOf(node) > epochOf(best) ? node : best))
    this.#newest = newest.status && newest.id
    if (epochOf(newest) > (this.#table?.epoch ?? 0)) {
      const client = this.node(newest.id)
      this.#table = await client.table().catch(() => this.#table)
    }
    return { atMs: performance.now(), nodes, table: this.#table }
  }

  /**
   * The table of the node that had the newest one in the last sample. Undefined if no node had one,
   * or if that node does not respond.
   * @param epoch wait up to `waitMs` for a newer table than this.
   */
  async tableOfNewest(epoch = 0, waitMs = 0): Promise<RoutingTable | undefined> {
    const client = this.#clients.get(this.#newest ?? '')
    return client?.tableAfter(epoch, waitMs).catch(() => undefined)
  }

  /** The first response of any node, or the error of the last one when all fail. */
  async any<T>(ask: (client: ControlClient) => Promise<T>): Promise<T> {
    let last: unknown = new RingsetError('UNREACHABLE', 'the cluster has no nodes')
    for (const client of this.#clients.values()) {
      try {
        return await ask(client)
      } catch (error) {
        if (!worthAnother(error)) throw error
        last = error
      }
    }
    throw last
  }

  close(): void {
    for (const client of this.#clients.values()) client.close()
  }
}

/** Whether another node may succeed after this error. */
function worthAnother(error: unknown): boolean {
  if (!(error instanceof RingsetError)) return false
  const passing: readonly ErrorCode[] = [
    'UNREACHABLE',
    'TIMEOUT',
    'CANCELLED',
    'NO_TABLE',
    'UNSUPPORTED',
    'UNAUTHENTICATED',
    'WRONG_PORT',
    'WRONG_NODE'
  ]
  return passing.includes(error.code)
}

async function sampleNode(id: string, client: ControlClient): Promise<NodeSample> {
  const place = { id, controlAddress: client.address }
  try {
    return { ...place, status: await client.status(), error: undefined }
  } catch (error) {
    const code = error instanceof RingsetError ? error.code : 'INTERNAL'
    return { ...place, status: undefined, error: code }
  }
}
