import type { HardState, Membership, StandingRecord } from '../types.ts'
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
  /** Log records before the start of the log that have not been deleted yet. */
  readonly sweepable: readonly number[]
}

/** The recovered state of a group, or the empty state of a new group. */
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
   * The log and rows that survived damage. They stay on disk, and the current log and rows stay
   * empty, until a leader sends new data.
   */
  remains: Remains | undefined
  /** Greater than all generations that have rows in the database. */
  nextGeneration: number
}
