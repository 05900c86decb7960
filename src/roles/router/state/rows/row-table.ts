import { ByteReader, ByteWriter } from '../../../../base/bytes.ts'
import type { Codec } from '../../../../base/fields.ts'
import type { LiveRow, Rows } from '../../../../raft/replica/state-machine.ts'
import { groupPrefix, slotPrefix } from './row-keys.ts'

export type RowReader = Pick<Rows, 'get'>

/** A decoded row. It is mutable: code that changes it calls `touch` in the same entry. */
export interface Row {
  readonly key: string
  /** Changed by the entry that is being applied. */
  dirty: boolean
  /** Set by the table. */
  live?: LiveRow
}

export interface RowKind<T extends Row> {
  /** Its part of the keys. */
  readonly name: string
  /** Rows that are cached in decoded form; the actual maximum is twice as high. */
  readonly capacity: number
  blank(key: string): T
  read(row: T, reader: ByteReader): void
  /** If nothing is written, the row is deleted. */
  write(row: T, writer: ByteWriter): void
}

/** For rows that are stored as these fields. */
export function storedAs<T extends object>(
  fields: Codec<T>
): Pick<RowKind<Row & T>, 'read' | 'write'> {
  return {
    read: (row, reader) => Object.assign(row, fields.read(reader)),
    write: (row, writer) => fields.write(writer, row)
  }
}

/**
 * One kind of rows, with a cache of decoded rows. At the end of an entry `flush` puts the changed
 * rows as live rows, so a row that changes often is encoded once per write to the disk. The cache
 * has two generations of a map: a look-up costs one probe, and rows that were unused for a whole
 * generation are dropped, only between entries.
 */
export class RowTable<T extends Row> {
  readonly #kind: RowKind<T>
  #young = new Map<string, T>()
  #old = new Map<string, T>()
  #dirty: T[] = []

  constructor(kind: RowKind<T>) {
    this.#kind = kind
  }

  /** A row of a slot; `id` is unique in the table. */
  ofSlot(rows: RowReader, slot: number, id: string): T {
    const { name } = this.#kind
    return this.#cached(id) ?? this.#load(rows, id, `${slotPrefix(slot)}/${name}/${id}`)
  }

  /** A row of the group; without an `id` the only one of the table. */
  ofGroup(rows: RowReader, id = ''): T {
    const { name } = this.#kind
    const cached = this.#cached(id)
    return cached ?? this.#load(rows, id, `${groupPrefix}/${name}${id && `/${id}`}`)
  }

  #cached(id: string): T | undefined {
    const young = this.#young.get(id)
    if (young !== undefined) return young
    const old = this.#old.get(id)
    if (old !== undefined) this.#young.set(id, old)
    return old
  }

  /** Decodes the row at `key`, or creates a blank one, which is stored only after `touch`. */
  #load(rows: RowReader, id: string, key: string): T {
    const row = this.#kind.blank(key)
    const bytes = rows.get(key)
    if (bytes !== undefined) this.#kind.read(row, new ByteReader(bytes))
    this.#young.set(id, row)
    return row
  }

  /**
   * Drops the cached row `id`, which is out of date. Not allowed for a row that the current entry
   * has touched.
   */
  forget(id: string): void {
    this.#young.delete(id)
    this.#old.delete(id)
  }

  touch(row: T): void {
    if (row.dirty) return
    row.dirty = true
    this.#dirty.push(row)
  }

  /**
   * Puts all touched rows, in the order in which they were first touched, and drops unused ones.
   */
  flush(rows: Rows): void {
    const dirty = this.#dirty
    for (let i = 0; i < dirty.length; i++) {
      const row = dirty[i]!
      row.dirty = false
      row.live ??= new TableRow(this.#kind, row)
      rows.put(row.key, row.live)
    }
    dirty.length = 0
    this.trim()
  }

  /** Between entries: drops the older generation when the younger one is full. */
  trim(): void {
    if (this.#young.size < this.#kind.capacity) return
    this.#old = this.#young
    this.#young = new Map()
  }

  reset(): void {
    this.#young = new Map()
    this.#old = new Map()
    this.#dirty = []
  }
}

const writer = new ByteWriter(4_096)

class TableRow<T extends Row> implements LiveRow {
  readonly #kind: RowKind<T>
  readonly #row: T

  constructor(kind: RowKind<T>, row: T) {
    this.#kind = kind
    this.#row = row
  }

  encode(): Buffer | undefined {
    writer.reset()
    this.#kind.write(this.#row, writer)
    return writer.length === 0 ? undefined : writer.copy()
  }
}
