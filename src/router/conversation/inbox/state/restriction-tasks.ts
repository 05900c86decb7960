import { struct, uint } from '@ringset/base/encoding'
import { session, uid } from '@ringset/protocol/packets'
import type { Rows } from '@ringset/raft'
import { encodeRow } from '@ringset/raft'
import { slotRowKey } from '#kernel/state/rows/row-keys.ts'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import { rowOwners } from '#kernel/state/rows/row-owners.ts'
import { type RowReader, SlotTable } from '#kernel/state/rows/row-table.ts'

export interface RestrictionTask {
  readonly slot: number
  readonly uid: string
  readonly session: string
}

export const taskRows = {
  name: 'restriction-task',
  version: 1,
  holds: 'content',
  grantsAccess: false,
  move: 'copied',
  of: rowOwners.member,
  codec: struct({ uid, session })
} as const

/**
 * Tracks the block and clear operations by a slot's users that may not have been copied yet to the
 * other member's slot, or to a group's home. A conversation's home needs them, and may be in either
 * slot.
 */
export class RestrictionTasks {
  /** Slots with new tasks. Drained by the leader; not part of the replicated state. */
  readonly grown = new Set<number>()
  readonly #counts: SlotTable<Row & { count: number }>

  constructor(catalog: RowCatalog) {
    catalog.addSlotRows(taskRows)
    this.#counts = new SlotTable<Row & { count: number }>(catalog, {
      name: 'restriction-count',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      move: 'copied',
      of: 'slot',
      inheritedId: String,
      blank: key => ({ key, dirty: false, count: 0 }),
      ...storedAs(struct({ count: uint() }))
    })
  }

  count(rows: RowReader, slot: number): number {
    return this.#counts.peek(rows, slot, `${slot}`).count
  }

  set(rows: Rows, { slot, uid, session }: RestrictionTask, isOpen: boolean): void {
    const key = slotRowKey(slot, taskRows.name, `${session}/${uid}`)
    if (isOpen === (rows.get(key) !== undefined)) return
    if (isOpen) rows.put(key, encodeRow(taskRows, { uid, session }))
    else rows.delete(key)
    const row = this.#counts.ofSlot(rows, slot, `${slot}`)
    row.count += isOpen ? 1 : -1
    this.#counts.touch(row)
    if (isOpen) this.grown.add(slot)
  }
}
