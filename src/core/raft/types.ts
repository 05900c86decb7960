/**
 * Terms as in Ongaro's dissertation. Indexes and terms are numbers below 2^53; index 0 and term 0
 * mean "none".
 */

import type { LogLineage } from './lineage/lineage.ts'

/** A member of one group: 1–255, never re-used. 0 = none. */
export type ReplicaId = number

export const entryKinds = { normal: 0, noop: 1, config: 2 } as const
export type EntryKind = (typeof entryKinds)[keyof typeof entryKinds]

export interface LogEntry {
  readonly index: number
  readonly term: number
  readonly kind: EntryKind
  /**
   * The content of the entry: opaque bytes, for `config` an encoded `Membership`, and for a `noop`
   * nothing or the id of a new branch. It never changes, and the log owns it, so it must not be a
   * view of a socket's buffer.
   */
  readonly data: Buffer
}

export interface HardState {
  readonly term: number
  /** The replica that got this replica's vote in `term`; 0 = none. */
  readonly vote: ReplicaId
  readonly commit: number
}

/** A group's members. `outgoing` is the old set of voters during a joint change, else empty. */
export interface Membership {
  readonly voters: readonly ReplicaId[]
  readonly outgoing: readonly ReplicaId[]
  readonly learners: readonly ReplicaId[]
}

/** The members after a change. */
export interface MembershipTarget {
  readonly voters: readonly ReplicaId[]
  readonly learners: readonly ReplicaId[]
}

/** Identifies a state: everything up to `index` applied, under `membership`. */
export interface SnapshotMeta {
  readonly index: number
  readonly term: number
  readonly membership: Membership
}

/** Messages between the replicas of one group. */
export type RaftMessage =
  | ({
      type: 'preVote' | 'vote'
      lastIndex: number
      lastTerm: number
      /** The election follows a hand-over, so voters grant the vote even if they have a leader. */
      force: boolean
      /** Commit index of the sender, for receivers that have the entry. */
      commit: number
      commitTerm: number
    } & Addressed)
  | ({
      type: 'preVoteAnswer' | 'voteAnswer'
      granted: boolean
      /** Commit index of the sender, as in the request. */
      commit: number
      commitTerm: number
    } & Addressed)
  | ({
      type: 'append'
      prevIndex: number
      prevTerm: number
      commit: number
      entries: readonly LogEntry[]
    } & Addressed)
  | ({
      type: 'appendAnswer'
      rejected: boolean
      /**
       * If the append was accepted, the last matching index. If it was rejected, the `prevIndex`
       * that did not match.
       */
      index: number
      hintIndex: number
      hintTerm: number
      /** The sender's log failed its checks: it gets entries but is excluded from quorums. */
      quarantined: boolean
    } & Addressed)
  | ({
      type: 'heartbeat'
      commit: number
      /** ReadIndex round, a counter of the leader. */
      round: number
      /** The receiver may replace its damaged files now. */
      mayRepair?: boolean
    } & Addressed)
  | ({
      type: 'heartbeatAnswer'
      round: number
      quarantined: boolean
      /** The sender should avoid leadership: prefer others in a hand-over. */
      reluctant: boolean
      /** Files on the sender's disk are damaged; it waits for permission to repair them. */
      damaged?: boolean
    } & Addressed)
  | ({
      type: 'snapshot'
      meta: SnapshotMeta
      snapshotId: number
      chunk: number
      last: boolean
      /** CRC-32 over all chunks so far. */
      crc: number
      data: Buffer
    } & Addressed)
  | ({
      type: 'snapshotAnswer'
      snapshotId: number
      /** The chunk that the follower expects next. −1 asks the leader to start again. */
      nextChunk: number
      /** The whole snapshot is installed and durable. */
      installed: boolean
      index: number
    } & Addressed)
  | ({ type: 'timeoutNow' } & Addressed)
  | ({ type: 'lineage'; wantsAnswer: boolean } & Addressed)
  | ({
      type: 'readIndex'
      token: number
      /** The sender may also have lost its term and vote: none of its responses count. */
      amnesiac: boolean
    } & Addressed)
  | ({ type: 'readIndexAnswer'; token: number; index: number } & Addressed)
  | ({
      type: 'claim'
      /** Echoed in the response. If 0, the receiver stores the claim without responding. */
      token: number
      standing: Standing
      /** A random number that changes when the sender loses its data. */
      incarnation: number
      /** Together with `term`, the sender's durable log position. */
      lastIndex: number
      lastTerm: number
    } & Addressed)
  | ({
      type: 'claimAnswer'
      token: number
      verdict: Verdict
      /** The latest durable state of the claimant that the answering replica knows. */
      evidence: DurableMark
      /** The standing of the answering replica. */
      standing: Standing
      incarnation: number
      /** The other founders, for a replica that took part in the founding. */
      founders: readonly Founder[]
    } & Addressed)

/**
 * What a replica reports about itself. `new`: it has never taken part, or has lost everything.
 * `returning`: it has started and does not participate yet. `member`: it participates. `waiting`:
 * only a leader can heal it.
 */
export const standings = ['new', 'returning', 'member', 'waiting'] as const
export type Standing = (typeof standings)[number]

/** What another replica knows about a claim. `unknown`: it cannot decide. */
export const verdicts = ['unknown', 'sound', 'lost'] as const
export type Verdict = (typeof verdicts)[number]

/**
 * The durable state of a replica. It only increases, so a replica that returns with an older one
 * has lost data.
 */
export interface DurableMark {
  readonly term: number
  readonly lastTerm: number
  readonly lastIndex: number
}

/**
 * What a replica stores about itself and its peers, to detect a replica that returns with older
 * data.
 */
export interface StandingRecord {
  /** A random number that changes when this replica loses its data. */
  readonly incarnation: number
  /**
   * The replica participates: it was present when the group was founded, or a leader has healed it.
   */
  readonly member: boolean
  readonly peers: readonly PeerRecord[]
  /** The peers whose logs have diverged from this one: see `LineageGuard`. Missing: none. */
  readonly rivals?: readonly ReplicaId[]
}

export interface Founder {
  readonly id: ReplicaId
  readonly incarnation: number
}

export interface PeerRecord extends DurableMark {
  readonly id: ReplicaId
  /** The incarnation of the replica at the founding; 0 if it did not participate in that. */
  readonly incarnation: number
}

export interface Addressed {
  from: ReplicaId
  to: ReplicaId
  term: number
  /** The id of the last branch in the sender's log; missing if it has none. See `LineageGuard`. */
  branch?: number
  /** The sender's lineage, if the receiver's log may end in another branch. */
  lineage?: LogLineage
}

/** Whether only a leader sends such a message, and its receiver follows that leader. */
export function isFromLeader({ type }: RaftMessage): boolean {
  return type === 'append' || type === 'heartbeat' || type === 'snapshot'
}

/** A request for a vote or a pre-vote. */
export type VoteRequest = Extract<RaftMessage, { type: 'preVote' | 'vote' }>

/** The messages of one type. */
export type MessageOf<Type extends RaftMessage['type']> = Extract<RaftMessage, { type: Type }>

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader'
