import { closeSync, openSync, readSync } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import { type Metrics, RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import type { HeldFiles } from '../held-files.ts'
import { type KeyRange, superKey } from '../keys.ts'
import type { Level } from '../level.ts'
import { ManifestReader } from '../recovery/level-manifest.ts'
import {
  type Extent,
  readFrame,
  runRead,
  runReadSync,
  type TableRead
} from '../recovery/level-table.ts'
import type { ManifestEdit, PlacedTable } from '../recovery/manifest-edit.ts'
import { FileThread } from './file-thread.ts'
import { IndexCache } from './index-cache.ts'
import { RecentKeys } from './recent-keys.ts'
import { TableLevels } from './table-levels.ts'
import {
  hashOf,
  readDataBlock,
  readDataBlocks,
  readIndex,
  readVersion,
  type TableIndex,
  type Version,
  versionIn
} from './table-search.ts'
import { TableWalk, type WalkedTables } from './table-walk.ts'

export interface PointReadsOptions {
  readonly level: Level
  /** The directory of LevelDB. */
  readonly directory: string
  readonly heldFiles: HeldFiles
  readonly writeBufferBytes: number
  /** Memory for the indexes and filters of tables. */
  readonly indexCacheBytes: number
  readonly metrics: Metrics
  /** Called when a block of a table fails its checksum. */
  onDamage(damage: RingsetError): void
  /**
   * Whether LevelDB serves reads of damaged blocks, because no other replica can. LevelDB does not
   * verify blocks: it may return an older version, or abort the process. Otherwise the read throws.
   */
  readonly readsDamagedBlocks: boolean
}

/**
 * How long a table's index on disk counts as verified. LevelDB parses it at each seek, but it is
 * too large to verify for each short range.
 */
const indexVerifiedMs = 1_000
/**
 * Walks read on the event loop, because a message to the file thread costs more than a short range
 * read. After two reads in a row that took `slowMs`, they use the thread for `avoidMs`. A single
 * slow read is more often due to the scheduler than to the disk.
 */
const walkReads = { slowMs: 2, avoidMs: 200, bytesPerTurn: 512 * 1024 }

/** The buffer for reads on the event loop. Most blocks are slightly over 4 KiB. */
const scratch = Buffer.allocUnsafeSlow(16 * 1024)
const scratchFor = (sizeBytes: number): Buffer =>
  sizeBytes > scratch.length ? Buffer.allocUnsafe(sizeBytes) : scratch

/**
 * Reads single keys from the tables of LevelDB, without LevelDB (ADR 500). LevelDB's own `Get`
 * causes a compaction after about 100 reads, so that each flush of the write buffer would rewrite
 * the database. This class writes nothing.
 *
 * Invariant: each key that was written after `#levels` was captured is in `#recent`. For any other
 * key, the version with the highest sequence number in `#levels` is the current one, however old
 * that list of tables is. LevelDB serves reads of recent keys, and all reads for which a table is
 * missing.
 *
 * The sweeper's deletions are not in `#recent`: their keys are never read again.
 */
export class PointReads {
  readonly #options: PointReadsOptions
  readonly #manifest: ManifestReader
  readonly #levels = new TableLevels()
  readonly #recent: RecentKeys
  readonly #thread = new FileThread()
  /** The block of the last synchronous read. It has `content` once it was read twice in a row. */
  #last: { table: PlacedTable; offset: number; content?: Buffer } | undefined
  readonly #indexes: IndexCache
  readonly #loading = new Map<PlacedTable, Promise<TableIndex>>()
  readonly #indexVerifiedAtMs = new WeakMap<PlacedTable, number>()
  #walksUseThreadUntilMs = 0
  #slowWalkReads = 0
  #walkedBytes = 0
  readonly #walked: WalkedTables = {
    runs: range => (this.#isInUse ? this.#levels.runs(range) : []),
    index: table => this.#verifiedIndex(table),
    blocks: (table, extents) => this.#readForWalk(table, readDataBlocks(table, extents)),
    isRecent: hash => this.#recent.mayHave(hash),
    failed: async error => {
      this.#failed(error)
      await this.#updating
    }
  }
  /** LevelDB's newest sequence number when it was opened. Undefined until the manifest is read. */
  #openedAt: number | undefined
  #updating: Promise<void> = Promise.resolve()
  /** The next update, if it has not started yet. */
  #nextUpdate: Promise<void> | undefined

  /**
   * Must be called right after LevelDB opens, when it has moved its write-ahead logs into tables.
   */
  constructor(options: PointReadsOptions) {
    this.#options = options
    this.#manifest = new ManifestReader(options.directory)
    this.#recent = new RecentKeys(options.writeBufferBytes)
    this.#indexes = new IndexCache(options.indexCacheBytes)
  }

  /**
   * Reads the manifest, and must precede the first write. If it fails, LevelDB answers all reads.
   * Never rejects.
   */
  async start(): Promise<void> {
    const edits = await this.#manifest.read().catch(() => [])
    for (const edit of edits) this.#levels.apply(edit)
    this.#openedAt = edits.at(-1)?.lastSequence
    this.#options.metrics.gauge('storage_table_bytes', this.#levels.sizeBytes)
  }

  /**
   * Records a batch's keys. Must be called before each batch is written.
   * @param hashes the `hashOf` values of the batch's keys that may be read later.
   */
  willWrite(batch: number, hashes: readonly number[], sizeBytes: number): void {
    this.#recent.add(batch, hashes, sizeBytes)
  }

  /** Catches up with the flushes and compactions that finished before the call. Never rejects. */
  update(): Promise<void> {
    this.#nextUpdate ??= this.#updating.then(() => {
      this.#nextUpdate = undefined
      return this.#update()
    })
    this.#updating = this.#nextUpdate
    return this.#updating
  }

  /** Call after LevelDB has been closed. */
  async close(): Promise<void> {
    await this.#thread.close()
    await this.#updating
  }

  async #update(): Promise<void> {
    if (!this.#isInUse) return
    const edits = await this.#manifest.read().catch(() => [])
    if (edits.length === 0) return
    for (const edit of edits) this.#apply(edit)
    this.#options.metrics.gauge('storage_table_bytes', this.#levels.sizeBytes)
    // The tables contain whole batches, in order, and each batch has a super record. After a loss
    // of data, they may also have a record with the same number from before this process started.
    for (const batch of this.#recent.ends()) {
      const key = superKey(batch)
      const found = await this.#search(key, hashOf(key)).catch(() => undefined)
      if (found?.version?.value === undefined || found.version.sequence <= this.#openedAt!) continue
      return this.#recent.forget(batch)
    }
  }

  /** True if the key is definitely absent. Performs no disk I/O. */
  isAbsent(key: Buffer): boolean {
    const hash = hashOf(key)
    if (!this.#tablesDecide(hash)) return false
    for (const table of this.#levels.covering(key)) {
      const index = this.#indexes.get(table)
      if (index === undefined || index.blockOf(key, hash) !== undefined) return false
    }
    this.#options.metrics.count('storage_filtered_reads_total')
    return true
  }

  /** Throws database errors, and DATA_DAMAGED. */
  get(key: Buffer): Buffer | undefined {
    const hash = hashOf(key)
    const isRecent = !this.#tablesDecide(hash)
    const found = isRecent ? undefined : this.#trySearchSync(key, hash)
    if (!isRecent && found?.usedDisk !== false) {
      this.#options.metrics.count('storage_blocking_reads_total')
    }
    if (found !== undefined) return this.#valueOf(found)
    return this.#counted(this.#options.level.getSync(key))
  }

  /**
   * Like `get`, but reads the tables in another thread. Recent keys are in LevelDB's memory, and
   * are read at once: its asynchronous reads would hold a snapshot. The values are at least as new
   * as when the call was made.
   */
  async getMany(keys: readonly Buffer[]): Promise<(Buffer | undefined)[]> {
    const values = new Array<Buffer | undefined>(keys.length)
    const failed: number[] = []
    const askLevel = (at: number): void => {
      values[at] = this.#counted(this.#options.level.getSync(keys[at]!))
    }
    const search = async (at: number): Promise<void> => {
      const key = keys[at]!
      const hash = hashOf(key)
      if (!this.#tablesDecide(hash)) return askLevel(at)
      try {
        values[at] = this.#valueOf(await this.#search(key, hash))
      } catch (error) {
        this.#failed(error)
        failed.push(at)
      }
    }
    await Promise.all(keys.map((_, at) => search(at)))
    if (failed.length === 0) return values
    await this.update()
    await Promise.all(failed.splice(0).map(search))
    for (const at of failed) askLevel(at)
    return values
  }

  /** Returns a walk that verifies the blocks of a range for one of LevelDB's iterators. */
  walk(range: KeyRange): TableWalk {
    return new TableWalk(this.#walked, range)
  }

  async #verifiedIndex(table: PlacedTable): Promise<TableIndex> {
    let index = this.#indexes.get(table)
    const verifiedAtMs = this.#indexVerifiedAtMs.get(table) ?? Number.NEGATIVE_INFINITY
    if (index !== undefined && performance.now() - verifiedAtMs < indexVerifiedMs) return index
    if (index !== undefined) await this.#readForWalk(table, readFrame(table))
    index ??= this.#keep(table, await this.#readForWalk(table, readIndex(table)))
    this.#indexVerifiedAtMs.set(table, performance.now())
    return index
  }

  async #readForWalk<T>(table: PlacedTable, read: TableRead<T>): Promise<T> {
    if (this.#walkedBytes > walkReads.bytesPerTurn) {
      this.#walkedBytes = 0
      await setImmediate()
    }
    const startMs = performance.now()
    if (startMs < this.#walksUseThreadUntilMs) return this.#read(table, read)
    const result = this.#readSync(table, read, sizeBytes => {
      this.#walkedBytes += sizeBytes
      return Buffer.allocUnsafe(sizeBytes)
    })
    const endMs = performance.now()
    this.#slowWalkReads = endMs - startMs > walkReads.slowMs ? this.#slowWalkReads + 1 : 0
    if (this.#slowWalkReads >= 2) this.#walksUseThreadUntilMs = endMs + walkReads.avoidMs
    return result
  }

  get #isInUse(): boolean {
    return this.#openedAt !== undefined && this.#options.level.status === 'open'
  }

  #tablesDecide(hash: number): boolean {
    return this.#isInUse && !this.#recent.mayHave(hash)
  }

  #trySearchSync(key: Buffer, hash: number): Found | undefined {
    const found: Found = { version: undefined, usedDisk: false }
    try {
      for (const table of this.#levels.covering(key)) {
        let index = this.#indexes.get(table)
        if (index === undefined) {
          index = this.#keep(table, this.#readSync(table, readIndex(table)))
          found.usedDisk = true
        }
        const block = index.blockOf(key, hash)
        if (block === undefined) continue
        takeNewer(found, versionIn(this.#blockSync(table, block), key))
      }
      return found
    } catch (error) {
      this.#failed(error)
      return undefined
    }
  }

  /** Consecutive keys, such as those of a history, share a block, which is then verified once. */
  #blockSync(table: PlacedTable, extent: Extent): Buffer {
    const last = this.#last
    const isSame = last?.table === table && last.offset === extent.offset
    if (isSame && last.content) return last.content
    const content = this.#readSync(table, readDataBlock(table, extent))
    if (isSame) last.content = Buffer.from(content)
    else this.#last = { table, offset: extent.offset }
    return content
  }

  /** Searches the tables that exist at the time of the call, all at once. */
  async #search(key: Buffer, hash: number): Promise<Found> {
    const found: Found = { version: undefined, usedDisk: false }
    const searchTable = async (table: PlacedTable): Promise<void> => {
      let index = this.#indexes.get(table)
      if (index === undefined) {
        index = await getOrInsert(this.#loading, table, () => this.#load(table))
        found.usedDisk = true
      }
      const block = index.blockOf(key, hash)
      if (block === undefined) return
      takeNewer(found, await this.#read(table, readVersion(table, block, key)))
    }
    await Promise.all(this.#levels.covering(key).map(searchTable))
    return found
  }

  async #load(table: PlacedTable): Promise<TableIndex> {
    try {
      return this.#keep(table, await this.#read(table, readIndex(table)))
    } finally {
      this.#loading.delete(table)
    }
  }

  #read<T>({ path }: PlacedTable, read: TableRead<T>): Promise<T> {
    return runRead(read, extent => this.#thread.read(path, extent))
  }

  #readSync<T>({ path }: PlacedTable, read: TableRead<T>, bufferFor = scratchFor): T {
    const held = this.#options.heldFiles.descriptorOf(path)
    const descriptor = held ?? openSync(path, 'r')
    try {
      return runReadSync(read, ({ offset, sizeBytes }) => {
        const bytes = bufferFor(sizeBytes)
        return bytes.subarray(0, readSync(descriptor, bytes, 0, sizeBytes, offset))
      })
    } finally {
      if (held === undefined) closeSync(descriptor)
    }
  }

  #keep(table: PlacedTable, index: TableIndex): TableIndex {
    if (!this.#levels.has(table)) return index
    const evicted = this.#indexes.add(table, index)
    if (evicted > 0) this.#options.metrics.count('storage_evicted_indexes_total', evicted)
    return index
  }

  #apply(edit: ManifestEdit): void {
    for (const table of this.#levels.apply(edit)) this.#indexes.delete(table)
    const isFlush = edit.deleted.length === 0
    const metric = isFlush ? 'storage_flushed_bytes_total' : 'storage_compacted_bytes_total'
    for (const { number, sizeBytes } of edit.added) {
      const isMoved = edit.deleted.some(deleted => deleted.number === number)
      if (!isMoved) this.#options.metrics.count(metric, sizeBytes)
    }
  }

  #valueOf({ version, usedDisk }: Found): Buffer | undefined {
    if (usedDisk) return this.#counted(version?.value)
    this.#options.metrics.count('storage_filtered_reads_total')
    return undefined
  }

  #counted(value: Buffer | undefined): Buffer | undefined {
    const { metrics } = this.#options
    metrics.count(value === undefined ? 'storage_empty_reads_total' : 'storage_found_reads_total')
    return value
  }

  /**
   * Handles a failed read of a table. Most often a compaction has deleted the table since the last
   * `update`.
   */
  #failed(error: unknown): void {
    this.#options.metrics.count('storage_repeated_reads_total')
    const isDamage = error instanceof RingsetError && error.code === 'DATA_DAMAGED'
    if (!isDamage) return void this.update()
    this.#options.onDamage(error)
    if (!this.#options.readsDamagedBlocks) throw error
  }
}

interface Found {
  /** The newest version that the search has found so far. */
  version: Version | undefined
  usedDisk: boolean
}

/** Keeps the version just read if it is newer than the one found so far. */
function takeNewer(found: Found, version: Version | undefined): void {
  found.usedDisk = true
  if (version !== undefined && version.sequence > (found.version?.sequence ?? -1)) {
    found.version = version
  }
}
