import { struct, uint } from '#base/fields.ts'
import { type Row, type RowCatalog, storedAs } from './rows/row-kind.ts'
import { rowOwners } from './rows/row-owners.ts'
import { type RowReader, SlotTable } from './rows/row-table.ts'

/**
 * The numbers of each era begin at a multiple of this number, which is more than a sequence can
 * use.
 */
const eraNumbers = 2 ** 40

export interface SequenceRange {
  readonly first: number
  readonly last: number
}

interface SequenceRow extends Row {
  /** No number above this one was ever assigned. */
  ceiling: number
}

/**
 * Name → ceiling. The leader assigns the numbers below it from memory, so they may jump but never
 * repeat.
 */
export class Sequences extends SlotTable<SequenceRow> {
  constructor(catalog: RowCatalog) {
    super(catalog, {
      name: 'sequence',
      version: 1,
      move: 'copied',
      of: rowOwners.name,
      blank: key => ({ key, dirty: false, ceiling: 0 }),
      ...storedAs(struct({ ceiling: uint() }))
    })
  }

  /**
   * Raises the ceiling. The caller owns the numbers `first` … `last` exclusively.
   * @param era how often the slot was recovered from a lost set. It is unknown which numbers the
   * lost replicas had assigned, so the sequence continues with much higher ones.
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
