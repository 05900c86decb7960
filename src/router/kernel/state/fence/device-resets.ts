import { struct, uint, type ValueOf } from '@ringset/base/encoding'
import { type Row, type RowCatalog, storedAs } from '../rows/row-kind.ts'
import { rowOwners } from '../rows/row-owners.ts'
import { type RowReader, SlotTable } from '../rows/row-table.ts'
import type { UserRef } from '../sessions/sessions.ts'

const place = struct({ slotEpoch: uint(), index: uint() })
type Place = ValueOf<typeof place>

const isUpTo = (a: Place, b: Place): boolean =>
  (a.slotEpoch - b.slotEpoch || a.index - b.index) <= 0

/**
 * For each user, the log entry at which a conflicting copy of one of the user's sessions was last
 * dropped. A device that has not connected since then may have messages of the abandoned history.
 */
export class DeviceResets extends SlotTable<Row & Place> {
  constructor(catalog: RowCatalog) {
    super(catalog, {
      name: 'device-reset',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      move: 'copied',
      of: rowOwners.name,
      blank: key => ({ key, dirty: false, slotEpoch: 0, index: 0 }),
      ...storedAs(place)
    })
  }

  add(rows: RowReader, { slot, uid }: UserRef, at: Place): void {
    this.touch(Object.assign(this.ofSlot(rows, slot, uid), at))
  }

  /** Whether a copy was dropped between the device's last log position and the current position. */
  isDue(rows: RowReader, { slot, uid }: UserRef, last: Place, present: Place): boolean {
    const reset = this.peek(rows, slot, uid)
    return isUpTo(last, reset) && isUpTo(reset, present)
  }
}
