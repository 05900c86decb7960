import { createHash } from 'node:crypto'
import { gunzipSync, gzipSync } from 'node:zlib'
import { RingsetError, reasonOf } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import { isFileId } from '@ringset/protocol'
import { Decrypter, Encrypter } from 'age-encryption'
import { z } from 'zod'
import { identitiesIn, type SigningKey } from '#deploy/signing-keys.ts'
import type { ObjectStore } from './object-store.ts'
import { isSigned, type SignatureState, signatureOf, signed } from './signatures.ts'

/*
 * The objects of a repository:
 *
 *   backups/NAME/started       while the backup is written
 *   backups/NAME/I.PART        file I of its folder, in the order of the index
 *   backups/NAME/position      orders a cluster's backups even if a clock is wrong; is signed
 *   backups/NAME/index         written last: the backup is complete
 *   files/CLUSTER/KEYS/ID.PART an attachment, for all backups with the same recipients
 *
 * NAME is the time and the cluster id. Each object ends with the SHA-256 of its name and content,
 * so damage is found without a key. Only parts are encrypted. Anyone can compute that checksum: see
 * signatures.ts for tampering. Earlier versions must be able to restore a backup after a downgrade,
 * so the format grows only by fields that they ignore.
 */

const partBytes = 8 * 1024 * 1024
/** Bounds the memory that the sizes in a forged index can claim. */
const partsMax = 1024 * 1024
const sumBytes = 32
const indexMaxBytes = 500 * 1024 * 1024
const positionMaxBytes = 64 * 1024
const size = z.int().nonnegative()

const indexSchema = z.object({
  format: z.literal(1),
  recipients: z.array(z.string().regex(/^\w+$/)),
  /** Name and size of each file in the folder. */
  entries: z.array(z.tuple([z.string().regex(/^\w[\w.%-]*$/), size])),
  /** The id and size of each attachment. */
  files: z.array(z.tuple([z.string().refine(isFileId), size])),
  /** Present in a signed backup. */
  sums: z
    .object({
      /** For each entry, the checksums of its parts. */
      entries: z.array(z.array(z.string())),
      /** For each attachment, the digest of its content and the combined sum of its parts. */
      files: z.array(z.tuple([z.string(), z.string()])),
      /** The key of the digests, encrypted, and the recipient from whose signing key it derives. */
      digestKey: z.base64(),
      digestKeyOwner: z.string()
    })
    .optional()
})

/**
 * `entries` is the sum of all Raft groups' log indexes. The list of groups is fixed within an
 * epoch.
 */
export const positionSchema = z.object({
  epoch: size,
  entries: size,
  /** The clusters from which this one was restored. Version 3.0.0 did not record them. */
  ancestors: z.array(z.string()).optional(),
  /** The program that made the backup, and the cluster's feature level. Recorded since 4.1.0. */
  version: z.string().max(64).optional(),
  level: size.optional(),
  /** The checksum of the index. */
  indexSum: z.string().optional()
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
  /** Unless the backup `isSigned`, anyone may have written it, including the fields above. */
  readonly signature: SignatureState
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
  if (sizeBytes > partsMax * partBytes) throw damaged(name)
  return Array.from({ length: Math.ceil(sizeBytes / partBytes) }, (_, i) => `${name}.${i}`)
}

/**
 * A backup repository. Its methods reject with REPOSITORY_FAILED, BACKUP_DAMAGED and
 * BACKUP_KEY_MISSING.
 */
export class Repository {
  readonly store: ObjectStore
  /** The keys with which backups are signed and verified. */
  readonly keys: readonly SigningKey[]
  writtenBytes = 0

  constructor(store: ObjectStore, keys: readonly SigningKey[] = []) {
    this.store = store
    this.keys = keys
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
      const json = text && text.length <= positionMaxBytes ? parseJson(`${text}`) : undefined
      const position = positionSchema.safeParse(json).data
      found.push({ ...backup, position, signature: signatureOf(backup, json, this.keys) })
    }
    return newestFirst(found)
  }

  /** Reads a backup's index. That of a signed backup is authentic, and has `sums`. */
  async index(backup: Pick<StoredBackup, 'name' | 'position' | 'signature'>): Promise<BackupIndex> {
    const { name, position, signature } = backup
    if (signature === 'invalid') throw altered(`backups/${name}/position`)
    if (isSigned(backup)) return await this.#index(name, position?.indexSum ?? '')
    return { ...(await this.#index(name)), sums: undefined }
  }

  /** Whether a backup was signed when it was made, and its signature is now broken or missing. */
  async hasLostSignature({ name, signature }: StoredBackup): Promise<boolean> {
    if (signature !== 'none') return signature === 'invalid'
    return (await this.#index(name).catch(() => undefined))?.sums !== undefined
  }

  /** @param sum the authentic checksum of a signed index. */
  async #index(name: string, sum?: string): Promise<BackupIndex> {
    const path = `backups/${name}/index`
    const content = await this.#read(path, sum)
    let json: { format?: number }
    try {
      json = { ...JSON.parse(`${gunzipSync(content, { maxOutputLength: indexMaxBytes })}`) }
    } catch {
      throw damaged(path)
    }
    if (typeof json.format === 'number' && json.format > 1)
      throw new RingsetError('FORMAT_TOO_NEW', `${name} was written by a newer version`)
    const { data } = indexSchema.safeParse(json)
    if (data === undefined || (sum !== undefined && data.sums === undefined)) throw damaged(path)
    return data
  }

  /** Signs a backup whose parts are stored, and marks it as complete. */
  async complete(name: string, index: BackupIndex, position?: BackupPosition): Promise<void> {
    const path = `backups/${name}/index`
    const content = gzipSync(JSON.stringify(index))
    if (position !== undefined) {
      const fields = signed(name, { ...position, indexSum: sumText(path, content) }, this.keys)
      await this.#write(`backups/${name}/position`, Buffer.from(JSON.stringify(fields)))
    }
    await this.#write(path, content)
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
   * error. Returns the checksums of the parts.
   */
  async writeParts(
    name: string,
    pieces: AsyncIterable<Buffer>,
    recipients: readonly string[]
  ): Promise<string[]> {
    const encrypter = encrypterFor(recipients)
    let held = [] as Buffer[]
    let heldBytes = 0
    const sums: string[] = []
    const flush = async (): Promise<void> => {
      const all = Buffer.concat(held)
      const part = all.subarray(0, partBytes)
      held = [all.subarray(part.length)]
      heldBytes -= part.length
      const content = encrypter ? await encrypter.encrypt(part) : part
      sums.push(await this.#write(`${name}.${sums.length}`, content))
    }
    for await (const piece of pieces) {
      held.push(piece)
      heldBytes += piece.length
      while (heldBytes > partBytes) await flush()
    }
    if (heldBytes > 0) await flush()
    return sums
  }

  /** @param sums the authentic checksums. Each part is compared before it is decrypted. */
  async *readParts(
    name: string,
    sizeBytes: number,
    key?: Decrypter,
    sums?: readonly string[]
  ): AsyncGenerator<Buffer> {
    let readBytes = 0
    for (const [i, object] of partsOf(name, sizeBytes).entries()) {
      const stored = await this.#read(object, sums && (sums[i] ?? ''))
      const plain = await key?.decrypt(stored).catch(() => Promise.reject(damaged(object)))
      const part = plain ? Buffer.from(plain) : stored
      readBytes += part.length
      yield part
    }
    if (readBytes !== sizeBytes) throw damaged(name)
  }

  /** The checksum of an object. Undefined if it is missing or damaged. */
  async checksum(object: string): Promise<string | undefined> {
    const content = await this.#contentOf(object)
    return content && sumText(object, content)
  }

  /**
   * Returns the size of the object's content in bytes. Throws BACKUP_DAMAGED.
   * @param sum the authentic checksum, if it is known.
   */
  async verify(object: string, sum?: string): Promise<number> {
    return (await this.#read(object, sum)).length
  }

  /** Writes the object, then reads it back to verify it. Returns its checksum. */
  async #write(name: string, content: Uint8Array): Promise<string> {
    const sum = sumOf(name, content)
    await this.store.put(name, Buffer.concat([content, sum]))
    this.writtenBytes += content.length
    // Accept other intact content, because a concurrent run may have copied the same attachment.
    if (await this.#contentOf(name)) return sum.toString('base64url')
    await this.store.remove(name)
    throw damaged(name)
  }

  async #read(name: string, sum?: string): Promise<Buffer> {
    const content = await this.#contentOf(name)
    if (content === undefined) throw damaged(name)
    if (sum !== undefined && sum !== sumText(name, content)) throw altered(name)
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
    for (const key of identitiesIn(text)) decrypter.addIdentity(key)
  } catch {
    throw new RingsetError('BACKUP_KEY_MISSING', 'the recovery key is malformed')
  }
  return decrypter
}

/** Undefined if there are no recipients. Throws CONFIG_INVALID. */
export function encrypterFor(recipients: readonly string[]): Encrypter | undefined {
  if (recipients.length === 0) return undefined
  const encrypter = new Encrypter()
  try {
    for (const recipient of recipients) encrypter.addRecipient(recipient)
  } catch (error) {
    throw new RingsetError('CONFIG_INVALID', `\`backup.recipients\`: ${reasonOf(error)}`)
  }
  return encrypter
}

const sumOf = (name: string, content: Uint8Array): Buffer =>
  createHash('sha256').update(`${name}\n`).update(content).digest()

const sumText = (name: string, content: Uint8Array): string =>
  sumOf(name, content).toString('base64url')

/** The error for an object that is intact, but is not the one that was signed. */
export function altered(path: string): RingsetError {
  const text = `${path} does not match the backup's signature: someone has changed the repository`
  return new RingsetError('BACKUP_DAMAGED', text, { path })
}

const damaged = (path: string): RingsetError =>
  new RingsetError('BACKUP_DAMAGED', `${path} is missing or damaged in the repository`, { path })
