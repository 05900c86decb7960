import { bool, struct, uint } from '@ringset/base/encoding'
import { storedAtMs } from '@ringset/protocol/content'
import { hasDisappeared, type Message } from '@ringset/protocol/packets'
import { type SlotSpace, slotOfKey } from '@ringset/routing-table'
import type { Ownership } from '#kernel/state/ownership.ts'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import { rowOwners } from '#kernel/state/rows/row-owners.ts'
import { type RowReader, SetWideTable, SlotTable } from '#kernel/state/rows/row-table.ts'
import type { SessionRef } from '#kernel/state/sessions/timelines.ts'
import { SessionHome, type TenantBytes } from './tenant-bytes.ts'

/** The storage charged per message in addition to its body. */
export const storedOverheadBytes = 64

interface UsageRow extends Row {
  usedBytes: number
  /** The time of the oldest counted message, or 0 if none has been counted. */
  sinceMs: number
}

interface SwitchRow extends Row {
  isCounting: boolean
}

interface Applying {
  readonly rows: RowReader
  readonly space: SlotSpace
}

/**
 * Tracks the size of each user's stored messages. The user's set has a copy of all of them, and
 * counts them as they arrive and expire. It misses those that arrive while the user's slot is
 * sealed. Each change is also reported to `TenantBytes`.
 */
export class StoredBytes {
  readonly #usage: SlotTable<UsageRow>
  readonly #switch: SetWideTable<SwitchRow>
  readonly #ownership: Ownership
  readonly #tenants: TenantBytes

  constructor(catalog: RowCatalog, ownership: Ownership, tenants: TenantBytes) {
    this.#tenants = tenants
    this.#ownership = ownership
    this.#usage = new SlotTable<UsageRow>(catalog, {
      name: 'stored-bytes',
      version: 1,
      holds: 'numbers',
      grantsAccess: false,
      move: 'copied',
      of: rowOwners.name,
      blank: key => ({ key, dirty: false, usedBytes: 0, sinceMs: 0 }),
      ...storedAs(struct({ usedBytes: uint(), sinceMs: uint() }))
    })
    this.#switch = new SetWideTable<SwitchRow>(catalog, {
      name: 'counts-bytes',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, isCounting: false }),
      ...storedAs(struct({ isCounting: bool() }))
    })
  }

  /**
   * Whether the stored bytes are counted. Counting costs a row for each message, so it begins with
   * the first quota. Once started, it never stops.
   */
  isCounting(rows: RowReader): boolean {
    return this.#switch.ofGroup(rows).isCounting
  }

  /** Whether `add` and `free` have any effect. */
  countsAny(rows: RowReader): boolean {
    return this.isCounting(rows) || this.#tenants.isCounting(rows)
  }

  start(rows: RowReader): void {
    this.#switch.touch(Object.assign(this.#switch.ofGroup(rows), { isCounting: true }))
  }

  of(rows: RowReader, slot: number, uid: string): number {
    return this.#usage.ofSlot(rows, slot, uid).usedBytes
  }

  /** Charges a message to its sender, and to the tenant of its session's home. */
  add(at: Applying, home: SessionRef, message: Message): void {
    if (hasDisappeared(message)) return
    const sizeBytes = message.body.length + storedOverheadBytes
    this.#tenants.change(at.rows, new SessionHome(home), sizeBytes, storedAtMs(message))
    const row = this.#rowOf(at, message)
    if (row === undefined) return
    row.usedBytes += sizeBytes
    row.sinceMs = Math.min(row.sinceMs || storedAtMs(message), storedAtMs(message))
    this.#usage.touch(row)
  }

  /**
   * Undoes `add`.
   * @param sizeBytes the number of bytes to free. Defaults to the whole message.
   */
  free(
    at: Applying,
    home: SessionRef,
    message: Message,
    sizeBytes = message.body.length + storedOverheadBytes
  ): void {
    if (hasDisappeared(message)) return
    this.#tenants.change(at.rows, new SessionHome(home), -sizeBytes, storedAtMs(message))
    const row = this.#rowOf(at, message)
    if (row === undefined || row.sinceMs === 0 || storedAtMs(message) < row.sinceMs) return
    row.usedBytes = Math.max(row.usedBytes - sizeBytes, 0)
    this.#usage.touch(row)
  }

  #rowOf({ rows, space }: Applying, message: Message): UsageRow | undefined {
    const from = message.header?.onBehalfOf ?? message.from
    if (from === '' || !this.isCounting(rows)) return undefined
    const slot = slotOfKey(from, space)
    const isHere = this.#ownership.state(rows, slot) === 'owned'
    return isHere ? this.#usage.ofSlot(rows, slot, from) : undefined
  }
}
