import { createReadStream, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { ignoring, RingsetError } from '@ringset/base'
import { filesName, type NamedFile } from '../backup-files.ts'
import {
  type BackupIndex,
  type BackupPosition,
  encrypterFor,
  filesPrefix,
  partsOf,
  type Repository
} from './repository.ts'
import { combinedSum, digestKeyOf, finishDigest, isSigned, startDigest } from './signatures.ts'

interface UploadOptions {
  /** Must include the recipients of the repository's signing keys. */
  readonly recipients: string[]
  /** The share of the files from earlier runs that is read and checked, from 0 to 1. */
  readonly checkShare: number
  readonly signal?: AbortSignal | undefined
}

type FileSums = [digest: string, combinedSum: string]

/**
 * Writes one backup to a repository. It signs only checksums that it has computed from the
 * cluster's data, or has read from a signed backup.
 */
export class Upload {
  readonly name: string
  earlierFiles = new Set<string>()
  copied = 0
  repaired = 0
  readonly #repository: Repository
  readonly #clusterId: string
  readonly #options: UploadOptions
  readonly #prefix: string
  /** Undefined if the backup is not signed. */
  readonly #digestKey: Buffer | undefined
  readonly #files: BackupIndex['files'] = []
  /** The sums of the attachments in this backup and the previous signed one, by id. */
  readonly #fileSums = new Map<string, FileSums>()

  constructor(repository: Repository, name: string, clusterId: string, options: UploadOptions) {
    this.name = name
    this.#repository = repository
    this.#clusterId = clusterId
    this.#options = options
    this.#prefix = filesPrefix(clusterId, options.recipients)
    this.#digestKey = repository.keys[0] && digestKeyOf(repository.keys[0])
  }

  async start(): Promise<void> {
    await this.#repository.store.put(`backups/${this.name}/started`, Buffer.from('\n'))
    this.earlierFiles = await this.#storedFiles()
    if (this.#digestKey) await this.#readFileSums()
  }

  /** Files are immutable, so a file that is already in the repository need not be copied again. */
  async keepFile(
    { id, sizeBytes }: Pick<NamedFile, 'id' | 'sizeBytes'>,
    pieces: AsyncIterable<Buffer>
  ): Promise<void> {
    if (!(await this.#has(id, sizeBytes))) {
      const digest = this.#digestKey && startDigest(this.#digestKey, id)
      async function* digested(): AsyncGenerator<Buffer> {
        for await (const piece of pieces) {
          digest?.update(piece)
          yield piece
        }
      }
      const { recipients } = this.#options
      const sums = await this.#repository.writeParts(this.#prefix + id, digested(), recipients)
      if (digest) this.#fileSums.set(id, [finishDigest(digest), combinedSum(sums)])
      this.copied++
    }
    this.#files.push([id, sizeBytes])
  }

  /** Copies the backup's folder, and completes the backup. */
  async finish(folder: string, position: BackupPosition): Promise<void> {
    const { recipients, signal } = this.#options
    const files = this.#files
    const entries: BackupIndex['entries'] = []
    const entrySums: string[][] = []
    for (const entry of readdirSync(folder).filter(name => name !== filesName)) {
      const path = join(folder, entry)
      const name = `backups/${this.name}/${entries.length}`
      const pieces = createReadStream(path, { signal })
      entrySums.push(await this.#repository.writeParts(name, pieces, recipients))
      entries.push([entry, statSync(path).size])
    }
    const own = await this.#repository.store.list(`backups/${this.name}/`)
    const stored = new Set([...own, ...(await this.#storedFiles())])
    const missing = [
      ...entries.flatMap(([, size], i) => partsOf(`backups/${this.name}/${i}`, size)),
      ...files.flatMap(([id, size]) => partsOf(this.#prefix + id, size))
    ].find(part => !stored.has(part))
    if (missing) throw new RingsetError('REPOSITORY_FAILED', `the repository is missing ${missing}`)
    const digestKey = this.#digestKey && (await encrypterFor(recipients)!.encrypt(this.#digestKey))
    const sums = digestKey && {
      entries: entrySums,
      files: files.map(([id]) => this.#fileSums.get(id)!),
      digestKey: Buffer.from(digestKey).toString('base64'),
      digestKeyOwner: this.#repository.keys[0]!.recipient
    }
    const index = { format: 1 as const, recipients, entries, files, sums }
    await this.#repository.complete(this.name, index, position)
    await this.#repository.store.remove(`backups/${this.name}/started`)
  }

  /** Deletes the incomplete backup. Attachments that were already copied are kept. */
  async abandon(): Promise<void> {
    const own = (await this.#repository.backups()).find(({ name }) => name === this.name)
    if (own?.isComplete === false) await this.#repository.remove(own)
  }

  /** Takes the sums from the newest signed backup that has attachments and an intact index. */
  async #readFileSums(): Promise<void> {
    for (const backup of await this.#repository.backups()) {
      if (backup.clusterId !== this.#clusterId || !backup.isComplete || !isSigned(backup)) continue
      const index = await this.#repository.index(backup).catch(ignoring('BACKUP_DAMAGED'))
      if (!index?.sums || index.files.length === 0) continue
      const { recipients, files, sums } = index
      const isSameKey = sums.digestKeyOwner === this.#repository.keys[0]!.recipient
      if (isSameKey && filesPrefix(this.#clusterId, recipients) === this.#prefix)
        for (const [i, [id]] of files.entries()) this.#fileSums.set(id, sums.files[i]!)
      return
    }
  }

  async #has(id: string, sizeBytes: number): Promise<boolean> {
    const parts = partsOf(this.#prefix + id, sizeBytes)
    const known = this.#fileSums.get(id)
    // Anyone may have written a stored file that no signed backup lists.
    if (this.#digestKey && known === undefined) return false
    if (!parts.every(part => this.earlierFiles.has(part))) return false
    if (Math.random() >= this.#options.checkShare) return true
    const sums: string[] = []
    for (const part of parts) {
      this.#options.signal?.throwIfAborted()
      sums.push((await this.#repository.checksum(part)) ?? '')
    }
    if (known ? known[1] === combinedSum(sums) : !sums.includes('')) return true
    this.repaired++
    return false
  }

  async #storedFiles(): Promise<Set<string>> {
    const names = await this.#repository.store.list(`files/${this.#clusterId}/`)
    return new Set(names.filter(name => /^files\/\w+\/\w+\/[\w-]+\.[\w.]+$/.test(name)))
  }
}
