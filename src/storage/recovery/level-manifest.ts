import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ByteReader } from '../../base/bytes.ts'
import { RingsetError } from '../../base/errors.ts'
import { readLogRecords } from './level-log.ts'

/**
 * The files that belong to a LevelDB directory at one moment. Any other file there is obsolete or
 * incomplete.
 */
export interface LiveFiles {
  /** By number. */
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

/**
 * Reads the list of live files. Throws DATA_DAMAGED when the manifest is damaged, and errors of the
 * file system.
 */
export async function readManifest(directory: string): Promise<LiveFiles> {
  const name = (await readFile(join(directory, 'CURRENT'), 'utf8')).trimEnd()
  const path = join(directory, name)
  const version = new Version()
  for (const edit of editsOf(await readFile(path), path)) {
    try {
      version.apply(edit)
    } catch (error) {
      throw new RingsetError('DATA_DAMAGED', 'the manifest is malformed', { file: path }, error)
    }
  }
  const tables = [...version.tables.values()].map(({ number, sizeBytes }) => {
    const table = { path: join(directory, `${padded(number)}.ldb`), sizeBytes }
    return [number, table] as const
  })
  const oldestLog = `${padded(version.logNumber)}.log`
  const logs = (await readdir(directory)).filter(it => it.endsWith('.log') && it >= oldestLog)
  return {
    tables: new Map(tables.sort(([a], [b]) => a - b)),
    logs: logs.sort().map(log => join(directory, log))
  }
}

function editsOf(manifest: Buffer, path: string): Generator<Buffer> {
  return readLogRecords(manifest, offset => {
    const facts = { file: path, offset }
    throw new RingsetError('DATA_DAMAGED', 'the manifest fails its checksum', facts)
  })
}

/** The state after all edits so far. */
class Version {
  /**
   * By level and number, because a table that moves to another level is deleted and added in one
   * edit.
   */
  readonly tables = new Map<string, { number: number; sizeBytes: number }>()
  logNumber = 0

  apply(edit: Buffer): void {
    const reader = new ByteReader(edit)
    while (reader.remaining > 0) this.#field(reader.varint(), reader)
  }

  #field(tag: number, reader: ByteReader): void {
    const text = (): Buffer => reader.bytes(reader.remaining)
    switch (tag) {
      case tags.comparator:
        text()
        return
      case tags.logNumber:
        this.logNumber = reader.varint()
        return
      case tags.nextFile:
      case tags.lastSequence:
      case tags.previousLog:
        reader.varint()
        return
      case tags.compactPointer:
        reader.varint()
        text()
        return
      case tags.deletedFile:
        this.tables.delete(`${reader.varint()} ${reader.varint()}`)
        return
      case tags.newFile: {
        const level = reader.varint()
        const number = reader.varint()
        this.tables.set(`${level} ${number}`, { number, sizeBytes: reader.varint() })
        text()
        text()
        return
      }
      default:
        throw new RingsetError('UNSUPPORTED', `the manifest has an unknown field ${tag}`)
    }
  }
}

function padded(number: number): string {
  return String(number).padStart(6, '0')
}
