import { struct, uint } from '@ringset/base/encoding'
import { decodeRow, encodeRow } from '@ringset/raft'
import { slotRowKey } from './rows/row-keys.ts'
import { type Row, type RowCatalog, storedAs } from './rows/row-kind.ts'
import { type RowReader, SlotTable } from './rows/row-table.ts'

interface EraRow extends Row {
  era: number
}

const format = {
  name: 'era',
  version: 1,
  holds: 'internal',
  grantsAccess: false,
  codec: struct({ era: uint() })
} as const

/**
 * Stores each slot's era. The leader raises it when importing a lost set's slot, and restoring a
 * backup raises it for all slots.
 */
export class Eras extends SlotTable<EraRow> {
  constructor(catalog: RowCatalog) {
    super(catalog, {
      ...format,
      move: 'copied',
      of: 'slot',
      inheritedId: String,
      blank: key => ({ key, dirty: false, era: 0 }),
      ...storedAs(format.codec)
    })
  }

  get(rows: RowReader, slot: number): number {
    return this.ofSlot(rows, slot, `${slot}`).era
  }

  /** Begins the next era of a slot, or the era `least` if that is higher. */
  raise(rows: RowReader, slot: number, least: number): void {
    const row = this.ofSlot(rows, slot, `${slot}`)
    this.touch(Object.assign(row, { era: Math.max(row.era + 1, least) }))
  }
}

export const isEraKey = (key: string): boolean => key.startsWith(`/${format.name}/`, 4)
export const eraKey = (slot: number): string => slotRowKey(slot, format.name, `${slot}`)
export const encodeEra = (era: number): Buffer => encodeRow(format, { era })
export const decodeEra = (row: Buffer): number => decodeRow(format, row).era
