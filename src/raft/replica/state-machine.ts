/**
 * A row whose owner keeps it decoded. It is encoded when it is written or read, not at each change.
 */
export interface LiveRow {
  /** The row as of the last applied entry; undefined if it does not exist. */
  encode(): Buffer | undefined
}

/** Rows as seen while applying: the last write wins, and reads see writes of the same entry. */
export interface Rows {
  get(key: string): Buffer | undefined
  put(key: string, value: Buffer | LiveRow): void
  /**
   * Adds a row that never changes until it is deleted; to replace it, delete it first. It may reach
   * the disk before the other rows of its entry; applying the entry again after a crash writes the
   * same value.
   */
  add(key: string, value: Buffer): void
  delete(key: string): void
}

/** Runs a read-only function. Aborts it and returns undefined at the first row not in memory. */
export type Attempt = <T>(read: () => T) => T | undefined

/**
 * Discovers the rows that some work will need, by attempting its reads. Reads that do not depend on
 * each other belong in separate attempts, so that they share a round. The plan runs again after
 * each round.
 */
export type ReadPlan = (attempt: Attempt) => void

/**
 * A deterministic state machine: it takes an entry and returns rows and a result. It uses no clock,
 * no randomness and no data outside `rows`; the leader writes values that depend on them into the
 * entry.
 */
export interface StateMachine {
  /**
   * Applies one committed normal entry. Returns one result per command in it, in order, for the
   * leader that proposed it; other replicas drop the results. Malformed data throws: the proposer
   * has validated it, so this is a broken invariant.
   * @throws the error of `rowDamage` if a row is unusable. The replica then undoes the entry, calls
   *   `reset`, and stalls (../damage/damage.ts). If the row is among `markedKeys`, the machine
   *   should instead refuse the commands that need it, and leave no trace of them.
   */
  apply(index: number, data: Buffer, rows: Rows): unknown[]
  /** Attempts the reads that `apply` will probably need, like a `ReadPlan`. */
  plan?(data: Buffer, rows: Pick<Rows, 'get'>, attempt: Attempt): void
  /**
   * Whether an entry contains no change by a user or an operator. A forked log with only such
   * entries is discarded automatically (see ../lineage/lineage-guard.ts). Default: false.
   */
  isHousekeeping?(data: Buffer): boolean
  /** Called after a snapshot or a stall has replaced rows. It must clear all caches. */
  reset(): void
}
