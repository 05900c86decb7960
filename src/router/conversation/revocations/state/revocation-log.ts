import { list, struct, text } from '@ringset/base/encoding'
import {
  parseRecordKey,
  type RecordChange,
  recordLimits,
  type StoredRecord
} from '@ringset/protocol/packets'
import {
  type AccessChange,
  encodeValue,
  exactChangesMax,
  exactWindowMs,
  generalized,
  isDispensable,
  isOfMessage,
  keyIn,
  merge,
  newestKeyOf,
  ownKeyOf,
  permissionOf,
  type RevocationRecord,
  recordFields,
  revocationKeepMs,
  revocationRecords,
  summaryKeyOf
} from '@ringset/protocol/records'
import { holdsPermissions, recordChanges, type SecretField } from '@ringset/protocol/server'
import type { Rows } from '@ringset/raft'
import type { RecordOwner, Records } from '#conversation/records/state/records.ts'
import type { Branches } from '#kernel/state/branches.ts'
import type { Row, RowCatalog } from '#kernel/state/rows/row-kind.ts'
import { type RowReader, SetWideTable } from '#kernel/state/rows/row-table.ts'

export const loggedSecrets = struct({
  secrets: list(struct({ collection: text(64), path: text(64) }))
})

/** This row exists once a set has started its revocation log. */
export const revocationLogRow = 'revocation-log'

interface Entry {
  readonly rows: Rows
  readonly wallMs: number
}

interface Tables {
  readonly records: Records
  readonly branches: Branches
}

interface Rules extends Row {
  secrets: SecretField[]
  /** True from cluster version 4.1 on: see summaries.ts. */
  isBounded: boolean
  /** True from cluster version 5.0 on, which implies `isBounded`. */
  logsEdits: boolean
}

const { log, count: counts } = revocationRecords

const recordIn = ({ value }: { readonly value: Buffer }) =>
  recordFields(log, value) as RevocationRecord | undefined

/**
 * A set's part of the revocation log (protocol/revocations/revocations.ts). Its entries are
 * ordinary records, so they move with their slots, are in backups, and expire.
 */
export class RevocationLog {
  readonly #tables: Tables
  readonly #rules: SetWideTable<Rules>

  constructor(catalog: RowCatalog, tables: Tables) {
    this.#tables = tables
    this.#rules = new SetWideTable<Rules>(catalog, {
      name: revocationLogRow,
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      extraBytes: row => 128 * row.secrets.length,
      blank: key => ({ key, dirty: false, secrets: [], isBounded: false, logsEdits: false }),
      read: (row, reader) => {
        Object.assign(row, loggedSecrets.read(reader))
        row.isBounded = reader.remaining > 0 && reader.u8() === 1
        row.logsEdits = reader.remaining > 0 && reader.u8() === 1
      },
      write: (row, writer) => {
        loggedSecrets.write(writer, row)
        if (row.isBounded) writer.u8(1)
        if (row.logsEdits) writer.u8(1)
      }
    })
  }

  /** Returns the record fields whose replacement is logged. Empty until the log has started. */
  secrets(rows: RowReader): readonly SecretField[] {
    return this.#rules.ofGroup(rows).secrets
  }

  start(rows: RowReader, secrets: SecretField[]): void {
    this.#rules.touch(Object.assign(this.#rules.ofGroup(rows), { secrets }))
  }

  isBounded(rows: RowReader): boolean {
    return this.#rules.ofGroup(rows).isBounded
  }

  bound(rows: RowReader): void {
    this.#rules.touch(Object.assign(this.#rules.ofGroup(rows), { isBounded: true }))
  }

  logsEdits(rows: RowReader): boolean {
    return this.#rules.ofGroup(rows).logsEdits
  }

  startLoggingEdits(rows: RowReader): void {
    this.#rules.touch(
      Object.assign(this.#rules.ofGroup(rows), { isBounded: true, logsEdits: true })
    )
  }

  /** The stored form of a permission's newest record. */
  newest(rows: RowReader, slot: number, change: AccessChange): StoredRecord | undefined {
    const at = { slot, owner: change.name }
    return this.#tables.records.get(rows, at, keyIn(log, newestKeyOf(change)))
  }

  /**
   * Logs a change in the entry that makes it. A grant is logged only if the permission was revoked
   * earlier.
   * @param slot the slot of `change.name`. The set must own it.
   */
  add(entry: Entry, slot: number, change: AccessChange): void {
    const { rows, wallMs: atMs } = entry
    if (change.from === change.to || this.secrets(rows).length === 0) return
    const { records, branches } = this.#tables
    const at = { slot, owner: change.name }
    const stored = this.newest(rows, slot, change)
    const previous = stored && recordIn(stored)
    if (previous === undefined && change.to > change.from) return
    const record = {
      ...change,
      atMs,
      sequence: Math.max(atMs, (previous?.sequence ?? 0) + 1),
      branch: branches.current(rows) ?? 0
    }
    // Keep only the latest token renewal or edit. They are frequent, and each supersedes the last.
    // Two messages may have the same digest, and then both need their record.
    const isSameEdit = (other: AccessChange): boolean =>
      change.kind === 'edit' && permissionOf(other) === permissionOf(change)
    const replaces = previous !== undefined && (change.kind === 'renewal' || isSameEdit(previous))
    if (!replaces && !this.#countExact(entry, at, change)) {
      this.#summarize(entry, at, record)
      return
    }
    if (previous !== undefined && !replaces) {
      records.put(entry, at, keyIn(log, ownKeyOf(previous)), stored)
    }
    this.#put(entry, at, newestKeyOf(change), record)
  }

  /** Counts a change that gets its own record. Returns false if the name has had too many. */
  #countExact(entry: Entry, at: RecordOwner, { kind }: AccessChange): boolean {
    const { rows, wallMs } = entry
    // A message has one record of each of these kinds, so the stored messages bound them.
    if (isOfMessage(kind) || !this.isBounded(rows)) return true
    const { records } = this.#tables
    const stored = records.get(rows, at, keyIn(counts, kind))
    const window = stored !== undefined && stored.dueAtMs > wallMs ? stored : undefined
    const count = (window && recordFields(counts, window.value)?.count) ?? 0
    if (count >= exactChangesMax) return false
    const dueAtMs = window?.dueAtMs ?? wallMs + exactWindowMs
    const value = encodeValue({ count: count + 1 })
    records.put(entry, at, keyIn(counts, kind), { value, dueAtMs, isTask: false })
    return true
  }

  /** Merges a record into the newest one of its permission. */
  #summarize(entry: Entry, at: RecordOwner, exact: RevocationRecord): void {
    const record = generalized(exact)
    if (record === undefined) return
    const { records } = this.#tables
    const read = (key: string) => {
      const stored = records.get(entry.rows, at, keyIn(log, key))
      return stored && recordIn(stored)
    }
    // Another permission may have the same digest. A user can find such a pair.
    const newest = read(newestKeyOf(record))
    const collides = newest !== undefined && permissionOf(newest) !== permissionOf(record)
    const key = collides ? summaryKeyOf(record) : newestKeyOf(record)
    const previous = collides ? read(key) : newest
    const sequence = Math.max(record.sequence, (previous?.sequence ?? 0) + 1)
    const summary = previous === undefined ? record : merge(previous, { ...record, sequence })
    if (isDispensable(summary)) records.put(entry, at, keyIn(log, key), undefined)
    else this.#put(entry, at, key, summary)
  }

  #put(entry: Entry, at: RecordOwner, key: string, record: RevocationRecord): void {
    const value = encodeValue(record)
    // Skip a value that is too large to decode. Only a malformed service record can cause this.
    if (value.length > recordLimits.valueBytes) return
    const dueAtMs = entry.wallMs + revocationKeepMs
    this.#tables.records.put(entry, at, keyIn(log, key), { value, dueAtMs, isTask: false })
  }

  /** Runs `write`, which may apply these record changes, and logs any resulting revocations. */
  watch<T>(entry: Entry, at: RecordOwner, changes: readonly RecordChange[], write: () => T): T {
    const secrets = this.secrets(entry.rows)
    const keys = [...new Set(changes.map(({ key }) => key))].filter(key =>
      holdsPermissions(key.split('/', 2)[1] ?? '', secrets)
    )
    const read = (key: string) => {
      const stored = this.#tables.records.get(entry.rows, at, key)
      // An expired record has expired in every history, so deleting it is not a revocation.
      const isLive = stored && (stored.dueAtMs === 0 || stored.dueAtMs > entry.wallMs)
      return isLive ? recordFields(log, stored.value) : undefined
    }
    const before = keys.map(read)
    const result = write()
    for (const [i, key] of keys.entries()) {
      const place = { owner: at.owner, ...parseRecordKey(key) }
      for (const change of recordChanges(place, [before[i], read(key)], secrets)) {
        this.add(entry, at.slot, change)
      }
    }
    return result
  }
}
