import { assert, backoffMs, type Random } from '@ringset/base'
import { RaftLog } from './log.ts'
import { Progress } from './progress.ts'
import type { LogReader, RaftConfig } from './raft-api.ts'
import { type ConfirmedRead, localReader, Reads } from './reads.ts'
import type {
  HardState,
  Membership,
  MessageOf,
  RaftMessage,
  ReplicaId,
  Role,
  VoteRequest
} from './types.ts'

/** The replica that may repair its data now: see replica/repair-turns.ts. */
interface RepairTurn {
  /** The replica that may repair its data, or 0 for none. */
  readonly replica: number
  ticks: number
}

/** The state of a replica when it starts. */
export interface RaftInitial {
  readonly hardState: HardState
  /** Index of the last entry that the state machine has applied. */
  readonly applied: number
  /** The membership as of `applied`. */
  readonly membership: Membership
  /**
   * True if the log failed its checks. The replica does not vote or campaign, and its
   * acknowledgements do not count, until a leader has healed it.
   */
  readonly quarantined: boolean
  /** True if the term and vote are unreliable too, so the replica may have forgotten a vote. */
  readonly amnesiac?: boolean
  /** Returns the data of the no-op with which a leader begins its term. Default: none. */
  readonly branchEntry?: () => Buffer
}

/**
 * The state of a damaged replica's recovery. The replica gets a read index from the leader, and
 * then waits until all entries up to that index are on its disk.
 */
interface Quarantine {
  /** Token of the pending read; 0 = none. */
  token: number
  /** The ticks since the pending read was sent. */
  ticks: number
  /** The index that the replica must reach to have caught up, or 0 until the leader responds. */
  target: number
  /** True if the term and vote may be lost. Even heartbeat responses then do not count. */
  readonly amnesiac: boolean
}

interface DiskCheck {
  readonly stableIndex: number
  readonly lastIndex: number
  /**
   * The number of consecutive checks in which `stableIndex` was stuck behind the other replicas.
   */
  readonly behindChecks: number
  /** Whether the other replicas committed an entry within the interval in which it was appended. */
  readonly areOthersFast: boolean
}

/**
 * A replica's in-memory state, and the few state transitions that all rules share. The rules are
 * functions over it, one file per topic. It is private to `src/raft`.
 */
export class RaftState {
  readonly id: ReplicaId
  readonly config: RaftConfig
  readonly log: RaftLog
  readonly random: Random
  readonly branchEntry: () => Buffer
  readonly reads = new Reads()

  /** Whether this replica should avoid leadership. It reports this to the leader. */
  reluctant = false
  /**
   * Whether this replica has damaged files, and is asking the leader for permission to repair them.
   */
  damaged = false
  /** Whether the leader has permitted this replica to repair its files. */
  mayRepair = false

  role: Role = 'follower'
  leader: ReplicaId = 0
  /**
   * The current term. Only `enterTerm` and `voteFor` assign it and the vote, because both must
   * reach the disk before any message that depends on them.
   */
  term: number
  vote: ReplicaId
  quarantine: Quarantine | undefined

  membership: Membership
  /**
   * The progress of each voter, including outgoing voters, and of each learner. Only a leader keeps
   * it current.
   */
  progress = new Map<ReplicaId, Progress>()
  /** The values of `progress`, excluding this replica. */
  others: Progress[] = []
  voters: Progress[] = []
  outgoing: Progress[] = []

  /**
   * Ticks since the last message from the leader or the last granted vote. On a leader, ticks since
   * the last local disk check.
   */
  elapsed = 0
  /** Ticks that the host has skipped: their time has passed, and they will be processed later. */
  lateTicks = 0
  timeoutTicks = 0
  /** Timeout multiplier: see `RaftCore.timeoutFactor`. */
  timeoutFactor = 1
  heartbeatElapsed = 0
  /** Votes of the current round. */
  votes = new Map<ReplicaId, boolean>()
  /**
   * The number of terms in which this replica has requested votes since the last message from a
   * leader.
   */
  elections = 0
  /** Votes of this term's election, while a pre-vote for the next term is in progress. */
  termVotes: Map<ReplicaId, boolean> | undefined
  /**
   * The last term in which this replica gave up its pre-vote in favor of another candidate: see
   * `yieldPreVote`.
   */
  yieldedTerm = 0
  /** The sequence number of the pending write of this replica's vote, or 0 if there is none. */
  voteSequence = 0
  /**
   * A pre-vote request that was ignored because of a recent message from the leader, which has sent
   * nothing since.
   */
  heldPreVote: VoteRequest | undefined
  /** Whether a timeoutNow arrived while a committed membership change was still unapplied. */
  campaignWhenApplied = false

  /** Index of the no-op that opened this leader's term. */
  termStart = 0
  /** No membership change may be proposed before this index is applied. */
  pendingChange = 0
  uncommittedBytes = 0
  /** Which follower this leader currently allows to repair its data. */
  repairTurn: RepairTurn = { replica: 0, ticks: 0 }
  handOverTo: ReplicaId = 0
  handOverElapsed = 0
  /** The result of the last `leaveHungDisk` check. Only set on a leader. */
  diskCheck: DiskCheck | undefined
  /** The index up to which entries are released to spare followers. */
  batchIndex = 0
  /** Set if a follower may need entries or a commit index, so the next Ready must call `pump`. */
  pumpDue = false

  /**
   * Messages that may be sent immediately, unless a new term or vote is being written to the disk.
   */
  outbox: RaftMessage[] = []
  /**
   * Messages that may be sent only when all writes up to now are durable, such as acknowledgements.
   */
  gated: RaftMessage[] = []
  /** The index up to which the log is known to match the current leader's log. */
  verifiedIndex = 0
  /**
   * The leader that is owed an append response, or 0. One response covers all appends of a turn.
   */
  answerTo: ReplicaId = 0
  answerIndex = 0
  /** The latest response that was held for a disk write. No duplicate is sent while it is held. */
  gatedAnswer: MessageOf<'appendAnswer'> | undefined
  confirmed: ConfirmedRead[] = []
  dropped: number[] = []
  snapshotsWanted: ReplicaId[] = []

  constructor(config: RaftConfig, initial: RaftInitial, reader: LogReader, random: Random) {
    this.id = config.id
    this.config = config
    this.random = random
    this.branchEntry = initial.branchEntry ?? (() => Buffer.alloc(0))
    this.term = initial.hardState.term
    this.vote = initial.hardState.vote
    this.membership = initial.membership
    const known = Math.max(initial.hardState.commit, initial.applied)
    const lastIndex = reader.lastIndex()
    // Clamp the commit index in quarantine, because a damaged log may end before an index that was
    // known to be committed.
    const commit = initial.quarantined ? Math.min(known, lastIndex) : known
    assert(commit <= lastIndex, 'the log reaches its commit index', { commit, lastIndex })
    this.log = new RaftLog(reader, commit, initial.applied)
    assert(this.log.lastTerm <= this.term, 'the log has no later term than the replica', {
      lastTerm: this.log.lastTerm,
      term: this.term
    })
    if (initial.quarantined) this.beginQuarantine(initial.amnesiac === true)
    this.useMembership(initial.membership)
    this.restartElectionTimer()
  }

  beginQuarantine(amnesiac: boolean): void {
    this.quarantine = { token: 0, ticks: 0, target: 0, amnesiac }
  }

  enterTerm(term: number): void {
    assert(term > this.term, 'terms only increase', { term, from: this.term })
    this.term = term
    this.vote = 0
    this.verifiedIndex = 0
    this.gatedAnswer = undefined
  }

  voteFor(candidate: ReplicaId): void {
    assert(this.vote === 0 || this.vote === candidate, 'a replica votes once in a term', {
      term: this.term,
      vote: this.vote,
      candidate
    })
    assert(this.quarantine === undefined, 'a quarantined replica never votes')
    this.vote = candidate
  }

  send(message: RaftMessage): void {
    this.outbox.push(message)
  }

  /**
   * Queues a message that another replica relies on. It is sent only after the pending write to the
   * disk.
   */
  sendDurable(message: RaftMessage): void {
    this.gated.push(message)
  }

  get checkQuorumTicks(): number {
    return this.config.checkQuorumTicks * this.timeoutFactor
  }

  restartElectionTimer(): void {
    const electionTicks = this.config.electionTicks * this.timeoutFactor
    this.elapsed = 0 - this.lateTicks
    this.timeoutTicks = electionTicks + this.random.below(electionTicks)
  }

  /**
   * Restarts the election timer after a round without a winner. The wait is short and random,
   * because a full election timeout has already passed. It doubles with every election, up to the
   * full timeout. Otherwise votes that wait for slow disks would always arrive too late.
   */
  restartLostRoundTimer(): void {
    const { recampaignTicks, electionTicks } = this.config
    const doubledTicks = backoffMs(Math.max(this.elections - 1, 0), recampaignTicks, electionTicks)
    const waitTicks = Math.max(recampaignTicks, doubledTicks)
    this.elapsed = 0
    this.timeoutTicks = (waitTicks + this.random.below(2 * waitTicks + 1)) * this.timeoutFactor
  }

  /** Whether `id` is a voter. During a joint change, both the old and the new voters count. */
  isVoter(id: ReplicaId): boolean {
    return this.membership.voters.includes(id) || this.membership.outgoing.includes(id)
  }

  /** Whether this replica may campaign. */
  promotable(): boolean {
    return this.quarantine === undefined && this.isVoter(this.id)
  }

  /**
   * Whether the leader has committed an entry of its own term (§6.4, §4 of the membership errata).
   */
  committedInTerm(): boolean {
    return this.log.commit >= this.termStart
  }

  /**
   * Becomes a follower of `leader` (0 = unknown). The election timer restarts only after a message
   * from a leader or when another role ends. A term learned from a rejected candidate must not keep
   * this replica from campaigning (cockroach #142994).
   */
  becomeFollower(term: number, leader: ReplicaId): void {
    const lost = this.role === 'candidate' || this.role === 'preCandidate'
    const led = this.role === 'leader'
    if (term !== this.term) {
      this.enterTerm(term)
      this.answerTo = 0
    }
    this.role = 'follower'
    this.leader = leader
    this.clearRole()
    if (leader !== 0) this.elections = 0
    if (leader !== 0 || led) this.restartElectionTimer()
    else if (lost) this.restartLostRoundTimer()
  }

  /** Clears the state of the previous role. */
  clearRole(): void {
    this.votes.clear()
    this.termVotes = undefined
    this.voteSequence = 0
    this.heldPreVote = undefined
    this.campaignWhenApplied = false
    this.mayRepair = false
    this.repairTurn = { replica: 0, ticks: 0 }
    this.handOverTo = 0
    this.diskCheck = undefined
    this.pumpDue = false
    this.batchIndex = 0
    this.uncommittedBytes = 0
    this.snapshotsWanted.length = 0
    this.reads.drop(this.dropped)
    if (this.confirmed.length > 0)
      this.confirmed = this.confirmed.filter(read => read.from === localReader)
  }

  useMembership(membership: Membership): void {
    const progress = new Map<ReplicaId, Progress>()
    const memberOf = (id: ReplicaId): Progress => {
      const member = progress.get(id) ?? this.progress.get(id) ?? this.#newProgress(id)
      progress.set(id, member)
      return member
    }
    this.membership = membership
    this.voters = membership.voters.map(memberOf)
    this.outgoing = membership.outgoing.map(memberOf)
    membership.learners.forEach(memberOf)
    this.progress = progress
    this.others = [...progress.values()].filter(({ id }) => id !== this.id)
  }

  #newProgress(id: ReplicaId): Progress {
    const { maxInflightMessages, maxInflightBytes } = this.config
    const member = new Progress(id, maxInflightMessages, maxInflightBytes)
    member.reset(this.log.lastIndex + 1)
    // Treat a new member as active, because it has not had time to respond yet.
    member.markActive()
    return member
  }
}
