import type { Clock, Log, Metrics, Random, RingsetError } from '@ringset/base'
import type {
  ComparisonOptions,
  ComparisonStatus,
  KeyRange,
  RangeCheck
} from '../comparison/comparison-api.ts'
import type { LogLineage } from '../lineage/lineage.ts'
import type { Refounding } from '../lineage/refounding.ts'
import type { RaftConfig, RaftStatus, Refusal } from '../raft-api.ts'
import type { Membership, MembershipTarget, RaftMessage, ReplicaId } from '../types.ts'
import type { CheckpointPace } from './held-rows.ts'
import type { Readiness } from './read-ahead.ts'
import type { ReadPlan, StateMachine } from './state-machine.ts'
import type { ReplicaStore, RowPage, RowRange, SnapshotSource } from './store.ts'
import type { TrimLimits } from './trim.ts'

/**
 * The outcome of a proposal. `results` holds the state machine's result for each command in the
 * entry. After `lost`, the outcome is unknown, because the leadership has changed.
 */
export type ProposeOutcome = { readonly results: readonly unknown[] } | 'lost'

export interface ReplicaOptions {
  readonly config: RaftConfig
  /** The length of a tick, which is the unit of the timeouts in `config`. */
  readonly tickMs: number
  readonly store: ReplicaStore
  readonly machine: StateMachine
  /** The initial membership, used if the group has never run on this node. */
  readonly bootstrap: Membership
  /**
   * The configured replicas that join the group after its founding: see `VouchingPorts`. Default:
   * none.
   */
  readonly joiners?: readonly ReplicaId[]
  readonly clock: Clock
  /** Like `clock.nowMs`, but it also advances during a call. Default: `clock.nowMs`. */
  runningMs?(): number
  /** Default: checkpoints are encoded at once, at the usual interval. */
  readonly checkpoints?: CheckpointPace
  /** It must be seeded differently at each start, because it also generates ids and nonces. */
  readonly random: Random
  readonly log: Log
  readonly metrics: Metrics
  readonly trim: TrimLimits
  /** Approximate size of a snapshot's chunks; default 128 KiB. */
  readonly snapshotChunkBytes?: number
  /** Whether this replica should avoid leadership for now; called in every tick. */
  reluctant?(): boolean
  /**
   * Whether a replica is drained: it should not lead, for example because its zone is being taken
   * out of service. Called in every tick. Default: none is.
   */
  readonly isDrained?: (id: ReplicaId) => boolean
  /**
   * The round trip to another replica; undefined if it is unknown. The replica calls this twice a
   * second.
   */
  roundTripMs?(id: ReplicaId): number | undefined
  /**
   * How long data waits in the queues of the link to another replica. The replica calls this twice
   * a second.
   */
  queueMs?(id: ReplicaId): number
  /** The fraction of its recent time in which this process waited for a CPU. Default: 0. */
  cpuWait?(): number
  /**
   * The bytes that may be in flight to another replica, for a host that measures its links. A
   * leader calls this in every tick. Default: no limit.
   */
  readonly windowBytes?: (id: ReplicaId) => number
  /** Whether any of the replica's database files are damaged; called in every tick. */
  damaged?(): boolean
  /** Without it, the replicas' rows are not compared. */
  readonly comparison?: ComparisonOptions
  /**
   * Whether every replica runs a program that knows the messages and the entry that end a stall.
   * Until then, and by default, a stalled replica only passes on its leadership.
   */
  settlesDamage?(): boolean
  /** Returns the usable disk space in bytes, excluding the reserve. Default: unlimited. */
  spareBytes?(): number
  /** Sends a message to `message.to`, or drops it. It must not call back into this replica. */
  send(message: RaftMessage): void
  /**
   * Asks the host to flush soon because of an asynchronous event, such as a completed disk write.
   */
  wake(): void
  /** Called when the replica starts or stops serving as leader (see `leading`). */
  onLeadership?(leading: boolean): void
}

export interface LineageStatus extends LogLineage {
  readonly lastChangeIndex: number
  /** The peers whose logs have diverged from the local log. The replica halts while any exist. */
  readonly rivals: readonly ReplicaId[]
  /** True if the replica may have lost data. It does not participate until a leader heals it. */
  readonly needsHealing: boolean
}

export interface DamageStatus {
  /** The index of the entry that this replica cannot apply; 0 if there is none. */
  readonly stalledAt: number
  /** The number of damaged rows that were used in the last day, and have not been replaced. */
  readonly rows: number
}

/**
 * One replica of a replicated state machine: Raft core, store and state machine, driven
 * synchronously. Its host owns it and calls `step`, `tick` and `flush`. `flush` writes to the
 * store, sends messages, applies entries and runs callbacks.
 */
export interface ReplicaApi {
  /**
   * Whether this replica is the leader and has applied an entry of its own term, so that it can
   * serve requests.
   */
  leading(): boolean
  /** The leader as far as this replica knows; 0 = unknown. */
  leader(): ReplicaId
  term(): number
  status(): RaftStatus
  lineage(): LineageStatus
  stability(): Stability
  comparison(): ComparisonStatus
  /**
   * Has all rows compared now, without pauses, in a pass that starts after this call.
   * @param pass the result of an earlier call, to renew that request with a new leader.
   * @param chosen the voter whose version wins in every row. The others are then rebuilt from it.
   * @returns the number of that pass, or undefined if this replica is not `leading`.
   */
  compare(pass?: number, chosen?: ReplicaId): number | undefined
  /**
   * Compares the beginning of some ranges with the other voters, and starts a pass if they differ.
   * Until the comparison `isExtended`, only the verdicts of earlier passes count.
   * @param ranges at least one, and they must not overlap. Each costs every replica a read.
   * @param done may run at once, and does not run after the leadership has ended.
   */
  checkRanges(ranges: readonly KeyRange[], done: (result: RangeCheck) => void): void
  damage(): DamageStatus
  /**
   * Logs a damaged row that the host has met. A leader also has the replicas compared, so that it
   * is replaced and repaired if the others have the right row.
   * @param error an error of `rowDamage`.
   */
  reportDamage(error: RingsetError): void
  /** Whether a damaged row was met a moment ago, so that another replica may be about to lead. */
  awaitsRepair(): boolean
  /** Reads a row, reflecting all entries applied so far. */
  getRow(key: string): Buffer | undefined
  /**
   * Reads a page of rows that reflects all entries applied before the call. `done` runs in a later
   * turn, after which `wake` is called.
   */
  readRows(range: RowRange, done: (page: RowPage) => void): void
  /**
   * Reads the rows of a plan off the event loop, so that `getRow` does not wait for the disk.
   * `wake` is called when the result has become ready.
   */
  readAhead(plan: ReadPlan): Readiness
  /** Like `readAhead`, for a command being proposed. Its entry is applied only after the reads. */
  readBeforeApply(plan: ReadPlan): void
  /**
   * Opens a frozen view of all rows that reflects all entries applied before the call. `done` runs
   * in a later turn, and gets undefined if this replica is not the leader by then, or is outvoted
   * and about to hand over. The caller must close the view.
   * @param isLocal if true, the view is opened in those cases too.
   */
  openSnapshot(done: (source: SnapshotSource | undefined) => void, isLocal?: boolean): void
  /**
   * Proposes one entry with `data`. A rejected proposal has no effect, and `done` is never called.
   * Otherwise `done` is called exactly once, in a later `flush`.
   */
  propose(data: Buffer, done: (outcome: ProposeOutcome) => void): Refusal | undefined
  /**
   * Linearizable read (ReadIndex): when `done(true)` runs, rows are at least as new as anything
   * acknowledged before this call.
   */
  read(done: (confirmed: boolean) => void): Refusal | undefined
  /**
   * Whether this replica is writing an append to disk. A proposal made now would wait for it, so a
   * host can collect more commands first. `wake` is called when the write is done.
   */
  appending(): boolean
  /** The round trip to the farthest voter; 0 while it is unknown. */
  roundTripMs(): number
  /**
   * Starts transferring leadership to another voter.
   * @param to the target. Defaults to the most up-to-date voter, preferring those willing to lead.
   */
  handOverLeadership(to?: ReplicaId): Refusal | undefined
  /** A leader steps down, even without a successor. It campaigns again only if it is ticked. */
  resign(): void
  /**
   * Forces an election if the leader is one of the replicas to avoid and the other reachable
   * replicas form a majority. Otherwise does nothing.
   */
  replaceLeader(isAvoided: (id: ReplicaId) => boolean): void
  /**
   * Starts a membership change; `status().changing` is true until it is complete. A rejected change
   * has no effect.
   */
  changeMembers(target: MembershipTarget): Refusal | undefined
  /**
   * Abandons a group that has permanently lost its majority. This replica applies all entries of
   * its log and no longer participates. Once this returns true, its rows never change again. Call
   * it repeatedly until then, and again after a restart.
   */
  abandon(): boolean
  /**
   * Rebuilds the group from this replica's log, and with this replica as its only voter. All other
   * logs are abandoned. `done` is called when the change is durable.
   * @returns false, with no effect, while the log is being replaced.
   */
  refound(refounding: Refounding, done: () => void): boolean
  step(message: RaftMessage): void
  tick(): void
  /** How many ticks remain until the replica next needs one, assuming no input. */
  ticksToNext(): number
  /** Whether that time has come. A host with many replicas may call this instead of most ticks. */
  isDue(): boolean
  /**
   * Reports that a peer became reachable or unreachable. `refused` means that its process has
   * certainly stopped, so an election can start early.
   */
  peer(id: ReplicaId, up: boolean, refused: boolean): void
  flush(): void
}

export interface Stability {
  /** Number of term changes in the last five minutes. */
  readonly recentElections: number
  /**
   * The factor by which the election timeout is lengthened. It is above 1 while the process is
   * starved.
   */
  readonly timeoutFactor: number
}
