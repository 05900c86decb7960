import type { ClusterConfig } from './schema/schema.ts'

/** Pause before a candidate repeats a lost election: random, up to three times this value. */
const recampaignMinMs = 50
/** Timeout of a planned hand-over of leadership. */
const transferMs = 500
/** Limits of a leader; see docs/reference/limits.md. */
const maxInflightMessages = 256
const maxInflightBytes = 8 * 1024 * 1024
const maxMessageBytes = 512 * 1024
const maxUncommittedBytes = 64 * 1024 * 1024

/**
 * The `raft` section for the Raft core, with times in ticks.
 *
 * Pre-vote and check-quorum cannot be turned off: without them one unstable link causes an election
 * each time it returns.
 */
export function raftSettings({ raft }: Pick<ClusterConfig, 'raft'>) {
  const ticks = (timeMs: number) => Math.ceil(timeMs / raft.tickMs)
  return {
    electionTicks: ticks(raft.electionMinMs),
    heartbeatTicks: ticks(raft.heartbeatMs),
    recampaignTicks: ticks(recampaignMinMs),
    checkQuorumTicks: ticks(raft.checkQuorumMs),
    handOverTicks: ticks(transferMs),
    maxInflightMessages,
    maxInflightBytes,
    maxMessageBytes,
    maxUncommittedBytes,
    preVote: true,
    checkQuorum: true
  }
}
