import { createHmac, randomUUID, timingSafeEqual } from 'node:crypto'
import { constants, createWriteStream } from 'node:fs'
import {
  copyFile,
  link,
  mkdir,
  open,
  readFile,
  rename,
  stat,
  statfs,
  unlink,
  writeFile
} from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { type Clock, RingsetError } from '@ringset/base'
import { storedFilePath } from '@ringset/control/config'
import type { Current } from '@ringset/net'
import { markerName, type Presentation, type RawStore } from './file-store.ts'

export interface FolderOptions {
  readonly directory: string
  /** The live settings, which are updated in place. */
  readonly settings: { readonly reserveBytes: number }
  /** The accepted cluster secrets. The first one is used for signing. */
  readonly tokenKeys: Current<readonly Buffer[]>
  readonly clock: Pick<Clock, 'wallMs'>
}

/** The query of a signed path. */
export interface SignedQuery {
  readonly type: string
  readonly disposition: string
  readonly expires: string
  /** A pseudonym for the user who requested the URL, so that proxy logs contain no names. */
  readonly reader?: string | undefined
  readonly signature: string
}

/**
 * A file store backed by a directory. Entry points serve the files to anyone with a signed path.
 */
export class FolderStore implements RawStore {
  readonly directory: string
  readonly #options: FolderOptions
  /** The total size of this process's in-flight uploads. */
  #arrivingBytes = 0

  constructor(options: FolderOptions) {
    this.directory = options.directory
    this.#options = options
  }

  get location(): string {
    return this.directory
  }

  async checkRoom(sizeBytes: number): Promise<void> {
    const { bavail, bsize } = await statfs(this.directory).catch(throwFailure)
    const leftBytes = bavail * bsize - this.#arrivingBytes - sizeBytes
    if (leftBytes >= this.#options.settings.reserveBytes) return
    const text = 'the upload would leave less free disk space than `files.reserveBytes`'
    throw new RingsetError('FILE_STORE_FAILED', text)
  }

  async put(id: string, content: Readable, sizeBytes: number): Promise<void> {
    this.#arrivingBytes += sizeBytes
    try {
      await this.checkRoom(0)
      await this.#create(id, async path => {
        // Open the file first. Otherwise a stream that fails early could create it after the
        // cleanup.
        const fd = await open(path, 'wx', 0o600)
        await pipeline(content, createWriteStream(path, { fd, flush: true }))
      })
    } finally {
      this.#arrivingBytes -= sizeBytes
    }
  }

  /**
   * Copies a file by creating a hard link, which takes no space and keeps the content until both
   * files are deleted.
   */
  copy(fromId: string, toId: string): Promise<void> {
    const source = storedFilePath(this.directory, fromId)
    return this.#create(toId, path =>
      link(source, path).catch(async error => {
        if (error.code === 'ENOENT') throw new RingsetError('FILE_NOT_FOUND')
        await copyFile(source, path, constants.COPYFILE_EXCL)
        await sync(path)
      })
    )
  }

  async remove(id: string): Promise<void> {
    const path = storedFilePath(this.directory, id)
    try {
      await unlink(path)
      await sync(dirname(path))
    } catch (error) {
      unlessAbsent(error)
    }
  }

  async sizeOf(id: string): Promise<number | undefined> {
    return (await stat(storedFilePath(this.directory, id)).catch(unlessAbsent))?.size
  }

  async read(id: string, position: number, sizeBytes: number): Promise<Buffer | undefined> {
    const handle = await open(storedFilePath(this.directory, id)).catch(unlessAbsent)
    if (handle === undefined) return undefined
    const reading = handle.read({ buffer: Buffer.allocUnsafe(sizeBytes), position })
    const { buffer, bytesRead } = await reading.finally(() => handle.close()).catch(throwFailure)
    return buffer.subarray(0, bytesRead)
  }

  readMarker(): Promise<string | undefined> {
    return readFile(join(this.directory, markerName), 'utf8').catch(unlessAbsent)
  }

  async writeMarker(text: string): Promise<void> {
    const path = join(this.directory, markerName)
    const draft = `${path}.${randomUUID()}`
    try {
      await mkdir(this.directory, { recursive: true, mode: 0o700 })
      await writeFile(draft, text, { flush: true })
      await rename(draft, path)
      await sync(this.directory)
    } catch (error) {
      await unlink(draft).catch(() => {})
      throwFailure(error)
    }
  }

  async address(
    id: string,
    presentation: Presentation,
    lifetimeMs: number,
    uid?: string
  ): Promise<string> {
    const { clock, tokenKeys } = this.#options
    const { contentType: type, disposition } = presentation
    const reader =
      uid &&
      createHmac('sha256', tokenKeys.value[0]!)
        .update(`ringset reader ${uid}`)
        .digest('hex')
        .slice(0, 24)
    const query = {
      type,
      disposition,
      ...(reader && { reader }),
      expires: `${Math.floor(clock.wallMs() + lifetimeMs)}`
    }
    const signature = signatureOf(tokenKeys.value[0]!, id, query).toString('base64url')
    return `/v1/files/${id}/content?${new URLSearchParams({ ...query, signature })}`
  }

  /** Verifies a signed path, and returns its remaining lifetime. Throws FORBIDDEN. */
  verify(id: string, query: SignedQuery): number {
    const { clock, tokenKeys } = this.#options
    const given = Buffer.from(query.signature, 'base64url')
    const isSigned = tokenKeys.value
      .map(key => signatureOf(key, id, query))
      .some(wanted => wanted.length === given.length && timingSafeEqual(wanted, given))
    const leftMs = Number(query.expires) - clock.wallMs()
    if (isSigned && leftMs > 0) return leftMs
    throw new RingsetError('FORBIDDEN', 'this URL is invalid or has expired')
  }

  async #create(id: string, write: (path: string) => Promise<void>): Promise<void> {
    const path = storedFilePath(this.directory, id)
    try {
      const made = await mkdir(dirname(path), { recursive: true, mode: 0o700 })
      if (made !== undefined) await sync(this.directory)
      await write(path)
      await sync(dirname(path))
    } catch (error) {
      throwFailure(error)
    }
  }
}

function signatureOf(key: Buffer, id: string, query: Omit<SignedQuery, 'signature'>): Buffer {
  const reader = query.reader === undefined ? [] : [query.reader]
  const signed = JSON.stringify([id, query.type, query.disposition, query.expires, ...reader])
  return createHmac('sha256', key).update(`ringset file ${signed}`).digest()
}

async function sync(path: string): Promise<void> {
  const handle = await open(path, 'r')
  await handle.sync().finally(() => handle.close())
}

function unlessAbsent(error: unknown): undefined {
  return (error as NodeJS.ErrnoException).code === 'ENOENT' ? undefined : throwFailure(error)
}

/** Users see the error message, so the path appears only in the cause. */
function throwFailure(error: unknown): never {
  if (error instanceof RingsetError) throw error
  throw new RingsetError('FILE_STORE_FAILED', undefined, {}, error)
}
