import { behindEntriesMax } from '../operator-rules.ts'
import type { Progress } from '../progress.ts'
import { jointValue } from '../quorum.ts'
import type { RaftState } from '../state.ts'

/** The length of a repair turn, in election timeouts: half a minute by default. */
const turnElections = 120

/*
 * A replica with damaged files has to discard its copy to be healed, and does not count toward a
 * quorum until then. So the leader lets only one replica repair itself at a time, and only while
 * the others are a majority. Heartbeats announce whose turn it is during the first half of the
 * turn; in the second half the replica leaves. At the next turn the leader sees whether it is down,
 * in quarantine, or healed. A new leader waits for one turn, because the previous one may have
 * given permission.
 */

const isDamaged = (member: Progress): boolean => member.damaged

/** Advances the repair turn by one tick. Only a leader calls this. */
export function tickRepairs(state: RaftState): void {
  state.repairTurn.ticks++
  if (state.repairTurn.ticks < turnTicks(state) || !state.others.some(isDamaged)) return
  const due = state.others.filter(member => member.damaged && isSpare(state, member))
  // Choose at random, so that two nodes with two groups in common cannot block each other
  // permanently.
  if (due.length > 0)
    state.repairTurn = { replica: due[state.random.below(due.length)]!.id, ticks: 0 }
}

export function mayRepair(state: RaftState, member: Progress): boolean {
  const { replica, ticks } = state.repairTurn
  return replica === member.id && ticks * 2 < turnTicks(state) && isSpare(state, member)
}

function turnTicks({ config }: RaftState): number {
  return turnElections * config.electionTicks
}

/**
 * Whether the group can tolerate losing a member: the others are a majority, and each of them is
 * reachable, undamaged and close to the end of the log.
 */
function isSpare(state: RaftState, spare: Progress): boolean {
  const counts = (member: Progress): number => (member !== spare && isFit(state, member) ? 1 : 0)
  return jointValue(state.voters, state.outgoing, counts) >= 1
}

function isFit({ id, config, log }: RaftState, member: Progress): boolean {
  if (member.id === id) return true
  const { silentTicks, quarantined, state, match } = member
  const heard = silentTicks < config.checkQuorumTicks
  return heard && !quarantined && state === 'replicate' && log.lastIndex - match <= behindEntriesMax
}
