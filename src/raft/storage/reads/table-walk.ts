/*
 * LevelDB's iterators parse blocks without verifying them, and the binding has no option for it.
 * A block that was zeroed then looks empty, or aborts the process. So each iterator is preceded by
 * a walk, which merges the same tables in the same order, and verifies their blocks.
 *
 * Invariant: the walk has passed at least as many rows as the iterator will return. It counts only
 * rows that no deletion can hide, because an iterator reads on until it finds such a row. Rows that
 * are only in a write buffer are not counted, which moves the walk further ahead.
 */

import { ByteReader } from '@ringset/base/encoding'
import type { KeyRange } from '../keys.ts'
import { type Extent, valueType } from '../recovery/level-table.ts'
import { keySuffixBytes, type PlacedTable } from '../recovery/manifest-edit.ts'
import { compareTo, hashOf, type TableIndex } from './table-search.ts'

/** The tables that a walk reads. `index` and `blocks` throw DATA_DAMAGED, and file errors. */
export interface WalkedTables {
  /** See `TableLevels.runs`. */
  runs(range: KeyRange): PlacedTable[][]
  index(table: PlacedTable): Promise<TableIndex>
  /** The contents of consecutive blocks. The iterator verifies each, and may throw too. */
  blocks(table: PlacedTable, extents: readonly Extent[]): Promise<Iterator<Buffer>>
  /** Whether a write buffer may have a newer version of the key with this hash. */
  isRecent(hash: number): boolean
  /** Handles an error of `index` or `blocks`, and rethrows it if the iterator must not go on. */
  failed(error: unknown): Promise<void>
}

/** The size of a read. It is less if the range or the caller's limit ends earlier. */
const readBytes = { min: 4 * 1024, max: 128 * 1024 }
/**
 * How far a walk looks for a row after the end of its range. Without a limit, each short range
 * before many recently written rows would cost as much as a scan of those rows.
 */
const overshootBytesMax = 1024 * 1024

/** Verifies the blocks that a forward iterator over a range is about to parse. */
export class TableWalk {
  readonly #tables: WalkedTables
  readonly #end: Buffer
  #start: Buffer
  #cursors: RunCursor[] | undefined
  /** The last key that the walk has passed. */
  readonly #last = new KeyBuffer()
  /** The rows that the walk has passed and the iterator has not returned, and their size. */
  #rowsAhead = 0
  #bytesAhead = 0
  #overshootBytes = 0
  #hasSkipped = false
  #hasEnded = false

  constructor(tables: WalkedTables, { gte, lt }: KeyRange) {
    this.#tables = tables
    this.#start = gte
    this.#end = lt
  }

  /**
   * Call before the iterator reads `rows` rows, or as many as exceed `bytes`. Throws DATA_DAMAGED.
   */
  async verify(rows: number, bytes = Number.POSITIVE_INFINITY): Promise<void> {
    for (let isRetry = false; !this.#hasEnded; isRetry = true) {
      try {
        return await this.#advance(rows, bytes)
      } catch (error) {
        await this.#tables.failed(error)
        // Most often a compaction has replaced a table. Anything else is left to LevelDB.
        this.#hasEnded = isRetry
        this.#cursors = undefined
        const next = Buffer.concat([this.#last.view(), Buffer.of(0)])
        if (next.compare(this.#start) > 0) this.#start = next
      }
    }
  }

  /** Call before the iterator seeks a later key. Only the blocks from there on are verified. */
  skipTo(key: Buffer): void {
    this.#start = key
    this.#rowsAhead = this.#bytesAhead = 0
    this.#hasSkipped = true
  }

  /** Call with the rows that the iterator has returned. */
  returned(rows: readonly (readonly [key: Buffer, value: Buffer])[]): void {
    this.#rowsAhead -= rows.length
    for (const [key, value] of rows) this.#bytesAhead -= key.length + value.length
  }

  async #advance(rows: number, bytes: number): Promise<void> {
    if (this.#cursors === undefined) {
      const range = { gte: this.#start, lt: this.#end }
      const sizeBytes = Math.min(readBytes.min + (this.#hasSkipped ? 0 : bytes), readBytes.max)
      this.#cursors = this.#tables
        .runs(range)
        .map(run => new RunCursor(this.#tables, run, range, sizeBytes))
      await Promise.all(this.#cursors.map(cursor => cursor.read()))
    }
    for (const cursor of this.#cursors) {
      if (this.#hasSkipped) cursor.skipTo(this.#start)
      while (!cursor.stepTo(this.#start)) await cursor.read()
    }
    this.#hasSkipped = false
    while (!this.#hasEnded && this.#rowsAhead < rows && this.#bytesAhead <= bytes) {
      const cursor = firstOf(this.#cursors)
      if (cursor === undefined) this.#hasEnded = true
      else {
        this.#pass(cursor)
        if (!cursor.step()) await cursor.read()
      }
    }
  }

  #pass({ key, isValue, valueBytes }: RunCursor): void {
    const isPastEnd = compareTo(this.#end, key.bytes, 0, key.length) >= 0
    if (isPastEnd) this.#overshootBytes += key.length + valueBytes
    if (this.#overshootBytes > overshootBytesMax) this.#hasEnded = true
    // The newest version of a key comes first.
    if (key.compare(this.#last) === 0) return
    this.#last.set(0, key.bytes, 0, key.length)
    if (!isValue || this.#tables.isRecent(hashOf(key.bytes, key.length))) return
    if (compareTo(this.#start, key.bytes, 0, key.length) === 0) return
    if (isPastEnd) this.#hasEnded = true
    this.#rowsAhead++
    this.#bytesAhead += key.length + valueBytes
  }
}

/** The cursor with the lowest key, and of those the one with the newest version. */
function firstOf(cursors: readonly RunCursor[]): RunCursor | undefined {
  let first: RunCursor | undefined
  for (const cursor of cursors) {
    if (cursor.hasEnded) continue
    if (first === undefined || (cursor.key.compare(first.key) || first.newerBy(cursor)) < 0) {
      first = cursor
    }
  }
  return first
}

/** A key that is overwritten in place, so that a walk allocates nothing for a row. */
class KeyBuffer {
  bytes = Buffer.allocUnsafe(128)
  length = 0

  /** Keeps the first `kept` bytes, and appends `source[from … to)`. */
  set(kept: number, source: Buffer, from: number, to: number): void {
    this.length = kept + to - from
    if (this.length > this.bytes.length) this.bytes = Buffer.concat([this.bytes], 2 * this.length)
    const { bytes } = this
    for (let at = from; at < to; at++) bytes[kept++] = source[at]!
  }

  compare(other: KeyBuffer): number {
    const length = Math.min(this.length, other.length)
    for (let at = 0; at < length; at++) {
      const difference = this.bytes[at]! - other.bytes[at]!
      if (difference !== 0) return difference
    }
    return this.length - other.length
  }

  view(): Buffer {
    return this.bytes.subarray(0, this.length)
  }
}

/** A position in a run of tables. It begins at the block in which LevelDB seeks the start key. */
class RunCursor {
  readonly key = new KeyBuffer()
  isValue = false
  valueBytes = 0
  hasEnded = false
  readonly #tables: WalkedTables
  readonly #run: PlacedTable[]
  #range: KeyRange
  readonly #entries = new ByteReader(Buffer.alloc(0))
  #block: Buffer = Buffer.alloc(0)
  #blocks: Iterator<Buffer> | undefined
  #index: TableIndex | undefined
  #nextBlock = 0
  #readBytes: number

  constructor(tables: WalkedTables, run: PlacedTable[], range: KeyRange, firstReadBytes: number) {
    this.#tables = tables
    this.#run = run
    this.#range = range
    this.#readBytes = firstReadBytes
  }

  /** The difference between the sequence numbers of two cursors' entries. */
  newerBy(other: RunCursor): number {
    return this.#sequence() - other.#sequence()
  }

  #sequence(): number {
    return this.key.bytes.readUIntLE(this.key.length + 1, 6)
  }

  /**
   * Moves to the next entry, or returns false if that needs a `read`. See `entriesOf` in
   * level-table.ts for the layout.
   */
  step(): boolean {
    const entries = this.#entries
    while (entries.remaining === 0) {
      const block: Buffer | undefined = this.#blocks?.next().value
      if (block === undefined) return false
      this.#block = block
      entries.over(block, 0, block.length - 4 * (block.readUInt32LE(block.length - 4) + 1))
    }
    const sharedBytes = entries.varint()
    const restBytes = entries.varint()
    this.valueBytes = entries.varint()
    const from = entries.skip(restBytes + this.valueBytes)
    const { key } = this
    key.set(sharedBytes, this.#block, from, from + restBytes)
    key.length -= keySuffixBytes
    this.isValue = key.bytes[key.length] === valueType
    return true
  }

  /** Moves to the first entry at or after a key, or returns false if that needs a `read`. */
  stepTo(target: Buffer): boolean {
    while (this.#isBefore(target)) if (!this.step()) return false
    return true
  }

  /** Drops the blocks that have been read, if `target` lies beyond them. */
  skipTo(target: Buffer): void {
    const table = this.#run[0]
    if (table === undefined || !this.#isBefore(target)) return
    const index = this.#index
    const isRead = index && blockAt(table, index, target) < this.#nextBlock
    if (isRead || (index === undefined && compareTo(target, table.smallest) >= 0)) return
    this.#range = { gte: target, lt: this.#range.lt }
    this.#readBytes = readBytes.min
    this.#blocks = undefined
    this.#entries.skip(this.#entries.remaining)
    this.#index = undefined
    while (this.#run.length > 1 && compareTo(target, this.#run[0]!.largest) < 0) this.#run.shift()
  }

  #isBefore(target: Buffer): boolean {
    return !this.hasEnded && compareTo(target, this.key.bytes, 0, this.key.length) < 0
  }

  /** Reads further blocks, and moves to their first entry. */
  async read(): Promise<void> {
    do {
      const table = this.#run[0]
      if (table === undefined) {
        this.hasEnded = true
        return
      }
      if (this.#index === undefined) {
        this.#index = await this.#tables.index(table)
        this.#nextBlock = blockAt(table, this.#index, this.#range.gte)
      }
      const extents = this.#index.extentsFrom(this.#nextBlock, this.#readBytes)
      // Read one block beyond the range, unless the walk has left the range already.
      const inRange = blockAt(table, this.#index, this.#range.lt) + 1 - this.#nextBlock
      if (inRange > 0) extents.length = Math.min(extents.length, inRange + 1)
      this.#blocks = await this.#tables.blocks(table, extents)
      this.#readBytes = Math.min(8 * this.#readBytes, readBytes.max)
      this.#nextBlock += extents.length
      if (this.#nextBlock < this.#index.blockCount) continue
      this.#run.shift()
      this.#index = undefined
    } while (!this.step())
  }
}

/** The block in which LevelDB seeks a key, which may be outside the table's key range. */
function blockAt({ smallest, largest }: PlacedTable, index: TableIndex, key: Buffer): number {
  if (compareTo(key, smallest) >= 0) return 0
  return compareTo(key, largest) < 0 ? index.blockCount - 1 : index.blockAt(key)
}
