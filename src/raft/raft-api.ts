import type {
  EntryKind,
  HardState,
  LogEntry,
  Membership,
  RaftMessage,
  ReplicaId,
  Role,
  SnapshotMeta
} from './types.ts'

/** Why a proposal, a read or an operator request was refused; it had no effect. */
export type Refusal =
  'notLeader' | 'handingOver' | 'overloaded' | 'notMember' | 'changePending' | 'notReady' | 'unsafe'

/**
 * The core's read-only view of the log. It includes entries that are written but not yet durable
 * (see `appended`).
 */
export interface LogReader {
  firstIndex(): number
  lastIndex(): number
  term(index: number): number | undefined
  entries(from: number, to: number, maxBytes: number): LogEntry[]
}

/**
 * What the host must do next, in this order:
 *
 * - Write `append` to the disk, and send `now`.
 * - When `append` is durable, call `appended(append.ack)`, and send `afterAppend`.
 * - Apply `committed` in order, and call `applied`.
 * - Answer each of `reads` once its index is applied.
 */
export interface Ready {
  /** The new role, leader and term, if any of them has changed since the last Ready. */
  readonly change?: { readonly role: Role; readonly leader: ReplicaId; readonly term: number }
  readonly append?: {
    readonly hardState?: HardState
    readonly truncateFrom?: number
    readonly entries: readonly LogEntry[]
    readonly mustSync: boolean
    /**
     * Identifies this write to `appended`: the acknowledgement of an older term must not mark
     * anything stable (etcd's ABA race).
     */
    readonly ack: AppendAck
  }
  readonly now: readonly RaftMessage[]
  readonly afterAppend: readonly RaftMessage[]
  /**
   * The entries to apply: they are committed and durable here, and no earlier Ready contained them.
   */
  readonly committed: readonly LogEntry[]
  /** Confirmed reads: linearizable once everything up to `index` is applied. */
  readonly reads: readonly { readonly token: number; readonly index: number }[]
  /**
   * The tokens of the reads that will never be confirmed, because this replica has lost its
   * leadership.
   */
  readonly droppedReads: readonly number[]
  /** Followers that are behind the start of the log and need a snapshot now. */
  readonly snapshotsWanted: readonly ReplicaId[]
}

export interface AppendAck {
  readonly term: number
  readonly sequence: number
  readonly lastIndex: number
  readonly lastTerm: number
}

export interface RaftStatus {
  readonly id: ReplicaId
  readonly role: Role
  readonly term: number
  readonly vote: ReplicaId
  /** The leader as far as this replica knows; 0 = unknown. */
  readonly leader: ReplicaId
  readonly commit: number
  readonly applied: number
  readonly lastIndex: number
  /** Term of the entry at `lastIndex`; 0 for an empty log. */
  readonly lastTerm: number
  readonly stableIndex: number
  readonly membership: Membership
  readonly quarantined: boolean
  /**
   * True if the log and rows are damaged and were moved aside. The indexes then describe that copy.
   */
  readonly damaged?: boolean
  /** Whether the leader permits this replica to replace its damaged files. */
  readonly mayRepair?: boolean
  readonly handingOverTo: ReplicaId
  /** Whether a membership change is still unapplied, or the group is in joint consensus. */
  readonly changing: boolean
  /** Each member's replication progress. Only a leader tracks it. */
  readonly progress: readonly {
    readonly id: ReplicaId
    readonly match: number
    readonly next: number
    readonly state: 'probe' | 'replicate' | 'snapshot'
    readonly active: boolean
    /**
     * Whether the member has sent a message within the check-quorum interval. At the start of a
     * term, all members count as reachable.
     */
    readonly reachable: boolean
    readonly quarantined: boolean
    /** Whether the member has reported in this term that it is willing to lead. */
    readonly willing: boolean
  }[]
}

export interface RaftConfig {
  readonly id: ReplicaId
  /**
   * The election timeout, in ticks of 20 ms by default. A follower campaigns after a random time of
   * electionTicks … 2 × electionTicks − 1.
   */
  readonly electionTicks: number
  readonly heartbeatTicks: number
  /**
   * After a lost or split round, a candidate campaigns again after a random time of recampaignTicks
   * … 3 × recampaignTicks.
   */
  readonly recampaignTicks: number
  readonly checkQuorumTicks: number
  readonly handOverTicks: number
  readonly maxInflightMessages: number
  readonly maxInflightBytes: number
  readonly maxMessageBytes: number
  readonly maxUncommittedBytes: number
  readonly preVote: boolean
  readonly checkQuorum: boolean
  /**
   * Saves packets and follower CPU time: the leader sends at once only what a commit needs. The
   * commit index, and the entries for the other followers, wait at most until the next heartbeat.
   * Default: false.
   */
  readonly thrifty?: boolean
}

/**
 * The core without I/O; `Raft` in raft.ts implements it. Messages enter through `step`, and time
 * through `tick`.
 */
export interface RaftCore {
  /**
   * Advances the time by one tick.
   * @param heartbeatDue whether a leader sends heartbeats in this tick, for a host that sends them
   *   for all its groups together. If omitted, heartbeats are sent every `heartbeatTicks`.
   */
  tick(heartbeatDue?: boolean): void
  /** The number of ticks until the next action may be due, assuming that no message arrives. */
  ticksToNext(): number
  /** Ticks that have elapsed but that `tick` has not processed yet. */
  set lateTicks(lateTicks: number)
  /** Multiplies the timeouts after which this replica campaigns or steps down. Default: 1. */
  set timeoutFactor(factor: number)
  /**
   * Processes a message from a peer. A message that violates the protocol is dropped, and this
   * replica steps down if it is the leader of that message's term.
   * @returns the violated rule, if any.
   */
  step(message: RaftMessage): string | undefined
  /** Appends one entry per item, by default a normal one. Returns the position of the first. */
  propose(
    data: readonly Buffer[],
    kind?: EntryKind
  ): { readonly index: number; readonly term: number } | Refusal
  /**
   * Starts a membership change. It is joint when it affects more than one voter; the leader then
   * leaves the joint state automatically.
   */
  proposeMembership(target: {
    voters: readonly ReplicaId[]
    learners: readonly ReplicaId[]
  }): Refusal | undefined
  /**
   * Requests a linearizable read; the result comes in `Ready.reads` or `Ready.droppedReads`. The
   * caller chooses the token, which has no influence on freshness.
   */
  readIndex(token: number): Refusal | undefined
  handOverLeadership(to: ReplicaId): Refusal | undefined
  /** A leader steps down, as it does without a quorum. */
  resign(): void
  /** Whether this replica should avoid leadership, so that others are preferred in a hand-over. */
  set reluctant(reluctant: boolean)
  /**
   * Whether files on this replica's disk are damaged. It then needs the leader's permission to
   * repair them.
   */
  set damaged(damaged: boolean)
  /** Starts an election immediately. Used by tests and single-replica groups. */
  campaign(): void
  /**
   * Campaigns without a pre-vote, and the voters respond even if they have a leader. It deposes
   * that leader, even if this replica loses.
   */
  replaceLeader(): void
  /**
   * Call it when there is evidence that the leader has stopped. This replica becomes free to vote,
   * and starts a pre-vote after `afterTicks`.
   */
  forgetLeader(afterTicks: number): void
  /**
   * Sends all followers their entries at once, until the next commit. The host calls this when a
   * commit is overdue.
   */
  sendToAll(): void
  /** Tells the followers the commit index at once, for an entry that they must answer. */
  sendCommit(): void
  reportUnreachable(peer: ReplicaId): void
  /** Limits the bytes in flight to each follower. `maxInflightBytes` still applies. */
  setWindows(windowBytes: (peer: ReplicaId) => number): void
  /**
   * Abandons the group, so that this replica's data can be salvaged. All entries in its log count
   * as committed, whether other replicas have them or not. Call it repeatedly while entries are
   * being written to the disk. The core must get no more ticks and messages.
   */
  abandon(): void
  /** The highest index that `peer` has acknowledged, or 0 if this replica is not the leader. */
  acknowledged(peer: ReplicaId): number
  /** Lets this replica participate, once its peers confirm that it has not lost state. */
  trust(): void
  /**
   * Puts this replica into quarantine, because it lacks state that others remember. It does not
   * count toward a quorum until a leader has healed it.
   */
  distrust(): void
  /** Reports that a snapshot transfer ended. `ok` is true if `peer` installed it at `index`. */
  reportSnapshot(peer: ReplicaId, ok: boolean, index: number): void
  /**
   * Whether the host should install this snapshot. Returns false if everything in the snapshot is
   * already committed locally. Also returns false if the log contains the snapshot's last entry:
   * installing it would remove acknowledged entries, so only the commit index advances. Call this
   * directly before `finishInstall`. No message may be stepped between `finishInstall` and
   * `restored`.
   */
  needsSnapshot(meta: SnapshotMeta): boolean
  /** Reports that a snapshot is installed and durable. The log now starts after `meta.index`. */
  restored(meta: SnapshotMeta): void
  hasReady(): boolean
  ready(): Ready
  appended(ack: AppendAck): void
  applied(index: number, membership?: Membership): void
  /** Reports that the store dropped the entries below `index`. */
  compacted(index: number): void
  status(): RaftStatus
}
