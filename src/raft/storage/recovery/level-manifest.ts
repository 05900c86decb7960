import { open, readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { ByteReader } from '@ringset/base/encoding'
import { logBlockBytes, nextRecordAt, readLogRecords } from './level-log.ts'

/**
 * The files that belong to a LevelDB directory at one moment. Any other file there is obsolete or
 * incomplete.
 */
export interface LiveFiles {
  /** Keyed by number. */
  readonly tables: ReadonlyMap<number, LiveTable>
  /** Write-ahead logs, oldest first. */
  readonly logs: readonly string[]
}

export interface LiveTable {
  readonly path: string
  readonly sizeBytes: number
}

/** Fields of a manifest edit; LevelDB calls these numbers tags (`db/version_edit.cc`). */
const tags = {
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

/**
 * Reads the list of live files. Throws DATA_DAMAGED when the manifest is damaged, and file system
 * errors.
 */
export async function readManifest(directory: string): Promise<LiveFiles> {
  return await liveFilesAfter(await new ManifestReader(directory).read(), directory)
}

/** The live files according to the first edits of a manifest. */
export async function liveFilesAfter(
  edits: readonly ManifestEdit[],
  directory: string
): Promise<LiveFiles> {
  const placed = new Map<string, PlacedTable>()
  let logNumber = 0
  for (const edit of edits) {
    for (const { level, number } of edit.deleted) placed.delete(`${level} ${number}`)
    for (const table of edit.added) placed.set(`${table.level} ${table.number}`, table)
    logNumber = edit.logNumber ?? logNumber
  }
  const tables = [...placed.values()].sort((a, b) => a.number - b.number)
  const oldestLog = logName(logNumber)
  const logs = (await readdir(directory)).filter(it => it.endsWith('.log') && it >= oldestLog)
  return {
    tables: new Map(tables.map(table => [table.number, table])),
    logs: logs.sort().map(log => join(directory, log))
  }
}

export function logName(number: number): string {
  return `${padded(number)}.log`
}

export async function manifestPath(directory: string): Promise<string> {
  return join(directory, (await readFile(join(directory, 'CURRENT'), 'utf8')).trimEnd())
}

/** Tails a manifest. LevelDB only appends to it, until the database is opened again. */
export class ManifestReader {
  readonly #directory: string
  #path: string | undefined
  /** Offset of the end of the last edit that was returned. */
  #end = 0

  constructor(directory: string) {
    this.#directory = directory
  }

  /**
   * The complete edits since the last call. Throws the same errors as `readManifest`, without
   * losing an edit.
   */
  async read(): Promise<ManifestEdit[]> {
    const directory = this.#directory
    this.#path ??= await manifestPath(directory)
    const file = this.#path
    const from = this.#end - (this.#end % logBlockBytes)
    const records = readLogRecords(await readFrom(file, from), at => {
      const facts = { file, offset: from + at }
      throw new RingsetError('DATA_DAMAGED', 'the manifest fails its checksum', facts)
    })
    const fresh = [...records].filter(({ end }) => from + end > this.#end)
    // The reader skips zeros, as LevelDB does. The edits after them were not verified at startup.
    const follows = ({ start }: { start: number }, i: number): boolean =>
      from + start === nextRecordAt(i === 0 ? this.#end : from + fresh[i - 1]!.end)
    if (this.#end > 0 && !fresh.every(follows)) {
      throw new RingsetError('DATA_DAMAGED', 'the manifest is missing an edit', { file })
    }
    try {
      const edits = fresh.map(({ record }) => decodeEdit(record, directory))
      if (fresh.length > 0) this.#end = from + fresh.at(-1)!.end
      return edits
    } catch (error) {
      throw new RingsetError('DATA_DAMAGED', 'the manifest is malformed', { file }, error)
    }
  }
}

async function readFrom(path: string, offset: number): Promise<Buffer> {
  await using file = await open(path)
  const bytes = Buffer.allocUnsafe(Math.max(0, (await file.stat()).size - offset))
  const { bytesRead } = await file.read(bytes, 0, bytes.length, offset)
  return bytes.subarray(0, bytesRead)
}

export function decodeEdit(record: Buffer, directory: string): ManifestEdit {
  const edit: ManifestEdit = { deleted: [], added: [] }
  const reader = new ByteReader(record)
  const text = (): Buffer => reader.bytes(reader.remaining)
  // A view, or a copy in Node's pool of buffers, would keep 64 KiB alive for each table.
  const key = (): Buffer => Buffer.from(new Uint8Array(text().subarray(0, -keySuffixBytes)).buffer)
  while (reader.remaining > 0) {
    const tag = reader.varint()
    switch (tag) {
      case tags.comparator:
        text()
        break
      case tags.logNumber:
        edit.logNumber = reader.varint()
        break
      case tags.lastSequence:
        edit.lastSequence = reader.varint()
        break
      case tags.nextFile:
      case tags.previousLog:
        reader.varint()
        break
      case tags.compactPointer:
        reader.varint()
        text()
        break
      case tags.deletedFile:
        edit.deleted.push({ level: reader.varint(), number: reader.varint() })
        break
      case tags.newFile: {
        const level = reader.varint()
        const number = reader.varint()
        const path = join(directory, `${padded(number)}.ldb`)
        const sizeBytes = reader.varint()
        edit.added.push({ level, number, path, sizeBytes, smallest: key(), largest: key() })
        break
      }
      default:
        throw new RingsetError('UNSUPPORTED', `the manifest has an unknown field ${tag}`)
    }
  }
  return edit
}

function padded(number: number): string {
  return String(number).padStart(6, '0')
}
