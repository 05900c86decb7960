import type { ClientLinks } from '../../../protocol/client-links.ts'
import type { Packet } from '../../../protocol/packets/packet.ts'
import type { TableKeeper } from '../../../protocol/table/table-keeper.ts'
import type { ReplicaApi } from '../../../raft/replica/replica-api.ts'
import type { StateMachine } from '../../../raft/replica/state-machine.ts'
import type { GroupStore } from '../../../raft/replica/store.ts'
import type { RaftState } from '../../../raft/state.ts'
import type { Transfer } from '../../../roles/transfer/transfer.ts'
import type { SimNetwork } from '../cluster/sim-network.ts'
import type { ClusterContext, SimProcess } from '../cluster/sim-process.ts'
import type { UserContext } from '../context.ts'
import type { Swarm } from '../swarm.ts'

/** An intentional defect, to test that the checks detect it. */
export interface Mutant {
  readonly name: string
  /** The defect in one sentence. */
  readonly breaks: string
  /** Checks of the simulation. One of them must detect the defect. */
  readonly noticedBy: readonly [string, ...string[]]
  /**
   * Properties of a world in which the defect is likely to have an effect. The others are random.
   */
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
 * How a mutant wraps or changes the parts of a process when they are created. The code of the roles
 * contains no switch, so a real node cannot run a mutant.
 */
export interface Tampering {
  store?(store: GroupStore, site: Site): GroupStore
  /** The state of the Raft core, right after it was created. */
  core?(state: RaftState, site: Site): void
  replica?(replica: ReplicaApi, site: Site): ReplicaApi
  machine?(machine: StateMachine, site: Site): StateMachine
  keeper?(keeper: TableKeeper, process: SimProcess): TableKeeper
  /** Changes a packet between roles; undefined: drops it. */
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

/** `api` with some methods replaced. */
export function withMethods<T extends object>(api: T, methods: Partial<T>): T {
  return new Proxy(api, {
    get: (target, name) => {
      const own = Reflect.get(methods, name) as unknown
      if (own !== undefined) return own
      const value: unknown = Reflect.get(target, name)
      return typeof value === 'function' ? value.bind(target) : value
    }
  })
}
