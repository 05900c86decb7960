import { createHash } from 'node:crypto'
import { gunzipSync, gzipSync } from 'node:zlib'
import { RingsetError, reasonOf } from '@ringset/base/errors.ts'
import { isFileId } from '@ringset/protocol/files.ts'
import { Decrypter, Encrypter } from 'age-encryption'
import { z } from 'zod'
import type { ObjectStore } from './object-store.ts'

/*
 * The objects of a repository:
 *
 *   backups/NAME/started       while the backup is written
 *   backups/NAME/I.PART        file I of its folder, in the order of the index
 *   backups/NAME/position      of the cluster, which orders its backups even if a clock is wrong
 *   backups/NAME/index         written last: the backup is complete
 *   files/CLUSTER/KEYS/ID.PART an attachment, for all backups with the same recipients
 *
 * NAME is the time and the cluster id. Each object ends with the SHA-256 of its name and content,
 * so it can be checked without a private key. Only parts are encrypted. Backups are not signed, so
 * write access to the repository is enough to forge one.
 */

const partBytes = 8 * 1024 * 1024
const sumBytes = 32
const size = z.int().nonnegative()

const indexSchema = z.object({
  format: z.literal(1),
  recipients: z.array(z.string().regex(/^\w+$/)),
  /** Name and size of each file in the folder. */
  entries: z.array(z.tuple([z.string().regex(/^\w[\w.%-]*$/), size])),
  /** The id and size of each attachment. */
  files: z.array(z.tuple([z.string().refine(isFileId), size]))
})

/**
 * `entries` is the sum of all Raft groups' log indexes. The list of groups is fixed within an
 * epoch.
 */
export const positionSchema = z.object({
  epoch: size,
  entries: size,
  /** The clusters from which this one was restored. Version 3.0.0 did not record them. */
  ancestors: z.array(z.string()).optional()
})

export type BackupPosition = z.infer<typeof positionSchema>
export type BackupIndex = z.infer<typeof indexSchema>

export interface StoredBackup {
  readonly name: string
  readonly clusterId: string
  readonly atMs: number
  readonly isComplete: boolean
  /** Undefined in backups of version 1.1.0, which are older than all others. */
  readonly position: BackupPosition | undefined
  readonly objects: readonly string[]
}

export function backupName(atMs: number, clusterId: string): string {
  return `${new Date(atMs).toISOString().replaceAll(':', '-')}-${clusterId}`
}

export function filesPrefix(clusterId: string, recipients: readonly string[]): string {
  const keys = createHash('sha256').update(`${recipients.toSorted()}`).digest('hex').slice(0, 16)
  return `files/${clusterId}/${recipients.length === 0 ? 'plain' : keys}/`
}

/** Returns the names of the objects into which content of this size is split. */
export function partsOf(name: string, sizeBytes: number): string[] {
  return Array.from({ length: Math.ceil(sizeBytes / partBytes) }, (_, i) => `${name}.${i}`)
}

/**
 * A backup repository. Its methods reject with REPOSITORY_FAILED, BACKUP_DAMAGED and
 * BACKUP_KEY_MISSING.
 */
export class Repository {
  readonly store: ObjectStore
  writtenBytes = 0

  constructor(store: ObjectStore) {
    this.store = store
  }

  /** Lists the backups of all clusters, grouped by cluster, newest first. */
  async backups(): Promise<StoredBackup[]> {
    const objects = new Map<string, string[]>()
    for (const object of await this.store.list('backups/')) {
      const name = /^backups\/([\d-]{10}T[\d.-]{12}Z-[0-9a-f]+)\/[\w.]+$/.exec(object)?.[1]
      if (name !== undefined) objects.set(name, [...(objects.get(name) ?? []), object])
    }
    const all = [...objects].map(([name, objects]) => ({
      name,
      objects,
      clusterId: name.slice(25),
      atMs: Date.parse(name.slice(0, 11) + name.slice(11, 24).replaceAll('-', ':')),
      isComplete: objects.includes(`backups/${name}/index`)
    }))
    const found: StoredBackup[] = []
    for (const backup of all.filter(({ atMs }) => atMs > 0)) {
      const text = await this.#contentOf(`backups/${backup.name}/position`)
      found.push({ ...backup, position: text && positionSchema.parse(JSON.parse(`${text}`)) })
    }
    return newestFirst(found)
  }

  writePosition(name: string, position: BackupPosition): Promise<void> {
    return this.#write(`backups/${name}/position`, Buffer.from(JSON.stringify(position)))
  }

  async index(name: string): Promise<BackupIndex> {
    const json = JSON.parse(`${gunzipSync(await this.#read(`backups/${name}/index`))}`)
    if (json.format > 1)
      throw new RingsetError('FORMAT_TOO_NEW', `${name} was written by a newer version`)
    const { data } = indexSchema.safeParse(json)
    if (data === undefined) throw damaged(`backups/${name}/index`)
    return data
  }

  writeIndex(name: string, index: BackupIndex): Promise<void> {
    return this.#write(`backups/${name}/index`, gzipSync(JSON.stringify(index)))
  }

  /**
   * Deletes a backup. The index goes first, so that a partially deleted backup is not mistaken for
   * a valid one.
   */
  async remove({ name, objects }: StoredBackup): Promise<void> {
    for (const one of new Set([`backups/${name}/index`, ...objects])) await this.store.remove(one)
  }

  /**
   * Writes `pieces` as a series of parts. The last part is written only if `pieces` ends without an
   * error.
   */
  async writeParts(
    name: string,
    pieces: AsyncIterable<Buffer>,
    recipients: readonly string[]
  ): Promise<void> {
    const encrypter = encrypterFor(recipients)
    let held = [] as Buffer[]
    let heldBytes = 0
    let count = 0
    const flush = async (): Promise<void> => {
      const all = Buffer.concat(held)
      const part = all.subarray(0, partBytes)
      held = [all.subarray(part.length)]
      heldBytes -= part.length
      await this.#write(`${name}.${count++}`, encrypter ? await encrypter.encrypt(part) : part)
    }
    for await (const piece of pieces) {
      held.push(piece)
      heldBytes += piece.length
      while (heldBytes > partBytes) await flush()
    }
    if (heldBytes > 0) await flush()
  }

  async *readParts(name: string, sizeBytes: number, key?: Decrypter): AsyncGenerator<Buffer> {
    let readBytes = 0
    for (const object of partsOf(name, sizeBytes)) {
      const stored = await this.#read(object)
      const part = key ? Buffer.from(await key.decrypt(stored).catch(throwWrongKey)) : stored
      readBytes += part.length
      yield part
    }
    if (readBytes !== sizeBytes) throw damaged(name)
  }

  async isIntact(object: string): Promise<boolean> {
    return (await this.#contentOf(object)) !== undefined
  }

  /** Returns the size of the object's content in bytes. Throws BACKUP_DAMAGED. */
  async verify(object: string): Promise<number> {
    return (await this.#read(object)).length
  }

  /** Writes the object, then reads it back to verify it. */
  async #write(name: string, content: Uint8Array): Promise<void> {
    await this.store.put(name, Buffer.concat([content, sumOf(name, content)]))
    this.writtenBytes += content.length
    if (await this.isIntact(name)) return
    await this.store.remove(name)
    throw damaged(name)
  }

  async #read(name: string): Promise<Buffer> {
    const content = await this.#contentOf(name)
    if (content === undefined) throw damaged(name)
    return content
  }

  async #contentOf(name: string): Promise<Buffer | undefined> {
    const stored = (await this.store.get(name)) ?? Buffer.alloc(0)
    const content = stored.subarray(0, -sumBytes)
    return sumOf(name, content).equals(stored.subarray(-sumBytes)) ? content : undefined
  }
}

/**
 * Sorts backups newest first. Timestamps are used only across clusters and to break ties. A future
 * timestamp ranks lowest.
 */
function newestFirst(backups: readonly StoredBackup[]): StoredBackup[] {
  const nowMs = Date.now()
  const timeOf = ({ atMs }: StoredBackup): number => (atMs > nowMs ? -1 / atMs : atMs)
  const byTime = backups.toSorted((a, b) => timeOf(b) - timeOf(a))
  const clusters = byTime.map(({ clusterId }) => clusterId)
  return byTime.sort(
    (a, b) =>
      clusters.indexOf(a.clusterId) - clusters.indexOf(b.clusterId) ||
      (b.position?.epoch ?? -1) - (a.position?.epoch ?? -1) ||
      (b.position?.entries ?? 0) - (a.position?.entries ?? 0)
  )
}

/** @param text the contents of an identity file, as written by `age-keygen`. */
export function decrypterFor(text: string): Decrypter {
  const decrypter = new Decrypter()
  try {
    for (const key of text.match(/^AGE-SECRET-KEY-\S+/gm) ?? []) decrypter.addIdentity(key)
  } catch {
    throwWrongKey('it is malformed')
  }
  return decrypter
}

function encrypterFor(recipients: readonly string[]): Encrypter | undefined {
  if (recipients.length === 0) return undefined
  const encrypter = new Encrypter()
  try {
    for (const recipient of recipients) encrypter.addRecipient(recipient)
  } catch (error) {
    throw new RingsetError('CONFIG_INVALID', `\`backup.recipients\`: ${reasonOf(error)}`)
  }
  return encrypter
}

function throwWrongKey(cause: unknown): never {
  throw new RingsetError(
    'BACKUP_KEY_MISSING',
    `the decryption key does not match: ${reasonOf(cause)}`
  )
}

const sumOf = (name: string, content: Uint8Array): Buffer =>
  createHash('sha256').update(`${name}\n`).update(content).digest()

const damaged = (path: string): RingsetError =>
  new RingsetError('BACKUP_DAMAGED', `${path} is missing or damaged in the repository`, { path })
