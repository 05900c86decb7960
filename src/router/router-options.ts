import type { EndpointId } from '@ringset/protocol/endpoint.ts'
import type { RaftMessage, ReplicaApi, StateMachine } from '@ringset/raft'
import type { NotificationOptions } from './leader/admission.ts'
import type { BalanceOptions } from './leader/leader-balancer.ts'
import type { RouterLimits } from './limits.ts'
import type { Archive } from './messaging/retention/leader/archive.ts'
import type { SearchFiles } from './messaging/search/leader/index/search-files.ts'
import type { FenceFacts } from './state/fence/set-history.ts'

/** What the process reports to the arbiters about this router. */
export interface RouterIdentity {
  readonly nodeId: string
  /** `host:port` of the node's peer listener. */
  readonly address: string
  readonly version: string
}

/**
 * The settings of the journal: see docs/build/events.md. The values may change while the router
 * runs.
 */
export interface EventOptions {
  /** How long the journal keeps an event. If 0, and there are no sinks, the journal is disabled. */
  readonly keepMs: number
  /** How long the journal keeps an event that a sink has not received. */
  readonly backlogMs: number
  readonly sinks: readonly {
    readonly id: string
    readonly isArchive: boolean
    /** If true, the sink begins with the events after it is added, instead of the oldest. */
    readonly startsNow?: boolean
  }[]
}

export interface RouterOptions {
  readonly setId: string
  readonly replicaId: number
  readonly identity: RouterIdentity
  /** Arbiters to contact while no table is known. */
  readonly arbiters: readonly EndpointId[]
  readonly announceMs: number
  /** A gateway that has not renewed its lease for this long is declared dead. */
  readonly transferLeaseMs: number
  /** How leaders are spread over the nodes. By default they are not moved. */
  readonly balance?: BalanceOptions
  readonly limits?: Partial<RouterLimits>
  /** The event journal settings. The journal is disabled by default. */
  readonly events?: EventOptions | undefined
  /** The push notification settings. Push notifications are disabled by default. */
  readonly notifications?: NotificationOptions | undefined
  /** Where expired messages go. By default they are deleted. */
  readonly archive?: Archive | undefined
  /** Where the search index overflows to. By default it is limited to memory. */
  readonly searchFiles?: SearchFiles | undefined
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

/** The state of a router, for the control API. */
export interface RouterStatus {
  readonly setId: string
  readonly replicaId: number
  readonly leading: boolean
  readonly leader: number
  readonly term: number
  readonly commit: number
  readonly applied: number
  readonly quarantined: boolean
  readonly slots: number
  /** The number of slots that have moved away but still have rows here. */
  readonly leaving: number
  /** The latest table epoch that the Raft group has acted on. */
  readonly routeEpoch: number
  readonly users: number
  readonly sessions: number
  /** The number of messages appended to timelines since this process started. */
  readonly messages: number
  readonly connections: number
  readonly pendingCommands: number
  readonly lastEntryCommands: number
  /** Defined if the set has been rolled back, and refuses all requests. */
  readonly fence: FenceFacts | undefined
  readonly outboxes: readonly {
    readonly targetSet: string
    readonly items: number
    readonly ageMs: number
  }[]
}
