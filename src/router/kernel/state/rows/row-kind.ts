import { assert } from '@ringset/base'
import { Queue } from '@ringset/base/collections'
import type { ByteReader, ByteWriter, Codec } from '@ringset/base/encoding'
import type { DataClass } from '@ringset/protocol/records'
import type { LiveRow, RowFormat, Rows } from '@ringset/raft'
import type { RowOwner } from './row-owners.ts'
import { RowWork } from './row-work.ts'

/** What every kind of row declares. */
export type RowKind = RowFormat & DataClass

/** A table's bookkeeping for a cached row. */
export interface CachedRow extends LiveRow {
  /** Estimated memory of the row, as of its last change. */
  sizeBytes: number
}

/** A decoded row. It is mutable: code that changes it calls `touch` in the same entry. */
export interface Row {
  readonly key: string
  /** Whether the entry being applied has changed the row. */
  dirty: boolean
  /** The table's bookkeeping for the row. Only the table sets it. */
  live?: CachedRow
}

/**
 * What happens to a row when its slot moves to another set; see docs/internals/slot-moves.md.
 *
 * - `copied`: it is copied unchanged, again whenever it changes, and deleted in the old set. Only
 *   the slot's owner may write it.
 * - `appended`: like `copied`, but new rows have higher keys, so even a move without a write log
 *   copies most of them before the seal.
 * - `discarded`: it is deleted in the old set, and not copied.
 * - `derived`: each copy of a session computes it from its messages. It is never copied, and is
 *   deleted with the copy.
 * - `session`, `message`: it is merged with the copy that the new set may have. The old set keeps
 *   it while one of its users is a member.
 */
type Move =
  | { readonly move: 'copied' | 'discarded' | 'derived' }
  // These rules only work for the kinds named here, for which slot moves have code of their own.
  | { readonly move: 'appended'; readonly name: 'journal-block' }
  | { readonly move: 'session'; readonly name: 'session' }
  | { readonly move: 'message'; readonly name: 'timeline' }
export type MoveRule = Move['move']

/** Whether a move copies rows with this rule byte for byte. */
export const isCopied = (move: MoveRule): boolean => move === 'copied' || move === 'appended'

/** A kind of row whose keys are `<slot>/<name>/<id>`. */
export type SlotRowKind = RowKind &
  Move & {
    /**
     * The row's owner. A row owned by a name follows that name when the slot is split. A row owned
     * by the `slot` itself stays behind.
     */
    readonly of: RowOwner | 'slot'
    /** Returns the id of the row that a split slot inherits as a copy. Only for slot-owned rows. */
    inheritedId?(slot: number): string
    /** Name of the counter that tracks how many rows of this kind exist. Slot moves update it. */
    readonly counter?: 'users'
    /** Updates a set-wide index. Called before a slot move writes or deletes a row. */
    onReplace?(rows: Rows, key: string, row: Buffer | undefined): void
  }

/** A row kind that is cached in decoded form. Its `name` is a component of its row keys. */
export type CachedRowKind<T extends Row> = RowKind & {
  /**
   * Estimates the memory of the objects, lists and strings that the row references. May be omitted
   * if the rows contain only a few numbers.
   */
  extraBytes?(row: T): number
  /** Whether every use scans the whole row, and so is charged as much as decoding it. */
  readonly isScanned?: boolean
  /** The value of a row that is not stored. */
  blank(key: string): T
  read(row: T, reader: ByteReader): void
  /** Encodes a row. If this writes nothing, the row is deleted. */
  write(row: T, writer: ByteWriter): void
}

/** Derives a row kind's `read` and `write` methods from a codec. */
export function storedAs<T extends object>(
  fields: Codec<T>
): Pick<CachedRowKind<Row & T>, 'read' | 'write'> {
  return {
    read: (row, reader) => Object.assign(row, fields.read(reader)),
    write: (row, writer) => fields.write(writer, row)
  }
}

/** Caches rows in memory, and buffers their changes until the end of an entry. */
export interface RowCache {
  /** If set, `flush` is called only after `RowCatalog.changed`. */
  readonly reportsChanges?: boolean
  /** Writes the rows that the entry changed. */
  flush(rows: Rows): void
  /**
   * Drops the rows that were not used since the previous call. It is called only between entries.
   */
  rotate?(): void
  /** Drops everything, because all rows were replaced. */
  reset(): void
}

/** A registered kind of slot-owned row. */
export interface DeclaredSlotRows {
  readonly kind: SlotRowKind
  /** Drops a row from the cache, because a slot move has replaced or deleted its stored form. */
  evict(id: string): void
}

/**
 * The registry of a router's row kinds. A table adds itself when it is constructed. Flushes, resets
 * and slot moves use this catalog, so they cannot miss a kind.
 *
 * All tables share one memory budget. Each has two generations of rows. When the younger
 * generations together reach half of the budget, all tables drop their older generation.
 */
export class RowCatalog {
  readonly work: RowWork
  /** The total size of the decoded-row caches. */
  cacheBytes: number
  #youngBytes = 0
  readonly #caches: RowCache[] = []
  readonly #alwaysFlushed: RowCache[] = []
  readonly #changed = new Queue<RowCache>()
  readonly #groupRows = new Map<string, RowKind>()
  readonly #slotRows = new Map<string, DeclaredSlotRows>()
  #slotKinds: readonly SlotRowKind[] | undefined

  constructor(cacheBytes: number = 64 * 1024 * 1024, work: RowWork = new RowWork()) {
    this.cacheBytes = cacheBytes
    this.work = work
  }

  /** Accounts for growth in a table's young generation. A negative size means that it shrank. */
  charge(sizeBytes: number): void {
    this.#youngBytes += sizeBytes
  }

  /** Declares rows that belong to the whole group and stay in it when slots move. */
  addGroupRows(kind: RowKind, cache?: RowCache): void {
    const { name } = kind
    assert(!this.#groupRows.has(name), 'a kind of row is declared once', { name })
    this.#groupRows.set(name, kind)
    if (cache !== undefined) this.addCache(cache)
  }

  /** Adds a cache without rows of its own. */
  addCache(cache: RowCache): void {
    this.#caches.push(cache)
    if (!cache.reportsChanges) this.#alwaysFlushed.push(cache)
  }

  /** Called the first time that the current entry changes a row in this cache. */
  changed(cache: RowCache): void {
    this.#changed.push(cache)
  }

  /**
   * Declares rows that belong to a slot.
   * @param cache the rows' cache. Omit it for rows that are never decoded.
   */
  addSlotRows(kind: SlotRowKind, cache?: RowCache & Pick<DeclaredSlotRows, 'evict'>): void {
    const { name } = kind
    assert(!this.#slotRows.has(name), 'a kind of row is declared once', { name })
    this.#slotRows.set(name, { kind, evict: id => cache?.evict(id) })
    this.#slotKinds = undefined
    if (cache !== undefined) this.addCache(cache)
  }

  slotRows(name: string): DeclaredSlotRows {
    const declared = this.#slotRows.get(name)
    assert(declared !== undefined, 'a row of a slot is of a declared kind', { name })
    return declared
  }

  /** All kinds. */
  kinds(): RowKind[] {
    return [...this.#groupRows.values(), ...this.slotKinds()]
  }

  /** Returns the slot-owned row kinds, in key order. */
  slotKinds(): readonly SlotRowKind[] {
    this.#slotKinds ??= [...this.#slotRows.values()]
      .map(({ kind }) => kind)
      .sort((a, b) => (`${a.name}/` < `${b.name}/` ? -1 : 1))
    return this.#slotKinds
  }

  /** Returns the names of the row kinds with this move rule, in key order. */
  namesOf(move: MoveRule): string[] {
    return this.slotKinds().flatMap(kind => (kind.move === move ? kind.name : []))
  }

  flush(rows: Rows): void {
    // Flush these caches first, because they may change table rows.
    for (const cache of this.#alwaysFlushed) cache.flush(rows)
    while (this.#changed.size > 0) this.#changed.shift()!.flush(rows)
    this.trim()
  }

  /** Keeps the caches within their budget. It is called only between entries. */
  trim(): void {
    if (this.#youngBytes >= this.cacheBytes / 2) this.#rotate()
  }

  /** Drops the decoded rows of all tables. It is called only between entries. */
  dropDecoded(): void {
    this.#rotate()
    this.#rotate()
  }

  #rotate(): void {
    assert(this.#changed.size === 0, 'changed rows are flushed before they leave the cache')
    this.#youngBytes = 0
    for (const cache of this.#caches) cache.rotate?.()
  }

  reset(): void {
    this.#youngBytes = 0
    while (this.#changed.size > 0) this.#changed.shift()
    for (const cache of this.#caches) cache.reset()
  }
}
