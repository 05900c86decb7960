import type { PlacedTable } from '../recovery/manifest-edit.ts'
import type { TableIndex } from './table-search.ts'

interface Cached {
  readonly index: TableIndex
  isUsed: boolean
}

/** A size-bounded cache of table indexes, with second-chance eviction (Corbató 1968). */
export class IndexCache {
  sizeBytes = 0
  readonly #limitBytes: number
  /** The cached indexes, keyed by table, in eviction order. */
  readonly #cached = new Map<PlacedTable, Cached>()

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes
  }

  get(table: PlacedTable): TableIndex | undefined {
    const cached = this.#cached.get(table)
    if (cached !== undefined) cached.isUsed = true
    return cached?.index
  }

  /** @returns the number of indexes that the cache has evicted. */
  add(table: PlacedTable, index: TableIndex): number {
    this.delete(table)
    let evicted = 0
    for (const [other, cached] of this.#cached) {
      if (this.sizeBytes + index.sizeBytes <= this.#limitBytes) break
      this.delete(other)
      if (cached.isUsed) this.#put(other, cached.index)
      else evicted++
    }
    this.#put(table, index)
    return evicted
  }

  delete(table: PlacedTable): void {
    this.sizeBytes -= this.#cached.get(table)?.index.sizeBytes ?? 0
    this.#cached.delete(table)
  }

  #put(table: PlacedTable, index: TableIndex): void {
    this.#cached.set(table, { index, isUsed: false })
    this.sizeBytes += index.sizeBytes
  }
}
