import type { SearchFile, SearchHost } from './search-files.ts'

/** Thrown by a read of bytes that no longer exist. The segment must be built again. */
export class LostSegment extends Error {}

/** The bytes of a segment. They are in memory, in a file, or lost. */
export interface StoredBytes {
  readonly sizeBytes: number
  bytes: Buffer | undefined
  file: SearchFile | undefined
  isReleased: boolean
}

/** After a failed write or read, no files are written for this long. */
const failurePauseMs = 60_000
/** A file occupies whole blocks of the disk. */
const blockBytes = 4_096
/** The memory for the objects that describe a segment. */
const overheadBytes = 256

const fileBytes = ({ sizeBytes }: StoredBytes): number =>
  Math.ceil(sizeBytes / blockBytes) * blockBytes

/** Holds the bytes of segments in memory, and moves the least recently used ones to files. */
export class SegmentStore {
  memoryBytes = 0
  diskBytes = 0
  readonly #host: SearchHost
  /** The least recently used comes first. */
  readonly #inMemory = new Set<StoredBytes>()
  #isWriting = false
  #pausedUntilMs = 0

  constructor(host: SearchHost) {
    this.#host = host
  }

  /** Whether another segment may be built. A few builds at once can exceed the limits slightly. */
  get hasRoom(): boolean {
    const { searchMemoryBytes } = this.#host.limits
    return this.memoryBytes < (this.#mayWrite() ? 1.25 : 1) * searchMemoryBytes
  }

  add(bytes: Buffer): StoredBytes {
    const stored = { sizeBytes: bytes.length, bytes, file: undefined, isReleased: false }
    this.#inMemory.add(stored)
    this.memoryBytes += stored.sizeBytes + overheadBytes
    this.#spill()
    return stored
  }

  use(stored: StoredBytes): void {
    if (this.#inMemory.delete(stored)) this.#inMemory.add(stored)
  }

  /** Throws LostSegment. */
  read(stored: StoredBytes, offset: number, length: number): Buffer {
    const read =
      stored.bytes?.subarray(offset, offset + length) ?? stored.file?.read(offset, length)
    if (read !== undefined) return read
    if (!stored.isReleased) this.#onFailure('read')
    throw new LostSegment()
  }

  /** Frees the space. A search in progress can still read the bytes if they were in memory. */
  release(stored: StoredBytes): void {
    stored.isReleased = true
    if (this.#inMemory.delete(stored)) this.memoryBytes -= stored.sizeBytes + overheadBytes
    if (stored.file === undefined) return
    this.diskBytes -= fileBytes(stored)
    stored.file.delete()
    stored.file = undefined
  }

  #mayWrite(): boolean {
    const { env, searchFiles, diskLow } = this.#host
    const isUsable = searchFiles !== undefined && !diskLow() && env.nowMs() >= this.#pausedUntilMs
    return isUsable && this.diskBytes < this.#host.limits.searchDiskBytes
  }

  #spill(): void {
    const isOver = this.memoryBytes > this.#host.limits.searchMemoryBytes
    if (!isOver || this.#isWriting || !this.#mayWrite()) return
    const stored = this.#inMemory.values().next().value!
    this.#isWriting = true
    this.#host.searchFiles!.write(stored.bytes!, file => {
      this.#isWriting = false
      if (file === undefined) this.#onFailure('write')
      else if (!this.#inMemory.delete(stored)) file.delete()
      else {
        Object.assign(stored, { bytes: undefined, file })
        this.memoryBytes -= stored.sizeBytes + overheadBytes
        this.diskBytes += fileBytes(stored)
      }
      this.#spill()
    })
  }

  #onFailure(operation: 'read' | 'write'): void {
    const { env } = this.#host
    env.metrics.count('router_search_file_failures_total')
    if (env.nowMs() >= this.#pausedUntilMs) env.log.warn('search_file_failed', { operation })
    this.#pausedUntilMs = env.nowMs() + failurePauseMs
  }
}
