/** The interface of Raft: a replica, and what its store and its state machine must provide. */

export { decodeRaftMessage, encodeRaftMessage, mayOvertake } from './codec.ts'
export {
  branchesKept,
  commonIndex,
  type LogLineage,
  refoundingIndex,
  relationOf
} from './lineage/lineage.ts'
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
export type { RaftConfig, RaftStatus, Refusal } from './raft-api.ts'
export { type Readiness, ready } from './replica/read-ahead.ts'
export { createReplica } from './replica/replica.ts'
export type { ProposeOutcome, ReplicaApi } from './replica/replica-api.ts'
export {
  decodeRow,
  encodeRow,
  type RowFormat,
  rowContent,
  storedRow
} from './replica/row-format.ts'
export type { Attempt, LiveRow, ReadPlan, Rows, StateMachine } from './replica/state-machine.ts'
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
  type Membership,
  type MembershipTarget,
  type RaftMessage,
  type ReplicaId,
  type SnapshotMeta,
  type StandingRecord
} from './types.ts'
