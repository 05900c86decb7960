import { RingsetError } from '@ringset/base/errors.ts'
import { groupFileName } from '../backup-folder.ts'
import { filesPrefix, partsOf, type Repository, type StoredBackup } from './repository.ts'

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
}

/**
 * Finds the newest backup, and checks that it could be restored: its objects exist and match their
 * checksums, and the configuration has all its sets. Needs no private key. Throws
 * BACKUP_INCOMPLETE, BACKUP_DAMAGED, CONFIG_INVALID, and the same errors as `Repository`.
 */
export async function checkBackup(
  repository: Repository,
  wanted: CheckOptions
): Promise<StoredBackup> {
  const backup = (await repository.backups()).find(
    ({ isComplete, clusterId }) => isComplete && clusterId === (wanted.clusterId ?? clusterId)
  )
  if (backup === undefined) {
    throw new RingsetError(
      'BACKUP_INCOMPLETE',
      'the repository has no complete backup of this cluster'
    )
  }
  const { name, clusterId, objects } = backup
  const { entries, files, recipients } = await repository.index(name)
  const parts = entries.flatMap(([, sizeBytes], i) => partsOf(`backups/${name}/${i}`, sizeBytes))
  const lost = parts.find(part => !objects.includes(part))
  if (lost) throw new RingsetError('BACKUP_DAMAGED', `the repository is missing ${lost}`)
  const partsOfFile = ([id, sizeBytes]: (typeof files)[number]) =>
    partsOf(filesPrefix(clusterId, recipients) + id, sizeBytes)
  if (wanted.quick) {
    for (let i = 0; i < Math.min(sampledFiles, files.length); i++) {
      const file = files[Math.floor((i * (files.length - 1)) / (sampledFiles - 1))]!
      for (const part of partsOfFile(file).slice(-1)) await repository.verify(part)
    }
    await verifySample(repository, parts, wanted.suspect)
  } else {
    for (const part of [...parts, ...files.flatMap(partsOfFile)]) await repository.verify(part)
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
  repository: Repository,
  parts: readonly string[],
  suspect: string | undefined
): Promise<void> {
  const order = parts
    .map(part => ({ part, rank: part === suspect ? -1 : Math.random() }))
    .sort((a, b) => a.rank - b.rank)
  const endMs = performance.now() + quick.ms
  let readBytes = 0
  for (const { part } of order) {
    readBytes += await repository.verify(part)
    if (readBytes >= quick.bytes || performance.now() >= endMs) return
  }
}
