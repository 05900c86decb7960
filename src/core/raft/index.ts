/** The interface of Raft: a replica, and what its store and its state machine must provide. */

export { commonIndex, type LogLineage, refoundingIndex, relationOf } from './lineage/lineage.ts'
export { decodeMembership } from './membership-codec.ts'
export {
  fittest,
  type Successor,
  successorOf,
  withLearner,
  without,
  withVoter
} from './operator-rules.ts'
export { jointVote } from './quorum.ts'
export type { RaftConfig, RaftStatus, Refusal } from './raft-api.ts'
export { createReplica } from './replica/replica.ts'
export type { ReplicaApi } from './replica/replica-api.ts'
export { rowContent, storedRow } from './replica/row-format.ts'
export type { Attempt, Rows, StateMachine } from './replica/state-machine.ts'
export type {
  RecoveredReplica,
  ReplicaStore,
  ReplicaWrite,
  RowPage,
  RowRange,
  SnapshotSource
} from './replica/store.ts'
export {
  type EntryKind,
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
