import { mkdir, open, readdir, readFile, rename } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { type Log, RingsetError } from '@ringset/base'
import { ignoreMissing } from './recovery/open-level.ts'

/**
 * Converts the files of a directory to the next format, durably. After a crash it runs again, on
 * files that may be partially converted.
 */
type Migration = (directory: string) => Promise<void>

export interface DataFormats {
  /** The format that the program reads and writes. */
  readonly current: number
  /** Keyed by source format. */
  readonly migrations: ReadonlyMap<number, Migration>
}

/** No release has written format 1 or 2. Format 1 has no `format` file. */
const dataFormats: DataFormats = { current: 3, migrations: new Map() }

const fileName = 'format'

/**
 * Migrates a database directory to the current format, or records that format in a new directory.
 * Throws FORMAT_TOO_OLD, FORMAT_TOO_NEW or DATA_DAMAGED before it changes anything.
 */
export async function prepareFormat(
  directory: string,
  log: Log,
  { current, migrations } = dataFormats
): Promise<void> {
  const found = await readFormat(directory)
  if (found === undefined) return writeFormat(directory, current)
  const facts = { directory, format: found, current }
  const text = `${directory} has data format ${found}; this version of ringset uses format ${current}`
  if (found > current) throw new RingsetError('FORMAT_TOO_NEW', text, facts)
  const steps = Array.from({ length: current - found }, (_, i) => found + i)
  if (!steps.every(from => migrations.has(from))) {
    throw new RingsetError('FORMAT_TOO_OLD', `${text} and cannot migrate the data`, facts)
  }
  for (const from of steps) {
    log.info('storage_migrating', { from, to: from + 1 })
    await migrations.get(from)!(directory)
    await writeFormat(directory, from + 1)
  }
}

/** Reads a directory's format number. Returns undefined if the directory has no data. */
async function readFormat(directory: string): Promise<number | undefined> {
  const path = join(directory, fileName)
  const text = await readFile(path, 'utf8').catch(ignoreMissing)
  if (text === undefined) {
    const names = await readdir(directory)
    return names.includes('meta') || names.includes('level') ? 1 : undefined
  }
  if (/^[1-9]\d{0,5}\s*$/.test(text)) return Number(text)
  const problem = `${path} does not contain a number; copy it from a node of the same version`
  throw new RingsetError('DATA_DAMAGED', problem, { directory })
}

function writeFormat(directory: string, format: number): Promise<void> {
  return replaceFile(join(directory, fileName), `${format}\n`)
}

/** Writes a file atomically and durably. */
export async function replaceFile(path: string, content: string | Buffer): Promise<void> {
  const draft = `${path}.draft`
  await sync(draft, content)
  await rename(draft, path)
  await sync(dirname(path))
}

/** Creates a directory and its missing parents, durably. */
export async function makeDirectory(directory: string): Promise<void> {
  const first = await mkdir(directory, { recursive: true })
  if (first === undefined) return
  for (let made = resolve(directory); made.length >= resolve(first).length; made = dirname(made)) {
    await sync(dirname(made))
  }
}

/** Makes a file or directory durable, after replacing the file's content with `text`, if given. */
async function sync(path: string, text?: string | Buffer): Promise<void> {
  await using file = await open(path, text === undefined ? 'r' : 'w', 0o600)
  if (text !== undefined) await file.writeFile(text)
  await file.sync()
}
