/**
 * A row whose owner keeps it decoded. It is encoded when it is written or read, not at each change.
 */
export interface LiveRow {
  /** The row as of the last applied entry; undefined: it does not exist. */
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
   */
  apply(index: number, data: Buffer, rows: Rows): unknown[]
  /** Adds the keys of rows that `apply` will probably read from the disk. It changes no state. */
  addUncached?(data: Buffer, keys: string[]): void
  /** All rows were replaced (snapshot installed): clear all caches. */
  reset(): void
}
