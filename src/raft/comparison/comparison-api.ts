import type { ReplicaId } from '../types.ts'

/** What a host provides so that the replicas of its group are compared: see comparison.ts. */
export interface ComparisonOptions {
  /** The interval between the starts of two passes, within which a pass also ends. 0 means none. */
  periodMs(): number
  /** Whether every replica runs a program that knows the entries and messages of a comparison. */
  isEnabled(): boolean
  /**
   * Whether every replica also knows range checks, and the fields `covered`, `disputed` and
   * `chosen` of a pass. Until then those fields stay empty.
   */
  isExtended(): boolean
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
  /** The replicas that a majority, or the chosen replica, contradicts. Empty if undecided. */
  readonly outvoted: readonly ReplicaId[]
}

/** The rows that a verdict is about. A rebuild gives a replica another incarnation. */
export interface JudgedCopy {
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
  /** The replicas that answered for every range. Empty if the pass has not recorded them. */
  readonly covered: ReplicaId[]
  readonly differingRows: number
  /** The differing rows that have no majority for one value, or that could not be kept. */
  readonly undecidedRows: number
  /**
   * The replicas that a majority, or the chosen replica, contradicts. Once the pass has ended, this
   * includes the earlier verdicts that it could not refute, and so does `disputed`.
   */
  readonly outvoted: JudgedCopy[]
  /** The replicas that disagree on a row without a majority. */
  readonly disputed: JudgedCopy[]
  /** The replica whose version wins in every row, because an operator has chosen it; 0 if none. */
  readonly chosen: ReplicaId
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
  /** Whether this replica's rows are in doubt: it is outvoted, or a party to an undecided row. */
  readonly isDisputed: boolean
  /** The members that are outvoted. */
  readonly outvoted: readonly ReplicaId[]
  /** Whether any member's rows are in doubt. The leader then stays, because it serves the reads. */
  readonly isDiffering: boolean
  /** Whether no pass has ended for two periods, although this replica has run for a while. */
  readonly isOverdue: boolean
}

/** The rows with `after` < key ≤ `through`. */
export interface KeyRange {
  readonly after: string
  readonly through: string
}

/** The result of `ReplicaApi.checkRanges`. */
export type RangeCheck =
  | {
      /** A majority has the leader's rows, and no other voter that answered differs unreported. */
      readonly outcome: 'equal'
      /** What is left of the ranges, because they were too large for one check. */
      readonly rest: readonly KeyRange[]
      /** The voters that were not compared, because they are down or slow. */
      readonly missed: readonly ReplicaId[]
    }
  | { readonly outcome: 'differing' | 'unanswered' }
