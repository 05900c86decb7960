import type { HardState, Membership, StandingRecord } from '@ringset/core/raft'
import type { RaftGroupKeys } from './keys.ts'
import type { RaftGroupLog } from './log/raft-group-log.ts'
import type { Install } from './rows/state-rows.ts'

/**
 * What remains of a Raft group's data after corruption. No leader would build on it, but it may be
 * the last copy.
 */
export interface Remains {
  readonly log: RaftGroupLog
  readonly applied: number
  readonly generation: number
  /** Log records below the start that are not deleted yet. */
  readonly sweepable: readonly number[]
}

/** The recovered state of a group, or the empty state of a new one. */
export interface RaftGroupState {
  readonly name: string
  readonly keys: RaftGroupKeys
  log: RaftGroupLog
  hardState: HardState
  applied: number
  generation: number
  membership: Membership | undefined
  install: Install | undefined
  quarantine: string | undefined
  standing: StandingRecord | undefined
  /**
   * Log and rows that remained after damage. Until a leader sends new ones, the current log and
   * rows are empty, and these stay stored.
   */
  remains: Remains | undefined
  /** Greater than all generations that have rows in the database. */
  nextGeneration: number
}
