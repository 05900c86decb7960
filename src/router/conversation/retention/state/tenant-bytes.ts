import { bool, struct, uint } from '@ringset/base/encoding'
import type { Ownership } from '#kernel/state/ownership.ts'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import { type RowReader, SetWideTable, SlotTable } from '#kernel/state/rows/row-table.ts'

interface UsageRow extends Row {
  usedBytes: number
  /** The time of the oldest counted message, or 0 if none has been counted. */
  sinceMs: number
}

/**
 * Tracks how much data each tenant slot holds: its records, and the messages of the conversations
 * and rooms homed in it. Only the owner of a slot counts, so copies in other sets are not counted
 * again, and the count moves with the slot.
 */
export class TenantBytes {
  readonly #usage: SlotTable<UsageRow>
  readonly #switch: SetWideTable<Row & { isCounting: boolean }>
  readonly #ownership: Ownership

  constructor(catalog: RowCatalog, ownership: Ownership) {
    this.#ownership = ownership
    this.#usage = new SlotTable<UsageRow>(catalog, {
      name: 'tenant-bytes',
      version: 1,
      holds: 'numbers',
      grantsAccess: false,
      move: 'copied',
      of: 'slot',
      blank: key => ({ key, dirty: false, usedBytes: 0, sinceMs: 0 }),
      ...storedAs(struct({ usedBytes: uint(), sinceMs: uint() }))
    })
    this.#switch = new SetWideTable<Row & { isCounting: boolean }>(catalog, {
      name: 'counts-tenant-bytes',
      version: 1,
      holds: 'numbers',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, isCounting: false }),
      ...storedAs(struct({ isCounting: bool() }))
    })
  }

  /** Whether the log has reached the `countTenantBytes` command. Counting never stops. */
  isCounting(rows: RowReader): boolean {
    return this.#switch.ofGroup(rows).isCounting
  }

  start(rows: RowReader): void {
    this.#switch.touch(Object.assign(this.#switch.ofGroup(rows), { isCounting: true }))
  }

  /** The usage of a slot; 0 unless this set counts it. */
  of(rows: RowReader, slot: number): number {
    return this.#rowOf(rows, slot)?.usedBytes ?? 0
  }

  /**
   * Adds data to the usage of a slot, or subtracts it if the size is negative.
   * @param storedAtMs the timestamp, if the data is a message. A message stored before counting
   *   began is not subtracted.
   */
  change(rows: RowReader, slot: number, sizeBytes: number, storedAtMs?: number): void {
    const row = sizeBytes === 0 ? undefined : this.#rowOf(rows, slot)
    if (row === undefined) return
    if (storedAtMs !== undefined) {
      if (sizeBytes > 0) row.sinceMs = Math.min(row.sinceMs || storedAtMs, storedAtMs)
      else if (row.sinceMs === 0 || storedAtMs < row.sinceMs) return
    }
    row.usedBytes = Math.max(row.usedBytes + sizeBytes, 0)
    this.#usage.touch(row)
  }

  #rowOf(rows: RowReader, slot: number): UsageRow | undefined {
    const { slotCount, tenants } = this.#ownership.space(rows)
    // Declared tenants own the highest original slots, and added tenants own all slots above those.
    const isOfTenant = slot >= slotCount || tenants.some(({ first }) => first <= slot)
    if (!isOfTenant || !this.isCounting(rows)) return undefined
    const isHere = this.#ownership.state(rows, slot) === 'owned'
    return isHere ? this.#usage.ofSlot(rows, slot, `${slot}`) : undefined
  }
}
