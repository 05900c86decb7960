import { assert } from '@ringset/base'
import type { AppendAck, LogReader } from './raft-api.ts'
import type { LogEntry } from './types.ts'

const entryOverheadBytes = 16
const noEntries: readonly LogEntry[] = []

/** The approximate size of an entry in a message or in memory. */
export function entryBytes(entry: LogEntry): number {
  return entry.data.length + entryOverheadBytes
}

/** One write of the log to the disk, as `RaftLog.take` returns it. */
interface LogWrite {
  readonly truncateFrom: number
  readonly entries: readonly LogEntry[]
}

/**
 * A replica's log: the entries in the store, and the tail that the store has not received yet.
 *
 * An entry passes three watermarks. `stableIndex`: it is durable on this disk. `commit`: it is
 * durable on a majority, which need not include this replica. `handed`: it has been passed to the
 * host to be applied. An entry is applied only when it is both durable here and committed, so
 * handed ≤ min(commit, stableIndex). Only the log assigns its fields.
 */
export class RaftLog {
  readonly #reader: LogReader
  #unstable: LogEntry[] = []
  /** The index from which the next `take` truncates the stored entries, or 0 for no truncation. */
  #truncateFrom = 0
  lastIndex: number
  lastTerm: number
  stableIndex: number
  sequence = 0
  /**
   * The sequence number of the first write whose acknowledgement counts. Earlier writes contained
   * entries that a leader has since replaced.
   */
  #trustedFrom = 0
  commit: number
  handed: number
  applied: number

  constructor(reader: LogReader, commit: number, applied: number) {
    this.#reader = reader
    this.lastIndex = reader.lastIndex()
    const lastTerm = this.lastIndex === 0 ? 0 : reader.term(this.lastIndex)
    assert(lastTerm !== undefined, 'the term of the last entry is known')
    this.lastTerm = lastTerm
    this.stableIndex = this.lastIndex
    this.commit = commit
    this.handed = applied
    this.applied = applied
  }

  firstIndex(): number {
    return this.#reader.firstIndex()
  }

  /**
   * The term of an entry. It is 0 for index 0, and undefined for an index that is compacted or
   * beyond the end.
   */
  term(index: number): number | undefined {
    if (index === this.lastIndex) return this.lastTerm
    if (index === 0) return 0
    if (index > this.lastIndex) return undefined
    const offset = index - this.#unstableFirst()
    return offset >= 0 ? this.#unstable[offset]!.term : this.#reader.term(index)
  }

  #unstableFirst(): number {
    return this.lastIndex - this.#unstable.length + 1
  }

  /** Whether a log that ends in (index, term) is at least as new as this one (§3.6.1). */
  isUpToDate(lastIndex: number, lastTerm: number): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex)
  }

  /**
   * Returns the largest index ≤ `index` whose term is ≤ `term`: the last index at which a log that
   * ends in (index, term) can match this one. Terms never decrease along a log, so this is a binary
   * search. It stops at the compaction point.
   */
  lastIndexAtTerm(index: number, term: number): number {
    let low = Math.max(this.firstIndex() - 1, 0)
    let high = Math.min(index, this.lastIndex)
    if (high < low) return index
    while (low < high) {
      const middle = Math.ceil((low + high) / 2)
      if ((this.term(middle) ?? 0) <= term) low = middle
      else high = middle - 1
    }
    return low
  }

  /**
   * Returns the entries starting at `from`, up to `maxBytes` but at least one if any exist. The
   * result may end early, at the boundary between the store and the tail.
   */
  entries(from: number, maxBytes: number): readonly LogEntry[] {
    if (from > this.lastIndex) return []
    const unstableFirst = this.#unstableFirst()
    if (from < unstableFirst) return this.#reader.entries(from, unstableFirst, maxBytes)
    const start = from - unstableFirst
    let bytes = 0
    let end = start
    while (end < this.#unstable.length) {
      bytes += entryBytes(this.#unstable[end]!)
      if (bytes > maxBytes && end > start) break
      end++
    }
    return start === 0 && end === this.#unstable.length
      ? this.#unstable
      : this.#unstable.slice(start, end)
  }

  /** Appends an entry created by this replica as leader. */
  push(entry: LogEntry): void {
    const { index, term } = entry
    if (index !== this.lastIndex + 1 || term < this.lastTerm) {
      assert(false, 'the log has no gap, and its terms never decrease', { index, term })
    }
    if (this.#unstable.length === 0) this.#unstable = [entry]
    else this.#unstable.push(entry)
    this.lastIndex = entry.index
    this.lastTerm = entry.term
  }

  /**
   * Merges entries from a leader. The entry that precedes them must already match. Only a conflict
   * truncates the log (§3.5): a late or repeated append must not remove newer entries.
   */
  merge(entries: readonly LogEntry[]): void {
    let at = 0
    while (at < entries.length) {
      const entry = entries[at]!
      if (entry.index > this.lastIndex) break
      if (this.term(entry.index) !== entry.term) {
        this.#truncate(entry.index)
        break
      }
      at++
    }
    for (; at < entries.length; at++) this.push(entries[at]!)
  }

  #truncate(from: number): void {
    assert(from > this.commit, 'committed entries are never replaced', {
      index: from,
      commit: this.commit
    })
    const unstableFirst = this.#unstableFirst()
    const lastTerm = this.term(from - 1)
    assert(lastTerm !== undefined, 'the log is never truncated to a compacted index', {
      index: from
    })
    if (from >= unstableFirst) {
      this.#unstable.length = from - unstableFirst
    } else {
      this.#unstable.length = 0
      this.#truncateFrom = this.#truncateFrom === 0 ? from : Math.min(this.#truncateFrom, from)
    }
    this.lastIndex = from - 1
    this.lastTerm = lastTerm
    this.stableIndex = Math.min(this.stableIndex, from - 1)
  }

  hasWrite(): boolean {
    return this.#unstable.length > 0 || this.#truncateFrom > 0
  }

  /** Whether the next `take` replaces entries that are already stored. */
  get replaces(): boolean {
    return this.#truncateFrom > 0
  }

  /**
   * Returns the tail for writing; from now on the store's reads include it. Each call is one write
   * with its own sequence number.
   */
  take(): LogWrite {
    const truncateFrom = this.#truncateFrom
    let entries = noEntries
    this.sequence++
    if (truncateFrom > 0) this.#trustedFrom = this.sequence
    this.#truncateFrom = 0
    if (this.#unstable.length > 0) {
      entries = this.#unstable
      this.#unstable = []
    }
    return { truncateFrom, entries }
  }

  /** Identifies the write that `take` has just returned. */
  ack(term: number): AppendAck {
    return {
      term,
      sequence: this.sequence,
      lastIndex: this.lastIndex,
      lastTerm: this.lastTerm
    }
  }

  /**
   * Advances `stableIndex`, because this write and all earlier ones are durable. If a later write
   * has truncated this one, its acknowledgement is ignored: an entry with the same index and term
   * may be on its way to the disk a second time, and only the acknowledgement of that write counts.
   */
  stableTo(ack: AppendAck): void {
    assert(ack.sequence <= this.sequence, 'an acknowledgement belongs to a known write')
    if (ack.sequence < this.#trustedFrom) return
    const index =
      this.#truncateFrom > 0 ? Math.min(ack.lastIndex, this.#truncateFrom - 1) : ack.lastIndex
    if (index <= this.stableIndex) return
    assert(index <= this.lastIndex, 'the stable index is within the log', { index })
    this.stableIndex = index
  }

  commitTo(index: number): boolean {
    if (index <= this.commit) return false
    assert(index <= this.lastIndex, 'the commit index is within the log', {
      commit: index,
      lastIndex: this.lastIndex
    })
    this.commit = index
    return true
  }

  hasCommitted(): boolean {
    return Math.min(this.commit, this.stableIndex) > this.handed
  }

  /** Returns the next committed and locally durable entries, in order, each exactly once. */
  takeCommitted(maxBytes: number): readonly LogEntry[] {
    const to = Math.min(this.commit, this.stableIndex)
    if (to <= this.handed) return []
    const entries = this.#reader.entries(this.handed + 1, to + 1, maxBytes)
    assert(entries.length > 0, 'committed entries are in the log', { index: this.handed + 1 })
    this.handed += entries.length
    assert(this.handed <= to, 'only committed, durable entries are applied')
    return entries
  }

  appliedTo(index: number): void {
    assert(index <= this.handed, 'only entries that were handed out are applied', { index })
    if (index > this.applied) this.applied = index
  }

  /** Resets the log after a snapshot was installed, so that it continues after `index`. */
  restore(index: number, term: number): void {
    assert(index >= this.commit, 'an installed snapshot is not older than the commit index', {
      index,
      commit: this.commit
    })
    this.#unstable = []
    this.#truncateFrom = 0
    this.#trustedFrom = this.sequence + 1
    this.lastIndex = index
    this.lastTerm = term
    this.stableIndex = index
    this.commit = index
    this.handed = index
    this.applied = index
  }
}
