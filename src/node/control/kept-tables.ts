import { RingsetError } from '@ringset/base'
import type { RequestOf, ResponseOf } from '@ringset/control/interface'
import { preciseWallMs, type TableArrival } from '@ringset/net'
import type { RoutingTable, TableView } from '@ringset/routing-table'
import type { NodeParts } from '../node-parts.ts'

/** Calls waiting for a newer routing table. At the limit: `OVERLOADED`. */
const waitsMax = 64

interface Wait {
  readonly epoch: number
  readonly end: () => void
}

/** Calls waiting for a newer routing table. */
export class TableWaits {
  readonly #waits = new Set<Wait>()

  /**
   * Resolves with the first table of a higher epoch, or after `waitMs`. Rejects with OVERLOADED
   * when too many calls wait.
   */
  async newer(epoch: number, waitMs: number): Promise<void> {
    if (this.#waits.size >= waitsMax) {
      throw new RingsetError(
        'OVERLOADED',
        `${waitsMax} calls are already waiting for a routing table on this node`
      )
    }
    await new Promise<void>(resolve => {
      const end = (): void => {
        clearTimeout(timer)
        this.#waits.delete(wait)
        resolve()
      }
      const timer = setTimeout(end, waitMs).unref()
      const wait = { epoch, end }
      this.#waits.add(wait)
    })
  }

  /** Called when the node adopts a table with this epoch. */
  adopted(epoch: number): void {
    for (const wait of this.#waits) if (epoch > wait.epoch) wait.end()
  }
}

/** The number of earlier tables kept for `ringset route table --diff`. */
const tablesKept = 64
const stableMs = 5_000

interface Kept {
  readonly table: RoutingTable
  readonly atMs: number
  readonly isStored: boolean
  arrival?: TableArrival
  /**
   * How long the table was in effect. 0 for the newest table, and for tables with slot moves, which
   * are never stable.
   */
  lastedMs: number
}

/**
 * Keeps this node's newest routing tables, and a selection of older tables, for the control API.
 */
export class KeptTables {
  readonly #keeper: NodeParts['keeper']
  readonly #wallMs: () => number
  /** Oldest first. */
  readonly #tables: Kept[] = []
  readonly #waits = new TableWaits()

  constructor(keeper: NodeParts['keeper'], wallMs = preciseWallMs) {
    this.#keeper = keeper
    this.#wallMs = wallMs
    this.#keep(keeper.view(), true)
    keeper.onAdopted(view => this.#keep(view, false))
  }

  arrived(arrival: TableArrival): void {
    const newest = this.#tables.at(-1)
    if (newest?.table.epoch === arrival.epoch) newest.arrival = arrival
  }

  #keep({ table }: TableView, isStored: boolean): void {
    if (table === undefined) return
    this.#waits.adopted(table.epoch)
    const atMs = this.#wallMs()
    const last = this.#tables.at(-1)
    if (last?.table.moves.length === 0) last.lastedMs = atMs - last.atMs
    if (this.#tables.push({ table, atMs, isStored, lastedMs: 0 }) <= tablesKept) return
    // Evict the shortest-lived table. One operation can span hundreds of epochs, and users ask for
    // the table from before it.
    const older = this.#tables.slice(0, tablesKept / 2)
    const worth = older.map(({ lastedMs }) => Math.min(lastedMs, stableMs))
    this.#tables.splice(worth.indexOf(Math.min(...worth)), 1)
  }

  async list({ newerThan }: RequestOf<'listTables'>): Promise<ResponseOf<'listTables'>> {
    const newer = this.#tables.filter(({ table }) => table.epoch > newerThan)
    return {
      tables: newer.map(({ table: { epoch }, atMs, arrival, lastedMs, isStored }) => {
        return { epoch, atMs, arrival, wasStable: lastedMs >= stableMs, isStored }
      })
    }
  }

  /** Throws EPOCH_NOT_KEPT, NO_TABLE, OVERLOADED. */
  async read(request: RequestOf<'table'>): Promise<ResponseOf<'table'>> {
    const { epoch, newerThan, waitMs, knownHash } = request
    if (newerThan !== undefined && this.#keeper.view().epoch <= newerThan) {
      await this.#waits.newer(newerThan, waitMs)
    }
    const newest = this.#keeper.view().table
    if (newest === undefined) throw new RingsetError('NO_TABLE')
    const table =
      epoch === undefined ? newest : this.#tables.find(kept => kept.table.epoch === epoch)?.table
    if (table === undefined) {
      throw new RingsetError('EPOCH_NOT_KEPT', `this node does not have epoch ${epoch}`)
    }
    const contentHash = table === newest ? this.#keeper.view().contentHash : undefined
    // Omit a known table. With 16,384 slots it is 600 KB, and commands poll several times a second.
    const isKnown = contentHash !== undefined && contentHash === knownHash
    return { epoch: table.epoch, json: isKnown ? '' : JSON.stringify(table), contentHash }
  }
}
