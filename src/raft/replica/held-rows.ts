/*
 * A write-back cache between the state machine and the database. Its *rows* are key-value pairs.
 *
 * Writing the rows of every applied entry would be expensive, and is unnecessary: after a crash,
 * the Raft log restores them. So changes are held in memory, and a row that changes often is
 * written once for many entries. Immutable rows (`add`) gain nothing from waiting, and may be
 * written earlier in small batches. replica.ts calls `write` when it flushes.
 *
 * Invariants:
 * - `get` returns the latest value, whether it is held, being written or stored.
 * - Mutable rows are written all together, atomically with the applied index. Replaying the log
 *   from the stored index therefore starts from the right state.
 * - At most one write is in progress.
 *
 * Range scans and snapshots read the database directly, so they must wait in `whenStored`.
 */

import { assert } from '@ringset/base'
import { atOnce, type Background } from '@ringset/base/collections'
import type { Membership } from '../types.ts'
import { ReadAhead } from './read-ahead.ts'
import type { LiveRow, Rows } from './state-machine.ts'
import type { ReplicaStore, RowRange } from './store.ts'

/** The count and size at which immutable rows are flushed early, to keep each batch small. */
const addedHeldMax = 128
const addedHeldBytes = 256 * 1024
/**
 * Mutable rows are written when no entry was applied for `pauseMs`, when the last such write is
 * `changedHeldMs` old, or when `changedHeldMax` rows have changed.
 */
const pauseMs = 500
const changedHeldMs = 10_000
const changedHeldMax = 16_384
/**
 * Entries that change no rows advance the stored applied index only with the next row change, or
 * once this many have accumulated.
 */
const emptyEntriesMax = 1_000
/** Up to this many rows are encoded at once, which is about a millisecond of work. */
const encodedAtOnce = 256
const encodedPerStep = 16

/** How a replica spreads its full writes, the *checkpoints*. */
export interface CheckpointPace {
  readonly background: Background
  /**
   * The share of the usual interval after which a checkpoint is due, up to 1. Replicas apply the
   * same entries, so with equal intervals they would all write at the same time.
   */
  readonly intervalShare: number
}

interface Reader {
  readonly read: () => void
  /** The rows that the reader needs. Undefined if it needs all rows and the applied index. */
  readonly range: RowRange | undefined
}

/** A write that the store is preparing. It contains all rows as of the index `applied`. */
interface Prepared {
  readonly applied: number
  readonly readers: readonly Reader[]
  isReady: boolean
}

/** Write-back buffer for row changes that are applied but not yet in the database. */
export class HeldRows implements Rows {
  /** The read-ahead cache. All store reads go through it. */
  readonly ahead: ReadAhead
  readonly #store: ReplicaStore
  readonly #wake: () => void
  readonly #pace: CheckpointPace
  #added = new Map<string, Buffer>()
  #changed = new Map<string, Buffer | LiveRow | undefined>()
  /** The rows of the write in progress. */
  #writing: ReadonlyMap<string, Buffer | undefined> | undefined
  /** Set only while the store is preparing the write of `#writing`. */
  #prepared: Prepared | undefined
  /** The changed rows that are not encoded yet, while a write of all rows is due. */
  #encoding: string[] | undefined
  /** The readers that are waiting for the next full write. */
  #readers: Reader[] = []
  /** The readers that have arrived since the last call of `write`. */
  #newReaders: Reader[] = []
  #changedMs: number
  #addedBytes = 0
  #writtenApplied: number
  /** The latest applied index, and when it was first seen. */
  #applied: number
  #appliedMs: number

  /** @param wake asks the replica to call `write` soon. */
  constructor(
    store: ReplicaStore,
    nowMs: number,
    applied: number,
    wake: () => void,
    pace: CheckpointPace = { background: atOnce, intervalShare: 1 }
  ) {
    this.#pace = pace
    this.#store = store
    this.ahead = new ReadAhead(store, wake)
    this.#wake = wake
    this.#changedMs = nowMs
    this.#writtenApplied = applied
    this.#applied = applied
    this.#appliedMs = nowMs
  }

  get(key: string): Buffer | undefined {
    const added = this.#added.get(key)
    if (added !== undefined) return added
    if (this.#changed.has(key)) return encoded(this.#changed.get(key))
    if (this.#writing?.has(key)) return this.#writing.get(key)
    return this.ahead.get(key)
  }

  put(key: string, value: Buffer | LiveRow): void {
    this.ahead.forget(key)
    this.#changed.set(key, value)
  }

  add(key: string, value: Buffer): void {
    this.ahead.forget(key)
    // This key has a held change, such as a deletion, so the new row must not be written early.
    // Entries that are replayed after a crash must still find the old row.
    if (this.#changed.has(key)) {
      this.#changed.set(key, value)
      return
    }
    this.#added.set(key, value)
    this.#addedBytes += value.length
  }

  delete(key: string): void {
    this.ahead.forget(key)
    this.#added.delete(key)
    this.#changed.set(key, undefined)
  }

  /** The selected keys whose latest value may be missing from the database, in any order. */
  heldKeys(isSelected: (key: string) => boolean): string[] {
    const keys = new Set<string>()
    for (const rows of [this.#added, this.#changed, this.#writing]) {
      for (const key of rows?.keys() ?? []) if (isSelected(key)) keys.add(key)
    }
    return [...keys]
  }

  /**
   * Calls `read` as soon as the database holds exactly the rows as of some applied index, no older
   * than the index at this call. The database does not change until `read` returns.
   * @param range the rows that `read` needs. If none of them is buffered, no write is needed.
   */
  whenStored(read: () => void, range?: RowRange): void {
    this.#newReaders.push({ read, range })
  }

  /**
   * Writes the rows that are due, unless a write is in progress.
   * @param applied the index of the last applied entry.
   * @param membership the new membership, if it has changed since the last full write. It forces a
   *   full write now.
   * @param isTrimDue whether log trimming is waiting for a full write.
   * @returns the applied index of a full write, or undefined if at most immutable rows were
   *   written.
   */
  write(
    nowMs: number,
    applied: number,
    membership: Membership | undefined,
    isTrimDue = false
  ): number | undefined {
    if (applied !== this.#applied) {
      this.#applied = applied
      this.#appliedMs = nowMs
    }
    if (this.#newReaders.length > 0) this.#admitReaders()
    if (this.#readers.length > 0) this.#pace.background.hurry()
    if (this.#prepared?.isReady) return this.#writePrepared(this.#prepared)
    if (this.#writing !== undefined) return undefined
    const urgent =
      membership !== undefined || this.#readers.length > 0 || this.#encoding !== undefined
    if (applied === this.#writtenApplied && !urgent) return undefined
    const added = this.#added
    const changed = this.#changed.size
    const { intervalShare } = this.#pace
    const heldMs = isTrimDue ? pauseMs : intervalShare * changedHeldMs
    const old = nowMs - this.#appliedMs >= pauseMs || nowMs - this.#changedMs >= heldMs
    const worth = changed > 0 || added.size > 0 || applied - this.#writtenApplied >= emptyEntriesMax
    const all = urgent || changed >= intervalShare * changedHeldMax || (old && worth)
    if (!all && added.size < addedHeldMax && this.#addedBytes < addedHeldBytes) return undefined
    if (all) return this.#writeAll(nowMs, applied, membership)
    this.#writing = this.#takeAdded()
    this.#store.write({ added, sync: false }, () => this.#onWritten([]))
    return undefined
  }

  #admitReaders(): void {
    for (const reader of this.#newReaders.splice(0)) {
      if (reader.range === undefined || this.#holdsAny(reader.range)) this.#readers.push(reader)
      else reader.read()
    }
  }

  #holdsAny({ after, before, filter }: RowRange): boolean {
    const prefix = commonPrefix(after, before)
    // With these characters, JavaScript may compare a key and a bound differently from the
    // database.
    const isComparable = !/[\ud800-\uffff]/.test(after + before)
    for (const rows of [this.#added, this.#changed, this.#writing]) {
      for (const key of rows?.keys() ?? []) {
        const isWithin = key.startsWith(prefix) && (!isComparable || (key > after && key < before))
        if (isWithin && (filter?.(key) ?? true)) return true
      }
    }
    return false
  }

  #takeAdded(): Map<string, Buffer> {
    const added = this.#added
    this.#addedBytes = 0
    this.#added = new Map()
    return added
  }

  /**
   * Writes all held rows. A large write is spread over several turns of the event loop, unless it
   * includes a membership, which must be stored with exactly this applied index.
   * @returns the applied index if the write was issued, or undefined while it is being prepared.
   */
  #writeAll(nowMs: number, applied: number, membership?: Membership): number | undefined {
    if (membership === undefined && this.#isEncoding()) return undefined
    assert(this.#writing === undefined, 'at most one write of rows is in progress')
    const rows = this.#takeAll()
    const readers = this.#readers.splice(0)
    this.#changedMs = nowMs
    this.#writtenApplied = applied
    this.#writing = rows
    if (membership === undefined && this.#prepare(rows, { applied, readers, isReady: false })) {
      return undefined
    }
    const write = { rows, applied, ...(membership && { membership }), sync: false }
    this.#store.write(write, () => this.#onWritten(readers))
    return applied
  }

  /**
   * Encodes the changed rows ahead of the write, if they are many. If a row changes afterwards,
   * `put` replaces its encoded value, so no stale bytes are written.
   * @returns false if the rows can be written now.
   */
  #isEncoding(): boolean {
    if (this.#encoding === undefined && this.#changed.size > encodedAtOnce) {
      const keys = [...this.#changed.keys()]
      const { background } = this.#pace
      this.#encoding = keys
      background.run('checkpoint', () => this.#encoding === keys && this.#encodeSome(keys))
      if (this.#readers.length > 0) background.hurry()
    }
    return this.#encoding !== undefined && this.#encoding.length > 0
  }

  /** @returns whether keys are left. */
  #encodeSome(keys: string[]): boolean {
    const changed = this.#changed
    for (const key of keys.splice(-encodedPerStep)) changed.set(key, encoded(changed.get(key)))
    if (keys.length === 0) this.#wake()
    return keys.length > 0
  }

  #takeAll(): Map<string, Buffer | undefined> {
    const rows = this.#changed
    this.#changed = new Map()
    this.#encoding = undefined
    for (const key of rows.keys()) {
      const value = rows.get(key)
      if (value !== undefined && !(value instanceof Uint8Array)) rows.set(key, value.encode())
    }
    for (const [key, value] of this.#takeAdded()) if (!rows.has(key)) rows.set(key, value)
    return rows as Map<string, Buffer | undefined>
  }

  #prepare(rows: ReadonlyMap<string, Buffer | undefined>, prepared: Prepared): boolean {
    const isPreparing = this.#store.prepareRows(rows, () => {
      prepared.isReady = true
      this.#wake()
    })
    if (isPreparing) this.#prepared = prepared
    if (prepared.readers.length > 0) this.#pace.background.hurry()
    return isPreparing
  }

  #writePrepared({ applied, readers }: Prepared): number {
    this.#prepared = undefined
    this.#store.write({ rows: this.#writing!, applied, sync: false }, () =>
      this.#onWritten(readers)
    )
    return applied
  }

  /** Drops all held changes, because a snapshot has replaced all rows. */
  reset(applied: number): void {
    this.ahead.reset()
    if (this.#prepared !== undefined) this.#writing = undefined
    this.#readers.push(...(this.#prepared?.readers ?? []))
    this.#prepared = undefined
    this.#encoding = undefined
    this.#added.clear()
    this.#changed = new Map()
    this.#writtenApplied = applied
  }

  /**
   * Drops the changes that no write has taken yet. A live row is changed in place, so this is the
   * only way to undo a part of an entry.
   * @returns the applied index as of which the rows now are. Later entries must be applied again.
   */
  rollBack(): number {
    this.#encoding = undefined
    this.#takeAdded()
    this.#changed = new Map()
    return this.#writtenApplied
  }

  #onWritten(readers: readonly Reader[]): void {
    this.#writing = undefined
    for (const { read } of readers) read()
    if (this.#readers.length + this.#newReaders.length > 0) this.#wake()
  }
}

function encoded(value: Buffer | LiveRow | undefined): Buffer | undefined {
  return value === undefined || value instanceof Uint8Array ? value : value.encode()
}

/**
 * The longest common prefix of two keys. Every key between them has it too, whether keys are sorted
 * by UTF-8 bytes (the database) or by UTF-16 code units (JavaScript).
 */
function commonPrefix(first: string, second: string): string {
  let length = 0
  while (length < first.length && first[length] === second[length]) length++
  return first.slice(0, length)
}
