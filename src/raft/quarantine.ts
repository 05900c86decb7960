/*
 * How a replica that may have lost data rejoins its group.
 *
 * Raft assumes that a disk keeps what it has acknowledged. A replica with a damaged, empty or
 * outdated disk breaks that assumption: its vote could elect a leader that lacks committed entries.
 * Such a replica is in *quarantine*. It receives entries, but it neither votes nor campaigns, and
 * its acknowledgements commit nothing. If it may also have lost its term and its vote, it is
 * *amnesiac*.
 *
 * The replica asks the leader for a target index that covers everything it may have helped to
 * commit. It is *healed*, and leaves the quarantine, only when that index is committed and on its
 * own disk. The leader's side is `readForPeer` in replication.ts. The store detects damage, and
 * replica/vouching.ts detects an empty or outdated disk.
 */

import type { RaftState } from './state.ts'
import type { RaftMessage } from './types.ts'

/**
 * Asks the leader how far this replica must catch up to leave its quarantine.
 *
 * A damaged replica may have lost entries that it acknowledged. It must not vote until it has
 * everything that was committed when it restarted. It learns this index by a linearizable read
 * through the leader. The commit index of an append is not enough, because the append may have been
 * sent before the damage. If its term and vote are intact (they are stored separately from the
 * log), its responses to heartbeats are still valid and are counted. An amnesiac replica's
 * responses are not: see `readForPeer`.
 */
export function askForCommit(state: RaftState): void {
  const { quarantine } = state
  if (quarantine === undefined || quarantine.target > 0 || state.leader === 0) return
  if (quarantine.token !== 0 && quarantine.ticks < state.config.electionTicks) return
  // The token is random, so that a response to a request from before a restart is not accepted.
  // Retries reuse the token, because on a slow link each response arrives after the next request.
  quarantine.token ||= state.random.id48()
  quarantine.ticks = 0
  state.send({
    type: 'readIndex',
    from: state.id,
    to: state.leader,
    term: state.term,
    token: quarantine.token,
    amnesiac: quarantine.amnesiac
  })
}

export function handleReadIndexAnswer(
  state: RaftState,
  answer: Extract<RaftMessage, { type: 'readIndexAnswer' }>
): void {
  const { quarantine } = state
  if (quarantine === undefined || quarantine.token === 0) return
  if (answer.token !== quarantine.token || quarantine.target > 0) return
  quarantine.target = answer.index
  leaveQuarantine(state)
}

/** Ends the quarantine once all entries up to the read index are committed and durable here. */
export function leaveQuarantine(state: RaftState): void {
  const { quarantine, log } = state
  if (quarantine === undefined || quarantine.target === 0) return
  if (Math.min(log.commit, log.stableIndex) < quarantine.target) return
  state.quarantine = undefined
}
