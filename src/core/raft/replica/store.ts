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
  /** Term of an entry; also of `firstIndex − 1` (kept at compaction). Undefined when unknown. */
  term(index: number): number | undefined
  /** Entries from ≤ index < to: at least one if there is one, then as many as fit in `maxBytes`. */
  entries(from: number, to: number, maxBytes: number): LogEntry[]

  // State machine rows. Keys compare by their UTF-8 bytes.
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
   * Spreads the work for a large write over several turns. Nothing changes until `write` gets the
   * same map. False if the rows are too few for that: `done` is not called then.
   */
  prepareRows(rows: ReadonlyMap<string, Buffer | undefined>, done: () => void): boolean
  /**
   * Rows in order, as stored at the time of the call. `done` runs in a later turn, unless the
   * process exits first.
   */
  readRange(range: RowRange, done: (page: RowPage) => void): void

  /**
   * Queues one atomic write; writes take effect in the order of the calls. `done` runs in a later
   * turn, once this write and all earlier ones are durable (`sync`) or at least in the database
   * (not `sync`). After a failure `done` is not called: the process stops.
   */
  write(write: ReplicaWrite, done: () => void): void

  /**
   * The group is abandoned, and no replica has more data than this one. Restores the damaged copy
   * if it is still retained. From now on skips damaged rows instead of stopping the process.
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
  // one synced atomic write. After an earlier crash the old state is complete.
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
  /** Approximate size of a page. It has at least one row if there is any. */
  readonly maxBytes: number
  /**
   * An earlier read of the same caller has covered this range, and the rows need not be newer than
   * that one's. A replica then does not write its held rows first.
   */
  readonly isContinued?: boolean
  /**
   * Selects the keys that the caller uses. The page also contains other rows, but they may be
   * stale, so a scan for rare rows does not force a checkpoint. It is called for each unwritten
   * key in the range, until it selects one.
   */
  readonly filter?: (key: string) => boolean
}

/**
 * Some rows, ascending by key. With `more`, additional rows may follow the last one; the page is
 * then not empty.
 */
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
   * Why the replica is in quarantine, as a text for the operator; undefined if the log and the rows
   * have passed their checks. In quarantine the replica must not vote or campaign, and its
   * acknowledgements do not count, until it has caught up from a leader.
   */
  readonly quarantine: string | undefined
  /** The record of `Vouching`, as it was last written; undefined if it never was. */
  readonly standing?: StandingRecord | undefined
  /**
   * After damage, the log and rows match no leader's. They are moved aside, and the store appears
   * empty. The first entry or a complete snapshot replaces them.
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
   * Rows that never change. They may be stored before the entry that created them is `applied`: it
   * writes them again.
   */
  readonly added?: ReadonlyMap<string, Buffer>
  /** Changed rows; `undefined` deletes. */
  readonly rows?: ReadonlyMap<string, Buffer | undefined>
  /** The rows now include the effects of all entries up to this index. Always given with `rows`. */
  readonly applied?: number
  readonly membership?: Membership
  /** Entries below this index may be dropped (they are applied and durable). */
  readonly compactTo?: number
  /** The replica has caught up from a leader: this write ends its quarantine. */
  readonly healed?: boolean
  readonly standing?: StandingRecord
  /** The write is synced, so that `done` means that it is durable. */
  readonly sync: boolean
}

export interface SnapshotSource {
  readonly meta: SnapshotMeta
  /**
   * The next chunk of approximately `maxBytes` at most, empty and `last` at the end. One call at a
   * time. The work is sliced, so that no call blocks for long.
   */
  next(maxBytes: number, done: (chunk: { data: Buffer; last: boolean }) => void): void
  close(): void
}
