import type { ReplicaId } from '../types.ts'

/** What a host provides so that the replicas of its group are compared: see comparison.ts. */
export interface ComparisonOptions {
  /** The interval between the starts of two passes, within which a pass also ends. 0 means none. */
  periodMs(): number
  /** Whether every replica runs a program that knows the entries and messages of a comparison. */
  isEnabled(): boolean
  /** A collision-resistant hash, such as SHA-256. It must be the same on all replicas. */
  hash(data: Buffer): Buffer
  /**
   * Stores differing rows outside the database, durably. `done` runs in a later turn. If it gets
   * false, no replica is rebuilt after this pass.
   */
  keep(difference: Difference, done: (isKept: boolean) => void): void
  /** The approximate size of the rows that one log entry compares. Default: 128 KiB. */
  readonly rangeBytes?: number
}

/** The rows of one range on which the replicas disagree. */
export interface Difference {
  /** The number of the pass. */
  readonly pass: number
  /** The log index at which the rows were read. */
  readonly index: number
  readonly rows: readonly DifferingRow[]
}

export interface DifferingRow {
  readonly key: string
  /** The row on each replica that answered; undefined where it does not exist. */
  readonly values: ReadonlyMap<ReplicaId, Buffer | undefined>
  /** The replicas that a majority contradicts. Empty if no value has a majority. */
  readonly outvoted: readonly ReplicaId[]
}

/** A replica whose rows a majority contradicts. A rebuild gives it another incarnation. */
export interface OutvotedCopy {
  readonly id: ReplicaId
  readonly incarnation: number
}

/** One comparison of all rows. Its times are from the wall clock of the leader of that time. */
export interface Pass {
  /** Counts from 1. */
  readonly number: number
  readonly startedMs: number
  /** 0 while the pass runs. */
  readonly endedMs: number
  /** The rows up to this key have been compared. */
  readonly after: string
  readonly rows: number
  /** The replicas that were absent for at least one range. */
  readonly missed: ReplicaId[]
  readonly differingRows: number
  /** The differing rows that have no majority for one value, or that could not be kept. */
  readonly undecidedRows: number
  readonly outvoted: OutvotedCopy[]
  /** The leaders whose hosts have stored the differing rows. */
  readonly keptBy: ReplicaId[]
}

/** The replicated state of a group's comparisons. */
export interface Passes {
  readonly running?: Pass | undefined
  /** The last pass that has ended. */
  readonly last?: Pass | undefined
  /** The last pass that has ended and found a difference. */
  readonly lastDiffering?: Pass | undefined
}

export interface ComparisonStatus extends Passes {
  /** Whether a majority contradicts this replica, which then avoids leading and sends no rows. */
  readonly isOutvoted: boolean
  /** Whether a difference is open. The leader then stays, because new replicas copy its rows. */
  readonly isDiffering: boolean
  /** Whether no pass has ended for two periods, although this replica has run for a while. */
  readonly isOverdue: boolean
}
