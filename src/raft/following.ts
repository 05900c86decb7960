/*
 * The follower's side of log replication (§3.5 of Ongaro's dissertation). raft.ts calls it for
 * messages from the leader of the current term, whose side is in replication.ts.
 *
 * A follower's log may end in entries of a deposed leader. So each append names the index and term
 * of the entry before it. If the follower has that entry, both logs are equal up to it, and the
 * follower takes the new entries. Otherwise it rejects the append, with a hint about where the logs
 * may match, and the leader retries from an earlier index.
 *
 * Invariants:
 * - An index is acknowledged only when the log is on disk up to it.
 * - The commit index advances only over entries that are known to match the leader's log.
 */

import { assert } from '@ringset/base'
import type { RaftState } from './state.ts'
import type { MessageOf, ReplicaId } from './types.ts'

export function handleAppend(state: RaftState, message: MessageOf<'append'>): void {
  const { log } = state
  if (message.prevIndex < log.commit) {
    recordAccepted(state, message.from, log.commit)
    return
  }
  if (log.term(message.prevIndex) !== message.prevTerm) {
    rejectAppend(state, message)
    return
  }
  const { entries } = message
  if (entries.length > 0) log.merge(entries)
  const lastNew = message.prevIndex + entries.length
  log.commitTo(Math.min(message.commit, lastNew))
  recordAccepted(state, message.from, lastNew)
}

/** The rule that the entries of an append violate, if any. `handleAppend` relies on this check. */
export function violatedAppendRule(
  state: RaftState,
  message: MessageOf<'append'>
): string | undefined {
  const { log } = state
  const verifiedIndex = message.term === state.term ? state.verifiedIndex : 0
  let { prevIndex, prevTerm } = message
  for (const { index, term } of message.entries) {
    if (index !== prevIndex + 1 || term < prevTerm || term > message.term)
      return 'an append follows its previous entry'
    if (index <= verifiedIndex && index > log.commit && (log.term(index) ?? term) !== term)
      return 'a leader never replaces its own entries'
    prevIndex = index
    prevTerm = term
  }
  return undefined
}

/**
 * Records that the log matches the leader's up to an index. The response is sent later
 * (`flushAnswer`), so that all appends of one turn get one response, with the last index.
 */
function recordAccepted(state: RaftState, to: ReplicaId, index: number): void {
  assert(index <= state.log.lastIndex, 'a follower acknowledges only entries in its log')
  state.verifiedIndex = Math.max(state.verifiedIndex, index)
  state.answerIndex = state.answerTo === to ? Math.max(state.answerIndex, index) : index
  state.answerTo = to
}

/**
 * Queues the pending response. Because it is an acknowledgement, it is sent only after the disk
 * write. A duplicate of a response that is still waiting does not cause another write.
 */
export function flushAnswer(state: RaftState): void {
  if (state.answerTo === 0) return
  const answer: MessageOf<'appendAnswer'> = {
    type: 'appendAnswer',
    from: state.id,
    to: state.answerTo,
    term: state.term,
    rejected: false,
    index: state.answerIndex,
    hintIndex: 0,
    hintTerm: 0,
    quarantined: state.quarantine !== undefined
  }
  state.answerTo = 0
  if (answer.index <= state.log.stableIndex) state.send(answer)
  else if (!isGated(state, answer)) {
    state.gatedAnswer = answer
    state.sendDurable(answer)
  }
}

function isGated({ gatedAnswer, log }: RaftState, answer: MessageOf<'appendAnswer'>): boolean {
  return (
    gatedAnswer !== undefined &&
    !log.replaces &&
    gatedAnswer.to === answer.to &&
    gatedAnswer.index >= answer.index &&
    gatedAnswer.quarantined === answer.quarantined
  )
}

function rejectAppend(state: RaftState, message: MessageOf<'append'>): void {
  const { log } = state
  const hintIndex = log.lastIndexAtTerm(
    Math.min(message.prevIndex, log.lastIndex),
    message.prevTerm
  )
  const hintTerm = log.term(hintIndex) ?? 0
  sendRejection(state, message.from, { index: message.prevIndex, hintIndex, hintTerm })
}

export function sendRejection(
  state: RaftState,
  to: ReplicaId,
  what: Pick<MessageOf<'appendAnswer'>, 'index' | 'hintIndex' | 'hintTerm'>
): void {
  const quarantined = state.quarantine !== undefined
  const { id: from, term } = state
  state.send({ type: 'appendAnswer', from, to, term, rejected: true, ...what, quarantined })
}

export function handleHeartbeat(state: RaftState, message: MessageOf<'heartbeat'>): void {
  // Commit only entries that an append has verified. After disk damage, the log may lack entries
  // that this leader saw acknowledged, or have others in their place.
  state.log.commitTo(Math.min(message.commit, state.verifiedIndex))
  state.mayRepair = message.mayRepair === true
  state.send({
    type: 'heartbeatAnswer',
    from: state.id,
    to: message.from,
    term: state.term,
    // An amnesiac replica may have forgotten a promise to another leader, so it does not
    // acknowledge read rounds.
    round: state.quarantine?.amnesiac === true ? 0 : message.round,
    quarantined: state.quarantine !== undefined,
    reluctant: state.reluctant,
    damaged: state.damaged
  })
}
