import type { Membership } from '../types.ts'
import type { LiveRow, Rows } from './state-machine.ts'
import type { GroupStore } from './store.ts'

/** Immutable rows are written earlier if there are this many, so that each batch stays small. */
const addedHeldMax = 128
const addedHeldBytes = 256 * 1024
/**
 * The other rows are written after a pause of the log, or else at the longer interval. A row that
 * changes often is then written once for many entries. After a crash the log restores the changes.
 */
const pauseMs = 500
const changedHeldMs = 10_000
const changedHeldMax = 2_048
/**
 * Entries that changed no row: their index is recorded with the next change, or after this many.
 */
const emptyEntriesMax = 1_000
/** Above this number, the rows that were read ahead and not used are dropped. */
const aheadMax = 16_384

/**
 * Row changes of applied entries that the database does not have yet. At most one write is in
 * progress, so a row that changes while the disk is busy is written once.
 */
export class HeldRows implements Rows {
  readonly #store: GroupStore
  readonly #wake: () => void
  #added = new Map<string, Buffer>()
  #changed = new Map<string, Buffer | LiveRow | undefined>()
  /** The rows of the write in progress. */
  #writing: ReadonlyMap<string, Buffer | undefined> | undefined
  /** `#writing` has all rows as of this index, and the store prepares their write. */
  #prepared: { readonly applied: number; isReady: boolean } | undefined
  /** Rows that were read ahead; for a read in progress, its number. A change removes the row. */
  #ahead = new Map<string, Buffer | undefined | number>()
  #readsAhead = 0
  /** Readers that wait for the next write of all rows. */
  #readers: (() => void)[] = []
  #changedMs: number
  #addedBytes = 0
  #writtenApplied: number
  /** The newest applied index, and since when it is known. */
  #applied: number
  #appliedMs: number

  /** @param wake `write` must be called soon. */
  constructor(store: GroupStore, nowMs: number, applied: number, wake: () => void) {
    this.#store = store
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
    const ahead = this.#ahead.get(key)
    return this.#ahead.delete(key) && typeof ahead !== 'number' ? ahead : this.#store.getState(key)
  }

  /** See `ReplicaApi.readAhead`. */
  readAhead(wanted: readonly string[], done?: () => void): boolean {
    // A map that is used for long keeps deleted items from the garbage collector (ADR 78).
    if (this.#ahead.size === 0 || this.#ahead.size > aheadMax) this.#ahead = new Map()
    const keys = wanted.filter(key => !this.#ahead.has(key) && !this.#holds(key))
    if (keys.length === 0) return false
    const number = ++this.#readsAhead
    for (const key of keys) this.#ahead.set(key, number)
    this.#store.readStates(keys, values => {
      for (const [i, key] of keys.entries()) {
        if (values !== undefined && this.#ahead.get(key) === number) this.#ahead.set(key, values[i])
      }
      done?.()
    })
    return true
  }

  #holds(key: string): boolean {
    return this.#added.has(key) || this.#changed.has(key) || this.#writing?.has(key) === true
  }

  put(key: string, value: Buffer | LiveRow): void {
    this.#ahead.delete(key)
    this.#changed.set(key, value)
  }

  add(key: string, value: Buffer): void {
    this.#ahead.delete(key)
    // After a crash, the earlier entries are applied again, and must find the earlier row.
    if (this.#changed.has(key)) {
      this.#changed.set(key, value)
      return
    }
    this.#added.set(key, value)
    this.#addedBytes += value.length
  }

  delete(key: string): void {
    this.#ahead.delete(key)
    this.#added.delete(key)
    this.#changed.set(key, undefined)
  }

  /**
   * Calls `read` as soon as the database has exactly the rows as of an applied index, which is not
   * older than this call. Until `read` returns, that does not change.
   */
  whenStored(read: () => void): void {
    this.#readers.push(read)
  }

  /**
   * Writes the rows that are due, unless a write is in progress.
   * @param applied last entry that was applied.
   * @param membership changed since the last write of all rows: they are written now.
   * @param isTrimDue the log cannot be trimmed until all rows are written.
   * @returns the index as of which all rows were written; undefined if none or only immutable ones.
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
    if (this.#prepared?.isReady) return this.#writePrepared(this.#prepared.applied)
    if (this.#writing !== undefined) return undefined
    const urgent = membership !== undefined || this.#readers.length > 0
    if (applied === this.#writtenApplied && !urgent) return undefined
    const added = this.#added
    const changed = this.#changed.size
    const heldMs = isTrimDue ? pauseMs : changedHeldMs
    const old = nowMs - this.#appliedMs >= pauseMs || nowMs - this.#changedMs >= heldMs
    const worth = changed > 0 || added.size > 0 || applied - this.#writtenApplied >= emptyEntriesMax
    const all = urgent || changed >= changedHeldMax || (old && worth)
    if (!all && added.size < addedHeldMax && this.#addedBytes < addedHeldBytes) return undefined
    this.#addedBytes = 0
    this.#added = new Map()
    if (!all) {
      this.#writing = added
      this.#store.write({ added, sync: false }, () => this.#wrote([]))
      return undefined
    }
    this.#changedMs = nowMs
    this.#writtenApplied = applied
    const rows: Map<string, Buffer | undefined> = added
    for (const [key, value] of this.#changed) rows.set(key, encoded(value))
    this.#changed = new Map()
    this.#writing = rows
    if (!urgent && this.#prepare(rows, applied)) return undefined
    const readers = this.#readers
    this.#readers = []
    const write = { rows, applied, ...(membership && { membership }), sync: false }
    this.#store.write(write, () => this.#wrote(readers))
    return applied
  }

  #prepare(rows: ReadonlyMap<string, Buffer | undefined>, applied: number): boolean {
    const prepared = { applied, isReady: false }
    const isPreparing = this.#store.prepareRows(rows, () => {
      prepared.isReady = true
      this.#wake()
    })
    if (isPreparing) this.#prepared = prepared
    return isPreparing
  }

  #writePrepared(applied: number): number {
    this.#prepared = undefined
    this.#store.write({ rows: this.#writing!, applied, sync: false }, () => this.#wrote([]))
    return applied
  }

  /** After a snapshot replaced all rows. */
  reset(applied: number): void {
    this.#ahead = new Map()
    if (this.#prepared !== undefined) this.#writing = undefined
    this.#prepared = undefined
    this.#added.clear()
    this.#changed = new Map()
    this.#writtenApplied = applied
  }

  #wrote(readers: readonly (() => void)[]): void {
    this.#writing = undefined
    for (const read of readers) read()
    if (this.#readers.length > 0) this.#wake()
  }
}

function encoded(value: Buffer | LiveRow | undefined): Buffer | undefined {
  return value === undefined || Buffer.isBuffer(value) ? value : value.encode()
}
