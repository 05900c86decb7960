import { RingsetError } from '@ringset/core/base/errors.ts'
import { groupFileName } from '../backup-folder.ts'
import { filesPrefix, partsOf, type Repository, type StoredBackup } from './repository.ts'

/** Of the files of messages. A run has checked all of them, and the next one repairs them. */
const sampledFiles = 3

/**
 * Finds the newest backup, and checks that it could be restored: its objects exist, its index and a
 * few files are intact, and the configuration has all its sets. Needs no private key. Throws
 * BACKUP_INCOMPLETE, BACKUP_DAMAGED, CONFIG_INVALID, and like `Repository`.
 * @param wanted `clusterId`: default: any. `setIds`: of the configuration, if there is one.
 */
export async function checkBackup(
  repository: Repository,
  wanted: { clusterId?: string | undefined; setIds?: readonly string[] | undefined }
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
  const lost = entries
    .flatMap(([, sizeBytes], i) => partsOf(`backups/${name}/${i}`, sizeBytes))
    .filter(part => !objects.includes(part))
  for (let i = 0; i < Math.min(sampledFiles, files.length); i++) {
    const [id, sizeBytes] = files[Math.floor((i * (files.length - 1)) / (sampledFiles - 1))]!
    const part = partsOf(filesPrefix(clusterId, recipients) + id, sizeBytes).at(-1)
    if (part !== undefined && !(await repository.isIntact(part))) lost.push(part)
  }
  if (lost.length > 0)
    throw new RingsetError('BACKUP_DAMAGED', `the repository has lost ${lost[0]}`)
  const known = wanted.setIds?.map(groupFileName)
  if (known && entries.some(([entry]) => entry.startsWith('set-') && !known.includes(entry))) {
    throw new RingsetError('CONFIG_INVALID', `${name} has a set that the configuration lacks`)
  }
  return backup
}
