import type { ReplicaId } from './types.ts'

/**
 * Returns the largest value that a majority of `members` has reached. For the values 9, 7 and 4 it
 * is 7. Without members it is `Infinity`, so that the empty half of a membership imposes no
 * constraint. The search is quadratic, which is cheaper than sorting for the few voters of a group.
 */
export function majorityValue<T>(members: readonly T[], read: (member: T) => number): number {
  const needed = (members.length >> 1) + 1
  let best = members.length === 0 ? Number.POSITIVE_INFINITY : 0
  for (const member of members) {
    const value = read(member)
    if (value <= best) continue
    let reached = 0
    for (const other of members) if (read(other) >= value) reached++
    if (reached >= needed) best = value
  }
  return best
}

/** The value that a majority of each half has reached (Ongaro §4.3: joint decisions need both). */
export function jointValue<T>(
  voters: readonly T[],
  outgoing: readonly T[],
  read: (member: T) => number
): number {
  const value = majorityValue(voters, read)
  return outgoing.length === 0 ? value : Math.min(value, majorityValue(outgoing, read))
}

type VoteResult = 'won' | 'lost' | 'pending'

/**
 * The result of an election with the votes received up to now; an empty set of voters counts as
 * won.
 */
export function majorityVote(
  voters: readonly ReplicaId[],
  votes: ReadonlyMap<ReplicaId, boolean>
): VoteResult {
  if (voters.length === 0) return 'won'
  const needed = (voters.length >> 1) + 1
  let granted = 0
  let missing = 0
  for (const id of voters) {
    const vote = votes.get(id)
    if (vote === true) granted++
    else if (vote === undefined) missing++
  }
  if (granted >= needed) return 'won'
  return granted + missing >= needed ? 'pending' : 'lost'
}

/**
 * The result of an election in a joint membership: it is won only when both halves are won, and
 * lost as soon as one is lost.
 */
export function jointVote(
  voters: readonly ReplicaId[],
  outgoing: readonly ReplicaId[],
  votes: ReadonlyMap<ReplicaId, boolean>
): VoteResult {
  const first = majorityVote(voters, votes)
  const second = majorityVote(outgoing, votes)
  if (first === 'lost' || second === 'lost') return 'lost'
  return first === 'won' && second === 'won' ? 'won' : 'pending'
}
