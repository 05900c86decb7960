/*
 * The leader's side of log replication (§3.5 of Ongaro's dissertation). The follower's side is in
 * following.ts.
 *
 * The leader must get its entries onto a majority of disks without waiting for slow followers. It
 * tracks each member in a `Progress`. Proposals and responses only update that state and set
 * `pumpDue`; `pump` then sends what is due when the host asks for the next `Ready`. The leader
 * writes its own disk in parallel, and counts it like that of a follower.
 *
 * A *thrifty* leader saves packets: a follower that the last commit did not need is *spare*, and
 * gets its entries in one batch with the next heartbeat. If a needed follower becomes slow or
 * unreachable, `sendToAll` ends the batching.
 *
 * Invariants:
 * - The commit index advances only to an entry of the leader's own term that a majority has on
 *   disk. During a joint membership change, both *halves* (old and new voters) need a majority.
 * - Acknowledgements of a member that may have lost data (quarantine.ts) commit nothing.
 * - The unanswered appends to each follower are bounded in number and in bytes.
 */

import { assert } from '@ringset/base'
import { continueHandOver } from './hand-over.ts'
import { entryBytes } from './log.ts'
import type { Progress } from './progress.ts'
import { jointValue } from './quorum.ts'
import { mayRepair } from './replica/repair-turns.ts'
import type { RaftState } from './state.ts'
import { type EntryKind, entryKinds, type MessageOf, type ReplicaId } from './types.ts'

const countedMatch = (member: Progress): number => (member.quarantined ? 0 : member.match)
const roundOf = (member: Progress): number => member.round
const noData = Buffer.alloc(0)

/** Adds one entry to the leader's own log; the next `pump` sends it. */
export function appendOwn(state: RaftState, kind: EntryKind, data: Buffer): number {
  assert(state.role === 'leader', 'only a leader creates entries')
  const index = state.log.lastIndex + 1
  state.log.push({ index, term: state.term, kind, data })
  state.pumpDue = true
  return index
}

/**
 * Sends each follower entries while its window has room, or else the commit index if the follower
 * does not know it yet.
 */
export function pump(state: RaftState): void {
  state.pumpDue = false
  for (const member of state.others) pumpTo(state, member)
}

function pumpTo(state: RaftState, member: Progress): void {
  if (member.state === 'snapshot') return
  if (member.state === 'probe') {
    if (member.probeSent && member.verify) sendAppend(state, member, false)
    else if (!member.probeSent && sendAppend(state, member)) member.probeSent = true
    return
  }
  const { log } = state
  const mayWait = isRoutine(state, member)
  const dueIndex = mayWait && member.spare ? state.batchIndex : log.lastIndex
  while (member.next <= dueIndex && !member.inflight.full()) {
    if (!sendAppend(state, member)) return
  }
  const owed = Math.min(log.commit, member.next - 1)
  if (member.verify || (!mayWait && owed > member.sentCommit && !member.inflight.full())) {
    sendAppend(state, member)
  }
}

/**
 * Whether a thrifty leader may delay what it sends to this member. Nothing is delayed at the start
 * of a term, during a membership change or hand-over, or for a learner.
 */
function isRoutine(state: RaftState, member: Progress): boolean {
  return (
    state.config.thrifty === true &&
    state.handOverTo === 0 &&
    member.sentCommit >= Math.max(state.termStart, state.pendingChange) &&
    !member.quarantined &&
    state.isVoter(member.id)
  )
}

/** Sends the batched entries to followers that were not needed for the last commit. */
export function sendBatch(state: RaftState): void {
  if (state.config.thrifty !== true || state.batchIndex === state.log.lastIndex) return
  state.batchIndex = state.log.lastIndex
  state.pumpDue = true
}

/**
 * Sends all followers their entries at once. Until the next commit shows which followers are the
 * fastest, none of them is spare.
 */
export function sendToAll(state: RaftState): void {
  if (state.role !== 'leader') return
  for (const member of state.progress.values()) {
    if (member.spare) state.pumpDue = true
    member.spare = false
  }
}

/** Tells the followers the commit index at once, instead of with their next append or heartbeat. */
export function sendCommit(state: RaftState): void {
  if (state.role !== 'leader') return
  for (const member of state.others) {
    if (member.state === 'replicate' && member.sentCommit < state.log.commit) member.verify = true
  }
  state.pumpDue = true
}

/**
 * Sends one append that begins at `member.next`.
 * @param withEntries whether to include as many entries as one message and the window allow.
 * @returns false if nothing was sent, because the log is compacted and a snapshot is needed.
 */
function sendAppend(state: RaftState, member: Progress, withEntries = true): boolean {
  const { log, config } = state
  const prevIndex = member.next - 1
  assert(state.role === 'leader', 'only a leader sends entries')
  assert(member.match <= prevIndex, 'replication resumes after the matched entries')
  assert(prevIndex <= log.lastIndex, "replication stays within the leader's log")
  const prevTerm = log.term(prevIndex)
  if (prevTerm === undefined || (member.next < log.firstIndex() && member.next <= log.lastIndex)) {
    wantSnapshot(state, member)
    return false
  }
  const isWindowFull = member.state === 'replicate' && member.inflight.full()
  const maxBytes = Math.min(config.maxMessageBytes, member.inflight.roomBytes)
  const entries = isWindowFull || !withEntries ? [] : log.entries(member.next, maxBytes)
  member.verify = false
  member.sentCommit = Math.max(member.sentCommit, Math.min(log.commit, prevIndex + entries.length))
  if (entries.length > 0 && member.state === 'replicate') {
    let bytes = 0
    for (const entry of entries) bytes += entryBytes(entry)
    member.next += entries.length
    member.inflight.add(member.next - 1, bytes)
  }
  state.send({
    type: 'append',
    from: state.id,
    to: member.id,
    term: state.term,
    prevIndex,
    prevTerm,
    commit: log.commit,
    entries
  })
  return true
}

function wantSnapshot(state: RaftState, member: Progress): void {
  // Do not build a snapshot for an unreachable follower.
  if (!member.active) return
  member.becomeSnapshot()
  state.snapshotsWanted.push(member.id)
}

export function broadcastHeartbeat(state: RaftState): void {
  const { log } = state
  assert(state.role === 'leader', 'only a leader sends heartbeats')
  const round = state.reads.round
  state.heartbeatElapsed = 0
  for (const member of state.others) {
    // A heartbeat does no log matching, so its commit index must not exceed `match`: the rest of
    // the follower's log may come from another leader.
    const commit = Math.min(member.match, log.commit)
    member.sentCommit = Math.max(member.sentCommit, commit)
    member.sentBeforeHeartbeat = member.next - 1
    state.send({
      type: 'heartbeat',
      from: state.id,
      to: member.id,
      term: state.term,
      commit,
      round,
      mayRepair: mayRepair(state, member)
    })
  }
}

/**
 * Advances the commit index to the highest entry that a majority has on disk. An entry of an
 * earlier term is never committed by counting, because a later leader could still replace it. It is
 * committed together with the first entry of this term (§3.6.2, Figure 3.7).
 */
export function advanceCommit(state: RaftState): void {
  assert(state.role === 'leader', 'only a leader commits by counting replicas')
  const index = jointValue(state.voters, state.outgoing, countedMatch)
  if (index < state.termStart || index > state.log.lastIndex) return
  if (!state.log.commitTo(index)) return
  state.pumpDue = true
  for (const member of state.others) {
    member.spare = state.config.thrifty === true && member.match < index
    if (member.healToken !== 0 && member.healIndex <= index) answerAmnesiac(state, member)
  }
}

/** Counts the leader's own durable entries like a follower's acknowledgement. */
export function countOwnDisk(state: RaftState): void {
  const own = state.progress.get(state.id)
  if (own === undefined) return
  if (own.accepted(state.log.stableIndex)) advanceCommit(state)
}

/** Confirms the reads of every round that a majority of each half has answered. */
export function confirmReads(state: RaftState): void {
  if (!state.reads.pending) return
  assert(state.role === 'leader', 'pending reads do not outlive leadership')
  const own = state.progress.get(state.id)
  if (own !== undefined) own.round = state.reads.round
  state.reads.confirm(jointValue(state.voters, state.outgoing, roundOf), state.confirmed)
}

/**
 * Whether the leader has heard from a quorum, counting itself, within the check-quorum interval. In
 * joint consensus, both halves need a majority.
 */
export function quorumHeard(state: RaftState): boolean {
  const { checkQuorumTicks } = state
  const heardOf = ({ silentTicks }: Progress): number => (silentTicks < checkQuorumTicks ? 1 : 0)
  return jointValue(state.voters, state.outgoing, heardOf) >= 1
}

function distrust(state: RaftState, member: Progress): void {
  sendToAll(state)
  member.quarantine()
  member.becomeProbe(state.log.lastIndex + 1)
  state.pumpDue = true
}

/** Marks the member as alive, and starts or ends its quarantine according to its response. */
function recordAnswer(state: RaftState, member: Progress, quarantined: boolean): void {
  member.markActive()
  if (quarantined && !member.quarantined) {
    distrust(state, member)
  } else if (!quarantined) {
    endQuarantine(state, member)
  }
}

/**
 * Handles a member's report that it is not quarantined. If it may have lost all data, it counts
 * toward a quorum only once it has the entries up to `healIndex`.
 */
function endQuarantine(state: RaftState, member: Progress): void {
  if (!member.quarantined || member.match < member.healIndex) return
  member.quarantined = false
  member.healIndex = 0
  member.healToken = 0
  advanceCommit(state)
}

/**
 * Handles a quarantined replica's request for the index up to which it must catch up. Its earlier
 * acknowledgements are discarded, so that they cannot commit an entry after that index. Normally a
 * linearizable read provides the index.
 *
 * An *amnesiac* replica may also have forgotten a vote for a candidate of a later term. It gets the
 * index of a new entry, once a majority without it has committed that entry. The candidate lacks
 * the entry, and needs a vote from that majority, so the forgotten vote cannot elect it.
 */
export function readForPeer(state: RaftState, request: MessageOf<'readIndex'>): void {
  const member = state.progress.get(request.from)
  if (member === undefined) return
  distrust(state, member)
  if (!request.amnesiac) {
    state.reads.add(request.token, request.from)
    return
  }
  // Reuse the entry of an earlier request only while it is uncommitted. Its commit must come after
  // this request, to prove that this replica is still the leader.
  if (member.healIndex <= state.log.commit) {
    member.healIndex = appendOwn(state, entryKinds.noop, noData)
  }
  member.healToken = request.token
}

function answerAmnesiac(state: RaftState, member: Progress): void {
  const { healToken: token, healIndex: index } = member
  member.healToken = 0
  state.send({
    type: 'readIndexAnswer',
    from: state.id,
    to: member.id,
    term: state.term,
    token,
    index
  })
}

export function handleAppendAnswer(state: RaftState, answer: MessageOf<'appendAnswer'>): void {
  const member = state.progress.get(answer.from)
  if (member === undefined) return
  recordAnswer(state, member, answer.quarantined)
  state.pumpDue = true
  if (answer.rejected) {
    // A late acknowledgement from before the data loss may have raised `match`. Reset it, or this
    // rejection would be ignored as stale.
    if (member.quarantined && answer.index <= member.match) member.match = 0
    const hint =
      answer.hintTerm > 0
        ? state.log.lastIndexAtTerm(answer.hintIndex, answer.hintTerm)
        : answer.hintIndex
    member.rejectedAt(answer.index, hint)
    return
  }
  const moved = member.accepted(answer.index)
  const confirmsProbe = member.state === 'probe' && member.match === answer.index
  if (!moved && !confirmsProbe) return
  if (member.state === 'replicate') {
    member.inflight.freeTo(answer.index)
  } else if (member.state === 'probe' || member.match + 1 >= state.log.firstIndex()) {
    member.becomeReplicate()
  }
  if (!answer.quarantined) {
    member.acknowledged = Math.max(member.acknowledged, answer.index)
    endQuarantine(state, member)
  }
  if (moved) advanceCommit(state)
  continueHandOver(state, member)
}

export function handleHeartbeatAnswer(
  state: RaftState,
  answer: MessageOf<'heartbeatAnswer'>
): void {
  const member = state.progress.get(answer.from)
  if (member === undefined) return
  recordAnswer(state, member, answer.quarantined)
  member.willing = !answer.reluctant
  member.damaged = answer.damaged === true
  const expected = state.config.thrifty ? member.sentBeforeHeartbeat : state.log.lastIndex
  if (member.state !== 'snapshot' && (member.match < expected || member.state === 'probe')) {
    // An append or its response may be lost or still in transit, so send an empty append to find
    // out. Appends with entries would pile up on a slow link, because heartbeats overtake them.
    member.verify = true
    state.pumpDue = true
  }
  if (answer.round > member.round) {
    member.round = answer.round
    confirmReads(state)
  }
}

export function reportUnreachable(state: RaftState, peer: ReplicaId): void {
  const member = state.progress.get(peer)
  if (state.role !== 'leader' || member === undefined || member.state !== 'replicate') return
  sendToAll(state)
  member.becomeProbe(member.match + 1)
  member.probeSent = true
}

export function reportSnapshot(
  state: RaftState,
  peer: ReplicaId,
  ok: boolean,
  index: number
): void {
  const member = state.progress.get(peer)
  if (state.role !== 'leader' || member?.state !== 'snapshot') return
  if (ok && index <= state.log.lastIndex) {
    // Probe from this index without raising `match`. Only an append response may raise it, because
    // that response waits for the member's disk.
    member.becomeProbe(index + 1)
    state.pumpDue = true
  } else {
    member.becomeProbe(member.match + 1)
    // Wait for the next heartbeat response. Retrying now would spin on a link that just failed.
    member.probeSent = true
  }
}
