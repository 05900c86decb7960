import { assert } from '@ringset/base'
import { bestSuccessor, sendTimeoutNow } from './hand-over.ts'
import { encodeMembership } from './membership-codec.ts'
import type { Refusal } from './raft-api.ts'
import { advanceCommit, appendOwn, confirmReads } from './replication.ts'
import type { RaftState } from './state.ts'
import type { MembershipTarget } from './types.ts'
import { entryKinds, type Membership, type ReplicaId } from './types.ts'

const noVoters: readonly ReplicaId[] = []

/**
 * Proposes a membership change. A membership takes effect when its entry is *applied* (as in etcd).
 * This is safe for two reasons. Only one change is in progress at a time, and a leader starts none
 * before an entry of its own term is committed (Ongaro's erratum to single-server changes). A
 * replica that has the entry of the next change knows that the previous one is committed: the
 * append with the entry carries that commit index, and both are stored in one write.
 */
export function proposeMembership(state: RaftState, target: MembershipTarget): Refusal | undefined {
  if (state.role !== 'leader') return 'notLeader'
  if (state.handOverTo !== 0) return 'handingOver'
  if (!isSound(target)) return 'unsafe'
  if (!state.committedInTerm()) return 'notReady'
  const { voters, outgoing, learners } = state.membership
  if (outgoing.length > 0 || state.pendingChange > state.log.applied) return 'changePending'
  const changed = difference(voters, target.voters) + difference(target.voters, voters)
  const learnersChanged =
    difference(learners, target.learners) + difference(target.learners, learners)
  if (changed + learnersChanged === 0) return undefined
  appendMembership(state, {
    voters: target.voters,
    // Two majorities that differ by one voter always overlap; any other change uses joint consensus
    // (§4.3).
    outgoing: changed > 1 ? voters : noVoters,
    learners: target.learners
  })
  return undefined
}

function appendMembership(state: RaftState, membership: Membership): void {
  assert(state.pendingChange <= state.log.applied, 'at most one membership change is in progress')
  state.pendingChange = appendOwn(state, entryKinds.config, encodeMembership(membership))
}

function difference(from: readonly ReplicaId[], without: readonly ReplicaId[]): number {
  let count = 0
  for (const id of from) if (!without.includes(id)) count++
  return count
}

function isSound({ voters, learners }: MembershipTarget): boolean {
  if (voters.length === 0) return false
  const all = [...voters, ...learners]
  if (new Set(all).size !== all.length) return false
  return all.every(id => Number.isInteger(id) && id >= 1 && id <= 255)
}

/** Leaves the joint state as soon as it is applied here, even if an earlier leader entered it. */
export function leaveJoint(state: RaftState): void {
  const { voters, outgoing, learners } = state.membership
  if (state.role !== 'leader' || outgoing.length === 0 || state.handOverTo !== 0) return
  if (state.pendingChange > state.log.applied) return
  appendMembership(state, { voters, outgoing: noVoters, learners })
}

/** Activates a membership, because its entry was applied or a snapshot with it was installed. */
export function membershipApplied(state: RaftState, membership: Membership): void {
  state.useMembership(membership)
  if (state.role !== 'leader') return
  if (!state.isVoter(state.id)) {
    handOver(state)
    return
  }
  if (state.handOverTo !== 0 && !state.isVoter(state.handOverTo)) state.handOverTo = 0
  state.pumpDue = true
  advanceCommit(state)
  confirmReads(state)
}

/** A leader that is no longer a voter hands over to the voter with the longest matching log. */
function handOver(state: RaftState): void {
  const best = bestSuccessor(state)
  if (best !== undefined) sendTimeoutNow(state, best.id)
  state.becomeFollower(state.term, 0)
}
