import { appendFileSync, existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { Readable } from 'node:stream'
import { RingsetError } from '@ringset/base'
import { type ClusterConfig, storedFilePath } from '@ringset/control/config'
import type { ClusterControl } from '@ringset/control/interface'
import { textOf } from '@ringset/control/machine'
import { constant } from '@ringset/net'
import { isFileId } from '@ringset/protocol'
import { FolderStore, markerName, type RawStore, S3Store } from '@ringset/services/files'
import pMap from 'p-map'
import pRetry from 'p-retry'
import { filesText } from '../backup/copy-files.ts'
import { filesOfCluster, missingOf } from '../backup/takeover-files.ts'

const copiesAtOnce = 8
/**
 * The retry backoff. It outlasts the roughly 20 seconds in which a new SeaweedFS refuses uploads.
 */
const backoff = { retries: 5, minTimeout: 500, factor: 3, maxTimeout: 20_000 } as const

/**
 * Moves files from a folder to the configured store. Call `copy` while the nodes still use the
 * folder, and `finish` once they all use the store. Both are safe to retry.
 */
export class FileMove {
  readonly #folder: string
  readonly #target: RawStore
  /** The journal file, which records `ID` before each copy and `ID SIZE` after it. */
  readonly #journal: string

  /** Throws USAGE. */
  constructor(folder: string, settings: ClusterConfig['files']) {
    this.#folder = folder
    this.#journal = join(folder, 'ringset-copied.txt')
    const directory = settings.folder
    if (settings.s3.url !== undefined) this.#target = new S3Store(settings.s3)
    else if (directory !== undefined) {
      this.#target = new FolderStore({
        directory,
        settings,
        tokenKeys: constant([]),
        clock: { wallMs: Date.now }
      })
    } else
      throw new RingsetError('USAGE', 'the configuration has neither `files.s3` nor `files.folder`')
    if (directory === undefined || !existsSync(folder)) return
    // Use the journal file to detect two mounts of the same directory, which comparing paths cannot
    // do.
    writeFileSync(this.#journal, '', { flag: 'a' })
    if (existsSync(join(directory, basename(this.#journal)))) {
      throw new RingsetError('USAGE', `${folder} is already the configured store`)
    }
  }

  /** Copies the files, and returns how many were copied. Throws the store's errors. */
  async copy(): Promise<number> {
    const own = textOf(join(this.#folder, markerName))
    const other = await retried(() => this.#target.readMarker())
    if (own !== undefined && other === undefined) await retried(() => this.#target.writeMarker(own))
    else if (own !== undefined && own !== other) {
      throw new RingsetError(
        'FILE_STORE_NOT_OWNED',
        `${this.#target.location} is owned by another cluster`
      )
    }
    const copied = new Set(this.#lines())
    let count = 0
    const copy = async (id: string): Promise<void> => {
      if (await retried(() => this.#copyOne(id, copied))) count++
    }
    await pMap(this.#ids(), copy, { concurrency: copiesAtOnce })
    return count
  }

  /**
   * Empties the folder if the store has all files of the cluster. Returns the number of files
   * copied.
   */
  async finish(control: ClusterControl): Promise<number> {
    for (const node of await entryNodes(control)) {
      const { location } = await control.node(node).calls.getFileStore({})
      if (location === this.#target.location) continue
      throw new RingsetError(
        'USAGE',
        `node ${node} still uses ${location}: restart it with the new configuration`
      )
    }
    let count = await this.copy()
    const named = new Map((await filesOfCluster(control)).map(file => [file.id, file.sizeBytes]))
    const known = new Set(this.#lines().filter(isFileId))
    const copy = async (id: string): Promise<void> => {
      // The file was deleted after it was copied, or its upload failed.
      if (!named.has(id)) return this.#target.remove(id)
      if ((await this.#target.sizeOf(id)) === named.get(id)) return
      if (await retried(() => this.#copyOne(id, new Set()))) count++
    }
    await pMap(known, copy, { concurrency: copiesAtOnce })
    await checkAllFiles(control)
    for (const id of this.#ids()) rmSync(storedFilePath(this.#folder, id), { force: true })
    rmSync(this.#journal, { force: true })
    return count
  }

  async #copyOne(id: string, copied: ReadonlySet<string>): Promise<boolean> {
    await using handle = await open(storedFilePath(this.#folder, id)).catch(error => {
      if (error.code !== 'ENOENT') throw error
      return undefined
    })
    if (handle === undefined) return false
    // If an upload is still in progress, the next pass sees a different size and copies the file
    // again.
    const { size } = await handle.stat()
    if (copied.has(`${id} ${size}`)) return false
    appendFileSync(this.#journal, `\n${id}\n`)
    if (this.#target instanceof FolderStore) await this.#target.remove(id)
    const content = size === 0 ? Readable.from([]) : handle.createReadStream({ end: size - 1 })
    await this.#target.put(id, content, size).finally(() => content.destroy())
    appendFileSync(this.#journal, `${id} ${size}\n`)
    return true
  }

  #ids(): string[] {
    if (!existsSync(this.#folder)) return []
    const folders = readdirSync(this.#folder).filter(name => /^[0-9a-f]{2}$/.test(name))
    return folders.flatMap(name => readdirSync(join(this.#folder, name)).filter(isFileId))
  }

  #lines(): string[] {
    return textOf(this.#journal)?.split('\n') ?? []
  }
}

/** Throws FILE_STORE_FAILED unless each entry point finds each file with the correct size. */
export async function checkAllFiles(control: ClusterControl): Promise<void> {
  const files = (await filesOfCluster(control)).filter(({ isLost }) => !isLost)
  for (const node of await entryNodes(control)) {
    const missing = await missingOf(control.node(node).calls, files)
    if (missing.length === 0) continue
    const text = `the store on node ${node} is missing ${filesText(missing)}; \`ringset restore --stores-only\` restores lost files or accepts their loss`
    throw new RingsetError('FILE_STORE_FAILED', text)
  }
}

async function entryNodes(control: ClusterControl): Promise<string[]> {
  const { nodes } = await control.sample()
  const silent = nodes.find(({ status }) => status === undefined)
  if (silent !== undefined)
    throw new RingsetError('UNREACHABLE', `node ${silent.id} is not responding`)
  const ids = nodes.filter(({ status }) => status!.entries.length > 0).map(({ id }) => id)
  if (ids.length === 0) throw new RingsetError('USAGE', 'the cluster has no entry point')
  return ids
}

function retried<T>(attempt: () => Promise<T>): Promise<T> {
  const isTemporary = (error: Error): boolean =>
    error instanceof RingsetError && error.facts.retryAfterMs !== undefined
  return pRetry(attempt, { ...backoff, shouldRetry: ({ error }) => isTemporary(error) })
}
