import type { ClientLinks } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import type { ReplicaApi, ReplicaStore, StateMachine } from '@ringset/raft'
import type { TableKeeper } from '@ringset/routing-table'
import type { Transfer } from '@ringset/transfer'
import type { SimNetwork } from './cluster/sim-network.ts'
import type { ClusterContext, SimProcess } from './cluster/sim-process.ts'
import type { UserContext } from './context.ts'
import type { Swarm } from './swarm.ts'

/** Changes the processes of a simulation. Tests use it to observe them, or to inject a defect. */
export interface Variant {
  /** Properties of the world that the variant needs. The others are random. */
  readonly world: Partial<Swarm>
  /** Called once per run. */
  tamper(world: ClusterContext & UserContext & { readonly network: SimNetwork }): Tampering
}

/** The location of a replica. */
export interface Site {
  readonly process: SimProcess
  readonly group: string
  readonly replicaId: number
}

/**
 * How a test wraps or changes the parts of a process when they are created. The roles contain no
 * test switches, so a real node cannot run a variant.
 */
export interface Tampering {
  store?(store: ReplicaStore, site: Site): ReplicaStore
  /** Wraps the creation of a replica. */
  createReplica?(create: () => ReplicaApi, site: Site): ReplicaApi
  replica?(replica: ReplicaApi, site: Site): ReplicaApi
  machine?(machine: StateMachine, site: Site): StateMachine
  keeper?(keeper: TableKeeper, process: SimProcess): TableKeeper
  /** Rewrites a packet between roles, or drops it by returning undefined. */
  packet?(sent: Packet, route: PacketRoute): Packet | undefined
  transfer?(role: Transfer, process: SimProcess, toClient: ToClient): void
  /** Wraps the client connections of a gateway before the gateway is created. */
  links?(links: ClientLinks, process: SimProcess): ClientLinks
}

export interface PacketRoute {
  readonly process: SimProcess
  readonly from: string
  readonly to: string
}

export type ToClient = (connId: number, sent: Packet) => void
