import { compileEncoded, type TableWork } from './create-table-keeper.ts'
import { peekTable } from './table-codec.ts'
import { applyDelta } from './table-delta.ts'
import type { TableView } from './table-view.ts'

/**
 * Lets the keepers in one process share decoded tables. Decoding takes up to a millisecond of CPU
 * time, which a thousand clients would otherwise each spend on every change.
 */
export class SharedTables implements TableWork {
  readonly #max: number
  /** Content hash → view, in LRU order. */
  readonly #views = new Map<number, TableView>()
  /** The most recently used updates, newest first. */
  readonly #updates: { readonly base: Buffer; readonly delta: Buffer; readonly next: Buffer }[] = []

  /** @param max the maximum number of views to cache. */
  constructor(max = 4) {
    this.#max = max
  }

  compile(encoded: Buffer, earlier?: TableView): TableView {
    const { contentHash } = peekTable(encoded)
    const known = this.#views.get(contentHash)
    // Compare the bytes too, because the hash does not protect against forgery.
    const view = known?.encoded.equals(encoded) ? known : compileEncoded(encoded, earlier)
    this.#views.delete(contentHash)
    this.#views.set(contentHash, view)
    for (const oldest of this.#views.keys()) {
      if (this.#views.size <= this.#max) break
      this.#views.delete(oldest)
    }
    return view
  }

  expand(base: Buffer, delta: Buffer): Buffer | undefined {
    const known = this.#updates.find(used => used.base === base && used.delta.equals(delta))
    if (known !== undefined) return known.next
    const next = applyDelta(base, delta)
    if (next === undefined) return undefined
    this.#updates.unshift({ base, delta: Buffer.from(delta), next })
    if (this.#updates.length > this.#max) this.#updates.pop()
    return next
  }
}
