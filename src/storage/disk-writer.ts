import { crc32 } from 'node:zlib'
import type { RingsetError } from '../base/errors.ts'
import type { Log, Metrics } from '../base/ports.ts'
import type { DiskFaults } from './disk-faults.ts'
import { superKey } from './keys.ts'
import type { Level } from './level.ts'
import type { MetaFile } from './meta-file.ts'
import type { Sweeper } from './rows/sweeper.ts'
import { storageError } from './storage-errors.ts'
import { encodeSuper } from './super-codec.ts'
import { WriteBatch } from './write-batch.ts'

/** A source of writes: one group, or the database itself. */
export interface BatchSource {
  /** A batch that already has some of the queued writes. It becomes the next one. */
  takeBatch?(): WriteBatch | undefined
  /** Adds everything queued so far. */
  stage(batch: WriteBatch): void
  /** The data of the last `stage` is in the database. */
  wrote(): void
  /** CRC-32 of the staged state. The database's digest is the XOR over all sources. */
  digest(): number
}

export interface DiskWriterParts {
  readonly level: Level
  readonly meta: MetaFile
  readonly sweeper: Sweeper
  readonly log: Log
  readonly metrics: Metrics
  /**
   * Super records are kept for this many bytes of batches. It must exceed the capacity of the
   * write-ahead log.
   */
  readonly superWindowBytes: number
  /** Only in processes that allow fault injection. */
  readonly faults?: DiskFaults | undefined
  fail(error: RingsetError): void
}

const floorSteps = 8

/**
 * The only writer of a process. At most one batch is being written; all groups add their next
 * writes to the following one (double buffering, Ongaro's dissertation §10.2). Each batch carries a
 * super record, so that the next start detects a batch that is missing from the middle or the end
 * of the write-ahead log.
 */
export class DiskWriter {
  readonly #parts: DiskWriterParts
  #sequence: number
  #floor: number
  #sweptTo: number
  #chain = 0
  #digest = 0
  #digests = new Map<BatchSource, number>()
  #queued = new Set<BatchSource>()
  #written = new Set<BatchSource>()
  #callbacks: (() => void)[] = []
  #served: (() => void)[] = []
  #sync = false
  #busy = false
  #scheduled = false
  #failed = false
  #idle: (() => void)[] = []
  #floorMarks: number[] = []
  #bytesSinceMark = 0
  #durableSequence = 0

  /** @param sequence the next batches follow this one; super records up to it are obsolete. */
  constructor(parts: DiskWriterParts, sequence: number) {
    this.#parts = parts
    this.#sequence = sequence
    this.#floor = sequence + 1
    this.#sweptTo = sequence + 1
  }

  /** All batches up to this one are on disk. */
  get durableSequence(): number {
    return this.#durableSequence
  }

  /** Includes a source in the digest that has nothing to write. */
  adopt(source: BatchSource): void {
    const digest = source.digest()
    this.#digests.set(source, digest)
    this.#digest ^= digest
  }

  /**
   * Queues the writes of `source`. `done` runs in a later turn, in the order of the calls; never
   * after a failure.
   */
  enqueue(source: BatchSource, sync: boolean, done: () => void): void {
    this.#queued.add(source)
    this.#callbacks.push(done)
    if (sync) this.#sync = true
    this.#schedule()
  }

  /** Queues the writes of `source` for the next batch, without a callback. */
  touch(source: BatchSource): void {
    this.#queued.add(source)
    this.#schedule()
  }

  /** Resolves when nothing is queued or being written. */
  settled(): Promise<void> {
    if (this.#failed || (!this.#busy && this.#queued.size === 0)) return Promise.resolve()
    return new Promise(resolve => this.#idle.push(resolve))
  }

  /** Stops permanently: nothing more is written and no callback runs. */
  halt(): void {
    this.#failed = true
    for (const resolve of this.#idle.splice(0)) resolve()
  }

  /** The batch starts after the current code has queued all its writes. */
  #schedule(): void {
    if (this.#busy || this.#scheduled || this.#failed) return
    this.#scheduled = true
    queueMicrotask(this.#submit)
  }

  #submit = (): void => {
    this.#scheduled = false
    if (this.#failed) return
    this.#busy = true
    const sources = this.#queued
    this.#queued = this.#written
    this.#written = sources
    const callbacks = this.#callbacks
    this.#callbacks = this.#served
    this.#served = callbacks
    const sync = this.#sync
    this.#sync = false

    let prepared: WriteBatch | undefined
    for (const source of sources) prepared ??= source.takeBatch?.()
    const batch = prepared ?? new WriteBatch(this.#parts.level)
    for (const source of sources) {
      source.stage(batch)
      const digest = source.digest()
      this.#digest ^= (this.#digests.get(source) ?? 0) ^ digest
      this.#digests.set(source, digest)
    }
    this.#stageSuper(batch)
    if (batch.metaFirst) this.#parts.meta.write(() => this.#write(batch, sync))
    else this.#write(batch, sync)
  }

  #stageSuper(batch: WriteBatch): void {
    this.#sequence++
    this.#bytesSinceMark += batch.sizeBytes
    if (this.#bytesSinceMark * floorSteps > this.#parts.superWindowBytes) {
      this.#bytesSinceMark = 0
      this.#floorMarks.push(this.#sequence)
      if (this.#floorMarks.length > floorSteps + 1) this.#raiseFloor(this.#floorMarks.shift()!)
    }
    const key = superKey(this.#sequence)
    const value = sealSuper(key, this.#floor, this.#digest, this.#chain)
    this.#chain = value.readUInt32BE(value.length - 4)
    batch.put(key, value)
  }

  /**
   * Deletes super records only up to the previous floor: the batch with the new one is not written
   * yet.
   */
  #raiseFloor(floor: number): void {
    this.#parts.sweeper.add({ gte: superKey(this.#sweptTo), lt: superKey(this.#floor) })
    this.#sweptTo = this.#floor
    this.#floor = floor
  }

  #write(batch: WriteBatch, sync: boolean): void {
    if (this.#failed) return
    const sequence = this.#sequence
    const startMs = performance.now()
    const { faults } = this.#parts
    const written = faults === undefined ? batch.write(sync) : faults.write(batch, sync)
    written.then(
      () => this.#wrote(sequence, sync, batch, performance.now() - startMs),
      error => this.#fail(error)
    )
  }

  #wrote(sequence: number, sync: boolean, batch: WriteBatch, tookMs: number): void {
    if (this.#failed) return
    const { metrics } = this.#parts
    metrics.count(sync ? 'storage_synced_batches_total' : 'storage_unsynced_batches_total')
    metrics.count('storage_written_bytes_total', batch.sizeBytes)
    metrics.observe('storage_batch_operations', batch.operations)
    metrics.observe('storage_batch_ms', tookMs)
    if (sync) this.#durableSequence = sequence
    for (const source of this.#written) source.wrote()
    this.#written.clear()
    this.#busy = false
    for (const done of this.#served) {
      done()
      if (this.#failed) return
    }
    this.#served.length = 0
    if (this.#queued.size > 0) this.#schedule()
    else if (!this.#busy) for (const resolve of this.#idle.splice(0)) resolve()
  }

  #fail(error: Error): void {
    if (this.#failed) return
    this.halt()
    this.#parts.fail(storageError(error))
  }
}

/**
 * A super record as stored: see `encodeSuper`; its checksum is the `chainBefore` of the next one.
 */
function sealSuper(key: Buffer, floor: number, digest: number, chain: number): Buffer {
  const body = encodeSuper(floor, digest >>> 0, chain)
  const value = Buffer.allocUnsafe(body.length + 4)
  value.set(body)
  value.writeUInt32BE(crc32(body, crc32(key)), body.length)
  return value
}
