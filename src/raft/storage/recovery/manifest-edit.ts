import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { ByteReader } from '@ringset/base/encoding'

export interface LiveTable {
  readonly path: string
  readonly sizeBytes: number
}

/** Fields of a manifest edit; LevelDB calls these numbers tags (`db/version_edit.cc`). */
export const tags = {
  comparator: 1,
  logNumber: 2,
  nextFile: 3,
  lastSequence: 4,
  compactPointer: 5,
  deletedFile: 6,
  newFile: 7,
  previousLog: 9
} as const

/** A table with its level and key range. */
export interface PlacedTable extends LiveTable {
  readonly level: number
  readonly number: number
  /** The first and the last key of the table. */
  readonly smallest: Buffer
  readonly largest: Buffer
}

/** One atomic change to the file set. A table that moves to another level is deleted and added. */
export interface ManifestEdit {
  readonly deleted: { readonly level: number; readonly number: number }[]
  readonly added: PlacedTable[]
  /** The number of the oldest write-ahead log in use. Older logs are obsolete. */
  logNumber?: number
  /** LevelDB's sequence number of the newest write so far. */
  lastSequence?: number
}

/** The size of a table key's suffix: type (u8) and sequence number (u56). */
export const keySuffixBytes = 8

/** One field of an edit. Its buffers are views of the edit's record. */
export interface Field {
  tag: number
  /** The level of a table or of a compaction pointer; otherwise 0. */
  level: number
  /** The number of a table, or the value of a numeric field. */
  number: number
  /** The offsets of the whole field in the record. */
  start: number
  end: number
  /** Set in a compaction pointer: the key after which the level's next compaction begins. */
  pointer?: Buffer
  /** Set in a field that adds a table. */
  added: Pick<PlacedTable, 'sizeBytes' | 'smallest' | 'largest'> | undefined
}

export function fieldsOf(record: Buffer): Field[] {
  const fields: Field[] = []
  const reader = new ByteReader(record)
  const key = (): Buffer => {
    const length = reader.varint()
    const at = reader.skip(length)
    return record.subarray(at, at + length - keySuffixBytes)
  }
  while (reader.remaining > 0) {
    const start = reader.position
    const tag = reader.varint()
    const field: Field = { tag, level: 0, number: 0, start, end: 0, added: undefined }
    switch (tag) {
      case tags.logNumber:
      case tags.lastSequence:
      case tags.nextFile:
      case tags.previousLog:
        field.number = reader.varint()
        break
      case tags.comparator:
        reader.skip(reader.varint())
        break
      case tags.compactPointer:
        field.level = reader.varint()
        field.pointer = key()
        break
      case tags.deletedFile:
      case tags.newFile:
        field.level = reader.varint()
        field.number = reader.varint()
        if (tag === tags.deletedFile) break
        field.added = { sizeBytes: reader.varint(), smallest: key(), largest: key() }
        break
      default:
        throw new RingsetError('UNSUPPORTED', `the manifest has an unknown field ${tag}`)
    }
    field.end = reader.position
    fields.push(field)
  }
  return fields
}

export function decodeEdit(record: Buffer, directory: string): ManifestEdit {
  const edit: ManifestEdit = { deleted: [], added: [] }
  // A view, or a copy in Node's pool of buffers, would keep 64 KiB alive for each table.
  const own = (key: Buffer): Buffer => Buffer.from(new Uint8Array(key).buffer)
  for (const { tag, level, number, added } of fieldsOf(record)) {
    if (tag === tags.logNumber) edit.logNumber = number
    if (tag === tags.lastSequence) edit.lastSequence = number
    if (tag === tags.deletedFile) edit.deleted.push({ level, number })
    if (added === undefined) continue
    const path = join(directory, fileName(number, 'ldb'))
    const [smallest, largest] = [own(added.smallest), own(added.largest)]
    edit.added.push({ level, number, path, sizeBytes: added.sizeBytes, smallest, largest })
  }
  return edit
}

export function fileName(number: number, extension: 'ldb' | 'log'): string {
  return `${String(number).padStart(6, '0')}.${extension}`
}
