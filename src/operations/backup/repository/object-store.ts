import {
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  statSync
} from 'node:fs'
import { lchown } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { type BackupSettings, readS3Key } from '@ringset/control/config'
import { replaceFile, syncFolder } from '@ringset/control/machine'
import { type BucketPlace, S3Client, type S3Failure, xmlTexts } from '@ringset/net/http'
import { mustHaveRoom } from '../backup-folder.ts'

/** A store for objects that fit in memory. Names consist of letters, digits and `._-/`. */
export interface ObjectStore {
  /** Stores the object atomically and durably. */
  put(name: string, content: Buffer): Promise<void>
  get(name: string): Promise<Buffer | undefined>
  /** All names below a prefix that ends with a slash. */
  list(prefix: string): Promise<string[]>
  remove(name: string): Promise<void>
}

const backoff = { retries: 4, minTimeout: 400 } as const
const requestMs = 300_000
const objectBytesMax = 256 * 1024 * 1024

/**
 * Throws CONFIG_INVALID.
 * @param reserveBytes the disk space to keep free if the store is a folder.
 */
export function openObjectStore(settings: BackupSettings, reserveBytes = 0): ObjectStore {
  const { to, credentialsFile, region } = settings
  if (to === undefined) throw new RingsetError('CONFIG_INVALID', '`backup.to` is not set')
  if (!to.includes('://')) return folderStore(to, reserveBytes)
  if (!/^https?:/.test(to) || !URL.canParse(to) || credentialsFile === undefined) {
    throw new RingsetError(
      'CONFIG_INVALID',
      'a bucket requires credentials and an http or https URL'
    )
  }
  return new Bucket(new URL(to), region, readS3Key(credentialsFile))
}

/**
 * Whether a path exists. Throws DATA_INACCESSIBLE, so that an unreadable directory is not mistaken
 * for an empty one.
 */
function exists(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) !== undefined
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EACCES') throw error
    // Do not suggest sudo, because the reader is often a service.
    const text = `user id ${process.getuid?.()} cannot read ${path}: it must be owned by the user that runs the nodes, and read by that user or root`
    throw new RingsetError('DATA_INACCESSIBLE', text, { path })
  }
}

/**
 * The path of an object. Throws REPOSITORY_FAILED if it leads through a symbolic link, with which
 * someone could make a backup write or delete other files of this machine. Only the top-level
 * folders may be links, for example to another disk.
 */
function pathIn(root: string, name: string): string {
  const folders = name.split('/').slice(0, -1)
  for (let depth = 2; depth <= folders.length; depth++) {
    const path = join(root, ...folders.slice(0, depth))
    if (exists(dirname(path)) && lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink())
      throw new RingsetError('REPOSITORY_FAILED', `${path} is a symbolic link: remove it`)
  }
  return join(root, name)
}

/** Lists the regular files. Unlike a recursive `readdirSync`, it follows no symbolic link. */
function namesBelow(root: string, prefix: string): string[] {
  return readdirSync(join(root, prefix), { withFileTypes: true }).flatMap(entry => {
    if (entry.isDirectory()) return namesBelow(root, `${prefix}${entry.name}/`)
    return entry.isFile() ? prefix + entry.name : []
  })
}

/** Throws REPOSITORY_FAILED if the folder does not exist. */
export function folderStore(root: string, reserveBytes: number): ObjectStore {
  // Do not create the directory, because that would hide an unmounted disk.
  if (!exists(root)) {
    throw new RingsetError('REPOSITORY_FAILED', `${root} does not exist: create it, or mount it`)
  }
  return {
    async put(name, content) {
      const path = pathIn(root, name)
      await mustHaveRoom(root, reserveBytes + content.length)
      const made = mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
      replaceFile(path, content)
      if (process.getuid?.() === 0) await giveToOwner(root, name)
      if (made === undefined) return
      for (let at = dirname(name); at !== '.'; at = dirname(at)) syncFolder(join(root, dirname(at)))
    },
    async get(name) {
      const path = pathIn(root, name)
      if (!exists(path)) return undefined
      // Reading a planted pipe or device would never end.
      const stats = lstatSync(path)
      return stats.isFile() && stats.size <= objectBytesMax ? readFileSync(path) : undefined
    },
    list: async prefix => (exists(pathIn(root, prefix)) ? namesBelow(root, prefix) : []),
    async remove(name) {
      rmSync(pathIn(root, name), { force: true })
      try {
        rmdirSync(join(root, dirname(name)))
      } catch {
        // The directory still contains other objects, so keep it.
      }
    }
  }
}

/**
 * Gives the object to the repository's owner, so that a run as root does not lock out the backup
 * timer's user. Some shared folders do not allow this.
 */
async function giveToOwner(root: string, name: string): Promise<void> {
  const { uid, gid } = statSync(root)
  for (let at = name; at !== '.'; at = dirname(at))
    await lchown(join(root, at), uid, gid).catch(() => {})
}

class Bucket implements ObjectStore {
  readonly #url: string
  #place: BucketPlace | undefined
  readonly #client: S3Client

  constructor({ origin, pathname }: URL, region: string, credentials: string) {
    this.#url = [origin, ...pathname.split('/').filter(part => part !== '')].join('/')
    this.#client = new S3Client({
      region,
      credentials: () => credentials,
      silenceMs: requestMs,
      attemptMs: requestMs,
      answerBytes: objectBytesMax,
      backoff,
      // No user waits for a backup, so the client retries everything but a refusal.
      shouldRetry: ({ isTemporary, status }) => isTemporary || status === 0 || status >= 500
    })
  }

  async put(name: string, content: Buffer): Promise<void> {
    await this.#request('PUT', `${this.#url}/${name}`, content)
  }

  get(name: string): Promise<Buffer | undefined> {
    return this.#request('GET', `${this.#url}/${name}`)
  }

  async remove(name: string): Promise<void> {
    await this.#request('DELETE', `${this.#url}/${name}`)
  }

  async list(prefix: string): Promise<string[]> {
    const names: string[] = []
    this.#place ??= await this.#client
      .locate(this.#url)
      .catch(failure => this.#fail('list', failure))
    const base = decodeURIComponent(this.#place.prefix)
    let query = `${this.#place.url}?list-type=2&prefix=${encodeURIComponent(base + prefix)}`
    for (const first = query; ;) {
      const texts = xmlTexts((await this.#request('GET', query)) ?? Buffer.alloc(0))
      for (const key of texts('ListBucketResult/Contents/Key')) names.push(key.slice(base.length))
      if (texts('ListBucketResult/IsTruncated')[0] === 'false') return names
      const [token] = texts('ListBucketResult/NextContinuationToken')
      if (!token)
        throw new RingsetError('REPOSITORY_FAILED', `${this.#url} returned an incomplete listing`)
      query = `${first}&continuation-token=${encodeURIComponent(token)}`
    }
  }

  /** Sends a request and returns the response body, or undefined if the object does not exist. */
  async #request(method: string, url: string, body?: Buffer): Promise<Buffer | undefined> {
    try {
      return (await this.#client.request(url, { method, ...(body && { body }) })).body
    } catch (error) {
      if ((error as S3Failure).code === 'NoSuchKey' && method !== 'PUT') return undefined
      return this.#fail(
        url.includes('?list-type') ? 'list' : method.toLowerCase(),
        error as S3Failure
      )
    }
  }

  #fail(operation: string, { message }: S3Failure): never {
    throw new RingsetError('REPOSITORY_FAILED', `cannot ${operation} in ${this.#url}: ${message}`)
  }
}
