import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { waitUntil, within } from '@ringset/base/async'
import type { ReplicaId } from '@ringset/raft'
import { type KvNode, startNode } from './kv-node.ts'

/** Three nodes in one process, the network between them, and a client that retries. */
export class KvCluster {
  readonly nodes = new Map<ReplicaId, KvNode>()
  readonly #directory: string

  constructor(directory: string) {
    this.#directory = directory
  }

  async start(...ids: ReplicaId[]): Promise<void> {
    // This stands in for a socket. Messages to a node that is down are dropped.
    const send = (to: ReplicaId, bytes: Buffer) =>
      setImmediate(() => this.nodes.get(to)?.receive(bytes))
    for (const id of ids) {
      this.nodes.set(id, await startNode(id, join(this.#directory, `${id}`), send))
    }
  }

  async kill(...ids: ReplicaId[]): Promise<void> {
    const closing = ids.map(id => this.nodes.get(id)?.kill())
    for (const id of ids) this.nodes.delete(id)
    await Promise.all(closing)
  }

  leader(): Promise<ReplicaId> {
    return this.#atLeader(async ({ replica }) => replica.leader())
  }

  async put(key: string, value: string): Promise<void> {
    const requestId = randomUUID()
    await this.#atLeader(node => node.put({ requestId, key, value }))
  }

  async get(key: string): Promise<string | undefined> {
    return (await this.#atLeader(node => node.get(key))).value
  }

  /** Retries until a leader succeeds. An attempt has a timeout: a killed node never responds. */
  async #atLeader<T>(request: (node: KvNode) => Promise<T | false>): Promise<T> {
    const attempt = () => {
      const leader = [...this.nodes.values()].find(({ replica }) => replica.leading())
      return leader && within(1_000, request(leader))
    }
    const result = await waitUntil(attempt, { intervalMs: 20, timeoutMs: 60_000 })
    if (result === undefined) throw new RingsetError('TIMEOUT', 'no leader has responded')
    return result
  }
}
