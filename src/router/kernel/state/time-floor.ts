import { struct, uint } from '@ringset/base/encoding'
import { type Row, type RowCatalog, storedAs } from './rows/row-kind.ts'
import { type RowReader, SetWideTable } from './rows/row-table.ts'

/**
 * The lowest timestamp that a leader of this set may give a new entry: see time-cuts.ts. A floor
 * that lies beyond `limitMs`, the leader's clock plus the tolerated skew, came from a wrong clock
 * and does not count.
 */
export class TimeFloor extends SetWideTable<Row & { floorMs: number }> {
  constructor(catalog: RowCatalog) {
    super(catalog, {
      name: 'time-floor',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, floorMs: 0 }),
      ...storedAs(struct({ floorMs: uint() }))
    })
  }

  /** Raises a time to the floor. */
  lift(rows: RowReader, wallMs: number, limitMs: number): number {
    const { floorMs } = this.ofGroup(rows)
    return floorMs > limitMs ? wallMs : Math.max(wallMs, floorMs)
  }

  raise(rows: RowReader, floorMs: number, limitMs: number): void {
    this.touch(Object.assign(this.ofGroup(rows), { floorMs: this.lift(rows, floorMs, limitMs) }))
  }
}
