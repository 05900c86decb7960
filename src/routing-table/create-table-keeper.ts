/*
 * Holds a process's copy of the routing table, and decides whether a received table replaces it.
 *
 * Tables spread from peer to peer with normal traffic, so they arrive late, twice or out of order.
 * The keeper compares the *epoch* (the version number) in the header first, and skips old and
 * duplicate tables without decoding them. It also keeps the last few tables, so that peers can
 * exchange a delta (table-delta.ts) instead of a whole table.
 *
 * Invariants (E-2, E-3 and E-8 in docs/internals/routing-table.md):
 * - Only a valid table of the same cluster with a higher epoch replaces the current one.
 * - A table with the current epoch but different content is reported as a conflict, and not
 *   adopted.
 * - Listeners run before `adopt` returns, and never see an older table after a newer one.
 */

import { assert, RingsetError } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { compileTable, emptyTableView } from './compile-table.ts'
import { decodeTable, peekTable, type TableLabel } from './table-codec.ts'
import { applyDelta, isDelta, makeDelta, peekDelta } from './table-delta.ts'
import type { Adoption, TableKeeper } from './table-keeper.ts'
import type { TableView } from './table-view.ts'

export interface TableKeeperOptions {
  /**
   * Called for a violation of E-3: `refused` has the epoch of the current table but different
   * content. The current table is kept.
   */
  readonly onConflict?: (inForce: TableView, refused: TableLabel) => void
  /** The table decoder. By default, nothing is shared between keepers. */
  readonly work?: TableWork
}

/** Decodes tables. The keepers in one process may share an instance. */
export interface TableWork {
  /** Decodes and compiles a table. The view must not refer to `encoded`. Throws BAD_PACKET. */
  compile(encoded: Buffer, earlier?: TableView): TableView
  /** Like `applyDelta`. Neither `base` nor the result may be modified. */
  expand(base: Buffer, delta: Buffer): Buffer | undefined
}

/** Number of earlier tables that are kept, to create and apply deltas. */
const formerMax = 8

/** Decodes a table and builds its view, with a copy of the bytes. Throws BAD_PACKET. */
export function compileEncoded(encoded: Buffer, earlier?: TableView): TableView {
  return compileTable(decodeTable(encoded, earlier?.table), Buffer.from(encoded))
}

/** Creates a keeper that has no table yet. The first table that it adopts sets its cluster. */
export function createTableKeeper(options: TableKeeperOptions = {}): TableKeeper {
  return new Keeper(options)
}

const ownWork: TableWork = { compile: compileEncoded, expand: applyDelta }

class Keeper implements TableKeeper {
  readonly #options: TableKeeperOptions
  readonly #work: TableWork
  readonly #listeners: ((view: TableView) => void)[] = []
  #view = emptyTableView
  /** The previous tables, newest last, as bases for deltas. */
  readonly #former: { readonly epoch: number; readonly encoded: Buffer }[] = []
  /** The cached results of `updateFrom`, by the epoch that the receiver has. */
  readonly #updates = new Map<number, Buffer>()

  constructor(options: TableKeeperOptions) {
    this.#options = options
    this.#work = options.work ?? ownWork
  }

  view(): TableView {
    return this.#view
  }

  onAdopted(listener: (view: TableView) => void): void {
    this.#listeners.push(listener)
  }

  updateFrom(epoch: number): Buffer {
    const { encoded, table } = this.#view
    const base = this.#former.find(table => table.epoch === epoch)
    if (base === undefined || table === undefined) return encoded
    return getOrInsert(this.#updates, epoch, () => {
      const delta = makeDelta(base, { encoded, epoch: table.epoch, clusterId: table.clusterId })
      return delta.length < encoded.length ? delta : encoded
    })
  }

  adopt(bytes: Buffer): Adoption {
    const encoded = isDelta(bytes) ? this.#expanded(bytes) : bytes
    if (typeof encoded === 'string') return encoded
    const label = unlessMalformed(() => peekTable(encoded))
    if (label === undefined) return 'malformed'
    const clusterId = this.#view.table?.clusterId
    if (clusterId !== undefined && label.clusterId !== clusterId) return 'foreign'
    if (label.epoch < this.#view.epoch) return 'older'
    if (label.epoch === this.#view.epoch && label.contentHash === this.#view.contentHash) {
      return 'same'
    }
    // Decoding is deferred to this point, because most received tables are not newer. The content
    // must be valid before the table is adopted or reported as a conflict.
    const view = unlessMalformed(() => this.#work.compile(encoded, this.#view))
    if (view === undefined) return 'malformed'
    if (label.epoch === this.#view.epoch) {
      this.#options.onConflict?.(this.#view, label)
      return 'conflict'
    }
    this.#adopt(view, isDelta(bytes) ? Buffer.from(bytes) : undefined)
    return 'adopted'
  }

  /** Applies a delta. Returns the resulting table, or the reason why it cannot be applied. */
  #expanded(delta: Buffer): Buffer | Adoption {
    const label = unlessMalformed(() => peekDelta(delta))
    if (label === undefined) return 'malformed'
    const { table, epoch } = this.#view
    if (table === undefined) return 'gap'
    if (label.clusterId !== Number.parseInt(table.clusterId, 16)) return 'foreign'
    if (label.epoch < epoch) return 'older'
    const base = [this.#view, ...this.#former].find(held => held.epoch === label.baseEpoch)
    if (base === undefined) return 'gap'
    const next = unlessMalformed(() => ({ bytes: this.#work.expand(base.encoded, delta) }))
    if (next === undefined) return 'malformed'
    return next.bytes ?? 'gap'
  }

  /**
   * Makes `view` the current table, and notifies the listeners.
   * @param delta the delta that produced it, if any. It is cached for forwarding to peers.
   */
  #adopt(view: TableView, delta: Buffer | undefined): void {
    const { epoch, encoded } = this.#view
    assert(view.epoch > epoch, 'only a newer table is adopted', { epoch, next: view.epoch })
    if (epoch > 0) this.#former.push({ epoch, encoded })
    if (this.#former.length > formerMax) this.#former.shift()
    this.#updates.clear()
    if (delta !== undefined) this.#updates.set(peekDelta(delta).baseEpoch, delta)
    this.#view = view
    for (const listener of this.#listeners) {
      // Stop if a listener adopted a newer table. All listeners have received that table, and must
      // not get this older one afterwards.
      if (this.#view !== view) return
      listener(view)
    }
  }
}

function unlessMalformed<T>(parse: () => T): T | undefined {
  try {
    return parse()
  } catch (error) {
    if (error instanceof RingsetError && error.code === 'BAD_PACKET') return undefined
    throw error
  }
}
