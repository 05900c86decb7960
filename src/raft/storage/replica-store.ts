import { assert, type Log, RingsetError } from '@ringset/base'
import type { Background } from '@ringset/base/collections'
import { damagedKey } from '../replica/row-format.ts'
import type {
  RecoveredReplica,
  ReplicaStore,
  ReplicaWrite,
  RowPage,
  RowRange,
  SnapshotSource
} from '../replica/store.ts'
import type { HardState, LogEntry, SnapshotMeta } from '../types.ts'
import type { BatchSource, DiskWriter } from './disk-writer.ts'
import type { Level } from './level.ts'
import type { MetaFile } from './meta-file.ts'
import { RaftGroupChecksum } from './raft-group-checksum.ts'
import type { RaftGroupState, Remains } from './raft-group-state.ts'
import type { PointReads } from './reads/point-reads.ts'
import { readRecord } from './recovery/recover-group.ts'
import { PreparedRows, unpreparedRowsMax } from './rows/prepared-rows.ts'
import { RangeReads, type Unreadable } from './rows/range-read.ts'
import { SmallRows } from './rows/small-rows.ts'
import { readChunk } from './rows/snapshot-chunk.ts'
import { LevelSnapshotSource } from './rows/snapshot-source.ts'
import { type Progress, sameMeta } from './rows/state-rows.ts'
import { StoredRows } from './rows/stored-rows.ts'
import type { Sweeper } from './rows/sweeper.ts'
import { isDamage, storageError } from './storage-errors.ts'
import { WriteBatch } from './write-batch.ts'

export interface ReplicaStoreParts {
  readonly level: Level
  readonly reads: PointReads
  readonly writer: DiskWriter
  readonly meta: MetaFile
  readonly sweeper: Sweeper
  readonly background: Background
  readonly log: Log
  /** Stops the process. */
  fail(error: RingsetError): void
}

/**
 * Dropped log records are deleted in groups of this size. Any remainder stays until the next start.
 */
const sweepRecords = 256
/**
 * The sampling interval. It is prime, so that it does not align with a pattern in the deleted rows.
 */
const sampleEvery = 17
/**
 * Time slice for adding rows of a snapshot to a batch, so that the event loop is not blocked. Each
 * batch costs an fsync, so on a slow disk the slice is as long as an fsync, within these bounds.
 */
const installSliceMs = { min: 1, max: 8 }

/**
 * One group's part of the process's database. Its fields are the state including all queued writes,
 * except for the rows; `stage` writes the changed parts.
 */
export class LevelReplicaStore implements ReplicaStore, BatchSource {
  readonly recovered: RecoveredReplica
  readonly #parts: ReplicaStoreParts
  readonly #state: RaftGroupState
  readonly #dirty: SmallRows
  readonly #snapshots = new Set<LevelSnapshotSource>()
  readonly #reads: RangeReads
  #rows: StoredRows
  /** Changed rows for the next batch. */
  #queuedRows: ReadonlyMap<string, Buffer | undefined>[] = []
  #prepared: PreparedRows | undefined
  #isClosed = false
  /** If true, damaged rows are skipped, because no other replica has the data. */
  #salvaging = false
  /** The snapshot that is being received, and its rows that are not staged yet. */
  #installing: { readonly rows: StoredRows; readonly queued: [string, Buffer][] } | undefined
  /** The number of chunks whose rows have all been staged. */
  #installedChunks = 0
  /** Callbacks that wait until all rows of the snapshot so far are in the database. */
  readonly #installWritten: (() => void)[] = []
  /** Callbacks to run after the in-flight batch, and after the batch that is being built. */
  #afterWrite: (() => void)[] = []
  #afterNextWrite: (() => void)[] = []
  readonly #stateChecksum: RaftGroupChecksum
  /** Dropped log records from this index to the start of the log are still stored. */
  #sweptTo: number
  #unswept = 0
  #deletions = 0

  /** @param fresh true if the database has no data for the group yet. */
  constructor(parts: ReplicaStoreParts, state: RaftGroupState, fresh: boolean) {
    this.#parts = parts
    this.#state = state
    const { hardState, applied, membership, quarantine, standing, remains } = state
    this.recovered = {
      hardState,
      applied,
      membership,
      quarantine,
      standing,
      remains: remains && endOf(remains)
    }
    this.#dirty = new SmallRows(state, parts.meta, fresh)
    this.#rows = this.#rowsOf(state.generation)
    if (state.install !== undefined) {
      this.#installing = { rows: this.#rowsOf(state.install.generation), queued: [] }
      this.#installedChunks = state.install.chunks
    }
    this.#stateChecksum = new RaftGroupChecksum(state.name)
    this.#reads = new RangeReads(
      parts,
      (error, where) => this.#passesOver(error, where),
      error => void this.#unreadable(error)
    )
    this.#sweptTo = state.log.start.index + 1
  }

  /** Marks everything except the rows for rewriting, after recovery has corrected it. */
  markCorrected(): void {
    this.#dirty.markAll()
  }

  firstIndex(): number {
    return this.#state.log.firstIndex()
  }

  lastIndex(): number {
    return this.#state.log.lastIndex()
  }

  term(index: number): number | undefined {
    return this.#state.log.term(index)
  }

  entries(from: number, to: number, maxBytes: number): LogEntry[] {
    return this.#state.log.entries(from, to, maxBytes)
  }

  getState(key: string): Buffer | undefined {
    try {
      return this.#rows.get(key)
    } catch (error) {
      if (this.#passesOver(error as Error, { key })) return undefined
      if (this.#isOnlyCopy && damagedKey(error) !== undefined) throw error
      throw this.#unreadable(error as Error)
    }
  }

  /** Whether no other replica could replace the rows, so that a restart would repair nothing. */
  get #isOnlyCopy(): boolean {
    const { voters = [], outgoing = [] } = this.#state.membership ?? {}
    return voters.length === 1 && outgoing.length === 0
  }

  isAbsent(key: string): boolean {
    return this.#rows.isAbsent(key)
  }

  readStates(keys: readonly string[], done: (values?: (Buffer | undefined)[]) => void): void {
    // Ignore errors here. `getState` reports the damage when the row is needed.
    this.#rows.getMany(keys).then(done, () => done())
  }

  prepareRows(rows: ReadonlyMap<string, Buffer | undefined>, done: () => void): boolean {
    if (rows.size <= unpreparedRowsMax || this.#isClosed) return false
    this.#prepared?.drop()
    this.#prepared = new PreparedRows(rows, new WriteBatch(this.#parts.level))
    this.#prepared.start(this.#rows, this.#parts.background, done)
    return true
  }

  takeBatch(): WriteBatch | undefined {
    const prepared = this.#prepared
    if (prepared === undefined || prepared.rows !== this.#queuedRows[0]) return undefined
    this.#prepared = undefined
    this.#queuedRows.shift()
    return prepared.batch
  }

  readRange(range: RowRange, done: (page: RowPage) => void): void {
    this.#reads.read(this.#rows.prefix, range, done, this.#isOnlyCopy)
  }

  /** Estimates the on-disk size of the rows between two keys, excluding recent writes. */
  estimateBytes(after: string, before: string): Promise<number> {
    const keyOf = (key: string): Buffer => Buffer.concat([this.#rows.prefix, Buffer.from(key)])
    return this.#parts.level.approximateSize(keyOf(after), keyOf(before))
  }

  write(write: ReplicaWrite, done: () => void): void {
    const state = this.#state
    const dirty = this.#dirty
    if (write.truncateFrom !== undefined) {
      assert(write.truncateFrom > state.applied, 'applied entries are never truncated', {
        from: write.truncateFrom,
        applied: state.applied
      })
      state.log.truncate(write.truncateFrom)
    }
    if (write.skipTo !== undefined) this.#restartLog(write.skipTo)
    if (write.entries !== undefined && write.entries.length > 0) {
      this.#giveUpRemains()
      state.log.append(write.entries)
    }
    if (write.added !== undefined) this.#queuedRows.push(write.added)
    if (write.rows !== undefined) {
      assert(write.applied !== undefined, 'rows are written with their applied index')
      this.#queuedRows.push(write.rows)
      this.#reportDeletions(write.rows)
    }
    if (write.applied !== undefined) {
      assert(
        write.applied >= state.applied && write.applied <= state.log.lastIndex(),
        'the applied index neither decreases nor exceeds the log',
        { applied: write.applied, before: state.applied, last: state.log.lastIndex() }
      )
      state.applied = write.applied
      dirty.progress = true
    }
    if (write.membership !== undefined) {
      state.membership = write.membership
      dirty.membership = true
    }
    if (write.hardState !== undefined) {
      state.hardState = write.hardState
      dirty.hardState = true
    }
    if (write.healed === true && state.quarantine !== undefined) {
      state.quarantine = undefined
      dirty.quarantine = true
    }
    if (write.standing !== undefined) {
      state.standing = write.standing
      dirty.standing = true
    }
    if (write.compactTo !== undefined) this.#compact(write.compactTo)
    const isLazy = !write.sync && write.rows === undefined && write.added !== undefined
    if (isLazy) this.#parts.writer.enqueueLazily(this, done)
    else this.#parts.writer.enqueue(this, write.sync, done)
  }

  openSnapshot(): SnapshotSource {
    const { applied, membership, log, keys, generation } = this.#state
    const term = log.term(applied)
    assert(term !== undefined && membership !== undefined, 'the state of a snapshot is known')
    const stored = readRecord<Progress>(this.#parts.level, keys.progress).value
    assert(stored?.applied === applied, 'the rows of a snapshot are stored', { applied })
    const range = keys.rowRange(generation, generation + 1)
    const source = new LevelSnapshotSource({
      level: this.#parts.level,
      meta: { index: applied, term, membership },
      range,
      walk: this.#parts.reads.walk(range),
      prefixBytes: keys.rowPrefix(generation).length,
      emptiesDamaged: this.#isOnlyCopy,
      unreadable: error => void this.#unreadable(error),
      closed: () => this.#snapshots.delete(source)
    })
    this.#snapshots.add(source)
    return source
  }

  beginInstall(meta: SnapshotMeta, snapshotId: number): number {
    const state = this.#state
    const held = state.install
    if (held?.snapshotId === snapshotId && sameMeta(held.meta, meta)) return held.chunks
    this.dropInstall()
    const generation = state.nextGeneration++
    state.install = { snapshotId, meta, generation, chunks: 0 }
    this.#installedChunks = 0
    this.#installing = { rows: this.#rowsOf(generation), queued: [] }
    this.#dirty.install = true
    this.#parts.writer.touch(this)
    return 0
  }

  installChunk(chunk: number, data: Buffer, done?: () => void): void {
    const install = this.#state.install
    assert(install !== undefined && this.#installing !== undefined, 'an install is under way')
    assert(chunk === install.chunks, 'snapshot chunks come in order', {
      chunk,
      wanted: install.chunks
    })
    for (const row of readChunk(Buffer.from(data))) this.#installing.queued.push(row)
    this.#state.install = { ...install, chunks: chunk + 1 }
    this.#dirty.install = true
    if (done !== undefined) this.#installWritten.push(done)
    this.#parts.writer.touch(this)
  }

  dropInstall(): void {
    const { install } = this.#state
    if (install === undefined) return
    this.#sweepRowsLater(install.generation)
    this.#state.install = undefined
    this.#installing = undefined
    this.#installWritten.length = 0
    this.#dirty.install = true
    this.#parts.writer.touch(this)
  }

  finishInstall(hardState: HardState, done: () => void): void {
    const { install, keys, log } = this.#state
    assert(install !== undefined, 'an install is under way')
    if (install.meta.index >= log.start.index) {
      this.#switchToInstall(hardState, done)
      return
    }
    // The log will reuse the keys of compacted records. Those must be gone first, and no sweep may
    // remain that would delete the new records.
    const { sweeper, writer } = this.#parts
    this.#afterNextWrite.push(() => {
      sweeper.add(keys.logRange(0, log.start.index + 1))
      sweeper.flush()
      sweeper.whenSwept(() => this.#switchToInstall(hardState, done))
    })
    writer.enqueue(this, true, () => {})
  }

  #switchToInstall(hardState: HardState, done: () => void): void {
    const state = this.#state
    const install = state.install
    const installing = this.#installing
    assert(install !== undefined && installing !== undefined, 'an install is under way')
    if (installing.queued.length > 0) {
      this.#installWritten.push(() => this.#switchToInstall(hardState, done))
      return
    }
    this.#installWritten.length = 0
    this.#restartLog(install.meta)
    this.#sweepRowsLater(state.generation)
    this.#afterNextWrite.push(() => {
      this.#rows = installing.rows
    })
    this.#installing = undefined
    state.install = undefined
    state.generation = install.generation
    state.membership = install.meta.membership
    state.hardState = hardState
    const dirty = this.#dirty
    dirty.hardState = dirty.membership = dirty.install = true
    this.#parts.writer.enqueue(this, true, done)
  }

  /** Replaces the log with an empty one that begins after an applied entry. */
  #restartLog({ index, term }: Pick<SnapshotMeta, 'index' | 'term'>): void {
    this.#giveUpRemains()
    this.#state.applied = index
    this.#state.log.reset(index, term)
    this.#sweepLogLater()
    this.#dirty.progress = this.#dirty.logStart = true
  }

  stage(batch: WriteBatch): void {
    const { keys } = this.#state
    if (this.#afterNextWrite.length > 0) this.#afterWrite = this.#afterNextWrite.splice(0)
    this.#kept.log.stage(batch, keys)
    if (this.#queuedRows.length > 0) this.#stageRows(batch)
    const installing = this.#installing
    installing?.rows.stageSome(batch, installing.queued, this.#installSliceMs())
    const waiting = installing?.queued.length ?? 0
    // The stored record must not count a chunk whose rows are still queued.
    if (waiting === 0) this.#installedChunks = this.#state.install?.chunks ?? 0
    this.#dirty.stage(batch, this.#installedChunks)
    this.#dirty.install = waiting > 0
  }

  #installSliceMs(): number {
    const { min, max } = installSliceMs
    return Math.min(max, Math.max(min, this.#parts.writer.times().recentMs))
  }

  #stageRows(batch: WriteBatch): void {
    for (const rows of this.#queuedRows.splice(0)) {
      for (const key of rows.keys()) this.#rows.stage(batch, key, rows.get(key))
    }
  }

  wrote(): void {
    this.#kept.log.wrote()
    if (this.#installing !== undefined) this.#continueInstall(this.#installing.queued.length)
    if (this.#afterWrite.length > 0) for (const act of this.#afterWrite.splice(0)) act()
  }

  #continueInstall(waitingRows: number): void {
    if (waitingRows > 0) this.#parts.writer.touch(this)
    else if (this.#installWritten.length > 0)
      for (const act of this.#installWritten.splice(0)) act()
  }

  stateChecksum(): number {
    return this.#stateChecksum.of(this.#state.hardState, this.#kept)
  }

  salvage(): number | undefined {
    const state = this.#state
    const { remains } = state
    this.#salvaging = true
    if (remains === undefined) return undefined
    state.remains = undefined
    state.log = remains.log
    state.applied = remains.applied
    state.generation = remains.generation
    this.#rows = this.#rowsOf(remains.generation)
    this.#sweptTo = remains.log.start.index + 1
    return remains.applied
  }

  /** Discards the remains, because data from a leader replaces them. */
  #giveUpRemains(): void {
    const state = this.#state
    const { remains } = state
    if (remains === undefined) return
    state.remains = undefined
    state.log = remains.log
    state.log.reset(0, 0)
    state.log.discard(remains.sweepable)
    this.#sweepRowsLater(remains.generation)
    this.#dirty.progress = this.#dirty.logStart = this.#dirty.quarantine = true
  }

  /** The log and rows that are actually stored on disk. */
  get #kept(): RaftGroupState | Remains {
    return this.#state.remains ?? this.#state
  }

  /** Closes all open reads, before the database closes. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#prepared?.drop()
    this.#prepared = undefined
    await Promise.all([...this.#snapshots].map(source => source.release()))
    await this.#reads.close()
  }

  #compact(index: number): void {
    const { log, applied } = this.#state
    assert(index <= applied + 1, 'only applied entries are compacted', { index, applied })
    const dropped = log.compact(index)
    if (dropped === 0) return
    this.#dirty.logStart = true
    this.#unswept += dropped
    if (this.#unswept >= sweepRecords) this.#sweepLogLater()
  }

  /**
   * Resumes from the last deleted record. If it started from the beginning of the log, LevelDB
   * would iterate over all keys deleted since its last compaction.
   */
  #sweepLogLater(): void {
    const { keys, log } = this.#state
    const range = keys.logRange(this.#sweptTo, log.start.index + 1)
    this.#sweptTo = log.start.index + 1
    this.#unswept = 0
    const deleted = keys.logRange(0, this.#sweptTo)
    this.#afterNextWrite.push(() => {
      this.#parts.sweeper.add(range)
      this.#parts.sweeper.logDeleted(deleted)
    })
  }

  /** Estimates the size of the deleted rows from a sample. */
  #reportDeletions(rows: ReadonlyMap<string, Buffer | undefined>): void {
    let sizeBytes = 0
    for (const key of rows.keys()) {
      if (rows.get(key) !== undefined || ++this.#deletions % sampleEvery !== 0) continue
      sizeBytes += sampleEvery * (key.length + this.#sizeOf(key))
    }
    if (sizeBytes === 0) return
    const { keys, generation } = this.#state
    const range = keys.rowRange(generation, generation + 1)
    this.#afterNextWrite.push(() => this.#parts.sweeper.rowsDeleted(range, sizeBytes))
  }

  #sizeOf(key: string): number {
    try {
      return this.getState(key)?.length ?? 0
    } catch (error) {
      if (damagedKey(error) === undefined) throw error
      return 0
    }
  }

  #sweepRowsLater(generation: number): void {
    const range = this.#state.keys.rowRange(generation, generation + 1)
    this.#afterNextWrite.push(() => this.#parts.sweeper.addRows(range))
  }

  #rowsOf(generation: number): StoredRows {
    return new StoredRows(this.#parts.reads, this.#state.keys.rowPrefix(generation))
  }

  #passesOver(error: Error, where: Unreadable): boolean {
    if (!this.#salvaging || !isDamage(error)) return false
    this.#parts.log.error('row_passed_over', { group: this.#state.name, ...where })
    return true
  }

  /**
   * Stops the process. After damage the next start quarantines the group's log and rows until a
   * leader replaces them. A closed database is a caller error.
   */
  #unreadable(error: Error & { code?: string }): Error {
    if (error.code === 'LEVEL_DATABASE_NOT_OPEN') return error
    const { name } = this.#state
    // A compaction would parse a damaged block of a table, so the whole database is replaced.
    const isOfTable = error instanceof RingsetError && error.facts.file !== undefined
    const damaged = isDamage(error) && !isOfTable
    const failure = damaged
      ? new RingsetError(
          'DATA_DAMAGED',
          'the stored rows cannot be read back',
          { group: name, row: damagedKey(error) },
          error
        )
      : storageError(error)
    if (damaged) this.#parts.meta.markRowsDamaged(name)
    this.#parts.fail(failure)
    return failure
  }
}

function endOf({ log, applied }: Remains): RecoveredReplica['remains'] {
  const lastIndex = log.lastIndex()
  return { applied, lastIndex, lastTerm: log.term(lastIndex) ?? 0 }
}

/** The store of a group in the database. */
export type MeasuredStore = ReplicaStore & Pick<LevelReplicaStore, 'estimateBytes'>
