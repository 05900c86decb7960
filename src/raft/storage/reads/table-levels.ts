import { firstWhere } from '@ringset/base/collections'
import type { KeyRange } from '../keys.ts'
import type { ManifestEdit, PlacedTable } from '../recovery/manifest-edit.ts'
import { compareTo } from './table-search.ts'

/**
 * The tables of a database after some edits of its manifest. Together they represent the database
 * at some past point in time: they lack only the writes that were in a write buffer then.
 */
export class TableLevels {
  sizeBytes = 0
  /** The tables of level 0 overlap. Those of each other level are disjoint, and sorted by key. */
  readonly #levels: PlacedTable[][] = [[]]
  readonly #byNumber = new Map<number, PlacedTable>()

  /** @returns the tables that the edit removes, including those that move to another level. */
  apply({ deleted, added }: ManifestEdit): PlacedTable[] {
    const removed = deleted.flatMap(({ number }) => this.#byNumber.get(number) ?? [])
    for (const table of removed) {
      const tables = this.#levels[table.level]!
      const from = table.level === 0 ? 0 : firstFrom(tables, table.largest)
      tables.splice(tables.indexOf(table, from), 1)
      this.#byNumber.delete(table.number)
      this.sizeBytes -= table.sizeBytes
    }
    for (const table of added) {
      while (this.#levels.length <= table.level) this.#levels.push([])
      const tables = this.#levels[table.level]!
      const isLater = (other: PlacedTable): boolean =>
        (other.largest.compare(table.largest) || other.smallest.compare(table.smallest)) > 0
      tables.splice(firstWhere(tables, isLater), 0, table)
      this.#byNumber.set(table.number, table)
      this.sizeBytes += table.sizeBytes
    }
    return removed
  }

  has(table: PlacedTable): boolean {
    return this.#byNumber.get(table.number) === table
  }

  /** The tables whose range includes a key. The key's versions may continue in the next table. */
  covering(key: Buffer): PlacedTable[] {
    const found = this.#levels[0]!.filter(
      ({ smallest, largest }) => compareTo(key, smallest) <= 0 && compareTo(key, largest) >= 0
    )
    for (let level = 1; level < this.#levels.length; level++) {
      const tables = this.#levels[level]!
      for (let at = firstFrom(tables, key); at < tables.length; at++) {
        if (compareTo(key, tables[at]!.smallest) > 0) break
        found.push(tables[at]!)
      }
    }
    return found
  }

  /**
   * The sorted runs that an iterator over a range merges: each table of level 0, and the tables of
   * each other level from the start of the range to a little beyond its end.
   */
  runs({ gte, lt }: KeyRange): PlacedTable[][] {
    return this.#levels.flatMap((tables, level) =>
      level === 0
        ? tables.map(table => [table])
        : [tables.slice(firstFrom(tables, gte), firstFrom(tables, lt) + 2)]
    )
  }
}

/** The position of the first table that ends at this key or later. */
function firstFrom(tables: readonly PlacedTable[], key: Buffer): number {
  return firstWhere(tables, ({ largest }) => compareTo(key, largest) >= 0)
}
