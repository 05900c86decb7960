import { createBatch, type Level, type LevelBatch } from './level.ts'

/** Bytes that LevelDB's write-ahead log adds to each operation: type and two lengths. */
const operationOverheadBytes = 7
const synced = { sync: true }
const unsynced = { sync: false }

/**
 * One atomic write to the database. Keys and values are copied when they are added, so the caller
 * may reuse its buffers immediately.
 */
export class WriteBatch {
  readonly #level: Level
  readonly #batch: LevelBatch
  sizeBytes = 0
  operations = 0
  /** The hashes of the batch's row keys: see `PointReads.willWrite`. */
  rowHashes: number[] = []
  /**
   * Whether the batch has a term or vote that differs from the meta file, which must be written
   * first.
   */
  metaFirst = false

  constructor(level: Level) {
    this.#level = level
    this.#batch = createBatch(level)
  }

  put(key: Buffer, value: Buffer): void {
    this.#batch._put(key, value)
    this.sizeBytes += key.length + value.length + operationOverheadBytes
    this.operations++
  }

  delete(key: Buffer): void {
    this.#batch._del(key)
    this.sizeBytes += key.length + operationOverheadBytes
    this.operations++
  }

  /**
   * Writes the batch. It must not be modified until the promise settles.
   * @param sync false only to simulate a failed fsync.
   */
  write(sync = true): Promise<void> {
    // Check the status here, because the binding would use a closed database without checking.
    if (this.#level.status !== 'open') return Promise.reject(new Error('the database is closed'))
    return this.#batch._write(sync ? synced : unsynced)
  }

  /** Empties the batch but keeps its memory. */
  clear(): void {
    this.#batch._clear()
    this.sizeBytes = 0
    this.operations = 0
    if (this.rowHashes.length > 0) this.rowHashes = []
    this.metaFirst = false
  }
}
