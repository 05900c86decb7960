/** The cluster's status. The console's page shares these types, so they need no Node.js. */

import type { ClusterMode } from '@ringset/routing-table'
import type { ArchiveHealth, HeldSlots, RouterStatus } from '../control-source.ts'
import type { ComparisonView } from './comparison-view.ts'
import type { LogicView, NodeView, TransferView } from './node-views.ts'
import type { HandlerStatsView, HandlerView, RelayView, SinkView } from './service-views.ts'

export interface RaftGroupView {
  /** Node id of the leader; null while there is none. */
  readonly leader: string | null
  readonly term: number
  readonly commit: number
  /** Whether a membership change is in progress (joint consensus). */
  readonly joint: boolean
  readonly replicas: readonly ReplicaView[]
  /** The comparisons of the replicas' rows, unless no replica responds. */
  readonly comparison?: ComparisonView
  /** Set if replicas have rolled back and the group cannot recover automatically. */
  readonly stopped?: {
    readonly cause: 'diverged' | 'outdated' | 'minority' | 'unreachable'
    readonly text: string
    /** Whether damaged files have cost the group its majority. */
    readonly isDamaged?: boolean
  }
}

export interface ReplicaView {
  readonly id: number
  readonly node: string
  /**
   * Role in Raft, or `learner` (no vote yet), `quarantined` (may have lost data and does not vote),
   * `halted` (another replica has a different history), `stalled` (a damaged row keeps it from
   * applying entries), `waiting` (not added yet), `removed`, `unreachable`.
   */
  readonly role: string
  /**
   * Whether the replica counts towards the quorum, according to the leader. Without a leader,
   * according to the replica or the table.
   */
  readonly voter: boolean
  /** Highest entry that the replica has, according to the leader. 0 without a leader. */
  readonly match: number
  readonly applied: number
  /** Set if the replica is running, but its leader has had no response from it recently. */
  readonly isolated?: true
  /** Set if the replica is running but is missing many committed entries. */
  readonly isBehind?: true
  /** Set on an arbiter leader that refuses changes because some nodes have a newer table. */
  readonly stateLost?: true
}

/** An HTTP entry point. */
export interface EntryView {
  readonly id: string
  readonly node: string
  /** The entry point's URL. */
  readonly url: string
  /** Whether it serves the web console. */
  readonly console: boolean
}

export interface OutboxView {
  readonly to: string
  readonly waiting: number
}

export type SetFence = NonNullable<RouterStatus['fence']>

export interface SetView {
  readonly id: string
  /**
   * The set's state: `active`, `draining`, `lost`, `fenced`, `resuming`, `waiting` for a witness
   * after a start, `unavailable` while its router group has no leader, or `unlisted` if nodes have
   * its roles although it was removed or is not added yet.
   */
  readonly state: string
  /** The fence of a set that has rolled back, and refuses all requests. */
  readonly fence?: SetFence
  /** The site in which the set keeps its leader, if it has one. */
  readonly home?: string
  /** Set if the leader is in another site. */
  readonly isAway?: true
  readonly slots: number
  readonly users: number
  readonly sessions: number
  readonly appends: number
  /** Slots that have moved away, but whose old data is not deleted yet. */
  readonly leaving: number
  /** The slots whose moves out of this set wait, if there are any. */
  readonly heldSlots?: readonly HeldSlots[]
  /** Messages queued for other sets, by destination set. */
  readonly outboxes: readonly OutboxView[]
  readonly router: RaftGroupView
  readonly transfers: readonly TransferView[]
  readonly logics: readonly LogicView[]
}

export interface MoveView {
  readonly slot: number
  /** The current owner. */
  readonly from: string
  readonly to: string
  /** Epoch of the table that started the move. */
  readonly epoch: number
}

/** The whole cluster as `ringset status --json` prints it; field names are stable. */
export interface ClusterStatus {
  readonly cluster: string
  readonly clusterId: string
  /** Only a cluster in production mode modifies external systems. */
  readonly mode: ClusterMode
  /** The scope that is closed to users until a restore or recovery finishes; absent if none is. */
  readonly closed?: 'cluster' | 'slots' | undefined
  readonly epoch: number
  /** Feature level of the cluster; 0 without a table. */
  readonly level: number
  /** The name of that level for operators, such as `3.0`. */
  readonly clusterVersion: string
  readonly arbiter: RaftGroupView
  /** Who holds the maintenance lease. Missing if it is free, or the arbiters have no leader. */
  readonly maintenance?: string | undefined
  readonly sets: readonly SetView[]
  /** Slots that are moving between sets, ascending. */
  readonly moves: readonly MoveView[]
  /** The names of the drained zones. Missing if there are none. */
  readonly drainedZones?: readonly string[]
  readonly sinks: readonly SinkView[]
  /** Aggregated over all sets that have a leader. Missing without an archive. */
  readonly archive?: ArchiveHealth | undefined
  /** Set if the cluster has relays. */
  readonly relays?: readonly RelayView[]
  /** The instances that run handlers. Missing if there are none. */
  readonly handlers?: readonly HandlerView[]
  /**
   * Statistics for each handler that is registered, is running, or has received requests. Missing
   * if there are none.
   */
  readonly handlerFigures?: readonly HandlerStatsView[]
  /** Entry points of the responsive nodes. */
  readonly entries: readonly EntryView[]
  /** The address for users, if one is configured. */
  readonly publicUrl?: string | undefined
  readonly nodes: readonly NodeView[]
}
