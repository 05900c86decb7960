import { createHash } from 'node:crypto'
import { createReadStream, createWriteStream, existsSync, readdirSync } from 'node:fs'
import { statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { constants, createGunzip, createGzip } from 'node:zlib'
import { RingsetError } from '@ringset/base'
import { bytesUpTo, expiryFileName, replaceFile } from '@ringset/control/machine'
import { readChunk } from '@ringset/raft/storage'
import { z } from 'zod'

/*
 * A backup is a folder: `manifest.json`, one file for each Raft group, and `SHA256SUMS`, which is
 * written last. A group's file is a gzip stream of snapshot chunks, each prefixed with its u32
 * length. The attachments have a stream of the same form: see backup-files.ts.
 */
export const backupFormat = 1
const manifestName = 'manifest.json'
const sumsName = 'SHA256SUMS'
const textMaxBytes = 4 * 1024 * 1024
const chunkMaxBytes = 64 * 1024 * 1024
const lengthBytes = 4

const count = z.number().int().nonnegative()
/**
 * A string without control characters. Commands print these strings, so they must not contain
 * escape sequences.
 */
const printable = z.string().regex(/^\P{Cc}*$/u)
const latestDateMs = 8.64e15
const groupSchema = z.object({
  /** The set id, or an empty string for the arbiter group. */
  set: printable,
  /** Index and term of the last log entry in the snapshot. */
  index: count,
  term: count,
  rows: count,
  /** The file size. */
  sizeBytes: count
})
const filesSchema = z.object({
  count,
  sizeBytes: count,
  /** Always 0. Version 3.0.0 requires the field. */
  missing: count,
  /** The number of files omitted because the cluster deleted them during the backup. */
  deleted: count.default(0),
  /** The number of files that were missing from the store. An operator accepted their loss. */
  lost: count.default(0)
})
const manifestSchema = z.object({
  format: z.literal(backupFormat),
  /** The version of the program that wrote the backup. */
  version: printable,
  cluster: printable,
  clusterId: printable,
  /** The backup has all messages that were acknowledged before this time. */
  atMs: count.max(latestDateMs),
  secretFingerprint: z.string(),
  /** The key and secret files that the cluster configuration references. */
  namedFiles: z.array(z.string()),
  groups: z.array(groupSchema),
  /** The attachments. Undefined if the backup has none. */
  files: filesSchema.optional(),
  /** The number of files that the operator has excluded. */
  omittedFiles: count.optional(),
  /** The messages copied from the archive. `lost` counts those that were missing from it. */
  archive: z.object({ rows: count, lost: count, sizeBytes: count }).optional(),
  /** The number of conversations whose archived messages are excluded. */
  omittedArchive: count.optional(),
  /** The groups whose replicas differed. The backup has the rows of the node `source`. */
  disputes: z
    .array(z.object({ set: printable, source: printable, replicas: z.array(printable) }))
    .optional(),
  /**
   * The number of rows that are missing or wrong according to the other rows: see `TimelineAudit`.
   */
  brokenRows: count.optional()
})

export type RaftGroupEntry = z.infer<typeof groupSchema>
export type FilesEntry = z.infer<typeof filesSchema>
export type Manifest = z.infer<typeof manifestSchema>

/** @param set the set id, or an empty string for the arbiter group. */
export function groupFileName(set: string): string {
  return set === '' ? 'arbiters.rows.gz' : `set-${encodeURIComponent(set)}.rows.gz`
}

/** Throws FOLDER_NOT_EMPTY. */
export function mustBeEmpty(directory: string): void {
  if (!existsSync(directory)) return
  if (readdirSync(directory).every(name => name === 'lost+found' || name === expiryFileName)) return
  throw new RingsetError('FOLDER_NOT_EMPTY', `${directory} is not empty`, { path: directory })
}

/**
 * Throws BACKUP_HAS_NO_ROOM. The disk may be shared with a database, and routers refuse messages
 * when free space drops below their reserve.
 */
export async function mustHaveRoom(directory: string, freeBytes: number): Promise<void> {
  const { bavail, bsize } = await statfs(directory)
  if (bavail * bsize > freeBytes) return
  throw new RingsetError('BACKUP_HAS_NO_ROOM', `the disk that holds ${directory} is nearly full`)
}

/** Writes a backup. Its files are durable before the checksum list marks it complete. */
export class BackupWriter {
  readonly #directory: string
  readonly #sums: Map<string, string>

  /** @param sums the checksums of the files that are already in the folder. */
  constructor(directory: string, sums?: ReadonlyMap<string, string>) {
    this.#directory = directory
    this.#sums = new Map(sums)
  }

  /** Returns the file's size. */
  writeGroup(set: string, chunks: AsyncIterable<Buffer>): Promise<number> {
    return this.writeChunks(groupFileName(set), chunks, constants.Z_BEST_SPEED)
  }

  /** @param level the compression level; uncompressed by default. */
  async writeChunks(name: string, chunks: AsyncIterable<Buffer>, level = 0): Promise<number> {
    const hash = createHash('sha256')
    const options = { flags: 'wx', mode: 0o600, flush: true }
    const file = createWriteStream(join(this.#directory, name), options)
    // Wait for the file after an error too, or it could appear while its folder is deleted.
    const closed = new Promise<void>(resolve => file.once('close', resolve))
    await pipeline(
      withLengths(chunks),
      createGzip({ level, chunkSize: 256 * 1024 }),
      (pieces: AsyncIterable<Buffer>) => observed(pieces, piece => hash.update(piece)),
      file
    ).finally(() => closed)
    this.#sums.set(name, hash.digest('hex'))
    return file.bytesWritten
  }

  finish(manifest: Manifest): void {
    const text = `${JSON.stringify(manifest, null, 2)}\n`
    replaceFile(join(this.#directory, manifestName), text)
    this.#sums.set(manifestName, sha256(text))
    const lines = [...this.#sums].map(([name, sum]) => `${sum}  ${name}\n`)
    replaceFile(join(this.#directory, sumsName), lines.join(''))
  }
}

/** Reads a backup. Throws BACKUP_INCOMPLETE, BACKUP_DAMAGED, FORMAT_TOO_NEW. */
export class BackupReader {
  readonly manifest: Manifest
  readonly #directory: string
  readonly #sums = new Map<string, string>()

  constructor(directory: string) {
    this.#directory = directory
    for (const line of this.#text(sumsName).trimEnd().split('\n')) {
      const [, sum, name] = /^([0-9a-f]{64}) {2}(.+)$/.exec(line) ?? []
      if (sum === undefined || name === undefined) throw this.damaged(sumsName, 'is malformed')
      this.#sums.set(name, sum)
    }
    const text = this.#text(manifestName)
    this.#compare(manifestName, sha256(text))
    this.manifest = this.#parseManifest(text)
  }

  /** The SHA-256 checksum of each file, keyed by file name. */
  get sums(): ReadonlyMap<string, string> {
    return this.#sums
  }

  /** The snapshot chunks of a group. They are valid only if the iteration ends without an error. */
  chunks(set: string): AsyncGenerator<Buffer> {
    return this.chunksOf(groupFileName(set))
  }

  async *chunksOf(name: string): AsyncGenerator<Buffer> {
    const hash = createHash('sha256')
    const gunzip = createGunzip({ chunkSize: 256 * 1024 })
    const file = createReadStream(this.#existing(name))
    const read = pipeline(
      observed(file, piece => hash.update(piece)),
      gunzip
    )
    // A read error also fails the iteration below, so it can be ignored here.
    read.catch(() => {})
    try {
      yield* splitChunks(gunzip)
      await read
    } catch (error) {
      const isOfFileSystem = (error as NodeJS.ErrnoException).syscall !== undefined
      throw isOfFileSystem ? error : this.damaged(name, 'is damaged or truncated', error)
    }
    this.#compare(name, hash.digest('hex'))
  }

  /** The rows in a chunk whose file checksum has not been verified yet. Throws BACKUP_DAMAGED. */
  rows(name: string, chunk: Buffer): [string, Buffer][] {
    try {
      return readChunk(chunk)
    } catch (error) {
      throw this.damaged(name, 'has a malformed row', error)
    }
  }

  damaged(name: string, what: string, cause?: unknown): RingsetError {
    const path = join(this.#directory, name)
    return new RingsetError('BACKUP_DAMAGED', `${path} ${what}`, { path }, cause)
  }

  #parseManifest(text: string): Manifest {
    let json: { format?: unknown }
    try {
      json = { ...JSON.parse(text) }
    } catch (error) {
      throw this.damaged(manifestName, 'is not JSON', error)
    }
    if (Number(json.format) > backupFormat) {
      throw new RingsetError('FORMAT_TOO_NEW', `${this.#directory} was written by a newer version`)
    }
    const { data } = manifestSchema.safeParse(json)
    if (data === undefined) throw this.damaged(manifestName, 'is malformed')
    return data
  }

  #compare(name: string, sum: string): void {
    const listed = this.#sums.get(name)
    if (listed === undefined) throw this.damaged(sumsName, `lacks ${name}`)
    if (listed !== sum) throw this.damaged(name, 'does not match its checksum')
  }

  #text(name: string): string {
    const text = bytesUpTo(this.#existing(name), textMaxBytes)?.toString()
    if (text === undefined) throw this.damaged(name, 'is too large')
    return text
  }

  #existing(name: string): string {
    const path = join(this.#directory, name)
    if (existsSync(path)) return path
    const text = existsSync(this.#directory)
      ? `${path} is missing`
      : `the folder ${this.#directory} is missing; \`ringset backup check\` reads the backups in a repository`
    throw new RingsetError('BACKUP_INCOMPLETE', text, { path })
  }
}

const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex')

async function* observed(
  pieces: AsyncIterable<Buffer>,
  observe: (piece: Buffer) => void
): AsyncGenerator<Buffer> {
  for await (const piece of pieces) {
    observe(piece)
    yield piece
  }
}

async function* withLengths(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  for await (const chunk of chunks) {
    const length = Buffer.alloc(lengthBytes)
    length.writeUInt32BE(chunk.length)
    yield Buffer.concat([length, chunk])
  }
}

async function* splitChunks(pieces: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let rest: Buffer = Buffer.alloc(0)
  for await (const piece of pieces) {
    rest = Buffer.concat([rest, piece])
    while (rest.length >= lengthBytes) {
      const end = lengthBytes + rest.readUInt32BE(0)
      if (end > chunkMaxBytes) throw new Error('a chunk is too large')
      if (end > rest.length) break
      yield rest.subarray(lengthBytes, end)
      rest = rest.subarray(end)
    }
  }
  if (rest.length > 0) throw new Error('the last chunk is truncated')
}
