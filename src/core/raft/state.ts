import { assert } from '#base/errors.ts'
import type { Random } from '#base/ports.ts'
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
  /** The replica whose turn it is; 0 = none. */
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
   * The log has failed its checks. The replica does not vote or campaign, and its acknowledgements
   * do not count, until a leader has healed it.
   */
  readonly quarantined: boolean
  /** Term and vote are unreliable too: the replica may have forgotten a promise. */
  readonly amnesiac?: boolean
  /** Returns the data of the no-op with which a leader begins its term. Default: none. */
  readonly branchEntry?: () => Buffer
}

/**
 * Recovery of a damaged replica: a read through the leader, then all entries up to its index on
 * disk.
 */
interface Quarantine {
  /** Token of the pending read; 0 = none. */
  token: number
  /** The ticks since the pending read was sent. */
  ticks: number
  /** The replica has caught up when it has this index; 0 while the leader has not answered. */
  target: number
  /** Term and vote may be lost, so even heartbeat responses are not counted. */
  readonly amnesiac: boolean
}

interface DiskCheck {
  readonly stableIndex: number
  readonly lastIndex: number
  /**
   * The number of checks in a row in which the other replicas had more entries than this same
   * `stableIndex`.
   */
  readonly behindChecks: number
  /** The other replicas have committed an entry within the interval in which it was appended. */
  readonly areOthersFast: boolean
}

/**
 * The state of one replica in memory, and the few changes that all rules need. The rules are
 * functions over it, one file per topic. It is private to `src/core/raft`.
 */
export class RaftState {
  readonly id: ReplicaId
  readonly config: RaftConfig
  readonly log: RaftLog
  readonly random: Random
  readonly branchEntry: () => Buffer
  readonly reads = new Reads()

  /** This replica should avoid leadership, and reports it to the leader. */
  reluctant = false
  /**
   * Files on this replica's disk are damaged, and it requests the leader's permission to repair
   * them.
   */
  damaged = false
  /** The leader has permitted this replica to repair its files. */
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
   * The progress of each voter of either half, and of each learner. Only a leader keeps it current.
   */
  progress = new Map<ReplicaId, Progress>()
  /** The values of `progress`, without that of this replica. */
  others: Progress[] = []
  voters: Progress[] = []
  outgoing: Progress[] = []

  /**
   * Ticks since the last message from the leader or the last granted vote. While leading: since the
   * last local disk check.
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
  /** The last term in which this replica gave up its pre-vote for another: see `yieldPreVote`. */
  yieldedTerm = 0
  /** The write that makes the vote of this replica durable; 0 = none pending. */
  voteSequence = 0
  /**
   * A pre-vote request that was ignored because of a recent message from the leader, which has sent
   * nothing since.
   */
  heldPreVote: VoteRequest | undefined
  /** A timeoutNow arrived while a committed membership was not applied yet. */
  campaignWhenApplied = false

  /** Index of the no-op that opened this leader's term. */
  termStart = 0
  /** No membership change may be proposed before this index is applied. */
  pendingChange = 0
  uncommittedBytes = 0
  /** The repair turn that this leader gives its followers. */
  repairTurn: RepairTurn = { replica: 0, ticks: 0 }
  handOverTo: ReplicaId = 0
  handOverElapsed = 0
  /** What the last call of `leaveHungDisk` has found. Only a leader has it. */
  diskCheck: DiskCheck | undefined
  /** Spare followers get the entries up to this index now. */
  batchIndex = 0
  /** A follower may need entries or a commit index, so the next Ready must call `pump`. */
  pumpDue = false

  /**
   * Messages that may be sent immediately, unless a new term or vote is being written to the disk.
   */
  outbox: RaftMessage[] = []
  /**
   * Messages that may be sent only when all writes up to now are durable, such as acknowledgements.
   */
  gated: RaftMessage[] = []
  /** Up to this index the log is known to match that of this term's leader. */
  verifiedIndex = 0
  /**
   * The leader of an accepted append that is not answered yet: one response covers all appends of a
   * turn. 0 = none.
   */
  answerTo: ReplicaId = 0
  answerIndex = 0
  /**
   * The newest response that waits or waited for the disk: while it waits, it need not be repeated.
   */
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
    // A damaged log may end before an index that was known to be committed.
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
   * because the long one has passed already. It doubles with every election, up to the long one.
   * Otherwise votes that wait for slow disks would always arrive too late.
   */
  restartLostRoundTimer(): void {
    const { recampaignTicks, electionTicks } = this.config
    const doubledTicks = recampaignTicks * 2 ** Math.max(this.elections - 1, 0)
    const waitTicks = Math.max(recampaignTicks, Math.min(doubledTicks, electionTicks))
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
    // A new member has had no time to answer yet.
    member.markActive()
    return member
  }
}
