import { mkdirSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { RingsetError } from '@ringset/base/errors.ts'
import { filesName } from '../backup-files.ts'
import { BackupReader, BackupWriter } from '../backup-folder.ts'
import { decrypterFor, filesPrefix, type Repository, type StoredBackup } from './repository.ts'

interface FetchOptions {
  /** The content of a file with private keys. */
  readonly identities?: string | undefined
  /** Treats damaged attachments as lost instead of failing. */
  readonly acceptsLoss?: boolean | undefined
  /** Omits the attachments. */
  readonly withoutFiles?: boolean | undefined
}

/**
 * Finds a complete backup. Throws USAGE.
 * @param wanted a backup name, or `latest` for the newest backup that started before `untilMs`.
 */
export async function findBackup(
  repository: Pick<Repository, 'backups'>,
  wanted: string,
  untilMs = Infinity
): Promise<StoredBackup> {
  const candidates = (await repository.backups()).filter(
    ({ isComplete, name, atMs }) =>
      isComplete && (wanted === 'latest' ? atMs <= untilMs : name === wanted)
  )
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
    .map(({ name }) => name)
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
 * Extracts a backup from a repository into an ordinary folder. Throws the same errors as
 * `Repository`.
 */
export async function fetchBackup(
  repository: Repository,
  { name, clusterId }: StoredBackup,
  directory: string,
  { identities, acceptsLoss, withoutFiles }: FetchOptions
): Promise<void> {
  const { recipients, entries, files } = await repository.index(name)
  if (recipients.length > 0 && identities === undefined) {
    throw new RingsetError(
      'BACKUP_KEY_MISSING',
      `${name} is encrypted for ${recipients.join(', ')}`
    )
  }
  const key = recipients.length > 0 ? decrypterFor(identities!) : undefined
  mkdirSync(directory, { recursive: true, mode: 0o700 })
  for (const [i, [entry, sizeBytes]] of entries.entries()) {
    const file = await open(join(directory, entry), 'wx', 0o600)
    const parts = repository.readParts(`backups/${name}/${i}`, sizeBytes, key)
    await pipeline(parts, file.createWriteStream({ flush: true }))
  }
  const { manifest, sums } = new BackupReader(directory)
  const counts = manifest.files
  if (counts === undefined) return
  const writer = new BackupWriter(directory, sums)
  if (withoutFiles)
    return writer.finish({ ...manifest, files: undefined, omittedFiles: counts.count })
  const prefix = filesPrefix(clusterId, recipients)
  async function* chunks(): AsyncGenerator<Buffer> {
    for (const [id, sizeBytes] of files) {
      yield Buffer.from(id)
      try {
        for await (const part of repository.readParts(prefix + id, sizeBytes, key)) {
          yield Buffer.concat([Buffer.from(id), part])
        }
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
