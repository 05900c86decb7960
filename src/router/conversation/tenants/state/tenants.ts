/*
 * What a set knows about tenants.
 *
 * A tenant's record has one owner, but sending and signing in must work while that owner's set is
 * down (I-5). So each set has a copy of the *rules*: the quota, the retention policy, and whether
 * the tenant is erased. A tenant without such rules has no row. `TenantStore` sends the copies.
 *
 * Commands must not read the routing table, so the log also has the cluster's separator.
 *
 * Invariant: a missing copy never deletes anything, because a tenant's policy can only be stricter
 * than that of its slots.
 */

import { bool, struct, text, uint } from '@ringset/base/encoding'
import { partitionOf } from '@ringset/protocol/features'
import { parseRecordKey, type RecordChange } from '@ringset/protocol/packets'
import { keyIn, recordFields, type TenantRules, tenantRecords } from '@ringset/protocol/records'
import { separatedPrefixOf } from '@ringset/routing-table'
import type { Ownership } from '#kernel/state/ownership.ts'
import { groupPrefix } from '#kernel/state/rows/row-keys.ts'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import { type RowReader, SetWideTable } from '#kernel/state/rows/row-table.ts'

/** Lets the message path skip the lookups that no tenant needs. A flag is never cleared. */
interface Tenancy {
  /** Empty until the log has it. */
  separator: string
  hasRules: boolean
  hasRetention: boolean
}

const noRules: TenantRules = {
  version: 0,
  quotaBytes: 0,
  maxAgeMs: 0,
  maxCount: 0,
  isErased: false
}
const noticePrefix = keyIn(tenantRecords.notice)
const unscheduledRows = 'tenant-unscheduled'
/** The rows of the tenants whose sessions must be scheduled for a new retention policy. */
export const unscheduledPrefix = `${groupPrefix}/${unscheduledRows}/`

const whole = (value: unknown): number =>
  Number.isSafeInteger(value) ? Math.max(value as number, 0) : 0

export class Tenants {
  readonly #ownership: Ownership
  readonly #tenancy: SetWideTable<Row & Tenancy>
  /** These two are keyed by the tenant's prefix. */
  readonly #rules: SetWideTable<Row & TenantRules>
  readonly #unscheduled: SetWideTable<Row & { version: number }>

  constructor(catalog: RowCatalog, ownership: Ownership) {
    const kind = { version: 1, holds: 'internal', grantsAccess: false } as const
    this.#ownership = ownership
    this.#tenancy = new SetWideTable<Row & Tenancy>(catalog, {
      ...kind,
      name: 'tenancy',
      blank: key => ({ key, dirty: false, separator: '', hasRules: false, hasRetention: false }),
      ...storedAs(struct({ separator: text(1), hasRules: bool(), hasRetention: bool() }))
    })
    const limits = { quotaBytes: uint(), maxAgeMs: uint(), maxCount: uint() }
    this.#rules = new SetWideTable<Row & TenantRules>(catalog, {
      ...kind,
      name: 'tenant-rules',
      blank: key => ({ key, dirty: false, ...noRules }),
      ...storedAs(struct({ version: uint(), ...limits, isErased: bool() }))
    })
    this.#unscheduled = new SetWideTable<Row & { version: number }>(catalog, {
      ...kind,
      name: unscheduledRows,
      blank: key => ({ key, dirty: false, version: 0 }),
      read: (row, reader) => Object.assign(row, { version: reader.varint() }),
      write: ({ version }, writer) => version > 0 && writer.varint(version)
    })
  }

  tenancy(rows: RowReader): Readonly<Tenancy> {
    return this.#tenancy.ofGroup(rows)
  }

  useSeparator(rows: RowReader, separator: string): void {
    this.#tenancy.touch(Object.assign(this.#tenancy.ofGroup(rows), { separator }))
  }

  /** The prefix of a name's tenant if it ends with the separator, and otherwise an empty string. */
  separatedPrefixOf(rows: RowReader, name: string): string {
    const prefix = separatedPrefixOf(name, this.tenancy(rows).separator)
    if (prefix === '') return ''
    const partition = partitionOf(name, this.#ownership.space(rows))
    return partition === '' || partition === prefix ? prefix : ''
  }

  /** The rules of the tenant of a uid, a group or a room. */
  rulesOf(rows: RowReader, name: string): Readonly<TenantRules> {
    if (!this.tenancy(rows).hasRules) return noRules
    const prefix =
      this.separatedPrefixOf(rows, name) || partitionOf(name, this.#ownership.space(rows))
    return prefix === '' ? noRules : this.#rules.ofGroup(rows, prefix)
  }

  /**
   * The version of the rules for which a tenant's sessions must be scheduled; 0 if there is none.
   */
  unscheduledVersion(rows: RowReader, prefix: string): number {
    return this.#unscheduled.peek(rows, prefix).version
  }

  /** Ends the scheduling of a tenant's sessions, unless its policy has changed again. */
  scheduled(rows: RowReader, prefix: string, version: number): void {
    const row = this.#unscheduled.ofGroup(rows, prefix)
    if (row.version === version) this.#unscheduled.touch(Object.assign(row, { version: 0 }))
  }

  /**
   * Applies a record write if the record is a newer notice.
   * @returns whether the tenant's sessions must now be scheduled.
   */
  onWrite(rows: RowReader, { key, content }: RecordChange): boolean {
    if (content === undefined || !key.startsWith(noticePrefix)) return false
    const prefix = parseRecordKey(key).key
    const notice = recordFields(tenantRecords.notice, content.value) ?? {}
    const row = this.#rules.ofGroup(rows, prefix)
    const version = whole(notice.version)
    if (prefix === '' || version <= row.version) return false
    const policy = { maxAgeMs: whole(notice.maxAgeMs), maxCount: whole(notice.maxCount) }
    const isNew = policy.maxAgeMs !== row.maxAgeMs || policy.maxCount !== row.maxCount
    const mustSchedule = isNew && policy.maxAgeMs + policy.maxCount > 0
    const others = { quotaBytes: whole(notice.quotaBytes), isErased: notice.isErased === true }
    this.#rules.touch(Object.assign(row, { version, ...policy, ...others }))
    const tenancy = this.#tenancy.ofGroup(rows)
    const hasRetention = tenancy.hasRetention || mustSchedule
    this.#tenancy.touch(Object.assign(tenancy, { hasRules: true, hasRetention }))
    if (mustSchedule)
      this.#unscheduled.touch(Object.assign(this.#unscheduled.ofGroup(rows, prefix), { version }))
    return mustSchedule
  }
}
