import type { ClusterConfig } from './schema/schema.ts'

/** All Raft timeouts are rounded up to whole ticks of this length. */
export const raftTickMs = 20
/** A leader without a quorum steps down after this many minimum election timeouts. */
const checkQuorumFactor = 1.4
/**
 * The minimum delay before a candidate retries a lost election. The actual delay is random, up to
 * three times this value.
 */
const recampaignMinMs = 50
/** Timeout for a planned leadership transfer. */
const transferMs = 500
/** Limits on a leader. */
const maxInflightMessages = 256
/**
 * Total size of unanswered appends to one follower. At the limit: the leader waits for a response.
 */
const maxInflightBytes = 8 * 1024 * 1024
/** Size of one append. At the limit: the rest follows in the next append. */
const maxMessageBytes = 512 * 1024
/** Uncommitted bytes. At the limit: `OVERLOADED`. */
const maxUncommittedBytes = 64 * 1024 * 1024

/**
 * The `raft` section for the Raft core, with times in ticks.
 *
 * Pre-vote and check-quorum cannot be turned off: without them one unstable link causes an election
 * each time it recovers.
 */
export function raftSettings({ raft }: Pick<ClusterConfig, 'raft'>) {
  const ticks = (timeMs: number) => Math.ceil(timeMs / raftTickMs)
  const heartbeatTicks = ticks(raft.heartbeatMs)
  // Even after rounding, a timeout must outlast two heartbeats.
  const timeoutTicks = (timeMs: number) => Math.max(ticks(timeMs), 2 * heartbeatTicks + 1)
  return {
    electionTicks: timeoutTicks(raft.electionMinMs),
    heartbeatTicks,
    recampaignTicks: ticks(recampaignMinMs),
    checkQuorumTicks: timeoutTicks(raft.electionMinMs * checkQuorumFactor),
    handOverTicks: ticks(transferMs),
    maxInflightMessages,
    maxInflightBytes,
    maxMessageBytes,
    maxUncommittedBytes,
    preVote: true,
    checkQuorum: true
  }
}
