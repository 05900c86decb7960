import { assert } from '@ringset/base'
import { ByteWriter } from '@ringset/base/encoding'
import { prices } from '@ringset/protocol/packets'
import type { Rows } from '@ringset/raft'
import { readStored } from '@ringset/raft'
import { groupPrefix, slotRowKey } from './row-keys.ts'
import type {
  CachedRow,
  CachedRowKind,
  Row,
  RowCache,
  RowCatalog,
  SlotRowKind
} from './row-kind.ts'
import type { RowWork } from './row-work.ts'

export type RowReader = Pick<Rows, 'get'>

/**
 * A reader that finds nothing. It is used for a row that is about to be overwritten, so that its
 * stored form is not read.
 */
export const noRows: RowReader = { get: () => undefined }

/** The memory overhead of a small row: its objects, its string headers, and a map entry. */
const baseRowBytes = 320

/**
 * A table for one row kind, with a cache of decoded rows. At the end of an entry `flush` puts the
 * changed rows as live rows, so a row that changes often is encoded once per write to the disk. The
 * cache has two generations of a map: a look-up costs one probe, and rows that were unused for a
 * whole generation are dropped, only between entries.
 */
abstract class RowTable<T extends Row> implements RowCache {
  readonly reportsChanges = true
  /** Called with the key of each row that `flush` puts. It must not change any row. */
  onPut: ((key: string) => void) | undefined
  protected readonly kind: CachedRowKind<T>
  readonly #catalog: RowCatalog
  readonly #work: RowWork
  /** The work charged for each use of a cached row, per byte of its memory. */
  readonly #pricePerByte: number
  protected young = new Map<string, T>()
  #old = new Map<string, T>()
  /** The dirty rows, linked through `live.next`. */
  #firstDirty: TableRow<T> | undefined
  #lastDirty: TableRow<T> | undefined

  constructor(catalog: RowCatalog, kind: CachedRowKind<T>) {
    this.kind = kind
    this.#catalog = catalog
    this.#work = catalog.work
    this.#pricePerByte = kind.isScanned ? prices.convertedByte : prices.cachedByte
  }

  protected cached(id: string): T | undefined {
    const row = this.young.get(id) ?? this.#renew(id)
    if (row === undefined) return undefined
    this.#work.lastKey = row.key
    this.#work.bytes += prices.cachedRow + row.live!.sizeBytes * this.#pricePerByte
    return row
  }

  /** Moves a row from the older generation into the younger one. */
  #renew(id: string): T | undefined {
    const old = this.#old.get(id)
    if (old === undefined) return undefined
    this.young.set(id, old)
    this.#catalog.charge(old.live!.sizeBytes)
    return old
  }

  /** Decodes the row at `key`, or creates a blank one, which is stored only after `touch`. */
  protected decode(rows: RowReader, key: string): T {
    const row = this.kind.blank(key)
    const bytes = rows.get(key)
    if (bytes === undefined) return row
    readStored(this.kind, key, bytes, reader => this.kind.read(row, reader))
    this.#work.bytes += (this.kind.extraBytes?.(row) ?? 0) * prices.convertedByte
    return row
  }

  /** Decodes a row and adds it to the cache. */
  protected load(rows: RowReader, id: string, key: string): T {
    const row = this.decode(rows, key)
    row.live = new TableRow(this.kind, row)
    this.#measure(row)
    this.young.set(id, row)
    return row
  }

  /** Evicts a stale row from the cache. The current entry must not have touched the row. */
  evict(id: string): void {
    this.young.delete(id)
    this.#old.delete(id)
  }

  touch(row: T): void {
    if (row.dirty) return
    assert(row.live !== undefined, 'a changed row comes from the cache, not from `peek`')
    row.dirty = true
    const live = row.live as TableRow<T>
    this.#work.bytes += prices.writtenRow + live.sizeBytes * prices.convertedByte
    if (this.#lastDirty !== undefined) this.#lastDirty.next = live
    else {
      this.#firstDirty = live
      this.#catalog.changed(this)
    }
    this.#lastDirty = live
  }

  /** Puts all touched rows, in the order in which they were first touched. */
  flush(rows: Rows): void {
    for (let live = this.#firstDirty; live !== undefined; live = this.#firstDirty) {
      const { row } = live
      this.#firstDirty = live.next
      live.next = undefined
      row.dirty = false
      if (this.kind.extraBytes !== undefined) this.#measure(row)
      rows.put(row.key, live)
      this.onPut?.(row.key)
    }
    this.#lastDirty = undefined
  }

  rotate(): void {
    this.#old = this.young
    this.young = new Map()
  }

  reset(): void {
    this.young = new Map()
    this.#old = new Map()
    this.#firstDirty = this.#lastDirty = undefined
  }

  #measure(row: T): void {
    const live = row.live!
    // The id is held in memory twice: by itself, and as part of the key.
    const sizeBytes = baseRowBytes + 2 * row.key.length + (this.kind.extraBytes?.(row) ?? 0)
    if (sizeBytes !== live.sizeBytes) this.#catalog.charge(sizeBytes - live.sizeBytes)
    live.sizeBytes = sizeBytes
  }
}

/** Rows that belong to a slot: the data of a user, of a session or of a name. */
export class SlotTable<T extends Row> extends RowTable<T> {
  constructor(catalog: RowCatalog, kind: CachedRowKind<T> & SlotRowKind) {
    super(catalog, kind)
    catalog.addSlotRows(kind, this)
  }

  /**
   * The row with this id, from the cache or the store.
   * @param id the row id, which must be unique across all slots.
   */
  ofSlot(rows: RowReader, slot: number, id: string): T {
    return this.cached(id) ?? this.load(rows, id, slotRowKey(slot, this.kind.name, id))
  }

  /** Reads a row without adding it to the cache, for scans. */
  peek(rows: RowReader, slot: number, id: string): Readonly<T> {
    return this.cached(id) ?? this.decode(rows, slotRowKey(slot, this.kind.name, id))
  }
}

/** Rows that belong to the whole group. They stay in it when slots move. */
export class SetWideTable<T extends Row> extends RowTable<T> {
  constructor(catalog: RowCatalog, kind: CachedRowKind<T>) {
    super(catalog, kind)
    catalog.addGroupRows(kind, this)
  }

  /**
   * The row with this id, from the cache or the store.
   * @param id the row id. Omit it if the table has only one row.
   */
  ofGroup(rows: RowReader, id = ''): T {
    return this.cached(id) ?? this.load(rows, id, this.#keyOf(id))
  }

  /** Reads a row without adding it to the cache, for scans. */
  peek(rows: RowReader, id: string): Readonly<T> {
    return this.cached(id) ?? this.decode(rows, this.#keyOf(id))
  }

  #keyOf(id: string): string {
    return `${groupPrefix}/${this.kind.name}${id && `/${id}`}`
  }
}

const writer = new ByteWriter(4_096)

class TableRow<T extends Row> implements CachedRow {
  sizeBytes = 0
  readonly #kind: CachedRowKind<T>
  readonly row: T
  next: TableRow<T> | undefined

  constructor(kind: CachedRowKind<T>, row: T) {
    this.#kind = kind
    this.row = row
  }

  encode(): Buffer | undefined {
    writer.reset()
    writer.u8(this.#kind.version)
    this.#kind.write(this.row, writer)
    return writer.length === 1 ? undefined : writer.copy()
  }
}
