import { struct, uint } from '@ringset/base/encoding'
import { type Row, type RowCatalog, storedAs } from './rows/row-kind.ts'
import { rowOwners } from './rows/row-owners.ts'
import { type RowReader, SlotTable } from './rows/row-table.ts'

/** The size of the number range reserved for each era, which is more than a sequence can use. */
const eraNumbers = 2 ** 40

export interface SequenceRange {
  readonly first: number
  readonly last: number
}

interface SequenceRow extends Row {
  /** An upper bound on all numbers assigned so far. */
  ceiling: number
}

/**
 * Stores each named sequence's ceiling. The leader assigns the numbers below it from memory, so
 * they may jump but never repeat.
 */
export class Sequences extends SlotTable<SequenceRow> {
  constructor(catalog: RowCatalog) {
    super(catalog, {
      name: 'sequence',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      move: 'copied',
      of: rowOwners.name,
      blank: key => ({ key, dirty: false, ceiling: 0 }),
      ...storedAs(struct({ ceiling: uint() }))
    })
  }

  /**
   * Raises the ceiling. The caller owns the numbers `first` … `last` exclusively.
   * @param era the number of times the slot was recovered from a lost set. It is unknown which
   *   numbers the lost replicas had assigned, so the sequence continues with much higher numbers.
   */
  raise(rows: RowReader, slot: number, name: string, step: number, era: number): SequenceRange {
    const row = this.ofSlot(rows, slot, name)
    row.ceiling = Math.max(row.ceiling, era * eraNumbers)
    const first = row.ceiling + 1
    row.ceiling += step
    this.touch(row)
    return { first, last: row.ceiling }
  }
}
