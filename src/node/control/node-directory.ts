import { hostPort } from '@ringset/base'
import type { NodeStatus } from '@ringset/control/interface'
import { type EndpointId, observerEndpoint, type Role, type RoleEnv } from '@ringset/protocol'
import { type Packet, type PayloadOf, packet } from '@ringset/protocol/packets'
import { nodesInUse } from '@ringset/routing-table'
import type { NodeParts } from '../node-parts.ts'

const askEveryMs = 1_000

type Description = PayloadOf<'DESCRIBE_OK'>

/**
 * The control addresses of the nodes. This node's configuration may be older than the routing
 * table, so the directory queries any node that is missing from the configuration or has a
 * different address in the table. An arbiter queries all such nodes, while other nodes query only
 * the arbiters. This needs no additional links, and a client can still find every node in two
 * steps.
 */
export class NodeDirectory implements Role {
  readonly #env: RoleEnv
  readonly #configured: ReadonlyMap<string, NodeParts['config']['nodes'][number]>
  readonly #asksAll: boolean
  /** The peer addresses in the table of the nodes that must be asked, keyed by node id. */
  #changed = new Map<string, string>()
  readonly #described = new Map<string, Description>()
  #epoch = 0
  #askedMs = Number.NEGATIVE_INFINITY
  #sequence = 0

  constructor(env: RoleEnv, { config, node }: Pick<NodeParts, 'config' | 'node'>) {
    this.#env = env
    this.#configured = new Map(config.nodes.map(node => [node.id, node]))
    this.#asksAll = node.roles.some(({ role }) => role === 'arbiter')
  }

  /** The configured nodes, and those that have described themselves. */
  nodes(): NodeStatus['nodes'] {
    const ids = new Set([...this.#configured.keys(), ...[...this.#described.keys()].sort()])
    return [...ids].map(id => {
      const node = this.#configured.get(id)
      const { controlAddress, zone } = this.#described.get(id) ?? {
        controlAddress: hostPort(node!.host, node!.controlPort),
        zone: node!.zone
      }
      const hasReplicas = node?.roles.some(role => 'replica' in role) ?? false
      const roles = [...new Set(node?.roles.map(({ role }) => role))]
      const apis = node?.roles.filter(role => role.role === 'api') ?? []
      const lacksGrpc = apis.length > 0 && apis.every(({ grpcPort }) => grpcPort === undefined)
      return { id, controlAddress, zone, hasReplicas, roles, lacksGrpc }
    })
  }

  start(): void {}

  tick(): void {
    const nowMs = this.#env.nowMs()
    if (nowMs - this.#askedMs < askEveryMs) return
    this.#askedMs = nowMs
    this.#readTable()
    for (const [id, address] of this.#changed) {
      if (this.#described.get(id)?.peerAddress === address) continue
      const header = { bootId: this.#env.bootId, sequence: ++this.#sequence }
      this.#env.send(observerEndpoint(id), packet('DESCRIBE', {}, header))
    }
  }

  #readTable(): void {
    const { table, epoch } = this.#env.table()
    if (table === undefined || epoch === this.#epoch) return
    this.#epoch = epoch
    const changed = [...nodesInUse(table)].filter(([id, address]) => {
      const node = this.#configured.get(id)
      if (node !== undefined && hostPort(node.host, node.peerPort) === address) return false
      return this.#asksAll || table.arbiters.some(({ nodeId }) => nodeId === id)
    })
    this.#changed = new Map(changed)
    for (const id of this.#described.keys()) if (!this.#changed.has(id)) this.#described.delete(id)
  }

  onPacket(from: EndpointId, received: Packet): void {
    const id = from.slice(observerEndpoint('').length)
    if (received.kind !== 'DESCRIBE_OK' || !this.#changed.has(id)) return
    this.#described.set(id, received.payload)
  }

  onPeer(): void {}

  onTable(): void {}

  flush(): void {}

  stopping(): boolean {
    return true
  }
}
