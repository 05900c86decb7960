import { RingsetError } from '@ringset/base'
import { groupFileName } from '../backup-folder.ts'
import { passedOverError, unsignedError } from './fetch-backup.ts'
import { filesPrefix, partsOf, type Repository, type StoredBackup } from './repository.ts'
import { isSigned } from './signatures.ts'

/**
 * The number of attachments that a check samples. A backup run has already verified all of them,
 * and the next run repairs any damage.
 */
const sampledFiles = 3
/** A quick check stops reading messages when it reaches either limit. */
const quick = { bytes: 64 * 1024 * 1024, ms: 8_000 }

export interface CheckOptions {
  /** The cluster whose backup is checked. Default: any. */
  readonly clusterId?: string | undefined
  /** The ids of the sets in the configuration, if there is one. */
  readonly setIds?: readonly string[] | undefined
  /** Reads only a few files and, for a large backup, a random sample of its parts. */
  readonly quick?: boolean | undefined
  /** A part to include in the sample, because an earlier check found it damaged. */
  readonly suspect?: string | undefined
  /** The signing keys are so new that the cluster may not have made a signed backup yet. */
  readonly hasNewKeys?: boolean | undefined
}

/**
 * Finds the newest backup, and checks that it could be restored: its objects exist and match their
 * checksums, and the configuration has all its sets. Needs no recovery key. If the repository has
 * signing keys, it also authenticates everything but the attachments. Throws BACKUP_INCOMPLETE,
 * BACKUP_UNSIGNED, CONFIG_INVALID, and the same errors as `Repository`.
 */
export async function checkBackup(
  repository: Repository,
  wanted: CheckOptions
): Promise<StoredBackup> {
  const all = await repository.backups()
  const backup = all.find(
    ({ isComplete, clusterId }) => isComplete && clusterId === (wanted.clusterId ?? clusterId)
  )
  if (backup === undefined) {
    throw new RingsetError(
      'BACKUP_INCOMPLETE',
      'the repository has no complete backup of this cluster'
    )
  }
  const passedOver = passedOverError(all, backup)
  if (passedOver !== undefined) throw passedOver
  const { name, clusterId, objects } = backup
  const { entries, files, recipients, sums } = await repository.index(backup)
  const isExcused =
    wanted.hasNewKeys && !all.some(one => one.clusterId === clusterId && isSigned(one))
  if (repository.keys.length > 0 && !isSigned(backup) && !isExcused) throw unsignedError(backup)
  // Expand one entry or file at a time, because an unsigned index can claim billions of parts.
  const parts = entries.flatMap(([, sizeBytes], i) => {
    const own = partsOf(`backups/${name}/${i}`, sizeBytes)
    const lost = own.find(part => !objects.includes(part))
    if (lost) throw new RingsetError('BACKUP_DAMAGED', `the repository is missing ${lost}`)
    return own
  })
  const partSums = sums?.entries.flat()
  const sumOf = new Map(parts.map((part, i) => [part, partSums?.[i]]))
  const verify = (part: string) => repository.verify(part, sumOf.get(part))
  const partsOfFile = ([id, sizeBytes]: (typeof files)[number]) =>
    partsOf(filesPrefix(clusterId, recipients) + id, sizeBytes)
  if (wanted.quick) {
    for (let i = 0; i < Math.min(sampledFiles, files.length); i++) {
      const file = files[Math.floor((i * (files.length - 1)) / (sampledFiles - 1))]!
      for (const part of partsOfFile(file).slice(-1)) await verify(part)
    }
    await verifySample(verify, parts, wanted.suspect)
  } else {
    for (const part of parts) await verify(part)
    for (const file of files) for (const part of partsOfFile(file)) await verify(part)
  }
  const known = wanted.setIds?.map(groupFileName)
  if (known && entries.some(([entry]) => entry.startsWith('set-') && !known.includes(entry))) {
    throw new RingsetError(
      'CONFIG_INVALID',
      `${name} contains a set that is not in the configuration`
    )
  }
  return backup
}

async function verifySample(
  verify: (part: string) => Promise<number>,
  parts: readonly string[],
  suspect: string | undefined
): Promise<void> {
  const order = parts
    .map(part => ({ part, rank: part === suspect ? -1 : Math.random() }))
    .sort((a, b) => a.rank - b.rank)
  const endMs = performance.now() + quick.ms
  let readBytes = 0
  for (const { part } of order) {
    readBytes += await verify(part)
    if (readBytes >= quick.bytes || performance.now() >= endMs) return
  }
}
