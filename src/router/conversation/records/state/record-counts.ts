import type { Row, RowCatalog } from '#kernel/state/rows/row-kind.ts'
import { type RowReader, SlotTable } from '#kernel/state/rows/row-table.ts'

interface CountRow extends Row {
  count: number
}

interface Owner {
  readonly slot: number
  readonly owner: string
}

/**
 * Returns a record key's collection prefix, which consists of the scope and the collection name.
 */
export const collectionPrefixOf = (key: string): string => key.slice(0, key.indexOf('/', 2) + 1)

/**
 * The number of records of one owner in a collection with a quota. Records from before version
 * 2.1.0 were not counted, so a count may be too low, but it is never too high.
 */
export class RecordCounts {
  readonly #table: SlotTable<CountRow>

  constructor(catalog: RowCatalog) {
    this.#table = new SlotTable<CountRow>(catalog, {
      name: 'record-count',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      move: 'copied',
      of: { nameOf: id => id.slice(collectionPrefixOf(id).length) },
      blank: key => ({ key, dirty: false, count: 0 }),
      read: (row, reader) => Object.assign(row, { count: reader.varint() }),
      write: ({ count }, writer) => count > 0 && writer.varint(count)
    })
  }

  /**
   * Returns the number of records that an owner has in a collection.
   * @param key any record key in the collection, or the collection's prefix.
   */
  of(rows: RowReader, { slot, owner }: Owner, key: string): number {
    return this.#table.peek(rows, slot, collectionPrefixOf(key) + owner).count
  }

  add(rows: RowReader, at: Owner, key: string, difference: 1 | -1): void {
    if (this.of(rows, at, key) + difference < 0) return
    const row = this.#table.ofSlot(rows, at.slot, collectionPrefixOf(key) + at.owner)
    row.count += difference
    this.#table.touch(row)
  }
}
