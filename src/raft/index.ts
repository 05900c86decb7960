/** The interface of Raft. README.md explains the host's duties, and example/ shows them. */

/** A replica, its options, and what it reports. */

export { defaultRaftConfig, defaultTickMs, defaultTrimLimits } from './defaults.ts'
export type { RaftConfig, RaftStatus, Refusal } from './raft-api.ts'
export { createReplica } from './replica/replica.ts'
export type { ProposeOutcome, ReplicaApi, ReplicaOptions } from './replica/replica-api.ts'

/** The state machine, which the host provides, and helpers to version and prefetch its rows. */

export { asDamage, DamageGuard } from './damage/guard.ts'
export { type Readiness, ready } from './replica/read-ahead.ts'
export {
  damagedKey,
  decodeRow,
  decodeStored,
  encodeRow,
  type RowFormat,
  readStored,
  rowContent,
  rowDamage,
  storedRow
} from './replica/row-format.ts'
export type { Attempt, LiveRow, ReadPlan, Rows, StateMachine } from './replica/state-machine.ts'

/** The messages between replicas, which the host transports. */

export { decodeRaftMessage, encodeRaftMessage, mayOvertake } from './codec.ts'
export type { RaftMessage, ReplicaId } from './types.ts'

/** The store's contract and the data that it holds. storage/ has two implementations. */

export type {
  ReplicaStore,
  ReplicaWrite,
  RowPage,
  RowRange,
  SnapshotSource
} from './replica/store.ts'
export {
  entryKinds,
  type HardState,
  type LogEntry,
  type SnapshotMeta,
  type StandingRecord
} from './types.ts'

/** Membership, and the checks to make before a membership change or a leadership transfer. */

export { decodeMembership } from './membership-codec.ts'
export {
  canTakeOver,
  fittest,
  type Successor,
  successorOf,
  withLearner,
  without,
  withVoter
} from './operator-rules.ts'
export { jointVote } from './quorum.ts'
export type { Membership, MembershipTarget } from './types.ts'

/** The comparison of the replicas' rows. */

export type {
  Difference,
  KeyRange,
  Pass,
  RangeCheck
} from './comparison/comparison-api.ts'
export { passesKey } from './comparison/comparison-codec.ts'

/** The rows that are damaged on a majority of the replicas. */

export { markedKeys, marksKey } from './damage/marks.ts'

/** The comparison of logs after a rollback, for recovery tools. */

export {
  branchesKept,
  commonIndex,
  type LogLineage,
  refoundingIndex,
  relationOf
} from './lineage/lineage.ts'
export { hasBranch } from './lineage/local-lineage.ts'
