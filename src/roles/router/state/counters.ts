import { struct, uint } from '../../../base/fields.ts'
import { type Row, type RowReader, RowTable, storedAs } from './rows/row-table.ts'

/** Size of the group's data, for operators. */
export interface Counters extends Row {
  /** Users of this set with at least one session. */
  users: number
  sessions: number
}

export class CountersTable extends RowTable<Counters> {
  constructor() {
    super({
      name: 'counters',
      capacity: 2,
      blank: key => ({ key, dirty: false, users: 0, sessions: 0 }),
      ...storedAs(struct({ users: uint(), sessions: uint() }))
    })
  }

  get(rows: RowReader): Counters {
    return this.ofGroup(rows)
  }
}
