/*
 * Leader election (§3.4 of Ongaro's dissertation).
 *
 * A group must replace a failed leader quickly, but a replica that was merely cut off must not
 * depose a healthy one. So an election has two rounds. In the *pre-vote* (§9.6), a replica whose
 * timer has expired asks whether the voters would elect it, without raising any term. Only with a
 * majority does it enter the next term and request real votes. A voter that has recently heard from
 * its leader ignores both requests, unless they have `force`, as in a hand-over.
 *
 * Invariants:
 * - A replica votes at most once in a term, and only for a log at least as up to date as its own.
 *   So every leader has all committed entries.
 * - A vote counts only when it is on disk. That includes the candidate's vote for itself.
 * - A replica that may have lost data (quarantine.ts) neither votes nor campaigns.
 * - A replica does not campaign while it has a committed membership change that is not applied.
 *
 * raft.ts calls these functions after it has compared terms. The winner appends a no-op entry, and
 * continues in replication.ts.
 */

import { assert } from '@ringset/base'
import { jointVote } from './quorum.ts'
import { appendOwn, countOwnDisk } from './replication.ts'
import type { RaftState } from './state.ts'
import { entryKinds, type RaftMessage, type ReplicaId, type VoteRequest } from './types.ts'

type VoteAnswer = Extract<RaftMessage, { type: 'preVoteAnswer' | 'voteAnswer' }>

const scanBytes = 1 << 20

/** Starts an election. Called by the election timer, or explicitly. */
export function campaign(state: RaftState): void {
  if (!mayCampaign(state)) {
    // Do not reset `elapsed`, because it measures how long the leader has been silent: a reset
    // would make this replica protect a leader from which it has had no message (see
    // `hasActiveLeader`).
    state.timeoutTicks = state.elapsed + state.config.recampaignTicks
    return
  }
  startRound(state, state.config.preVote ? 'preVote' : 'vote', false)
}

/**
 * Handles the leader's request to take over. Skips the pre-vote, and forces voters to respond even
 * if they have a leader.
 */
export function handleTimeoutNow(state: RaftState): void {
  if (state.role === 'leader') return
  // A committed membership change that is not applied yet may be the one that makes this replica a
  // voter, so the campaign waits for it.
  if (hasUnappliedChange(state)) state.campaignWhenApplied = true
  else if (state.promotable()) startRound(state, 'vote', true)
}

/**
 * Continues a hand-over that was waiting for a membership change to take effect. The core calls
 * this after entries were applied.
 */
export function resumeCampaign(state: RaftState): void {
  if (!state.campaignWhenApplied || hasUnappliedChange(state)) return
  state.campaignWhenApplied = false
  if (state.role === 'follower' && state.promotable()) startRound(state, 'vote', true)
}

/** Campaigns against a leader that is still alive, as if that leader had handed over. */
export function replaceLeader(state: RaftState): void {
  if (mayCampaign(state)) startRound(state, 'vote', true)
}

function mayCampaign(state: RaftState): boolean {
  return state.role !== 'leader' && state.promotable() && !hasUnappliedChange(state)
}

/**
 * Whether a membership change is committed but not applied. The replica must not campaign then,
 * because it would count votes by an outdated membership.
 */
function hasUnappliedChange(state: RaftState): boolean {
  const { log } = state
  let index = log.applied + 1
  while (index <= log.commit) {
    const entries = log.entries(index, scanBytes)
    for (const entry of entries) {
      if (entry.index > log.commit) return false
      if (entry.kind === entryKinds.config) return true
    }
    if (entries.length === 0) return true
    index += entries.length
  }
  return false
}

function startRound(state: RaftState, type: 'preVote' | 'vote', force: boolean): void {
  const termVotes = state.role === 'candidate' ? new Map(state.votes) : state.termVotes
  state.clearRole()
  state.leader = 0
  if (type === 'vote') state.elections++
  state.restartLostRoundTimer()
  let term = state.term + 1
  if (type === 'preVote') {
    state.role = 'preCandidate'
    state.termVotes = termVotes
    state.votes.set(state.id, true)
  } else {
    state.role = 'candidate'
    state.enterTerm(term)
    state.answerTo = 0
    // Drop unsent pre-vote answers. They would wait for the disk write of this new term, and a late
    // grant would make another replica campaign in the same term.
    state.outbox = state.outbox.filter(message => message.type !== 'preVoteAnswer')
    state.voteFor(state.id)
    term = state.term
    // The candidate's own vote counts once it is on disk, with the write that the next Ready
    // contains.
    state.voteSequence = state.log.sequence + 1
  }
  for (const member of state.progress.values()) {
    if (member.id !== state.id && state.isVoter(member.id)) {
      askForVote(state, type, member.id, term, force)
    }
  }
  decide(state)
}

function askForVote(
  state: RaftState,
  type: 'preVote' | 'vote',
  to: ReplicaId,
  term: number,
  force: boolean
): void {
  const { lastIndex, lastTerm, commit } = state.log
  const request: RaftMessage = {
    type,
    from: state.id,
    to,
    term,
    lastIndex,
    lastTerm,
    force,
    commit,
    commitTerm: state.log.term(commit) ?? 0
  }
  if (type === 'vote') state.sendDurable(request)
  else state.send(request)
}

/**
 * Counts the candidate's own vote if it is among the writes up to `acknowledged`, which are durable
 * now.
 */
export function voteStored(state: RaftState, acknowledged: number): void {
  if (state.voteSequence === 0 || acknowledged < state.voteSequence) return
  state.voteSequence = 0
  // Restart the election timeout, because the vote or vote request is only now being sent.
  state.elapsed = 0
  if (state.role !== 'candidate') return
  state.votes.set(state.id, true)
  decide(state)
}

function decide(state: RaftState): void {
  const { voters, outgoing } = state.membership
  const result = jointVote(voters, outgoing, state.votes)
  if (result === 'pending') return
  if (result === 'lost') state.becomeFollower(state.term, 0)
  else if (state.role === 'preCandidate') startRound(state, 'vote', false)
  else becomeLeader(state)
}

function becomeLeader(state: RaftState): void {
  assert(
    state.role !== 'follower' && state.vote === state.id,
    'only an elected candidate becomes leader'
  )
  assert(state.quarantine === undefined, 'a quarantined replica never becomes leader')
  assert(state.log.lastTerm < state.term, 'a term has no entries before its leader is elected')
  state.role = 'leader'
  state.leader = state.id
  state.clearRole()
  state.elections = 0
  state.elapsed = 0
  state.heartbeatElapsed = 0
  const { lastIndex } = state.log
  for (const member of state.progress.values()) {
    member.reset(lastIndex + 1)
    if (member.id === state.id) {
      member.becomeReplicate()
      member.active = true
    }
  }
  // Any entry in the log may be an unapplied membership change.
  state.pendingChange = lastIndex
  state.termStart = appendOwn(state, entryKinds.noop, state.branchEntry())
  countOwnDisk(state)
}

/**
 * Whether this replica has heard from the leader within the election timeout. Such a leader is
 * protected from candidates (§4.2.3).
 */
function hasActiveLeader(state: RaftState): boolean {
  if (!state.config.checkQuorum || state.leader === 0) return false
  return state.role === 'leader' || state.elapsed < state.config.electionTicks
}

/**
 * Whether this replica ignores a vote request completely, so that the request cannot raise its
 * term.
 */
export function ignoresCandidate(state: RaftState, request: VoteRequest): boolean {
  return request.term > state.term && !request.force && hasActiveLeader(state)
}

/** Answers a request for a vote or a pre-vote. @returns whether the vote was granted. */
export function handleVoteRequest(state: RaftState, request: VoteRequest): boolean {
  learnCommit(state, request)
  const isPreVote = request.type === 'preVote'
  const free =
    state.vote === request.from ||
    (state.vote === 0 && state.leader === 0) ||
    (isPreVote && request.term > state.term)
  // A learner or an unknown replica votes too: it may be a voter and not know it yet (etcd #10998).
  const granted =
    free &&
    state.quarantine === undefined &&
    request.term >= state.term &&
    state.log.isUpToDate(request.lastIndex, request.lastTerm)
  // A grant carries the candidate's term, since a pre-vote does not change ours. A rejection
  // carries our term, so that the candidate learns it.
  const term = granted ? request.term : state.term
  const from = state.id
  const to = request.from
  const { commit } = state.log
  const commitTerm = state.log.term(commit) ?? 0
  if (isPreVote) {
    const answer = { type: 'preVoteAnswer', from, to, term, granted, commit, commitTerm } as const
    // If this replica's real vote still waits for the disk, queue the response behind it. That vote
    // may decide the current election, which makes an additional term unnecessary.
    if (state.voteSequence === 0) state.send(answer)
    else state.sendDurable(answer)
    if (granted) yieldPreVote(state, request)
    else if (replacesCandidate(state, request)) campaign(state)
    return granted
  }
  const answer: RaftMessage = { type: 'voteAnswer', from, to, term, granted, commit, commitTerm }
  if (granted) {
    if (state.vote === 0) state.voteSequence = state.log.sequence + 1
    state.voteFor(to)
    state.restartElectionTimer()
    state.sendDurable(answer)
  } else {
    state.send(answer)
  }
  return granted
}

/**
 * Whether to campaign at once after refusing a pre-vote. A thrifty leader lets some followers lag
 * (see replication.ts), so the first one to time out often cannot win. This replica has no leader
 * either, and waiting for its own timeout would only delay the election.
 */
function replacesCandidate({ config, role, term }: RaftState, request: VoteRequest): boolean {
  return config.thrifty === true && config.preVote && role === 'follower' && request.term > term
}

/**
 * Two pre-candidates that grant each other's request would split the vote, so the one with the
 * higher id abandons its round. It yields only once per term, because the other pre-candidate may
 * be unable to win.
 */
function yieldPreVote(state: RaftState, { from, term }: VoteRequest): void {
  if (state.role !== 'preCandidate' || from > state.id || term <= state.yieldedTerm) return
  state.yieldedTerm = term
  state.becomeFollower(state.term, 0)
  state.restartElectionTimer()
}

/**
 * Elections carry the commit index (as in raft-rs). Without it a membership change could block
 * elections: replicas with a log that is new enough to win still count votes by the old membership,
 * and replicas that know the change is committed have logs that are too short to win.
 */
function learnCommit(state: RaftState, { commit, commitTerm }: VoteRequest | VoteAnswer): void {
  if (state.role === 'leader' || commitTerm === 0) return
  if (state.log.term(commit) !== commitTerm || !state.log.commitTo(commit)) return
  if (state.role !== 'follower' && hasUnappliedChange(state)) state.becomeFollower(state.term, 0)
}

export function handlePreVoteAnswer(state: RaftState, answer: VoteAnswer): void {
  learnCommit(state, answer)
  if (state.role !== 'preCandidate') return
  // Ignore a grant from an earlier round, which carries an earlier term.
  if (answer.granted && answer.term !== state.term + 1) return
  if (!state.votes.has(answer.from)) state.votes.set(answer.from, answer.granted)
  decide(state)
}

export function handleVoteAnswer(state: RaftState, answer: VoteAnswer): void {
  learnCommit(state, answer)
  const { termVotes, membership } = state
  if (state.role === 'candidate') {
    if (!state.votes.has(answer.from)) state.votes.set(answer.from, answer.granted)
    decide(state)
  } else if (termVotes !== undefined && answer.granted) {
    // This vote arrived after the candidate had timed out and begun the next pre-vote. It still
    // counts, because a pre-vote changes neither the term nor the log.
    termVotes.set(answer.from, true)
    if (jointVote(membership.voters, membership.outgoing, termVotes) === 'won') becomeLeader(state)
  }
}

/**
 * Called when the leader is known to have stopped. This replica votes for others immediately, and
 * campaigns after `afterTicks`. A message from the leader reverses this. If a peer noticed the
 * failure first and has already sent its pre-vote, it is answered now and given time to win.
 */
export function forgetLeader(state: RaftState, afterTicks: number): void {
  if (state.role !== 'follower') return
  state.leader = 0
  const held = state.heldPreVote
  state.heldPreVote = undefined
  const helped = held !== undefined && handleVoteRequest(state, held)
  if (state.role !== 'follower') return
  const waitTicks = helped ? state.config.recampaignTicks : afterTicks
  const nowTicks = state.elapsed + state.lateTicks
  state.timeoutTicks = Math.min(state.timeoutTicks, nowTicks + waitTicks)
  if (waitTicks === 0) campaign(state)
}
