import { bool, struct, uint } from '@ringset/base/encoding'
import { routingKeyOf } from '@ringset/protocol'
import { uid } from '@ringset/protocol/packets'
import { decodeRow } from '@ringset/raft'
import type { Tenants } from '#conversation/tenants/state/tenants.ts'
import type { Ownership } from '#kernel/state/ownership.ts'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import { rowOwners } from '#kernel/state/rows/row-owners.ts'
import { type RowReader, SetWideTable, SlotTable } from '#kernel/state/rows/row-table.ts'

interface UsageRow extends Row {
  usedBytes: number
  /** The time of the oldest counted message, or 0 if none has been counted. */
  sinceMs: number
}

/** The usage of one user, group, room or other record owner. */
interface NameRow extends UsageRow {
  /** The prefix of its tenant. */
  prefix: string
  fileBytes: number
}

/** A name, and its slot. */
export interface Home {
  readonly slot: number
  readonly name: string
}

const nameRows = {
  name: 'tenant-name-bytes',
  version: 1,
  holds: 'numbers',
  grantsAccess: false,
  codec: struct({ prefix: uid, usedBytes: uint(), fileBytes: uint(), sinceMs: uint() })
} as const

/**
 * Tracks how much data each tenant has: its records, and the messages of the conversations and
 * rooms homed at its names. Only the owner of a slot counts, so copies in other sets are not
 * counted again, and the count moves with the slot.
 *
 * A tenant with a separator may share its slots, or get its own later. So each of its names has a
 * count, and the set keeps their sum. Any other tenant has one count for each of its slots.
 */
export class TenantBytes {
  readonly #usage: SlotTable<UsageRow>
  readonly #switch: SetWideTable<Row & { isCounting: boolean }>
  readonly #ofNames: SlotTable<NameRow>
  /** Keyed by the tenant's prefix. */
  readonly #sums: SetWideTable<Row & { usedBytes: number }>
  readonly #ownership: Ownership
  readonly #tenants: Tenants

  constructor(catalog: RowCatalog, ownership: Ownership, tenants: Tenants) {
    this.#ownership = ownership
    this.#tenants = tenants
    this.#ofNames = new SlotTable<NameRow>(catalog, {
      ...nameRows,
      move: 'copied',
      of: rowOwners.name,
      blank: key => ({ key, dirty: false, prefix: '', usedBytes: 0, fileBytes: 0, sinceMs: 0 }),
      read: (row, reader) => Object.assign(row, nameRows.codec.read(reader)),
      write: (row, writer) =>
        row.usedBytes + row.fileBytes > 0 && nameRows.codec.write(writer, row),
      onReplace: (rows, key, row) => {
        this.#addStored(rows, rows.get(key), -1)
        this.#addStored(rows, row, 1)
      }
    })
    this.#sums = new SetWideTable<Row & { usedBytes: number }>(catalog, {
      name: 'tenant-sum',
      version: 1,
      holds: 'numbers',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, usedBytes: 0 }),
      read: (row, reader) => Object.assign(row, { usedBytes: reader.varint() }),
      write: ({ usedBytes }, writer) => usedBytes > 0 && writer.varint(usedBytes)
    })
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

  /** The usage in this set, including files, of a tenant that has a separator. */
  ofSeparated(rows: RowReader, prefix: string): number {
    return this.#sums.ofGroup(rows, prefix).usedBytes
  }

  /** Loads the rows that `change` needs. */
  plan(rows: RowReader, home: Home): void {
    const row = this.#ofName(rows, home)
    if (row === undefined) this.#rowOf(rows, home.slot)
    else this.ofSeparated(rows, row.prefix)
  }

  /**
   * Adds data to the usage of a name's tenant, or subtracts it if the size is negative.
   * @param storedAtMs the timestamp, if the data is a message. A message stored before counting
   *   began is not subtracted.
   */
  change(rows: RowReader, home: Home, sizeBytes: number, storedAtMs?: number): void {
    if (sizeBytes === 0) return
    const ofName = this.#ofName(rows, home)
    const row = ofName ?? this.#rowOf(rows, home.slot)
    if (row === undefined) return
    if (storedAtMs !== undefined) {
      if (sizeBytes > 0) row.sinceMs = Math.min(row.sinceMs || storedAtMs, storedAtMs)
      else if (row.sinceMs === 0 || storedAtMs < row.sinceMs) return
    }
    const addedBytes = Math.max(sizeBytes, -row.usedBytes)
    row.usedBytes += addedBytes
    if (ofName === undefined) this.#usage.touch(row)
    else this.#save(rows, ofName, addedBytes)
  }

  /** Sets the size of a user's files. `FileBytes` has them for the tenants without a separator. */
  setFileBytes(rows: RowReader, home: Home, fileBytes: number): void {
    const row = this.#ofName(rows, home)
    if (row === undefined || !Number.isSafeInteger(fileBytes) || fileBytes < 0) return
    const addedBytes = fileBytes - row.fileBytes
    this.#save(rows, Object.assign(row, { fileBytes }), addedBytes)
  }

  #save(rows: RowReader, row: NameRow, addedBytes: number): void {
    // An empty row is deleted, and its cached form must equal that of a replica that reads it anew.
    if (row.usedBytes + row.fileBytes === 0) row.sinceMs = 0
    this.#ofNames.touch(row)
    this.#addToSum(rows, row.prefix, addedBytes)
  }

  #addStored(rows: RowReader, stored: Buffer | undefined, sign: 1 | -1): void {
    if (stored === undefined) return
    const { prefix, usedBytes, fileBytes } = decodeRow(nameRows, stored)
    this.#addToSum(rows, prefix, sign * (usedBytes + fileBytes))
  }

  #addToSum(rows: RowReader, prefix: string, sizeBytes: number): void {
    const sum = this.#sums.ofGroup(rows, prefix)
    this.#sums.touch(Object.assign(sum, { usedBytes: Math.max(sum.usedBytes + sizeBytes, 0) }))
  }

  #ofName(rows: RowReader, home: Home): NameRow | undefined {
    if (this.#tenants.tenancy(rows).separator === '' || !this.isCounting(rows)) return undefined
    if (this.#ownership.state(rows, home.slot) !== 'owned') return undefined
    const { slot, name } = home
    const prefix = this.#tenants.separatedPrefixOf(rows, name)
    if (prefix === '') return undefined
    return Object.assign(this.#ofNames.ofSlot(rows, slot, name), { prefix })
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

/** A session's home. Its name is parsed only if it is needed. */
export class SessionHome implements Home {
  readonly slot: number
  readonly #session: string

  constructor({ slot, session }: { readonly slot: number; readonly session: string }) {
    this.slot = slot
    this.#session = session
  }

  get name(): string {
    return routingKeyOf(this.#session) ?? ''
  }
}
