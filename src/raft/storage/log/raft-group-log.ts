import { assert } from '@ringset/base'
import type { LogEntry } from '../../types.ts'
import type { RaftGroupKeys } from '../keys.ts'
import type { LogStart } from '../rows/state-rows.ts'
import type { WriteBatch } from '../write-batch.ts'
import { ByteArena } from './byte-arena.ts'
import { chainOf, encodeRecord, type LogRecord, packedBytes } from './log-record.ts'

/** A log record that was submitted to the database. */
interface StoredRecord {
  readonly first: number
  readonly last: number
  readonly chain: number
}

/** Consecutive entries of one term; a log has few of these runs. */
interface TermRun {
  readonly first: number
  readonly term: number
}

/** Maximum size of the entries in one record, so that reading one entry never unpacks megabytes. */
const recordLimitBytes = 1024 * 1024
const entryOverheadBytes = 64

/**
 * One group's log, including all queued writes: the position and term of each entry, and the newest
 * entries themselves. Entries are packed only when a batch is built, so appends waiting for the
 * disk become one record.
 *
 *     start │ stored records (written, or in the current batch) │ entries not packed yet │
 *                                           └───────────── tail, in memory ──────────────┘
 */
export class RaftGroupLog {
  #start: LogStart
  #records: StoredRecord[] = []
  #runs: TermRun[] = []
  #tail: LogEntry[] = []
  #tailFirst: number
  #tailBytes = 0
  /**
   * Entries are stored in an arena, because they can stay in memory for hours under light traffic.
   */
  readonly #arena = new ByteArena()
  #last: number
  /** The first entry that is not in a record yet. */
  #packFrom: number
  /** Everything up to this index can be read from the database. */
  #written: number
  #deletes: number[] = []
  #unpacked: LogRecord | undefined
  readonly #tailLimitBytes: number
  readonly #load: (first: number) => LogRecord

  /** @param load reads a stored record, and throws when it is damaged. */
  constructor(start: LogStart, tailLimitBytes: number, load: (first: number) => LogRecord) {
    this.#start = start
    this.#last = start.index
    this.#packFrom = start.index + 1
    this.#written = start.index
    this.#tailFirst = start.index + 1
    this.#tailLimitBytes = tailLimitBytes
    this.#load = load
  }

  get start(): LogStart {
    return this.#start
  }

  /** The chain checksum of the newest record. */
  get chain(): number {
    return this.#records.at(-1)?.chain ?? this.#start.chain
  }

  /** Whether `stage` has changes to add. */
  get dirty(): boolean {
    return this.#packFrom <= this.#last || this.#deletes.length > 0
  }

  firstIndex(): number {
    return this.#start.index + 1
  }

  lastIndex(): number {
    return this.#last
  }

  term(index: number): number | undefined {
    if (index === this.#start.index) return this.#start.term
    if (index < this.#start.index || index > this.#last) return undefined
    let low = 0
    let high = this.#runs.length - 1
    if (this.#runs[high]!.first <= index) return this.#runs[high]!.term
    while (low < high) {
      const middle = (low + high + 1) >>> 1
      if (this.#runs[middle]!.first <= index) low = middle
      else high = middle - 1
    }
    return this.#runs[low]!.term
  }

  /** Returns as many entries in [from, to) as fit in `maxBytes` of data, but at least one. */
  entries(from: number, to: number, maxBytes: number): LogEntry[] {
    const end = Math.min(to, this.#last + 1)
    const found: LogEntry[] = []
    let bytes = 0
    for (let index = Math.max(from, this.firstIndex()); index < end; index++) {
      const entry = this.#entry(index)
      bytes += entry.data.length
      if (bytes > maxBytes && found.length > 0) break
      found.push(entry)
    }
    return found
  }

  append(entries: readonly LogEntry[]): void {
    for (const entry of entries) {
      const { index } = entry
      if (index !== this.#last + 1) {
        assert(false, 'appended entries are contiguous', { index, last: this.#last })
      }
      this.#push(entry)
    }
    this.#trimTail()
  }

  /** Adds a record that was found in the database at startup. */
  restore(record: LogRecord): void {
    const first = record.entries[0]!.index
    for (const entry of record.entries) this.#push(entry)
    this.#records.push({ first, last: this.#last, chain: record.chain })
    this.#packFrom = this.#last + 1
    this.#written = this.#last
    this.#trimTail()
  }

  /**
   * Marks damaged records at or after the end of the restored log for deletion before the next
   * append.
   */
  discard(firsts: readonly number[]): void {
    for (const first of firsts) this.#deletes.push(first)
  }

  /**
   * Drops all entries from this index on. If the index is inside a record, the rest of that record
   * is packed again.
   */
  truncate(from: number): void {
    if (from > this.#last) return
    assert(from > this.#start.index, 'truncation stays above the start of the log', {
      from,
      start: this.#start.index
    })
    if (from < this.#packFrom) this.#unpack(from)
    this.#tail.length = Math.max(0, from - this.#tailFirst)
    this.#tailBytes = this.#tail.reduce((sum, entry) => sum + heldBytes(entry), 0)
    this.#last = from - 1
    while (this.#runs.length > 0 && this.#runs.at(-1)!.first >= from) this.#runs.pop()
  }

  /** Drops the complete records below `index`; returns the count. */
  compact(index: number): number {
    let dropped = 0
    while (dropped < this.#records.length && this.#records[dropped]!.last < index) dropped++
    const newest = this.#records[dropped - 1]
    if (newest === undefined) return 0
    const term = this.term(newest.last)
    assert(term !== undefined, 'a stored record has a term')
    this.#start = { index: newest.last, term, chain: newest.chain }
    this.#records.splice(0, dropped)
    // Removing items from the front of an array takes linear time, so removals are batched.
    const dead = newest.last - this.#tailFirst + 1
    if (dead * 4 >= this.#tail.length) this.#dropTail(dead)
    let runs = 0
    while (runs + 1 < this.#runs.length && this.#runs[runs + 1]!.first <= newest.last + 1) runs++
    this.#runs.splice(0, runs)
    if (this.#last === newest.last) this.#runs = []
    return dropped
  }

  /** Resets to an empty log that starts after `index`. */
  reset(index: number, term: number): void {
    for (const record of this.#records) {
      if (record.first > index) this.#deletes.push(record.first)
    }
    this.#start = { index, term, chain: 0 }
    this.#records = []
    this.#runs = []
    this.#tail = []
    this.#tailBytes = 0
    this.#tailFirst = index + 1
    this.#last = index
    this.#packFrom = index + 1
    this.#written = index
    this.#unpacked = undefined
  }

  /**
   * Packs the remaining entries. The records count as stored from now on, but can be read only
   * after `wrote`.
   */
  stage(batch: Pick<WriteBatch, 'put' | 'delete'>, keys: RaftGroupKeys): void {
    if (this.#deletes.length > 0) {
      for (const first of this.#deletes.splice(0)) batch.delete(keys.log(first))
    }
    const end = this.#tail.length
    let from = this.#packFrom - this.#tailFirst
    while (from < end) {
      let to = from + 1
      let bytes = packedBytes(this.#tail[from]!)
      while (to < end && bytes + packedBytes(this.#tail[to]!) <= recordLimitBytes) {
        bytes += packedBytes(this.#tail[to]!)
        to++
      }
      const first = this.#tailFirst + from
      const value = encodeRecord(this.#tail, from, to, this.chain)
      batch.put(keys.log(first), value)
      this.#records.push({ first, last: this.#tailFirst + to - 1, chain: chainOf(value) })
      from = to
    }
    this.#packFrom = this.#last + 1
  }

  /**
   * Called once the staged records are in the database. Entries that were truncated since then have
   * to be packed again, so they are not included.
   */
  wrote(): void {
    this.#written = this.#packFrom - 1
    this.#trimTail()
  }

  #push(entry: LogEntry): void {
    const run = this.#runs.at(-1)
    const before = run?.term ?? this.#start.term
    if (run === undefined || run.term !== entry.term) {
      assert(entry.term >= before, 'terms in the log never decrease', { term: entry.term, before })
      this.#runs.push({ first: entry.index, term: entry.term })
    }
    const { index, term, kind } = entry
    this.#tail.push({ index, term, kind, data: this.#arena.keep(entry.data) })
    this.#tailBytes += heldBytes(entry)
    this.#last = entry.index
  }

  /**
   * Drops the records with `from` and later entries; earlier entries in the first such record
   * return to the tail.
   */
  #unpack(from: number): void {
    const at = this.#recordOf(from)
    const first = this.#records[at]!.first
    if (first < this.#tailFirst) {
      this.#tail = this.entries(first, from, Number.POSITIVE_INFINITY)
      this.#tailFirst = first
    }
    for (let i = at; i < this.#records.length; i++) this.#deletes.push(this.#records[i]!.first)
    this.#records.length = at
    this.#packFrom = first
    this.#written = Math.min(this.#written, first - 1)
    this.#unpacked = undefined
  }

  #entry(index: number): LogEntry {
    if (index >= this.#tailFirst) return this.#tail[index - this.#tailFirst]!
    const { first, last } = this.#records[this.#recordOf(index)]!
    if (this.#unpacked?.entries[0]?.index !== first) this.#unpacked = this.#load(first)
    const { entries } = this.#unpacked
    assert(entries.length > last - first, 'a stored record holds the entries it should', { first })
    return entries[index - first]!
  }

  /** The position of the record that contains a stored entry. */
  #recordOf(index: number): number {
    let low = 0
    let high = this.#records.length - 1
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#records[middle]!.last < index) low = middle + 1
      else high = middle
    }
    return low
  }

  /**
   * Drops the oldest entries above the limit, a quarter at a time, but never an entry that cannot
   * be read from the database yet.
   */
  #trimTail(): void {
    if (this.#tailBytes <= this.#tailLimitBytes) return
    let bytes = this.#tailBytes
    let count = 0
    while (
      bytes > this.#tailLimitBytes * 0.75 &&
      this.#tailFirst + count <= this.#written &&
      count < this.#tail.length
    ) {
      bytes -= heldBytes(this.#tail[count]!)
      count++
    }
    this.#dropTail(count)
  }

  #dropTail(count: number): void {
    if (count <= 0) return
    for (const entry of this.#tail.splice(0, count)) this.#tailBytes -= heldBytes(entry)
    this.#tailFirst += count
  }
}

function heldBytes(entry: LogEntry): number {
  return entry.data.length + entryOverheadBytes
}
