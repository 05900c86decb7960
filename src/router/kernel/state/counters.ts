import { struct, uint } from '@ringset/base/encoding'
import { type Row, type RowCatalog, storedAs } from './rows/row-kind.ts'
import { type RowReader, SetWideTable } from './rows/row-table.ts'

/** Size of the group's data, for operators. */
export interface Counters extends Row {
  /** Users of this set with at least one session. */
  users: number
  sessions: number
}

export class CountersTable extends SetWideTable<Counters> {
  constructor(catalog: RowCatalog) {
    super(catalog, {
      name: 'counters',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, users: 0, sessions: 0 }),
      ...storedAs(struct({ users: uint(), sessions: uint() }))
    })
  }

  get(rows: RowReader): Counters {
    return this.ofGroup(rows)
  }

  add(rows: RowReader, counter: 'users' | 'sessions', change: number): void {
    const row = this.ofGroup(rows)
    row[counter] += change
    this.touch(row)
  }
}
