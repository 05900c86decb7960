/*
 * Collects one replica's revocation log in memory that follows the net changes.
 *
 * Routers bound the log from cluster version 4.1 on, but a log or a backup from 4.0 can have any
 * number of records. So the reader applies the same summaries (protocol/revocations/summaries.ts).
 * It relies on the order of the rows, in which the records of one name, kind and permission are
 * adjacent. Records in another order cost more memory, but are not lost.
 */

import {
  exactChangesMax,
  exactWindowMs,
  generalized,
  isDispensable,
  isOfMessage,
  isWildcard,
  merge,
  newestKeyOf,
  permissionOf,
  type RevocationRecord,
  revocationKeepMs
} from '@ringset/protocol/records'

/** The records per name and kind that are kept as they are: as many as a router may log. */
export const exactRecordsMax = exactChangesMax * (revocationKeepMs / exactWindowMs + 1)

/** How far a backup's time may be from the time of its rows, including clock errors. */
export const backupMarginMs = 3_600_000

export class BoundedLog {
  readonly #backupAtMs: number | undefined
  readonly #records: RevocationRecord[] = []
  /** The name and kind of the latest records, and their number. */
  #run = { name: '', kind: '', count: 0 }
  /** The wildcards of this run, by permission. */
  readonly #wildcards = new Map<string, RevocationRecord>()
  /** The summaries of the permissions with the row key `#key`. There is usually one. */
  readonly #summaries = new Map<string, RevocationRecord>()
  #key = ''

  /** @param backupAtMs the time of the backup that is being restored, if there is one. */
  constructor(backupAtMs?: number) {
    this.#backupAtMs = backupAtMs
  }

  add(record: RevocationRecord): void {
    const { name, kind } = record
    if (name !== this.#run.name || kind !== this.#run.kind) {
      this.#endRun()
      this.#run = { name, kind, count: 0 }
    }
    if (++this.#run.count <= exactRecordsMax) this.#records.push(record)
    else if (!isOfMessage(kind)) this.#summarize(record)
    else if (this.#mayBeInBackup(record)) this.#records.push(record)
  }

  finish(): RevocationRecord[] {
    this.#endRun()
    return this.#records
  }

  /** Whether the backup may have the content of a recalled or edited message. */
  #mayBeInBackup({ createdAtMs = 0, atMs }: RevocationRecord): boolean {
    const backupAtMs = this.#backupAtMs
    if (backupAtMs === undefined) return true
    return createdAtMs < backupAtMs + backupMarginMs && atMs > backupAtMs - backupMarginMs
  }

  #summarize(exact: RevocationRecord): void {
    const record = generalized(exact)
    if (record === undefined) return
    const summaries = isWildcard(record) ? this.#wildcards : this.#summaries
    if (summaries === this.#summaries && newestKeyOf(record) !== this.#key) {
      this.#endKey()
      this.#key = newestKeyOf(record)
    }
    const earlier = summaries.get(permissionOf(record))
    summaries.set(permissionOf(record), earlier === undefined ? record : merge(earlier, record))
  }

  #endKey(): void {
    for (const summary of this.#summaries.values()) {
      if (!isDispensable(summary)) this.#records.push(summary)
    }
    this.#summaries.clear()
  }

  #endRun(): void {
    this.#endKey()
    this.#records.push(...this.#wildcards.values())
    this.#wildcards.clear()
  }
}
