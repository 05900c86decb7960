/**
 * A map optimized for holding a single short-lived entry. A `Map` allocates a new table whenever it
 * becomes empty, and its old tables keep deleted entries from being collected. This class stores
 * the oldest entry inline. Further entries go into a `Map`, which is freed when it becomes empty.
 * Entries are kept in insertion order. Neither keys nor values may be undefined.
 */
export class SmallMap<K extends {}, V extends {}> {
  #size = 0
  #key: K | undefined
  #value: V | undefined
  #others: Map<K, V> | undefined

  /** Number of entries. */
  get size(): number {
    return this.#size
  }

  get(key: K): V | undefined {
    return key === this.#key ? this.#value : this.#others?.get(key)
  }

  set(key: K, value: V): void {
    if (this.#size === 0 || key === this.#key) {
      this.#key = key
      this.#value = value
    } else {
      this.#others ??= new Map()
      this.#others.set(key, value)
    }
    this.#size = (this.#key === undefined ? 0 : 1) + (this.#others?.size ?? 0)
  }

  delete(key: K): void {
    if (key === this.#key) this.#key = this.#value = undefined
    else if (!this.#others?.delete(key)) return
    else if (this.#others.size === 0) this.#others = undefined
    this.#size--
  }

  clear(): void {
    this.#key = this.#value = this.#others = undefined
    this.#size = 0
  }

  /** Returns a copy of the values, so that the map can be modified during iteration. */
  values(): V[] {
    if (this.#others === undefined) return this.#value === undefined ? [] : [this.#value]
    const values = Array.from(this.#others.values())
    if (this.#value !== undefined) values.unshift(this.#value)
    return values
  }
}
