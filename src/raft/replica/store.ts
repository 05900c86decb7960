import type { HardState, LogEntry, Membership, SnapshotMeta, StandingRecord } from '../types.ts'

/**
 * A replica's storage interface. One store serves one group; the stores of one process share a
 * database and its synced writes. Reads of the log are synchronous and include all earlier writes,
 * durable or not. Reads of rows may lack the rows of a write until its `done` is called.
 */
export interface ReplicaStore {
  /** What the disk held when the store was opened. */
  readonly recovered: RecoveredReplica

  // Log
  /** Oldest index still in the log; `lastIndex + 1` when it is empty. */
  firstIndex(): number
  lastIndex(): number
  /** Returns an entry's term, or undefined if unknown. Compaction keeps it for `firstIndex − 1`. */
  term(index: number): number | undefined
  /**
   * Returns the entries in [`from`, `to`) that fit in `maxBytes`, but at least one if any exist.
   */
  entries(from: number, to: number, maxBytes: number): LogEntry[]

  // State machine rows. Keys compare by their UTF-8 bytes.
  /**
   * A row that fails its checksum stops the store, so that the other replicas replace it. In a
   * group with one voter, this throws DATA_DAMAGED with the key instead, and a page has that row
   * empty.
   */
  getState(key: string): Buffer | undefined
  /** Whether the store can tell, without disk I/O, that `getState` would find nothing. */
  isAbsent(key: string): boolean
  /**
   * Reads several rows like `getState`, but off the event loop. The result is undefined if any row
   * is unreadable.
   */
  readStates(
    keys: readonly string[],
    done: (values?: readonly (Buffer | undefined)[]) => void
  ): void
  /**
   * Prepares a large write over several event loop turns. Nothing changes until the same map is
   * passed to `write`. Returns false, and never calls `done`, if there are too few rows to need it.
   */
  prepareRows(rows: ReadonlyMap<string, Buffer | undefined>, done: () => void): boolean
  /**
   * Reads rows in key order, as stored at the time of the call. `done` runs in a later turn, unless
   * the process exits first.
   */
  readRange(range: RowRange, done: (page: RowPage) => void): void

  /**
   * Queues one atomic write; writes take effect in the order of the calls. `done` runs in a later
   * turn, once this write and all earlier ones are durable (`sync`) or at least in the database
   * (not `sync`). After a failure `done` is not called: the process stops.
   */
  write(write: ReplicaWrite, done: () => void): void

  /**
   * Call it when the group is abandoned and no other replica has more data. Restores the damaged
   * copy if it is still retained. From then on, the store skips damaged rows instead of stopping
   * the process.
   * @returns the applied index of the restored data.
   */
  salvage(): number | undefined

  /**
   * Opens a frozen view of all rows, with their applied index, to send it as a snapshot. No write
   * that changes that index may be in progress.
   */
  openSnapshot(): SnapshotSource

  // Receiving snapshots. Rows are written to a new generation beside the live one. `finishInstall`
  // switches to it, sets applied index and membership, and resets the log to the snapshot point, in
  // one synced atomic write. A crash before that leaves the old state intact.
  /**
   * Starts to receive a snapshot and drops any other unfinished one. Returns the number of chunks
   * of this snapshot that are already stored.
   */
  beginInstall(meta: SnapshotMeta, snapshotId: number): number
  /**
   * Stores chunk number `chunk`; chunks come in order. `data` comes from `SnapshotSource.next`;
   * throws DATA_DAMAGED if malformed. `done` runs in a later turn, once there is room for the next
   * chunk, unless the install ends first.
   */
  installChunk(chunk: number, data: Buffer, done?: () => void): void
  /** Discards a partially received snapshot. */
  dropInstall(): void
  /**
   * Switches to the received snapshot, even if it precedes the log. No rows may be written until
   * `done` is called.
   */
  finishInstall(hardState: HardState, done: () => void): void
}

/** Rows with `after` < key < `before`. */
export interface RowRange {
  readonly after: string
  readonly before: string
  /** The approximate page size. A page contains at least one row unless the range is empty. */
  readonly maxBytes: number
  /**
   * True if an earlier read by the same caller covered this range, and the rows need not be any
   * newer. The replica then skips flushing its buffered rows first.
   */
  readonly isContinued?: boolean
  /**
   * Selects the keys that the caller uses. The page also contains other rows, but they may be
   * stale, so a scan for rare rows does not force a checkpoint. It is called for each unwritten
   * key in the range, until it selects one.
   */
  readonly filter?: (key: string) => boolean
  /**
   * Ascending, disjoint parts of the range. The page then has only the first key of each part that
   * is not empty, with an empty value, and `maxBytes` does not apply. A part costs a fraction of a
   * read of its own.
   */
  readonly probes?: readonly Pick<RowRange, 'after' | 'before'>[]
}

/** A page of rows, sorted by key. If `more` is set, more may follow, and the page is not empty. */
export interface RowPage {
  readonly rows: readonly (readonly [key: string, value: Buffer])[]
  readonly more: boolean
}

export interface RecoveredReplica {
  readonly hardState: HardState
  /** Index of the last entry whose effects are in the rows. */
  readonly applied: number
  /**
   * The membership as of `applied`; undefined for a group that has never been started on this node.
   */
  readonly membership: Membership | undefined
  /**
   * Why the replica is in quarantine, as a message for the operator; undefined if the log and the
   * rows have passed their checks. In quarantine the replica must not vote or campaign, and its
   * acknowledgements do not count, until it has caught up from a leader.
   */
  readonly quarantine: string | undefined
  /** The last record that `Vouching` wrote, if any. */
  readonly standing?: StandingRecord | undefined
  /**
   * Set if the log and rows are damaged, and so match no leader's. They are moved aside, and the
   * store appears empty. The first entry or a complete snapshot replaces them.
   */
  readonly remains?: RemainsEnd | undefined
}

/** The last log position of a retained damaged copy. */
export interface RemainsEnd {
  readonly applied: number
  readonly lastIndex: number
  readonly lastTerm: number
}

export interface ReplicaWrite {
  readonly hardState?: HardState | undefined
  /** Drop all entries from this index on before `entries` are added. */
  readonly truncateFrom?: number | undefined
  /**
   * Drop the whole log before `entries` are added, and continue it after this higher index. The
   * rows stay as they are, and count as applied up to it.
   */
  readonly skipTo?: { readonly index: number; readonly term: number }
  /** New entries. They are contiguous, and follow the last remaining entry. */
  readonly entries?: readonly LogEntry[]
  /**
   * Immutable rows. They may be stored before their entry is `applied`, because replaying that
   * entry writes them again.
   */
  readonly added?: ReadonlyMap<string, Buffer>
  /** The changed rows. A value of `undefined` deletes the row. */
  readonly rows?: ReadonlyMap<string, Buffer | undefined>
  /** The rows now include the effects of all entries up to this index. Always given with `rows`. */
  readonly applied?: number
  readonly membership?: Membership
  /** Entries below this index may be dropped (they are applied and durable). */
  readonly compactTo?: number
  /** If true, this write ends the replica's quarantine, because it has caught up from a leader. */
  readonly healed?: boolean
  readonly standing?: StandingRecord
  /** Whether to sync the write, so that it is durable when `done` is called. */
  readonly sync: boolean
}

export interface SnapshotSource {
  readonly meta: SnapshotMeta
  /**
   * Reads the next chunk, of up to about `maxBytes`. The final chunk is empty and has `last` set.
   * Calls must not overlap. The work is sliced, so that no call blocks for long.
   */
  next(maxBytes: number, done: (chunk: { data: Buffer; last: boolean }) => void): void
  close(): void
}
