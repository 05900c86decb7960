/**
 * The terminology follows Ongaro's dissertation. Indexes and terms are numbers below 2^53; index 0
 * and term 0 mean "none".
 */

import type { LogLineage } from './lineage/lineage.ts'

/** A replica's id within its Raft group, from 1 to 255. Ids are never reused. 0 means none. */
export type ReplicaId = number

export const entryKinds = { normal: 0, noop: 1, config: 2, compare: 3, damage: 4 } as const
export type EntryKind = (typeof entryKinds)[keyof typeof entryKinds]

export interface LogEntry {
  readonly index: number
  readonly term: number
  readonly kind: EntryKind
  /**
   * The entry's payload. It is opaque for a normal entry, an encoded `Membership` for `config`,
   * empty or a new branch's id for a `noop`, a range of rows for `compare`, and the keys of damaged
   * rows for `damage`. It never changes, and the log owns it, so it must not be a view of a
   * socket's buffer.
   */
  readonly data: Buffer
}

export interface HardState {
  readonly term: number
  /** The candidate that this replica voted for in `term`, or 0 if it has not voted. */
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

/** Identifies a snapshot by its last applied entry and the membership at that point. */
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
      /** True after a hand-over, so that voters grant the vote even if they have a leader. */
      force: boolean
      /** The sender's commit index. Receivers that have this entry adopt it. */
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
      /**
       * True if the sender's log failed its checks. It gets entries but is excluded from quorums.
       */
      quarantined: boolean
    } & Addressed)
  | ({
      type: 'heartbeat'
      commit: number
      /** The leader's current ReadIndex round number. */
      round: number
      /** Whether the receiver may replace its damaged files now. */
      mayRepair?: boolean
    } & Addressed)
  | ({
      type: 'heartbeatAnswer'
      round: number
      quarantined: boolean
      /** True if the sender should avoid leadership, so that a hand-over prefers others. */
      reluctant: boolean
      /** True if the sender has damaged files, and is waiting for permission to repair them. */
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
      /** Whether the whole snapshot is installed and durable. */
      installed: boolean
      index: number
    } & Addressed)
  | ({ type: 'timeoutNow' } & Addressed)
  | ({ type: 'lineage'; wantsAnswer: boolean } & Addressed)
  | ({
      type: 'readIndex'
      token: number
      /**
       * True if the sender may also have lost its term and vote, so none of its responses count.
       */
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
      /** The claimant's latest durable state, as far as the responding replica knows. */
      evidence: DurableMark
      /** The standing of the answering replica. */
      standing: Standing
      incarnation: number
      /** The other founders, for a replica that took part in the founding. */
      founders: readonly Founder[]
    } & Addressed)
  | ({
      type: 'compareAnswer'
      /** The index of the `compare` entry. */
      index: number
      incarnation: number
      /** Set if the range is too large here. It can be compared up to this key. */
      cut: string | undefined
      /** The number of rows in the range. */
      rows: number
      /** The encoded rows or their hash, as the entry has asked. */
      data: Buffer
    } & Addressed)
  | ({
      type: 'compareAgain'
      /** The pass after which the sender was rebuilt, or in which it was absent. */
      pass: number
    } & Addressed)
  | ({
      type: 'stall'
      /** The entry that the sender cannot apply. */
      index: number
    } & Addressed)
  | ({
      type: 'stallAnswer'
      index: number
      hasApplied: boolean
      /** Whether the sender has stalled too, at any entry. */
      isStalled: boolean
      /** The sender's damaged row, if it has stalled at the same entry. */
      key: string | undefined
    } & Addressed)

/**
 * What a replica reports about itself. A `new` replica has never participated, or has lost
 * everything. A `returning` replica has started but is not participating yet. A `member` is
 * participating. A `waiting` replica must be healed by a leader first.
 */
export const standings = ['new', 'returning', 'member', 'waiting'] as const
export type Standing = (typeof standings)[number]

/** A peer's verdict on a claim. `unknown` means that the peer cannot decide. */
export const verdicts = ['unknown', 'sound', 'lost'] as const
export type Verdict = (typeof verdicts)[number]

/**
 * The durable state of a replica. It only increases, so a replica that returns with an older state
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
   * Whether the replica participates, because it was present when the group was founded, or a
   * leader has healed it.
   */
  readonly member: boolean
  readonly peers: readonly PeerRecord[]
  /** The peers whose logs have diverged from the local log, if any: see `LineageGuard`. */
  readonly rivals?: readonly ReplicaId[]
}

export interface Founder {
  readonly id: ReplicaId
  readonly incarnation: number
}

export interface PeerRecord extends DurableMark {
  readonly id: ReplicaId
  /** The replica's incarnation at the founding, or 0 if it was not a founder. */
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

/** Whether only leaders send this type of message, so that the receiver follows its sender. */
export function isFromLeader({ type }: RaftMessage): boolean {
  return type === 'append' || type === 'heartbeat' || type === 'snapshot'
}

/** A request for a vote or a pre-vote. */
export type VoteRequest = Extract<RaftMessage, { type: 'preVote' | 'vote' }>

/** The messages of one type. */
export type MessageOf<Type extends RaftMessage['type']> = Extract<RaftMessage, { type: Type }>

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader'
