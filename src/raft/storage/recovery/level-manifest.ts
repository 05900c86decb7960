import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { logRecordsAfter, nextRecordAt } from './level-log.ts'
import {
  decodeEdit,
  type Field,
  fieldsOf,
  type LiveTable,
  type ManifestEdit,
  type PlacedTable,
  tags
} from './manifest-edit.ts'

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

/**
 * Reads the list of live files. Throws DATA_DAMAGED when the manifest is damaged, and file system
 * errors.
 */
export async function readManifest(directory: string): Promise<LiveFiles> {
  const manifest = await FoldedManifest.read(directory)
  if (manifest.damage !== undefined) throw manifest.damage
  return await manifest.liveFiles()
}

/**
 * The sum of a manifest's edits. LevelDB appends to its manifest for as long as the database is
 * open, about 100 MB in a busy year, so the edits themselves are not kept.
 */
export class FoldedManifest {
  readonly directory: string
  readonly path: string
  /** Offset of the end of the last edit. */
  end = 0
  /** The first damage that was passed over. */
  damage: RingsetError | undefined
  /** Whether an edit is missing or malformed, other than at the end of the file. */
  hasGap = false
  /** The keys that any edit has split between two tables: see split-keys.ts. */
  readonly splitKeys = new Map<string, Buffer>()
  /** Fields in their encoded form, as Latin-1: unlike a view, a string keeps no record alive. */
  readonly #tables = new Map<number, string>()
  readonly #settings = new Map<string, string>()

  private constructor(directory: string, path: string) {
    this.directory = directory
    this.path = path
  }

  /** Throws file system errors. */
  static async read(directory: string): Promise<FoldedManifest> {
    const manifest = new FoldedManifest(directory, await manifestPath(directory))
    await manifest.update()
    return manifest
  }

  /** Adds the edits that were appended since the last call. Throws file system errors. */
  async update(): Promise<void> {
    const onDamage = (offset: number): void => {
      this.damage ??= badBlock(this.path, offset)
    }
    for await (const records of logRecordsAfter(this.path, this.end, onDamage)) {
      for (const { record, start, end } of records) {
        if (start !== nextRecordAt(this.end)) this.hasGap = true
        this.end = end
        try {
          this.#add(record)
        } catch (error) {
          this.hasGap = true
          this.damage ??= malformed(this.path, error)
        }
      }
    }
  }

  hasTable(number: number): boolean {
    return this.#tables.has(number)
  }

  /** One record that has the effect of all edits. */
  record(): Buffer {
    return Buffer.from([...this.#settings.values(), ...this.#tables.values()].join(''), 'latin1')
  }

  edit(): ManifestEdit {
    return decodeEdit(this.record(), this.directory)
  }

  async liveFiles(): Promise<LiveFiles> {
    const tables = this.edit().added.sort((a, b) => a.number - b.number)
    return { tables: new Map(tables.map(table => [table.number, table])), logs: await this.logs() }
  }

  /**
   * The tables that LevelDB's next compaction of each level would read: the first table after the
   * level's compaction pointer, what it overlaps in the next level, and what those overlap in its
   * own (`VersionSet::PickCompaction`). Level 0 overlaps all of level 1.
   */
  nextCompacted(): PlacedTable[] {
    const tables = this.edit().added.sort((a, b) => a.smallest.compare(b.smallest))
    const levels = Map.groupBy(tables, ({ level }) => level)
    const pointers = fieldsOf(this.#settingsRecord()).filter(({ pointer }) => pointer !== undefined)
    const overlapping = (level: number, others: PlacedTable[]): PlacedTable[] =>
      (levels.get(level) ?? []).filter(({ smallest, largest }) =>
        others.some(it => smallest.compare(it.largest) <= 0 && largest.compare(it.smallest) >= 0)
      )
    const inputs = [...levels].flatMap(([level, own]) => {
      const pointer = pointers.find(it => it.level === level)?.pointer ?? Buffer.alloc(0)
      const first = own.find(({ largest }) => largest.compare(pointer) > 0) ?? own[0]!
      const below = overlapping(level + 1, [first])
      return [...(level <= 1 ? own : overlapping(level, [first, ...below])), ...below]
    })
    return [...new Set(inputs)]
  }

  #settingsRecord(): Buffer {
    return Buffer.from([...this.#settings.values()].join(''), 'latin1')
  }

  /** The live write-ahead logs, oldest first. */
  async logs(): Promise<string[]> {
    const { logNumber = 0 } = decodeEdit(this.#settingsRecord(), this.directory)
    const numberOf = (name: string): number => Number.parseInt(name, 10)
    return (await readdir(this.directory))
      .filter(name => name.endsWith('.log') && numberOf(name) >= logNumber)
      .sort((a, b) => numberOf(a) - numberOf(b))
      .map(name => join(this.directory, name))
  }

  #add(record: Buffer): void {
    let before: Field | undefined
    for (const field of fieldsOf(record)) {
      const { tag, level, number, start, end, added } = field
      if (tag === tags.deletedFile) this.#tables.delete(number)
      else if (added !== undefined) this.#tables.set(number, record.toString('latin1', start, end))
      else this.#settings.set(`${tag} ${level}`, record.toString('latin1', start, end))
      // The first edit lists all tables, and each edit lists those of a level in key order.
      const edge = level > 0 && before?.level === level ? before.added?.largest : undefined
      if (edge !== undefined && added?.smallest.equals(edge)) {
        this.splitKeys.set(edge.toString('latin1'), Buffer.from(edge))
      }
      before = field
    }
  }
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
    this.#path ??= await manifestPath(this.#directory)
    const file = this.#path
    const onDamage = (offset: number): never => {
      throw badBlock(file, offset)
    }
    const fresh = (await Array.fromAsync(logRecordsAfter(file, this.#end, onDamage))).flat()
    // The reader skips zeros, as LevelDB does. The edits after them were not verified at startup.
    const follows = ({ start }: { start: number }, i: number): boolean =>
      start === nextRecordAt(i === 0 ? this.#end : fresh[i - 1]!.end)
    if (this.#end > 0 && !fresh.every(follows)) {
      throw new RingsetError('DATA_DAMAGED', 'the manifest is missing an edit', { file })
    }
    try {
      const edits = fresh.map(({ record }) => decodeEdit(record, this.#directory))
      this.#end = fresh.at(-1)?.end ?? this.#end
      return edits
    } catch (error) {
      throw malformed(file, error)
    }
  }
}

async function manifestPath(directory: string): Promise<string> {
  return join(directory, (await readFile(join(directory, 'CURRENT'), 'utf8')).trimEnd())
}

function badBlock(file: string, offset: number): RingsetError {
  return new RingsetError('DATA_DAMAGED', 'the manifest fails its checksum', { file, offset })
}

function malformed(file: string, cause: unknown): RingsetError {
  return new RingsetError('DATA_DAMAGED', 'the manifest is malformed', { file }, cause)
}
