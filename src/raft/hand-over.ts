/*
 * Leadership transfer, here called hand-over (§3.10 of Ongaro's dissertation).
 *
 * A leader that simply stops leaves its group unavailable until the followers notice. Instead, it
 * can refuse new proposals, bring a successor up to date, and send it `timeoutNow`. The successor
 * then campaigns at once (election.ts). A leader also hands over on its own when its disk hangs.
 *
 * The successor must win a normal vote, so safety does not depend on this file. A hand-over that
 * takes longer than `handOverTicks` is cancelled, and the leader accepts proposals again.
 */

import type { Progress } from './progress.ts'
import type { Refusal } from './raft-api.ts'
import type { RaftState } from './state.ts'
import type { ReplicaId } from './types.ts'

/**
 * Transfers leadership to `to` once it has the whole log (§3.10). Proposals are refused until the
 * hand-over is complete or has timed out.
 */
export function startHandOver(state: RaftState, to: ReplicaId): Refusal | undefined {
  if (state.role !== 'leader') return 'notLeader'
  if (to === state.id) {
    state.handOverTo = 0
    return undefined
  }
  const target = state.progress.get(to)
  if (target === undefined) return 'notMember'
  if (!state.isVoter(to) || target.quarantined) return 'unsafe'
  if (state.handOverTo === to) return undefined
  state.handOverTo = to
  state.handOverElapsed = 0
  state.pumpDue = true
  continueHandOver(state, target)
  return undefined
}

/** Tells the target to campaign as soon as it has the whole log. */
export function continueHandOver(state: RaftState, target: Progress): void {
  if (state.handOverTo !== target.id || target.match !== state.log.lastIndex) return
  sendTimeoutNow(state, target.id)
}

/** Returns the most up-to-date candidate, preferring those that are willing to lead. */
export function bestOf<T extends { readonly match: number; readonly willing: boolean }>(
  fit: readonly T[]
): T | undefined {
  let best: T | undefined
  for (const one of fit) {
    const better = best !== undefined && one.willing === best.willing && one.match > best.match
    if (best === undefined || better || (one.willing && !best.willing)) best = one
  }
  return best
}

/** The best successor among the other voters that answered recently. */
export function bestSuccessor(state: RaftState): Progress | undefined {
  return bestOf(
    state.voters.filter(({ id, quarantined, active }) => id !== state.id && !quarantined && active)
  )
}

/** After this many checks without disk progress, the leader accepts even a slow successor. */
const hungChecksMax = 16

/**
 * Transfers leadership if the leader's disk hangs. Such a leader cannot answer requests, but its
 * heartbeats prevent elections. This runs once per check-quorum interval. The disk is stuck if it
 * lacked committed entries at the last check and has stored none since. An equally slow successor
 * would not help, so the followers must also have committed a new entry within one interval, unless
 * the disk has been stuck for more than `hungChecksMax` checks.
 */
export function leaveHungDisk(state: RaftState): void {
  const { stableIndex, commit, lastIndex } = state.log
  const before = state.diskCheck
  const isBehind = commit > stableIndex
  const isStuck = isBehind && stableIndex === before?.stableIndex && before.behindChecks > 0
  const behindChecks = isStuck ? before.behindChecks + 1 : Number(isBehind)
  const areOthersFast =
    commit > (before?.lastIndex ?? state.termStart - 1) || (isStuck && before.areOthersFast)
  state.diskCheck = { stableIndex, lastIndex, behindChecks, areOthersFast }
  const hangs = isStuck && (areOthersFast || behindChecks > hungChecksMax)
  const successor = hangs ? bestSuccessor(state) : undefined
  if (successor !== undefined) startHandOver(state, successor.id)
}

/**
 * A leader without responses from a majority steps down. Its heartbeats may still arrive and may
 * have prevented elections, so it immediately asks the best successor to campaign. If that replica
 * is unreachable, the others campaign when they miss heartbeats.
 */
export function stepDown(state: RaftState): void {
  const fit = state.voters.filter(({ id, quarantined }) => id !== state.id && !quarantined)
  const successor = bestSuccessor(state) ?? bestOf(fit)
  state.becomeFollower(state.term, 0)
  if (successor !== undefined) sendTimeoutNow(state, successor.id)
}

export function sendTimeoutNow(state: RaftState, to: ReplicaId): void {
  state.send({ type: 'timeoutNow', from: state.id, to, term: state.term })
}

export function tickHandOver(state: RaftState): void {
  if (state.handOverTo === 0) return
  state.handOverElapsed++
  if (state.handOverElapsed >= state.config.handOverTicks) state.handOverTo = 0
}
