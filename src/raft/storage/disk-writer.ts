/*
 * Group commit for all Raft groups of a process, which share one database. An fsync is slow, so
 * while one batch is being written, all further writes collect in the next (double buffering,
 * Ongaro's dissertation §10.2).
 *
 * Every batch is synced, even if its writers do not need that. LevelDB switches to a new
 * write-ahead log without syncing the old one, so a power cut could otherwise lose an unsynced
 * batch and keep a later one. Writes that nobody waits for are delayed briefly to share an fsync.
 *
 * Each batch carries a *super record*: a sequence number and checksums that chain it to the
 * previous batch. From these, the next start detects a batch that is missing from the database's
 * write-ahead log. Records below the *floor* are no longer needed, and are deleted.
 *
 * Invariants:
 * - At most one batch is in flight, and callbacks run in order, after their batch is written.
 * - A batch starts only when all earlier batches are durable.
 * - After a failed write nothing more is written and no callback runs, so Raft never acknowledges
 *   data that may not be on disk.
 */

import type { Log, Metrics, RingsetError } from '@ringset/base'
import type { DiskFaults } from './disk-faults.ts'
import { superKey } from './keys.ts'
import type { Level } from './level.ts'
import type { MetaFile } from './meta-file.ts'
import type { PointReads } from './reads/point-reads.ts'
import type { Sweeper } from './rows/sweeper.ts'
import { storageError } from './storage-errors.ts'
import { putSuper } from './super-codec.ts'
import { WriteBatch } from './write-batch.ts'

/** A source of writes: one group, or the database itself. */
export interface BatchSource {
  /**
   * Returns a batch that already contains some of the queued writes, to be used as the next batch.
   */
  takeBatch?(): WriteBatch | undefined
  /** Adds everything queued so far. */
  stage(batch: WriteBatch): void
  /** Called once the data from the last `stage` is in the database. */
  wrote(): void
  /** CRC-32 of the staged state. The database's state checksum is the XOR over all sources. */
  stateChecksum(): number
}

export interface DiskWriterParts {
  readonly level: Level
  readonly reads: Pick<PointReads, 'willWrite'>
  readonly meta: MetaFile
  readonly sweeper: Sweeper
  readonly log: Log
  readonly metrics: Metrics
  /**
   * Super records are kept for this many bytes of batches. It must exceed the capacity of the
   * write-ahead log.
   */
  readonly superWindowBytes: number
  /**
   * Whether LevelDB's fsync leaves the data in the drive's cache, as on macOS. Node's fsync uses
   * F_FULLFSYNC there, which flushes the whole cache, so each batch is followed by a write of the
   * meta file.
   */
  readonly needsDriveFlush: boolean
  /** Set only in processes that allow fault injection. */
  readonly faults?: DiskFaults | undefined
  /** Halts the writer if the files that it writes are no longer in its directory. */
  checkDirectory?(): void
  fail(error: RingsetError): void
}

/** How long the writes of a database take. */
export interface WriteTimes {
  /** How long the current write has been running, or 0 if there is none. */
  readonly pendingMs: number
  /** The median duration of the last synced writes; 0 if there has been none for a minute. */
  readonly recentMs: number
}

const recentSyncs = 5
const recentForMs = 60_000
/** A write is acknowledged only if the directory was checked within this time. */
const directoryCheckMs = 100
const floorSteps = 8
/** How long a write that nobody waits for may wait for another write. */
const lingerMs = 5
/** A batch larger than this is not reused, so that its memory is freed. */
const keptBatchBytes = 1024 * 1024
/** Schedules microtasks: `resolved.then` costs a fraction of `queueMicrotask`. */
const resolved = Promise.resolve()

interface SourceState {
  readonly source: BatchSource
  stateChecksum: number
  isQueued: boolean
  /** Whether the source is part of the in-flight batch. */
  isWritten: boolean
}

/** The only writer to a process's database. */
export class DiskWriter {
  readonly #parts: DiskWriterParts
  #sequence: number
  #floor: number
  #sweptTo: number
  #chain = 0
  #stateChecksum = 0
  /** An array is enough, because a process has few groups. */
  readonly #sources: SourceState[] = []
  #hasQueued = false
  /** Whether a queued write must start as soon as possible. */
  #isDue = false
  #lingerTimer: NodeJS.Timeout | undefined
  #callbacks: (() => void)[] = []
  /** Whether a writer waits for the next batch to be durable. Only such batches are timed. */
  #sync = false
  /** The current or most recent batch. The fields below describe it. */
  #batch: WriteBatch
  #served: (() => void)[] = []
  #isTimed = false
  #startMs = 0
  /** A ring buffer of recent synced write durations. */
  readonly #syncsMs = new Float64Array(recentSyncs)
  #syncs = 0
  #syncedAtMs = 0
  #checkedAtMs = 0
  #busy = false
  #scheduled = false
  #failed = false
  #idle: (() => void)[] = []
  #floorMarks: number[] = []
  #bytesSinceMark = 0
  #durableSequence = 0

  /**
   * @param sequence the sequence number after which new batches continue. Super records up to it
   * are obsolete.
   */
  constructor(parts: DiskWriterParts, sequence: number) {
    this.#parts = parts
    this.#batch = new WriteBatch(parts.level)
    this.#sequence = sequence
    this.#floor = sequence + 1
    this.#sweptTo = sequence + 1
  }

  /** The sequence number up to which all batches are on disk. */
  get durableSequence(): number {
    return this.#durableSequence
  }

  times(): WriteTimes {
    const nowMs = performance.now()
    const isRecent = nowMs - this.#syncedAtMs < recentForMs
    return {
      pendingMs: this.#busy ? nowMs - this.#startMs : 0,
      recentMs: isRecent ? this.#syncsMs.toSorted()[recentSyncs >> 1]! : 0
    }
  }

  /** Adds a source with no pending writes to the state checksum. */
  adopt(source: BatchSource): void {
    this.#updateChecksum(this.#stateOf(source))
  }

  /**
   * Queues the writes of `source`. `done` runs in a later turn, in call order; never after a
   * failure.
   */
  enqueue(source: BatchSource, sync: boolean, done: () => void): void {
    this.#callbacks.push(done)
    if (sync) this.#sync = true
    this.touch(source)
  }

  /** Like `enqueue`, but waits up to `lingerMs` for another write to share the batch with. */
  enqueueLazily(source: BatchSource, done: () => void): void {
    this.#callbacks.push(done)
    this.#stateOf(source).isQueued = true
    this.#hasQueued = true
    if (!this.#isDue) this.#lingerTimer ??= setTimeout(this.#hurry, lingerMs)
  }

  /** Queues the writes of `source` for the next batch, without a callback. */
  touch(source: BatchSource): void {
    this.#stateOf(source).isQueued = true
    this.#hasQueued = true
    this.#hurry()
  }

  readonly #hurry = (): void => {
    if (this.#lingerTimer !== undefined) clearTimeout(this.#lingerTimer)
    this.#lingerTimer = undefined
    this.#isDue = true
    this.#schedule()
  }

  /** Resolves when nothing is queued or being written. */
  settled(): Promise<void> {
    if (this.#failed || (!this.#busy && !this.#hasQueued)) return Promise.resolve()
    return new Promise(resolve => this.#idle.push(resolve))
  }

  /** Stops permanently: nothing more is written and no callback runs. */
  halt(): void {
    this.#failed = true
    for (const resolve of this.#idle.splice(0)) resolve()
  }

  #stateOf(source: BatchSource): SourceState {
    const known = this.#sources.find(state => state.source === source)
    if (known !== undefined) return known
    const state = { source, stateChecksum: 0, isQueued: false, isWritten: false }
    this.#sources.push(state)
    return state
  }

  #updateChecksum(state: SourceState): void {
    const stateChecksum = state.source.stateChecksum() | 0
    this.#stateChecksum ^= state.stateChecksum ^ stateChecksum
    state.stateChecksum = stateChecksum
  }

  /**
   * Schedules the next batch, to start once the currently running code has queued all its writes.
   */
  #schedule(): void {
    if (this.#busy || this.#scheduled || this.#failed) return
    this.#scheduled = true
    void resolved.then(this.#submit)
  }

  #submit = (): void => {
    this.#scheduled = false
    if (this.#failed) return
    this.#busy = true
    this.#hasQueued = this.#isDue = false
    this.#served = this.#callbacks
    this.#callbacks = []
    this.#isTimed = this.#sync
    this.#sync = false
    const batch = this.#nextBatch()
    this.#batch = batch
    for (const state of this.#sources) {
      state.isWritten = state.isQueued
      if (!state.isQueued) continue
      state.isQueued = false
      state.source.stage(batch)
      this.#updateChecksum(state)
    }
    this.#stageSuper(batch)
    this.#parts.reads.willWrite(this.#sequence, batch.rowHashes, batch.sizeBytes)
    this.#startMs = performance.now()
    if (batch.metaFirst) this.#parts.meta.write(this.#write)
    else this.#write()
  }

  #nextBatch(): WriteBatch {
    for (const { source, isQueued } of this.#sources) {
      const prepared = isQueued ? source.takeBatch?.() : undefined
      if (prepared !== undefined) return prepared
    }
    if (this.#batch.sizeBytes > keptBatchBytes) return new WriteBatch(this.#parts.level)
    this.#batch.clear()
    return this.#batch
  }

  #stageSuper(batch: WriteBatch): void {
    this.#sequence++
    this.#bytesSinceMark += batch.sizeBytes
    if (this.#bytesSinceMark * floorSteps > this.#parts.superWindowBytes) {
      this.#bytesSinceMark = 0
      this.#floorMarks.push(this.#sequence)
      if (this.#floorMarks.length > floorSteps + 1) this.#raiseFloor(this.#floorMarks.shift()!)
    }
    const sequence = this.#sequence
    const record = {
      sequence,
      floor: this.#floor,
      stateChecksum: this.#stateChecksum,
      chainBefore: this.#chain
    }
    this.#chain = putSuper(batch, record)
  }

  /**
   * Deletes super records only up to the previous floor, because the new floor is not written yet.
   */
  #raiseFloor(floor: number): void {
    this.#parts.sweeper.add({ gte: superKey(this.#sweptTo), lt: superKey(this.#floor) })
    this.#sweptTo = this.#floor
    this.#floor = floor
  }

  readonly #write = (): void => {
    if (this.#failed) return
    const { faults, needsDriveFlush } = this.#parts
    const written = faults?.write(this.#batch) ?? this.#batch.write()
    written.then(needsDriveFlush ? this.#flushDrive : this.#wrote, this.#fail)
  }

  readonly #flushDrive = (): void => {
    if (!this.#failed) this.#parts.meta.write(this.#wrote)
  }

  readonly #wrote = (): void => {
    const nowMs = performance.now()
    if (nowMs - this.#checkedAtMs > directoryCheckMs) {
      this.#checkedAtMs = nowMs
      this.#parts.checkDirectory?.()
    }
    if (this.#failed) return
    const { metrics } = this.#parts
    metrics.count('storage_synced_batches_total')
    metrics.count('storage_written_bytes_total', this.#batch.sizeBytes)
    metrics.observe('storage_batch_operations', this.#batch.operations)
    metrics.observe('storage_batch_ms', nowMs - this.#startMs)
    this.#durableSequence = this.#sequence
    if (this.#isTimed) {
      this.#syncsMs[this.#syncs++ % recentSyncs] = nowMs - this.#startMs
      this.#syncedAtMs = nowMs
    }
    for (const { source, isWritten } of this.#sources) {
      if (isWritten) source.wrote()
    }
    this.#busy = false
    for (const done of this.#served) if (!this.#failed) done()
    if (this.#isDue) this.#schedule()
    else if (!this.#hasQueued && this.#idle.length > 0)
      for (const resolve of this.#idle.splice(0)) resolve()
  }

  readonly #fail = (error: Error): void => {
    if (this.#failed) return
    this.halt()
    this.#parts.fail(storageError(error))
  }
}
