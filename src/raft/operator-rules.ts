/*
 * Checks an operator's request for a hand-over or a membership change against the leader's status.
 *
 * The Raft core refuses what is unsafe, but a safe change can still stop a group, such as removing
 * a healthy voter while another is down. These functions refuse such requests with an error that
 * explains why. They change nothing: the caller passes their result to the replica.
 */

import { type ErrorCode, RingsetError } from '@ringset/base'
import { bestOf } from './hand-over.ts'
import type { RaftStatus } from './raft-api.ts'
import type { MembershipTarget, ReplicaId } from './types.ts'

/**
 * A replica that lags by more entries than this cannot become leader or voter, because the group
 * would have to wait for it.
 */
export const behindEntriesMax = 200

/**
 * Picks the next leader: `to` if given (even the current leader), or else the most suitable voter.
 * Throws NOT_LEADER, REPLICA_UNKNOWN, NOT_VOTER, REPLICA_DOWN, REPLICA_QUARANTINED, REPLICA_BEHIND,
 * LAST_VOTER, CHANGE_PENDING.
 */
export function successorOf(status: RaftStatus, to: ReplicaId | undefined): ReplicaId {
  mustLead(status)
  if (to === status.id) return to
  const target = to ?? nextBest(status)
  mustBeMember(status, target)
  if (!isVoter(status, target)) {
    throw refusal('NOT_VOTER', `replica ${target} is a learner`, target)
  }
  mustKeepUp(status, target)
  if (status.handingOverTo !== 0 && status.handingOverTo !== target) {
    const text = `leadership is being transferred to replica ${status.handingOverTo}`
    throw refusal('CHANGE_PENDING', text, status.handingOverTo)
  }
  return target
}

/**
 * Returns the membership with `id` as a new learner; undefined when it is already a member. Throws
 * NOT_LEADER, CHANGE_PENDING.
 */
export function withLearner(status: RaftStatus, id: ReplicaId): MembershipTarget | undefined {
  mustLead(status)
  const { voters, learners } = status.membership
  if (voters.includes(id) || learners.includes(id)) return undefined
  mustNotChange(status)
  return { voters, learners: [...learners, id] }
}

/**
 * Returns the membership with the learner `id` promoted to voter; undefined when it is already a
 * voter. Throws NOT_LEADER, REPLICA_UNKNOWN, REPLICA_DOWN, REPLICA_QUARANTINED, REPLICA_BEHIND,
 * QUORUM_AT_RISK, CHANGE_PENDING.
 */
export function withVoter(status: RaftStatus, id: ReplicaId): MembershipTarget | undefined {
  mustLead(status)
  const { voters, learners } = status.membership
  if (voters.includes(id)) return undefined
  mustBeMember(status, id)
  mustNotChange(status)
  mustKeepUp(status, id)
  const target = { voters: [...voters, id], learners: learners.filter(other => other !== id) }
  mustHaveMajority(status, target.voters, `with replica ${id} as a voter`)
  return target
}

/**
 * Returns the membership without `id`; undefined when it is not a member. Throws NOT_LEADER,
 * LAST_VOTER, QUORUM_AT_RISK, CHANGE_PENDING, and REPLICA_LEADS when no other rule forbids the
 * removal.
 */
export function without(status: RaftStatus, id: ReplicaId): MembershipTarget | undefined {
  mustLead(status)
  const { voters, outgoing, learners } = status.membership
  if (![...voters, ...outgoing, ...learners].includes(id)) return undefined
  mustNotChange(status)
  const target = {
    voters: voters.filter(other => other !== id),
    learners: learners.filter(other => other !== id)
  }
  if (target.voters.length === 0) {
    throw refusal('LAST_VOTER', `replica ${id} is the only voter of the group`, id)
  }
  if (voters.includes(id)) mustHaveMajority(status, target.voters, `without replica ${id}`)
  if (id === status.id) throw refusal('REPLICA_LEADS', `replica ${id} leads the group`, id)
  return target
}

function mustLead(status: RaftStatus): void {
  if (status.role === 'leader') return
  const text =
    status.leader === 0
      ? `replica ${status.id} is not the leader and does not know which replica is`
      : `replica ${status.leader} is the leader, not replica ${status.id}`
  throw new RingsetError('NOT_LEADER', text, { leader: status.leader })
}

function mustBeMember({ membership }: RaftStatus, id: ReplicaId): void {
  const { voters, outgoing, learners } = membership
  const members = [...new Set([...voters, ...outgoing, ...learners])].sort((a, b) => a - b)
  if (members.includes(id)) return
  const text = `replica ${id} is not a member of the group; its members are ${members.join(', ')}`
  throw refusal('REPLICA_UNKNOWN', text, id)
}

function mustNotChange(status: RaftStatus): void {
  if (status.membership.outgoing.length > 0) {
    throw new RingsetError('CHANGE_PENDING', 'a membership change is in progress')
  }
  if (status.changing) {
    throw new RingsetError('CHANGE_PENDING', 'the previous membership change is not complete yet')
  }
  if (status.handingOverTo === 0) return
  const text = `leadership is being transferred to replica ${status.handingOverTo}`
  throw refusal('CHANGE_PENDING', text, status.handingOverTo)
}

/** Throws unless the replica is reachable, undamaged, and close enough to the end of the log. */
function mustKeepUp(status: RaftStatus, id: ReplicaId): void {
  const peer = status.progress.find(other => other.id === id)
  if (peer?.quarantined) {
    throw refusal('REPLICA_QUARANTINED', `replica ${id} is in quarantine`, id)
  }
  if (peer === undefined || !peer.reachable) {
    throw refusal('REPLICA_DOWN', `replica ${id} is not responding to its leader`, id)
  }
  const behind = status.lastIndex - peer.match
  if (behind <= behindEntriesMax) return
  const how = peer.state === 'snapshot' ? ' and is receiving a snapshot' : ''
  const text = `replica ${id} is missing ${behind} of ${status.lastIndex} entries${how}; at most ${behindEntriesMax} are allowed`
  throw new RingsetError('REPLICA_BEHIND', text, { replica: id, behind })
}

function mustHaveMajority(status: RaftStatus, voters: readonly ReplicaId[], when: string): void {
  const alive = voters.filter(id => isFit(status, id))
  const needed = (voters.length >> 1) + 1
  if (alive.length >= needed) return
  const text = `${when}, ${alive.length} of ${voters.length} voters would be alive, and ${needed} are needed`
  throw new RingsetError('QUORUM_AT_RISK', text, { alive: alive.length, needed })
}

function isFit(status: RaftStatus, id: ReplicaId): boolean {
  if (id === status.id) return !status.quarantined
  const peer = status.progress.find(other => other.id === id)
  return peer?.reachable === true && !peer.quarantined
}

function isVoter({ membership }: RaftStatus, id: ReplicaId): boolean {
  return membership.voters.includes(id)
}

export interface Successor {
  readonly id: ReplicaId
  readonly match: number
  /** Whether the replica is willing to lead, that is, not `reluctant`. */
  readonly willing: boolean
}

/**
 * The default target of a hand-over. A hand-over in progress keeps its target, even if another
 * replica now looks better: two replicas must not campaign at once.
 */
export function handOverTarget(status: RaftStatus): ReplicaId | undefined {
  return status.handingOverTo || fittest(status)?.id
}

/** Picks another voter that is reachable and undamaged, preferring those willing to lead. */
export function fittest(status: RaftStatus): Successor | undefined {
  const { id: own, lastIndex, progress } = status
  const fit = progress.filter(({ id }) => id !== own && isVoter(status, id) && isFit(status, id))
  return bestOf(
    fit.map(({ id, match, willing }) => {
      return { id, match, willing: willing && lastIndex - match <= behindEntriesMax }
    })
  )
}

/**
 * Whether a hand-over to this replica would succeed now without a delay: it is a healthy voter that
 * accepts leadership, and no other change is in progress.
 */
export function canTakeOver(status: RaftStatus, id: ReplicaId): boolean {
  const peer = status.progress.find(other => other.id === id)
  if (peer === undefined || status.changing || status.handingOverTo !== 0) return false
  const isCurrent = peer.state === 'replicate' && status.lastIndex - peer.match <= behindEntriesMax
  return isVoter(status, id) && isFit(status, id) && peer.willing && isCurrent
}

function nextBest(status: RaftStatus): ReplicaId {
  if (status.membership.voters.every(id => id === status.id)) {
    throw refusal('LAST_VOTER', `replica ${status.id} is the only voter of the group`, status.id)
  }
  const best = fittest(status)
  if (best !== undefined) return best.id
  throw new RingsetError('REPLICA_DOWN', 'no other voter of the group can take over leadership')
}

function refusal(code: ErrorCode, text: string, replica: ReplicaId): RingsetError {
  return new RingsetError(code, text, { replica })
}
