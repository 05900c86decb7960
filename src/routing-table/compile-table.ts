import { RingsetError } from '@ringset/base'
import { slotOfKey, slotTotal } from './slot-of.ts'
import type { RoutingTable, SetEntry, SlotMove } from './table.ts'
import { encodeTable, peekTable } from './table-codec.ts'
import type { SlotOwner, TableView } from './table-view.ts'

/**
 * Low 16 bits of the cluster id, for a cheap check of each packet. Never 0, which means "not known
 * yet".
 */
export function clusterTagOf(clusterId: string): number {
  return Number.parseInt(clusterId.slice(-4), 16) || 1
}

/**
 * Builds the indexes with which owners, sets and moves are looked up in constant time.
 * @param encoded the table's canonical bytes. They are kept, so they must not be a view of a reused
 * buffer.
 */
export function compileTable(table: RoutingTable, encoded = encodeTable(table)): TableView {
  return new CompiledTable(table, encoded)
}

const runIndexes = new WeakMap<RoutingTable['runs'], Uint16Array>()

function runIndexOf(table: RoutingTable): Uint16Array {
  const { runs } = table
  const known = runIndexes.get(runs)
  if (known !== undefined) return known
  const index = new Uint16Array(slotTotal(table))
  for (const [number, { first, count }] of runs.entries()) index.fill(number, first, first + count)
  runIndexes.set(runs, index)
  return index
}

class CompiledTable implements TableView {
  readonly table: RoutingTable
  readonly epoch: number
  readonly clusterTag: number
  readonly contentHash: number
  readonly encoded: Buffer
  /** Maps each slot to the index of its run. */
  readonly #runOf: Uint16Array
  readonly #sets: ReadonlyMap<string, SetEntry>
  readonly #moves: ReadonlyMap<number, SlotMove>

  constructor(table: RoutingTable, encoded: Buffer) {
    this.table = table
    this.epoch = table.epoch
    this.clusterTag = clusterTagOf(table.clusterId)
    this.contentHash = peekTable(encoded).contentHash
    this.encoded = encoded
    this.#runOf = runIndexOf(table)
    this.#sets = new Map(table.sets.map(set => [set.id, set]))
    this.#moves = new Map(table.moves.map(move => [move.slot, move]))
  }

  slotOf(key: string): number {
    return slotOfKey(key, this.table)
  }

  owner(slot: number): SlotOwner | undefined {
    const number = this.#runOf[slot]
    return number === undefined ? undefined : this.table.runs[number]
  }

  set(setId: string): SetEntry | undefined {
    return this.#sets.get(setId)
  }

  move(slot: number): SlotMove | undefined {
    return this.#moves.get(slot)
  }
}

/** The view used before a table is available. It has epoch 0, no owners, and nothing to send. */
export const emptyTableView: TableView = {
  table: undefined,
  epoch: 0,
  clusterTag: 0,
  contentHash: 0,
  encoded: Buffer.alloc(0),
  slotOf() {
    throw new RingsetError('NO_TABLE')
  },
  owner() {
    return undefined
  },
  set() {
    return undefined
  },
  move() {
    return undefined
  }
}
