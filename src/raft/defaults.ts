/** Options for `createReplica` that suit replicas on a local network. */

import type { RaftConfig } from './raft-api.ts'
import type { TrimLimits } from './replica/trim.ts'

const mebibyte = 1024 * 1024

/** The tick length that the timeouts of `defaultRaftConfig` assume. */
export const defaultTickMs = 20

/** A leader sends heartbeats every 80 ms, and a follower campaigns after 260 to 500 ms. */
export const defaultRaftConfig: Omit<RaftConfig, 'id'> = {
  electionTicks: 13,
  heartbeatTicks: 4,
  recampaignTicks: 3,
  checkQuorumTicks: 18,
  handOverTicks: 25,
  maxInflightMessages: 256,
  maxInflightBytes: 8 * mebibyte,
  maxMessageBytes: mebibyte / 2,
  maxUncommittedBytes: 64 * mebibyte,
  preVote: true,
  checkQuorum: true
}

/** A follower that lags by more than either limit gets a snapshot instead of entries. */
export const defaultTrimLimits: TrimLimits = {
  trailingEntries: 10_000,
  trailingBytes: 64 * mebibyte
}
