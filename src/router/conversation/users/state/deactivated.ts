import { crc32OfString } from '@ringset/base/encoding'
import { isUid } from '@ringset/protocol'
import { parseRecordKey, type RecordChange, uid as uidField } from '@ringset/protocol/packets'
import { keyIn, recordFields, teamRecords } from '@ringset/protocol/records'
import type { Row, RowCatalog } from '#kernel/state/rows/row-kind.ts'
import { type RowReader, SetWideTable } from '#kernel/state/rows/row-table.ts'

/** The shard ids. Their number is part of the storage format. */
const shardIds = Array.from({ length: 16 }, (_, shard) => `${shard}`)
const noticePrefix = keyIn(teamRecords.deactivationNotice)

interface ShardRow extends Row {
  readonly uids: Set<string>
}

/** The deactivated users of all sets, so that the home of any conversation knows them. */
export class Deactivated extends SetWideTable<ShardRow> {
  constructor(catalog: RowCatalog) {
    super(catalog, {
      name: 'deactivated',
      version: 1,
      holds: 'numbers',
      grantsAccess: true,
      extraBytes: row => 80 * row.uids.size,
      blank: key => ({ key, dirty: false, uids: new Set() }),
      read: ({ uids }, reader) => {
        while (reader.remaining > 0) uids.add(uidField.read(reader))
      },
      write: ({ uids }, writer) => {
        for (const uid of uids) uidField.write(writer, uid)
      }
    })
  }

  includes(rows: RowReader, uid: string): boolean {
    return this.#shardOf(rows, uid).uids.has(uid)
  }

  all(rows: RowReader): string[] {
    return shardIds.flatMap(id => [...this.ofGroup(rows, id).uids])
  }

  /** Applies a record write if the record is a deactivation notice. */
  onWrite(rows: RowReader, { key, content }: RecordChange): void {
    if (content === undefined || !key.startsWith(noticePrefix)) return
    const uid = parseRecordKey(key).key
    if (!isUid(uid)) return
    const row = this.#shardOf(rows, uid)
    if (recordFields(teamRecords.deactivationNotice, content.value)?.isDeactivated)
      row.uids.add(uid)
    else row.uids.delete(uid)
    this.touch(row)
  }

  #shardOf(rows: RowReader, uid: string): ShardRow {
    return this.ofGroup(rows, shardIds[crc32OfString(uid) % shardIds.length])
  }
}
