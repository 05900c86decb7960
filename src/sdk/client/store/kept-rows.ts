import { platformBytes } from '@ringset/base/encoding'
import { keptPrefix } from './saved-state.ts'
import type { StoredValues } from './store.ts'

interface Row {
  readonly value: string
  readonly sizeBytes: number
  /** The eviction priority. Rows with the lowest rank are evicted first. */
  readonly rank: number
}

/** The desired contents of a store, within a size limit, and the changes needed to reach them. */
export class KeptRows {
  /** The size limit of the rows. It shrinks while the store rejects writes. */
  limitBytes: number
  sizeBytes = 0
  readonly #rows = new Map<string, Row>()
  /** The rows that are already in the store or are being written. */
  #written = new Map<string, string>()
  readonly #unsaved = new Set<string>()
  /** Whether the store rejected the last write. */
  #wasRefused = false

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes
  }

  get hasUnsaved(): boolean {
    return this.#unsaved.size > 0
  }

  /** Sets the value of a row. Undefined deletes the row. */
  set(key: string, value: string | undefined, rank = 0): void {
    const before = this.#rows.get(key)
    if (before?.value === value) return
    const sizeBytes = value === undefined ? 0 : platformBytes.encodedLength(key + value)
    this.sizeBytes += sizeBytes - (before?.sizeBytes ?? 0)
    if (value === undefined) this.#rows.delete(key)
    else this.#rows.set(key, { value, sizeBytes, rank })
    this.#unsaved.add(key)
  }

  clearExcept(prefix: string): void {
    for (const key of this.#rows.keys()) if (!key.startsWith(prefix)) this.set(key, undefined)
  }

  /** Drops rows until the others fit, and returns their keys. */
  evict(): string[] {
    if (this.sizeBytes <= this.limitBytes) return []
    const dropped: string[] = []
    for (const [key] of [...this.#rows].sort(([, a], [, b]) => a.rank - b.rank)) {
      if (this.sizeBytes <= this.limitBytes) break
      this.set(key, undefined)
      dropped.push(key)
    }
    return dropped
  }

  /** Records the values found in the store, which an earlier run or another tab wrote. */
  found(values: StoredValues): void {
    const earlier = this.#written
    this.#written = new Map([...values].filter(([key]) => key.startsWith(keptPrefix)))
    for (const known of [earlier, this.#written, this.#rows])
      for (const key of known.keys()) this.#unsaved.add(key)
  }

  /** The changes that bring the store in line with the rows. */
  takeChanges(): Map<string, string | undefined> {
    const changes = new Map<string, string | undefined>()
    for (const key of this.#unsaved) {
      const value = this.#rows.get(key)?.value
      if (value !== undefined && value === this.#written.get(key)) continue
      changes.set(key, value)
      if (value === undefined) this.#written.delete(key)
      else this.#written.set(key, value)
    }
    this.#unsaved.clear()
    return changes
  }

  /**
   * Discards the changes, because another tab writes the store. `found` must be called before this
   * tab writes it.
   */
  skipChanges(): void {
    this.#unsaved.clear()
  }

  accepted(): void {
    this.#wasRefused = false
  }

  /**
   * Handles a rejected write, and returns the keys to delete from the store. All rows are then
   * rewritten. If that also fails, the size limit is halved.
   */
  refused(): string[] {
    const keys = [...this.#written.keys()]
    if (keys.length === 0) return keys
    if (this.#wasRefused) this.limitBytes = Math.floor(this.sizeBytes / 2)
    this.#wasRefused = true
    this.found(new Map())
    return keys
  }
}
