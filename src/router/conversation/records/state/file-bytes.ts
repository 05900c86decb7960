import { struct, uint } from '@ringset/base/encoding'
import { fileRecords, keyIn, recordFields } from '@ringset/protocol/records'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import { type RowReader, SetWideTable } from '#kernel/state/rows/row-table.ts'

export const countedFilesKey = keyIn(fileRecords.countedFiles)

/**
 * For each partition, the sum of the records `countedFiles` in this set. It tracks each write of
 * such a record, including those by a slot move. These records exist only from version 2.2.0 on.
 */
export class FileBytes {
  readonly #table: SetWideTable<Row & { sizeBytes: number }>

  constructor(catalog: RowCatalog) {
    this.#table = new SetWideTable<Row & { sizeBytes: number }>(catalog, {
      name: 'file-bytes',
      version: 1,
      holds: 'numbers',
      grantsAccess: false,
      blank: key => ({ key, dirty: false, sizeBytes: 0 }),
      ...storedAs(struct({ sizeBytes: uint() }))
    })
  }

  of(rows: RowReader, partition: string): number {
    return this.#table.peek(rows, partition).sizeBytes
  }

  /** Updates the sum when a record changes. Undefined means that the record does not exist. */
  replace(rows: RowReader, before: Buffer | undefined, after: Buffer | undefined): void {
    if (before !== undefined) this.#add(rows, before, -1)
    if (after !== undefined) this.#add(rows, after, 1)
  }

  #add(rows: RowReader, value: Buffer, sign: 1 | -1): void {
    const { partition, sizeBytes = 0 } = recordFields(fileRecords.countedFiles, value) ?? {}
    if (typeof partition !== 'string' || !Number.isSafeInteger(sizeBytes)) return
    const row = this.#table.ofGroup(rows, partition)
    row.sizeBytes = Math.min(Math.max(row.sizeBytes + sign * sizeBytes, 0), 2 ** 53 - 1)
    this.#table.touch(row)
  }
}
