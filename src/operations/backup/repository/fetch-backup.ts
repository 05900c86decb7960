import { mkdirSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { RingsetError } from '@ringset/base'
import { filesName } from '../backup-files.ts'
import { BackupReader, BackupWriter } from '../backup-folder.ts'
import {
  altered,
  type BackupIndex,
  decrypterFor,
  filesPrefix,
  type Repository,
  type StoredBackup
} from './repository.ts'
import { finishDigest, isSigned, startDigest } from './signatures.ts'

export interface FetchOptions {
  /** The content of a file with private keys. */
  readonly identities?: string | undefined
  /** Treats damaged attachments as lost instead of failing. */
  readonly acceptsLoss?: boolean | undefined
  /** Also reads a backup whose signature is missing or cannot be verified. */
  readonly acceptsUnsigned?: boolean | undefined
  /** Omits the attachments. */
  readonly withoutFiles?: boolean | undefined
}

/**
 * Finds a complete backup, which may be unsigned. Throws USAGE.
 * @param wanted a backup name, or `latest` for the newest backup that started before `untilMs`.
 */
export async function findBackup(
  repository: Pick<Repository, 'backups'>,
  wanted: string,
  untilMs = Infinity
): Promise<StoredBackup> {
  const matching = (await repository.backups()).filter(
    ({ isComplete, name, atMs }) =>
      isComplete && (wanted === 'latest' ? atMs <= untilMs : name === wanted)
  )
  // An intruder who has a retired key can sign a backup that claims any position and ancestors.
  const hasValid = matching.some(({ signature }) => signature === 'valid')
  const candidates = matching.filter(({ signature }) => !hasValid || signature !== 'retired')
  const newest = candidates.filter(({ clusterId }, i) => clusterId !== candidates[i - 1]?.clusterId)
  const [backup] = newest
  if (backup === undefined) {
    const text = 'the repository has no such complete backup: see `ringset backup list`'
    throw new RingsetError('USAGE', text)
  }
  // Check that the newest backups are related: after a cluster is lost, its empty replacement may
  // already have made a backup.
  if (newest.every(({ clusterId }) => familyOf(backup).includes(clusterId))) return backup
  const names = successorsFirst(candidates, newest)
    .map(one => (hasValid && !isSigned(one) ? `${one.name} (not signed with your key)` : one.name))
    .join(', ')
  const warnings = newest.flatMap(one => replacementWarning(candidates, one) ?? [])
  throw new RingsetError(
    'USAGE',
    [`the repository has backups of several clusters: specify one of ${names}`, ...warnings].join(
      '. '
    )
  )
}

type DatedBackup = Pick<StoredBackup, 'clusterId' | 'atMs'> & Partial<StoredBackup>

const familyOf = ({ clusterId, position }: DatedBackup): string[] => [
  ...(position?.ancestors ?? []),
  clusterId
]

/**
 * Returns a warning if a backup was made after a restore had replaced its cluster. Either a lost
 * server has come back, or the operator has rolled the restore back.
 */
export function replacementWarning(
  all: readonly DatedBackup[],
  { clusterId, atMs }: DatedBackup
): string | undefined {
  const successor = all.find(one => one.atMs < atMs && one.position?.ancestors?.includes(clusterId))
  if (successor === undefined) return undefined
  const time = new Date(atMs).toISOString()
  return `Cluster ${clusterId} made its backup of ${time} after cluster ${successor.clusterId} had replaced it, so that backup lacks the successor's messages and revocations. Unless you have rolled that restore back, stop cluster ${clusterId} and use a backup of ${successor.clusterId}.`
}

/**
 * Orders `backups` so that each cluster precedes those that it has replaced. A cluster replaces its
 * ancestors. Otherwise the cluster whose backups began later comes first. The time of the newest
 * backup proves nothing, because a replaced server may come back and continue its backups.
 */
export function successorsFirst<T extends DatedBackup>(
  all: readonly DatedBackup[],
  backups: readonly T[]
): T[] {
  const ofCluster = (id: string) => [...all, ...backups].filter(one => one.clusterId === id)
  const firstMs = (id: string) => Math.min(...ofCluster(id).map(({ atMs }) => atMs))
  const ids = [...new Set(backups.map(one => one.clusterId))].sort(
    (a, b) => firstMs(b) - firstMs(a)
  )
  const ancestors = ids.flatMap(ofCluster).flatMap(({ position }) => position?.ancestors ?? [])
  const current = ids.find(id => !ancestors.includes(id))
  if (current === undefined) return [...backups]
  const others = backups.filter(one => one.clusterId !== current)
  return [...backups.filter(one => one.clusterId === current), ...successorsFirst(all, others)]
}

/** The complete backups of related clusters that are newer than `chosen`, in the order of `all`. */
export function laterBackups(all: readonly StoredBackup[], chosen: DatedBackup): StoredBackup[] {
  const at = all.findIndex(({ name }) => name === chosen.name)
  const family = [chosen, ...all]
    .filter(one => one.clusterId === chosen.clusterId)
    .flatMap(familyOf)
  return all.filter((backup, i) => {
    if (!backup.isComplete || !familyOf(backup).some(id => family.includes(id))) return false
    // Within one cluster, compare by log position, which is correct even if the clock was wrong.
    return at >= 0 && backup.clusterId === chosen.clusterId ? i < at : backup.atMs > chosen.atMs
  })
}

/**
 * Returns an error if `latest` was made before a backup that ranks below it only by a position that
 * is missing or not authentic.
 */
export function passedOverError(
  all: readonly StoredBackup[],
  latest: StoredBackup,
  untilMs = Date.now()
): RingsetError | undefined {
  const newer = all.find(
    one =>
      one.isComplete &&
      one.clusterId === latest.clusterId &&
      one.atMs > latest.atMs &&
      one.atMs <= untilMs &&
      (one.position === undefined || (isSigned(latest) && !isSigned(one)))
  )
  if (newer === undefined) return undefined
  const path = `backups/${newer.name}/position`
  const text = `${path} is missing, damaged or not signed, so the latest usable backup is the older ${latest.name}`
  return new RingsetError('BACKUP_DAMAGED', text, { path, remedy: 'Make a new backup.' })
}

/** The error for a backup that no available key has signed. */
export function unsignedError({ name, signature }: StoredBackup): RingsetError {
  const how = signature === 'none' ? 'is not signed' : 'is not signed with a current recovery key'
  const text = `${name} ${how}, so anyone who can write to the repository may have made or changed it`
  return new RingsetError('BACKUP_UNSIGNED', text, { name })
}

/** Returns the index of a backup that may be fetched. Throws the errors of `fetchBackup`. */
export async function admittedIndex(
  repository: Repository,
  backup: StoredBackup,
  { acceptsUnsigned }: FetchOptions
): Promise<BackupIndex> {
  const index = await repository.index(backup)
  const { recipients } = index
  if (recipients.length > 0 && !repository.keys.some(key => recipients.includes(key.recipient))) {
    const text = `${backup.name} is encrypted for ${recipients.join(', ')}`
    throw new RingsetError('BACKUP_KEY_MISSING', text)
  }
  if (!isSigned(backup) && !acceptsUnsigned) throw unsignedError(backup)
  return index
}

/**
 * Authenticates a backup, and extracts it into an ordinary folder. After an error, the folder must
 * not be used. Throws BACKUP_UNSIGNED, and the same errors as `Repository`.
 * @param repository must have the signing keys of `options.identities`.
 */
export async function fetchBackup(
  repository: Repository,
  backup: StoredBackup,
  directory: string,
  options: FetchOptions
): Promise<void> {
  const { name, clusterId } = backup
  const { identities = '', acceptsLoss, withoutFiles } = options
  const index = await admittedIndex(repository, backup, options)
  const { recipients, entries, files, sums: authentic } = index
  const key = recipients.length > 0 ? decrypterFor(identities) : undefined
  mkdirSync(directory, { recursive: true, mode: 0o700 })
  for (const [i, [entry, sizeBytes]] of entries.entries()) {
    const file = await open(join(directory, entry), 'wx', 0o600)
    const partSums = authentic && (authentic.entries[i] ?? [])
    const parts = repository.readParts(`backups/${name}/${i}`, sizeBytes, key, partSums)
    await pipeline(parts, file.createWriteStream({ flush: true }))
  }
  const { manifest, sums } = new BackupReader(directory)
  // Check the name of an unsigned backup too, because it decides the order of backups.
  if (manifest.clusterId !== clusterId) throw altered(`backups/${name}`)
  const counts = manifest.files
  if (counts === undefined) return
  const writer = new BackupWriter(directory, sums)
  if (withoutFiles)
    return writer.finish({ ...manifest, files: undefined, omittedFiles: counts.count })
  const prefix = filesPrefix(clusterId, recipients)
  const digestKey = authentic && (await key!.decrypt(Buffer.from(authentic.digestKey, 'base64')))
  async function* chunks(): AsyncGenerator<Buffer> {
    for (const [i, [id, sizeBytes]] of files.entries()) {
      const digest = digestKey && startDigest(digestKey, id)
      yield Buffer.from(id)
      try {
        for await (const part of repository.readParts(prefix + id, sizeBytes, key)) {
          digest?.update(part)
          yield Buffer.concat([Buffer.from(id), part])
        }
        if (digest && finishDigest(digest) !== authentic?.files[i]?.[0]) throw altered(prefix + id)
      } catch (error) {
        if (!acceptsLoss || (error as RingsetError).code !== 'BACKUP_DAMAGED') throw error
        yield Buffer.from(id)
        counts!.count--
        counts!.sizeBytes -= sizeBytes
        counts!.lost++
      }
    }
  }
  await writer.writeChunks(filesName, chunks())
  writer.finish(manifest)
}
