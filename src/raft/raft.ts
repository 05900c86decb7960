/*
 * The Raft consensus algorithm for one replica. Section numbers in this folder refer to Ongaro's
 * dissertation, "Consensus: Bridging Theory and Practice" (2014).
 *
 * The replicas of a group must apply the same commands in the same order, even though processes
 * crash and messages are lost, duplicated or reordered. They elect a leader for a *term*. The
 * leader appends commands to its log and replicates them, and an entry is *committed* once no later
 * leader can lack it.
 *
 * As in etcd, this core does no I/O and reads no clock, so a simulation can run it from a seed. Its
 * *host*, replica/replica.ts, calls `step` for each message and `tick` as time passes. Then it
 * calls `ready` to learn what to write, send and apply. All input between two calls of `ready` is
 * batched into one disk write.
 *
 * Invariants:
 * - A term has at most one leader, and a replica votes at most once in a term.
 * - The term and the commit index never decrease, and a committed entry is never replaced.
 * - A vote or an acknowledgement is sent only after the state that it promises is on disk.
 * - A replica that may have lost data is in *quarantine*: it neither votes nor campaigns, and its
 *   acknowledgements commit nothing. This is an addition to Raft: see quarantine.ts.
 *
 * This file checks the term of each message and dispatches it. The rules are functions over
 * `RaftState` (state.ts): election.ts, replication.ts (the leader's side), following.ts (the
 * follower's side), membership.ts and hand-over.ts. raft-api.ts documents the methods.
 */

import { assert, type Random } from '@ringset/base'
import {
  campaign,
  forgetLeader,
  handlePreVoteAnswer,
  handleTimeoutNow,
  handleVoteAnswer,
  handleVoteRequest,
  ignoresCandidate,
  replaceLeader,
  resumeCampaign,
  voteStored
} from './election.ts'
import { handleAppend, handleHeartbeat, sendRejection, violatedAppendRule } from './following.ts'
import { leaveHungDisk, startHandOver, stepDown, tickHandOver } from './hand-over.ts'
import { leaveJoint, membershipApplied, proposeMembership } from './membership.ts'
import { askForCommit, handleReadIndexAnswer, leaveQuarantine } from './quarantine.ts'
import type {
  AppendAck,
  LogReader,
  RaftConfig,
  RaftCore,
  RaftStatus,
  Ready,
  Refusal
} from './raft-api.ts'
import { localReader } from './reads.ts'
import { ReadyBuilder } from './ready-builder.ts'
import { tickRepairs } from './replica/repair-turns.ts'
import {
  appendOwn,
  broadcastHeartbeat,
  countOwnDisk,
  handleAppendAnswer,
  handleHeartbeatAnswer,
  quorumHeard,
  readForPeer,
  reportSnapshot,
  reportUnreachable,
  sendBatch,
  sendCommit,
  sendToAll
} from './replication.ts'
import { type RaftInitial, RaftState } from './state.ts'
import type { MembershipTarget } from './types.ts'
import {
  type EntryKind,
  entryKinds,
  isFromLeader,
  type Membership,
  type RaftMessage,
  type ReplicaId,
  type SnapshotMeta
} from './types.ts'

/** After this many missed heartbeats a timeout may be near, so the host must not skip ticks. */
const heartbeatsMissed = 2

/**
 * The number of ticks until the next action may be due, assuming that no message arrives. The host
 * may skip the intervening ticks, and process them afterwards.
 */
function ticksToNext(state: RaftState): number {
  const { config, membership, others } = state
  const changing = membership.outgoing.length > 0 || state.handOverTo !== 0
  if (state.quarantine !== undefined || changing) return 1
  const silentTicks = heartbeatsMissed * config.heartbeatTicks
  if (state.role === 'follower') {
    return state.leader === 0 ? 1 : Math.min(silentTicks, state.timeoutTicks) - state.elapsed
  }
  if (state.role !== 'leader') return 1
  for (const member of others) if (member.silentTicks > silentTicks) return 1
  return config.heartbeatTicks
}

/**
 * Returns the Raft rule that a message violates, if any. Only a faulty peer, or one from a forked
 * history, sends such a message. It is rejected here so that it cannot reach an assertion.
 */
function violatedRule(state: RaftState, message: RaftMessage): string | undefined {
  const isCurrent = message.term === state.term
  const isLeading = isCurrent && state.role === 'leader'
  switch (message.type) {
    case 'append':
    case 'heartbeat':
    case 'snapshot':
      if (isCurrent && state.leader !== 0 && state.leader !== message.from)
        return 'a term has at most one leader'
      if (message.type === 'snapshot' && message.meta.term > message.term)
        return 'a snapshot has no later term than its sender'
      return message.type === 'append' ? violatedAppendRule(state, message) : undefined
    case 'appendAnswer':
      return isLeading &&
        !message.rejected &&
        message.index > state.log.lastIndex &&
        state.progress.has(message.from)
        ? 'followers acknowledge only entries that were sent'
        : undefined
    case 'heartbeatAnswer':
      return isLeading && message.round > state.reads.round && state.progress.has(message.from)
        ? 'responses refer to rounds that have begun'
        : undefined
    default:
      return undefined
  }
}

/** The Raft core of one replica. `RaftCore` documents its methods. */
export class Raft implements RaftCore {
  readonly #state: RaftState
  readonly #readyBuilder: ReadyBuilder

  /**
   * Starts a replica as a follower.
   * @param log the stored log. It must include entries as soon as `ready()` has returned them.
   */
  constructor(config: RaftConfig, initial: RaftInitial, log: LogReader, random: Random) {
    this.#state = new RaftState(config, initial, log, random)
    this.#readyBuilder = new ReadyBuilder(this.#state, initial.hardState)
  }

  tick(heartbeatDue?: boolean): void {
    const state = this.#state
    state.elapsed++
    if (state.quarantine !== undefined) state.quarantine.ticks++
    if (state.role === 'leader') this.#tickLeader(state, heartbeatDue)
    // Do not time out while our own vote waits for the disk: no peer has heard of it yet.
    else if (state.elapsed >= state.timeoutTicks && state.voteSequence === 0) campaign(state)
  }

  #tickLeader(state: RaftState, heartbeatDue: boolean | undefined): void {
    const { config } = state
    if (state.elapsed >= state.checkQuorumTicks) {
      state.elapsed = 0
      leaveHungDisk(state)
      // Measure again which followers are fastest, by sending all of them their entries at once. A
      // follower that gets only batches could otherwise never show that it has become faster.
      sendToAll(state)
    }
    const { checkQuorumTicks } = state
    let isAnySilent = false
    for (const member of state.others) {
      member.countSilentTick(checkQuorumTicks)
      isAnySilent ||= member.silentTicks >= checkQuorumTicks
    }
    if (config.checkQuorum && isAnySilent && !quorumHeard(state)) {
      stepDown(state)
      return
    }
    tickHandOver(state)
    tickRepairs(state)
    leaveJoint(state)
    state.heartbeatElapsed++
    if (heartbeatDue ?? state.heartbeatElapsed >= config.heartbeatTicks) {
      broadcastHeartbeat(state)
      sendBatch(state)
    }
  }

  step(message: RaftMessage): string | undefined {
    const state = this.#state
    if (message.to !== state.id || message.from === state.id) return undefined
    if (message.term < state.term) {
      this.#answerOldTerm(state, message)
      return undefined
    }
    const rule = violatedRule(state, message)
    if (rule === undefined) {
      if (message.term === state.term || this.#learnTerm(state, message))
        this.#dispatch(state, message)
    } else if (state.role === 'leader' && message.term === state.term) {
      // This term may have another leader, so this replica must stop acknowledging writes.
      state.becomeFollower(state.term, 0)
    }
    return rule
  }

  /**
   * Compares the term of a message with this replica's, and adopts a higher one.
   * @returns false if the message must be ignored.
   */
  #learnTerm(state: RaftState, message: RaftMessage): boolean {
    switch (message.type) {
      case 'preVote':
        if (!ignoresCandidate(state, message)) return true
        state.heldPreVote = message
        return false
      case 'vote':
        if (ignoresCandidate(state, message)) return false
        break
      case 'preVoteAnswer':
        // A granted pre-vote names a term that no replica has entered yet, so this replica does not
        // adopt it.
        if (message.granted) return true
        break
      default:
    }
    state.becomeFollower(message.term, isFromLeader(message) ? message.from : 0)
    return true
  }

  /**
   * Refuses a request from an older term. The response carries the current term, without which the
   * sender could neither win an election nor learn that it is deposed.
   */
  #answerOldTerm(state: RaftState, message: RaftMessage): void {
    if (isFromLeader(message)) {
      sendRejection(state, message.from, { index: 0, hintIndex: 0, hintTerm: 0 })
    } else if (message.type === 'preVote' || message.type === 'vote') {
      handleVoteRequest(state, message)
    }
  }

  #dispatch(state: RaftState, message: RaftMessage): void {
    switch (message.type) {
      case 'preVote':
      case 'vote':
        handleVoteRequest(state, message)
        return
      case 'preVoteAnswer':
        handlePreVoteAnswer(state, message)
        return
      case 'voteAnswer':
        handleVoteAnswer(state, message)
        return
      case 'append':
        this.#follow(state, message.from)
        handleAppend(state, message)
        leaveQuarantine(state)
        return
      case 'heartbeat':
        this.#follow(state, message.from)
        handleHeartbeat(state, message)
        leaveQuarantine(state)
        return
      case 'snapshot':
        this.#follow(state, message.from)
        return
      case 'timeoutNow':
        handleTimeoutNow(state)
        return
      case 'readIndexAnswer':
        handleReadIndexAnswer(state, message)
        return
      default:
        if (state.role === 'leader') this.#dispatchToLeader(state, message)
    }
  }

  #dispatchToLeader(state: RaftState, message: RaftMessage): void {
    switch (message.type) {
      case 'appendAnswer':
        handleAppendAnswer(state, message)
        return
      case 'heartbeatAnswer':
        handleHeartbeatAnswer(state, message)
        return
      case 'snapshotAnswer': {
        const member = state.progress.get(message.from)
        member?.markActive()
        return
      }
      case 'readIndex':
        readForPeer(state, message)
        return
      default:
    }
  }

  /** Follows `leader`, which has sent a message in the current term. */
  #follow(state: RaftState, leader: ReplicaId): void {
    assert(
      state.role !== 'leader' && (state.leader === 0 || state.leader === leader),
      'a term has at most one leader',
      { term: state.term, leader, other: state.leader }
    )
    state.heldPreVote = undefined
    if (state.role === 'follower' && state.leader === leader) state.elapsed = 0 - state.lateTicks
    else state.becomeFollower(state.term, leader)
    askForCommit(state)
  }

  propose(
    data: readonly Buffer[],
    kind: EntryKind = entryKinds.normal
  ): { readonly index: number; readonly term: number } | Refusal {
    const state = this.#state
    if (state.role !== 'leader') return 'notLeader'
    if (state.handOverTo !== 0) return 'handingOver'
    let bytes = 0
    for (const item of data) bytes += item.length
    // Always admit one proposal of any size; otherwise a large one would be blocked forever.
    const total = state.uncommittedBytes + bytes
    if (state.uncommittedBytes > 0 && total > state.config.maxUncommittedBytes) return 'overloaded'
    state.uncommittedBytes = total
    const index = state.log.lastIndex + 1
    for (const item of data) appendOwn(state, kind, item)
    return { index, term: state.term }
  }

  proposeMembership(target: MembershipTarget): Refusal | undefined {
    return proposeMembership(this.#state, target)
  }

  readIndex(token: number): Refusal | undefined {
    if (this.#state.role !== 'leader') return 'notLeader'
    return this.#state.reads.add(token, localReader) ? undefined : 'overloaded'
  }

  handOverLeadership(to: ReplicaId): Refusal | undefined {
    return startHandOver(this.#state, to)
  }

  resign(): void {
    if (this.#state.role === 'leader') stepDown(this.#state)
  }

  campaign(): void {
    campaign(this.#state)
  }

  replaceLeader(): void {
    replaceLeader(this.#state)
  }

  ticksToNext(): number {
    return ticksToNext(this.#state)
  }

  set lateTicks(lateTicks: number) {
    this.#state.lateTicks = lateTicks
  }

  set timeoutFactor(factor: number) {
    const state = this.#state
    if (factor === state.timeoutFactor) return
    state.timeoutTicks = Math.ceil((state.timeoutTicks * factor) / state.timeoutFactor)
    state.timeoutFactor = factor
  }

  set reluctant(reluctant: boolean) {
    this.#state.reluctant = reluctant
  }

  set damaged(damaged: boolean) {
    this.#state.damaged = damaged
  }

  forgetLeader(afterTicks: number): void {
    forgetLeader(this.#state, afterTicks)
  }

  sendToAll(): void {
    sendToAll(this.#state)
  }

  sendCommit(): void {
    sendCommit(this.#state)
  }

  reportUnreachable(peer: ReplicaId): void {
    reportUnreachable(this.#state, peer)
  }

  setWindows(windowBytes: (peer: ReplicaId) => number): void {
    for (const { id, inflight } of this.#state.others) inflight.windowBytes = windowBytes(id)
  }

  /**
   * Stops leading, campaigning and following. The next tick or message may make the replica active
   * again.
   */
  withdraw(): void {
    const state = this.#state
    if (state.role !== 'follower' || state.leader !== 0) state.becomeFollower(state.term, 0)
  }

  abandon(): void {
    this.withdraw()
    this.#state.log.commitTo(this.#state.log.lastIndex)
  }

  acknowledged(peer: ReplicaId): number {
    const state = this.#state
    return state.role === 'leader' ? (state.progress.get(peer)?.acknowledged ?? 0) : 0
  }

  trust(): void {
    this.#state.quarantine = undefined
  }

  distrust(): void {
    const state = this.#state
    if (state.role !== 'follower') state.becomeFollower(state.term, 0)
    state.beginQuarantine(true)
  }

  reportSnapshot(peer: ReplicaId, ok: boolean, index: number): void {
    reportSnapshot(this.#state, peer, ok, index)
  }

  needsSnapshot(meta: SnapshotMeta): boolean {
    const { log } = this.#state
    if (meta.index <= log.commit) return false
    if (log.term(meta.index) !== meta.term) return true
    log.commitTo(meta.index)
    return false
  }

  restored(meta: SnapshotMeta): void {
    const state = this.#state
    assert(state.role !== 'leader', 'a leader does not install snapshots')
    state.log.restore(meta.index, meta.term)
    state.answerTo = 0
    state.gatedAnswer = undefined
    membershipApplied(state, meta.membership)
    if (state.leader !== 0) {
      // Committed entries always match the leader's log, so this is a normal acknowledgement.
      state.answerTo = state.leader
      state.answerIndex = meta.index
      state.verifiedIndex = meta.index
    }
    leaveQuarantine(state)
  }

  applied(index: number, membership?: Membership): void {
    const state = this.#state
    state.log.appliedTo(index)
    if (membership !== undefined) membershipApplied(state, membership)
    leaveJoint(state)
    resumeCampaign(state)
  }

  compacted(index: number): void {
    assert(index <= this.#state.log.applied + 1, 'only applied entries are compacted', {
      index
    })
  }

  appended(ack: AppendAck): void {
    const state = this.#state
    state.log.stableTo(ack)
    voteStored(state, this.#readyBuilder.acknowledge(ack.sequence))
    if (state.role === 'leader') countOwnDisk(state)
    leaveQuarantine(state)
  }

  hasReady(): boolean {
    return this.#readyBuilder.hasReady()
  }

  ready(): Ready {
    return this.#readyBuilder.ready()
  }

  status(): RaftStatus {
    const state = this.#state
    const members = state.role === 'leader' ? [...state.progress.values()] : []
    return {
      id: state.id,
      role: state.role,
      term: state.term,
      vote: state.vote,
      leader: state.leader,
      commit: state.log.commit,
      applied: state.log.applied,
      lastIndex: state.log.lastIndex,
      lastTerm: state.log.lastTerm,
      stableIndex: state.log.stableIndex,
      membership: state.membership,
      quarantined: state.quarantine !== undefined,
      mayRepair: state.mayRepair,
      handingOverTo: state.handOverTo,
      changing:
        state.membership.outgoing.length > 0 ||
        (state.role === 'leader' && state.pendingChange > state.log.applied),
      progress: members.map(member => ({
        id: member.id,
        match: member.match,
        next: member.next,
        state: member.state,
        active: member.active,
        reachable: member.silentTicks < state.checkQuorumTicks,
        quarantined: member.quarantined,
        willing: member.willing
      }))
    }
  }
}
