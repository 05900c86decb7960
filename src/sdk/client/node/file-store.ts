import { mkdir, open, readFile, readlink, realpath, rename, rm } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { RingsetError } from '@ringset/base'
import { text } from '@ringset/protocol/arguments'
import { redundantEntries, salvage } from '../store/damage.ts'
import { applyChanges, type ClientStore, type StoredValues } from '../store/store.ts'
import { FileLock } from './file-lock.ts'
import { processWarnings } from './process-warnings.ts'

const format = 2
const fileStart = `{"format":${format},"values":{`
const fileEnd = '}}\n'
const maxPathBytes = 4_096
/** Errors of file systems without sockets or hard links, such as folders shared with a host. */
const noSockets = new Set(['ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EPERM', 'EINVAL', 'ENAMETOOLONG'])

interface StoredFile {
  readonly format: number
  readonly values: Readonly<Record<string, string>>
}

/**
 * One JSON file per device. It is replaced by write, fsync and rename, so a crash leaves the old or
 * the new state. The file is locked from `load` to `close`: a second client would reuse message
 * ids.
 */
export class FileStore implements ClientStore {
  #path: string
  #values = new Map<string, string>()
  #loaded = false
  #lock: FileLock | undefined

  /** Throws INVALID_ARGUMENT. */
  constructor(path: string) {
    this.#path = text(maxPathBytes)(path, 'FileStore.path')
  }

  /**
   * Rejects with DATA_LOCKED while another client uses the file, and with STORE_DAMAGED when it is
   * not a store. For a damaged store, it returns the values that are intact.
   */
  async load(): Promise<StoredValues> {
    if (this.#loaded) {
      const message = `${this.#path} is in use by another client in this process`
      throw new RingsetError('DATA_LOCKED', message, { path: this.#path })
    }
    this.#loaded = true
    try {
      this.#path = await linkedFile(this.#path)
      this.#lock = await lockFile(this.#path)
      const content = await readOptionalFile(this.#path)
      this.#values = content === undefined ? new Map() : parse(content, this.#path)
      return new Map(this.#values)
    } catch (error) {
      await this.#release()
      throw error
    }
  }

  /** Rejects with STORE_FAILED when the write fails. Calls must not overlap. */
  async save(changes: ReadonlyMap<string, string | undefined>): Promise<void> {
    const changed = new Map(this.#values)
    applyChanges(changed, changes)
    const pairs = redundantEntries(changed).map(pair =>
      pair.map(one => JSON.stringify(one)).join(':')
    )
    try {
      await replaceFile(this.#path, `${fileStart}${pairs.join()}${fileEnd}`)
    } catch (error) {
      const facts = { path: this.#path }
      throw new RingsetError('STORE_FAILED', 'cannot write the device state', facts, error)
    }
    this.#values = changed
  }

  async clear(): Promise<void> {
    this.#values = new Map()
    // Also remove the temporary file that a crash may have left behind.
    for (const path of [`${this.#path}.new`, this.#path]) await rm(path, { force: true })
  }

  async close(): Promise<void> {
    await this.#release()
  }

  async #release(): Promise<void> {
    await this.#lock?.release()
    this.#lock = undefined
    this.#loaded = false
  }
}

/**
 * Resolves a symbolic link, whose target may not exist yet. Clients that use a link and its target
 * would otherwise have different locks, and a write would replace the link.
 */
async function linkedFile(path: string): Promise<string> {
  try {
    return await realpath(path)
  } catch {
    const target = await readlink(path).catch(() => '')
    return target === '' ? path : resolve(dirname(path), target)
  }
}

/** Locks the file. Returns undefined if the file system does not support locks. */
async function lockFile(path: string): Promise<FileLock | undefined> {
  try {
    await mkdir(dirname(path), { recursive: true })
    return await FileLock.acquire(path)
  } catch (error) {
    if (error instanceof RingsetError) throw error
    if (!noSockets.has((error as NodeJS.ErrnoException).code ?? '')) {
      throw new RingsetError('STORE_FAILED', `cannot lock ${path}: ${error}`, { path }, error)
    }
    processWarnings.warn('file_store_without_lock', { path, error: `${error}` })
    return undefined
  }
}

async function replaceFile(path: string, content: string): Promise<void> {
  const folder = dirname(path)
  await mkdir(folder, { recursive: true })
  const fresh = `${path}.new`
  const file = await open(fresh, 'w', 0o600)
  try {
    await file.writeFile(content)
    await file.sync()
  } finally {
    await file.close()
  }
  await rename(fresh, path)
  // Sync the folder. Otherwise a power failure could bring back the old file, and ids would be
  // reused.
  const names = await open(folder, 'r')
  try {
    await names.sync()
  } finally {
    await names.close()
  }
}

async function readOptionalFile(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

function parse(content: string, path: string): Map<string, string> {
  try {
    const stored: unknown = JSON.parse(content)
    if (isStored(stored)) return new Map(Object.entries(stored.values))
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    if (wasStore(content)) return salvage(content)
  }
  throw new RingsetError('STORE_DAMAGED', `${path} is not a client store`, { path })
}

/**
 * Distinguishes a damaged store from the file of another program, which must not be overwritten.
 */
function wasStore(content: string): boolean {
  const hasOwnEnd = content.endsWith(fileEnd) && /"(unsentCount|connSeq)":"/.test(content)
  return content.startsWith(fileStart) || hasOwnEnd || /^\0+([^\0]{0,32}\n)?$/.test(content)
}

function isStored(value: unknown): value is StoredFile {
  const { format: found, values } = (value ?? {}) as Record<string, unknown>
  if (found !== format || typeof values !== 'object' || values === null) return false
  return Object.values(values).every(one => typeof one === 'string')
}
