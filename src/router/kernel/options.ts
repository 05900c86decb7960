import type { EndpointId } from '@ringset/protocol'
import type { RaftMessage, ReplicaApi, StateMachine } from '@ringset/raft'
import type { BalanceOptions } from './leader/leader-balancer.ts'
import type { RouterLimits } from './limits.ts'

/** What the process reports to the arbiters about this router. */
export interface RouterIdentity {
  readonly nodeId: string
  /** `host:port` of the node's peer listener. */
  readonly address: string
  readonly version: string
}

export interface KernelOptions {
  readonly setId: string
  readonly replicaId: number
  readonly identity: RouterIdentity
  /** Arbiters to contact while no table is known. */
  readonly arbiters: readonly EndpointId[]
  readonly announceMs: number
  /** How leaders are spread over the nodes. By default they are not moved. */
  readonly balance?: BalanceOptions
  readonly limits?: Partial<RouterLimits>
  /** The size of the cache of decoded rows. */
  readonly cacheBytes?: number
  /** Whether the disk is nearly full. Messages are then refused with DISK_NEARLY_FULL. */
  diskLow?(): boolean
  /**
   * Creates the replica that runs `machine`. `send` sends to its peers; `onLeadership` may be
   * called at any time.
   */
  replica(
    machine: StateMachine,
    send: (message: RaftMessage) => void,
    onLeadership: (leading: boolean) => void
  ): ReplicaApi
}
