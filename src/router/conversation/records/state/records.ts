import { id48, list, struct, uint } from '@ringset/base/encoding'
import {
  isLocalKey,
  type RecordChange,
  type RecordContent,
  recordContent,
  type StoredRecord
} from '@ringset/protocol/packets'
import { keyIn, revocationRecords } from '@ringset/protocol/records'
import type { Rows } from '@ringset/raft'
import { decodeRow, decodeStored, encodeRow, storedRow } from '@ringset/raft'
import type { TenantBytes } from '#conversation/retention/state/tenant-bytes.ts'
import type { Tenants } from '#conversation/tenants/state/tenants.ts'
import { Deactivated } from '#conversation/users/state/deactivated.ts'
import { groupPrefix, slotRowKey, slotRowName, sortable } from '#kernel/state/rows/row-keys.ts'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import type { RowOwner } from '#kernel/state/rows/row-owners.ts'
import { type RowReader, SlotTable } from '#kernel/state/rows/row-table.ts'
import type { StoredKeys } from '#kernel/state/rows/stored-keys.ts'
import { countedFilesKey, FileBytes } from './file-bytes.ts'
import { collectionPrefixOf, RecordCounts } from './record-counts.ts'

/** How many recent writes a slot remembers for deduplication, and for how long. */
export const recentWrites = { count: 256, ageMs: 60_000 } as const

/**
 * Terminates the owner and the key in a row id. Sorts before any character that they can contain.
 */
export const recordSeparator = '\x01'

export const recordOwner = {
  nameOf: id => id.slice(0, id.indexOf(recordSeparator)),
  endOf: id => `${id.slice(0, id.indexOf(recordSeparator))}\x02`
} satisfies RowOwner

export const recordRows = {
  name: 'record',
  version: 1,
  holds: 'content',
  grantsAccess: false,
  move: 'copied',
  of: recordOwner,
  codec: struct({ version: id48(), content: recordContent })
} as const

/** An index with one empty row per record that has a due time, ordered by that time. */
const dueRows = { name: 'record-due', version: 1, holds: 'internal', grantsAccess: false } as const
export const duePrefix = `${groupPrefix}/${dueRows.name}/`

/** One empty row for each record with `isLocalKey`, ordered by the key and then the owner. */
const localRows = {
  name: 'record-local',
  version: 1,
  holds: 'content',
  grantsAccess: false
} as const
export const localPrefix = `${groupPrefix}/${localRows.name}/`

export interface RecordOwner {
  readonly slot: number
  readonly owner: string
}

/** The row key prefix of the records whose keys begin with `prefix`. */
export const recordRowPrefix = ({ slot, owner }: RecordOwner, prefix: string): string =>
  slotRowKey(slot, recordRows.name, owner + recordSeparator + prefix)

export function decodeRecord(rowKey: string, row: Buffer): StoredRecord {
  const [owner, key] = slotRowName(rowKey).id.split(recordSeparator) as [string, string]
  const { version, content } = decodeStored(recordRows, rowKey, row)
  return { owner, key, version, ...content }
}

export interface RecordListener {
  /** Called when a record with a wall-clock due time is written, or arrives with its slot. */
  recordDue?(dueAtMs: number): void
  /** Called when a command writes or deletes a record. */
  recordChanged?(at: RecordOwner, key: string, exists: boolean): void
  /** Called when a tenant has got a retention policy, for which its sessions are not scheduled. */
  tenantUnscheduled?(): void
}

export interface Write extends RecordOwner {
  readonly id: number
  readonly changes: readonly RecordChange[]
  /** For each change, the quota of its collection; 0 for none. */
  readonly quotas?: readonly number[]
}

interface WritesRow extends Row {
  writes: { id: number; atMs: number }[]
}

/** Stores service records (docs/internals/records.md). Their rows are not cached. */
export class Records {
  readonly deactivated: Deactivated
  readonly fileBytes: FileBytes
  readonly #counts: RecordCounts
  readonly #writes: SlotTable<WritesRow>
  readonly #state: { readonly listener: RecordListener; readonly tenants: Tenants }

  readonly #keys: StoredKeys
  readonly #tenantBytes: TenantBytes

  constructor(
    catalog: RowCatalog,
    keys: StoredKeys,
    tenantBytes: TenantBytes,
    state: { readonly listener: RecordListener; readonly tenants: Tenants }
  ) {
    this.#tenantBytes = tenantBytes
    this.#keys = keys
    this.#state = state
    this.deactivated = new Deactivated(catalog)
    this.fileBytes = new FileBytes(catalog)
    this.#counts = new RecordCounts(catalog)
    catalog.addSlotRows({
      ...recordRows,
      onReplace: (rows, key, row) => this.#reindex(rows, key, row)
    })
    for (const kind of [dueRows, localRows]) catalog.addGroupRows(kind)
    this.#writes = new SlotTable<WritesRow>(catalog, {
      name: 'record-writes',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      move: 'copied',
      of: 'slot',
      inheritedId: String,
      blank: key => ({ key, dirty: false, writes: [] }),
      extraBytes: row => 64 * row.writes.length,
      ...storedAs(struct({ writes: list(struct({ id: id48(), atMs: uint() })) }))
    })
  }

  /**
   * Reads one record.
   * @param key the full key, as built by `recordKey`.
   */
  get(rows: RowReader, at: RecordOwner, key: string): StoredRecord | undefined {
    const rowKey = recordRowPrefix(at, key) + recordSeparator
    const row = rows.get(rowKey)
    return row && decodeRecord(rowKey, row)
  }

  /**
   * Writes or deletes a record on behalf of another command. The set must own the slot.
   * @param content the new content, with a JSON value, or undefined to delete the record.
   */
  put(
    { rows, wallMs }: { readonly rows: Rows; readonly wallMs: number },
    at: RecordOwner,
    key: string,
    content: RecordContent | undefined
  ): void {
    const version = ((this.get(rows, at, key)?.version ?? wallMs) % (2 ** 48 - 1)) + 1
    this.#replace(rows, at, { key, content }, version)
  }

  /** Whether `write` would apply changes that add records above a quota. */
  exceedsQuota(rows: RowReader, write: Write): boolean {
    const { slot, id, changes, quotas = [] } = write
    const isRepeated = this.#writes.peek(rows, slot, `${slot}`).writes.some(one => one.id === id)
    if (isRepeated || !this.#versionsMatch(rows, write)) return false
    const added = new Map<string, number>()
    // If a record is changed several times, the last change wins.
    for (const { key, content } of new Map(changes.map(change => [change.key, change])).values()) {
      const difference = Number(content !== undefined) - Number(!!this.get(rows, write, key))
      const prefix = collectionPrefixOf(key)
      added.set(prefix, (added.get(prefix) ?? 0) + difference)
    }
    return changes.some(({ key }, i) => {
      const [count, quota = 0] = [added.get(collectionPrefixOf(key))!, quotas[i]]
      return quota > 0 && count > 0 && this.#counts.of(rows, write, key) + count > quota
    })
  }

  /** Applies all changes, or none. A retry of an applied write has no effect. */
  write({ rows, wallMs }: { readonly rows: Rows; readonly wallMs: number }, write: Write): boolean {
    const { slot, id, changes } = write
    const recent = this.#writes.ofSlot(rows, slot, `${slot}`)
    if (recent.writes.some(write => write.id === id)) return true
    if (!this.#versionsMatch(rows, write)) return false
    for (const [i, change] of changes.entries()) {
      const isCounted = write.quotas?.[i] && change.content && !this.get(rows, write, change.key)
      if (isCounted) this.#counts.add(rows, write, change.key, 1)
      this.#replace(rows, write, change, id)
      this.deactivated.onWrite(rows, change)
      if (this.#state.tenants.onWrite(rows, change)) this.#state.listener.tenantUnscheduled?.()
    }
    recent.writes = [...recent.writes, { id, atMs: wallMs }]
      .filter(({ atMs }) => atMs > wallMs - recentWrites.ageMs)
      .slice(-recentWrites.count)
    this.#writes.touch(recent)
    return true
  }

  #versionsMatch(rows: RowReader, write: Write): boolean {
    return write.changes.every(
      ({ key, version }) =>
        version === undefined || version === (this.get(rows, write, key)?.version ?? 0)
    )
  }

  #replace(
    rows: Rows,
    at: RecordOwner,
    { key, content }: Pick<RecordChange, 'key' | 'content'>,
    version: number
  ): void {
    const rowKey = recordRowPrefix(at, key) + recordSeparator
    const row = content && encodeRow(recordRows, { version, content })
    this.#reindex(rows, rowKey, row)
    // Revocation log records do not count, so that deleting data brings a tenant below its quota.
    if (this.#tenantBytes.isCounting(rows) && !key.startsWith(keyIn(revocationRecords.log))) {
      const sizeOf = (stored?: Buffer) => (stored === undefined ? 0 : rowKey.length + stored.length)
      this.#tenantBytes.change(
        rows,
        { slot: at.slot, name: at.owner },
        sizeOf(row) - sizeOf(rows.get(rowKey))
      )
    }
    if (row === undefined && rows.get(rowKey)) this.#counts.add(rows, at, key, -1)
    if (row === undefined) rows.delete(rowKey)
    else rows.put(rowKey, row)
    this.#state.listener.recordChanged?.(at, key, row !== undefined)
  }

  /** Updates the indexes. Must be called before a record's row is replaced. */
  #reindex(rows: Rows, rowKey: string, row: Buffer | undefined): void {
    const [owner, key = ''] = slotRowName(rowKey).id.split(recordSeparator)
    if (isLocalKey(key)) {
      const indexKey = localPrefix + key + recordSeparator + owner
      if (row === undefined) rows.delete(indexKey)
      else rows.put(indexKey, storedRow(localRows, Buffer.alloc(0)))
    }
    if (key === countedFilesKey) this.fileBytes.replace(rows, jsonOf(rows.get(rowKey)), jsonOf(row))
    const oldMs = dueOf(rows.get(rowKey))
    const newMs = dueOf(row)
    if (oldMs === newMs) return
    // The index uses the stored key, which does not change when the slot is split.
    const storedKey = this.#keys.of(rowKey)
    if (oldMs > 0) rows.delete(`${duePrefix}${sortable(oldMs)}/${storedKey}`)
    if (newMs === 0) return
    rows.put(`${duePrefix}${sortable(newMs)}/${storedKey}`, storedRow(dueRows, Buffer.alloc(0)))
    this.#state.listener.recordDue?.(newMs)
  }
}

const jsonOf = (row: Buffer | undefined): Buffer | undefined =>
  row && decodeRow(recordRows, row).content.value

const dueOf = (row: Buffer | undefined): number =>
  row === undefined ? 0 : decodeRow(recordRows, row).content.dueAtMs
