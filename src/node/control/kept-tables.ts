import { RingsetError } from '../../base/errors.ts'
import type { RoutingTable } from '../../protocol/table/table.ts'
import type { TableView } from '../../protocol/table/table-view.ts'
import type { RequestOf, ResponseOf } from '../../services/control/control-source.ts'
import type { NodeParts } from '../node-parts.ts'

const waitsMax = 64

interface Wait {
  readonly epoch: number
  readonly end: () => void
}

/** Calls that wait for a newer routing table. */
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
        `${waitsMax} calls already wait for a table of this node`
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

  /** The node has adopted a table of this epoch. */
  adopted(epoch: number): void {
    for (const wait of this.#waits) if (epoch > wait.epoch) wait.end()
  }
}

/** Number of earlier tables for `ringset table --diff`. */
const tablesKept = 64

/** The newest routing tables of this node, for the control interface. */
export class KeptTables {
  readonly #keeper: NodeParts['keeper']
  /** Oldest first. */
  readonly #tables: RoutingTable[] = []
  readonly #waits = new TableWaits()

  constructor(keeper: NodeParts['keeper']) {
    this.#keeper = keeper
    this.#keep(keeper.view())
    keeper.onAdopted(view => this.#keep(view))
  }

  #keep({ table }: TableView): void {
    if (table === undefined) return
    this.#waits.adopted(table.epoch)
    this.#tables.push(table)
    if (this.#tables.length > tablesKept) this.#tables.shift()
  }

  /** Throws UNSUPPORTED for an epoch that is not kept, NO_TABLE, OVERLOADED. */
  async read({ epoch, newerThan, waitMs }: RequestOf<'table'>): Promise<ResponseOf<'table'>> {
    if (newerThan !== undefined && this.#keeper.view().epoch <= newerThan) {
      await this.#waits.newer(newerThan, waitMs)
    }
    const newest = this.#keeper.view().table
    if (newest === undefined) throw new RingsetError('NO_TABLE')
    const table = epoch === undefined ? newest : this.#tables.find(table => table.epoch === epoch)
    if (table === undefined) {
      const kept = this.#tables.map(table => table.epoch).join(', ')
      const text = `this node does not have epoch ${epoch}; it has ${kept}`
      throw new RingsetError('UNSUPPORTED', text)
    }
    return { epoch: table.epoch, json: JSON.stringify(table) }
  }
}
