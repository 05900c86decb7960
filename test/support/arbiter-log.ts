import { ownersOf, type RoutingTable, slotEpochsOf } from '@ringset/routing-table'
import { encodeTable } from '@ringset/routing-table/codec'
import { type ArbiterCommand, encodeCommands } from '../../src/arbiter/arbiter-commands.ts'
import { ArbiterMachine, type ArbiterResult } from '../../src/arbiter/arbiter-machine.ts'
import { MapRows } from './map-rows.ts'

/** The state machine of the arbiter with its own log, which begins with a table. */
export class ArbiterLog {
  readonly #machine = new ArbiterMachine()
  readonly #rows = new MapRows()
  #index = 0

  constructor(first: RoutingTable) {
    this.apply({ type: 'bootstrap', table: encodeTable(first) })
  }

  /** Applies one entry. */
  apply(...commands: ArbiterCommand[]): ArbiterResult[] {
    return this.#machine.apply(++this.#index, encodeCommands(commands), this.#rows)
  }

  readonly getRow = (key: string): Buffer | undefined => this.#rows.get(key)

  get table(): RoutingTable {
    return this.#machine.table(this.getRow)!
  }

  owner(slot: number): string {
    return ownersOf(this.table.runs)[slot]!
  }

  /** For instance `s1 since 3`. */
  ownership(slot: number): string {
    return `${this.owner(slot)} since ${slotEpochsOf(this.table.runs)[slot]}`
  }
}

export const move = (slot: number, to: string): ArbiterCommand => ({ type: 'move', slot, to })
export const end = (slot: number, epoch: number, done: boolean): ArbiterCommand => {
  return { type: 'endMove', slot, epoch, done }
}
