import { list, struct, text } from '@ringset/base/fields.ts'
import {
  parseRecordKey,
  type RecordChange,
  recordLimits
} from '@ringset/protocol/packets/record-kinds.ts'
import { encodeValue, keyIn, recordFields } from '@ringset/protocol/records/declaration.ts'
import {
  holdsPermissions,
  recordChanges,
  type SecretField
} from '@ringset/protocol/revocations/record-permissions.ts'
import {
  type AccessChange,
  newestKeyOf,
  ownKeyOf,
  type RevocationRecord,
  revocationKeepMs,
  revocationRecords
} from '@ringset/protocol/revocations/revocations.ts'
import type { Rows } from '@ringset/raft'
import type { Branches } from '#state/branches.ts'
import { type Row, type RowCatalog, storedAs } from '#state/rows/row-kind.ts'
import { type RowReader, SetWideTable } from '#state/rows/row-table.ts'
import type { RecordOwner, Records } from '../../records/state/records.ts'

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

const { log } = revocationRecords

/**
 * A set's part of the revocation log (protocol/revocations/revocations.ts). Its entries are
 * ordinary records, so they move with their slots, are in backups, and expire.
 */
export class RevocationLog {
  readonly #tables: Tables
  readonly #rules: SetWideTable<Row & { secrets: SecretField[] }>

  constructor(catalog: RowCatalog, tables: Tables) {
    this.#tables = tables
    this.#rules = new SetWideTable<Row & { secrets: SecretField[] }>(catalog, {
      name: revocationLogRow,
      version: 1,
      extraBytes: row => 128 * row.secrets.length,
      blank: key => ({ key, dirty: false, secrets: [] }),
      ...storedAs(loggedSecrets)
    })
  }

  /** Returns the record fields whose replacement is logged. Empty until the log has started. */
  secrets(rows: RowReader): readonly SecretField[] {
    return this.#rules.ofGroup(rows).secrets
  }

  start(rows: RowReader, secrets: SecretField[]): void {
    this.#rules.touch(Object.assign(this.#rules.ofGroup(rows), { secrets }))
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
    const [at, key] = [{ slot, owner: change.name }, keyIn(log, newestKeyOf(change))]
    const stored = records.get(rows, at, key)
    const previous = stored && (recordFields(log, stored.value) as RevocationRecord | undefined)
    if (previous === undefined && change.to > change.from) return
    // Keep only the latest token renewal. Renewals are frequent, and each supersedes the last.
    if (previous !== undefined && change.kind !== 'renewal') {
      records.put(entry, at, keyIn(log, ownKeyOf(previous)), stored)
    }
    const value = encodeValue({
      ...change,
      atMs,
      sequence: Math.max(atMs, (previous?.sequence ?? 0) + 1),
      branch: branches.current(rows) ?? 0
    } satisfies RevocationRecord)
    // Skip a value that is too large to decode. Only a malformed service record can cause this.
    if (value.length > recordLimits.valueBytes) return
    records.put(entry, at, key, { value, dueAtMs: atMs + revocationKeepMs, isTask: false })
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
