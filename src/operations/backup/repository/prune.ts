import { RingsetError } from '@ringset/base'
import type { BackupSettings } from '@ringset/control/config'
import { oldestLevel } from '@ringset/routing-table'
import { type BackupIndex, filesPrefix, type Repository, type StoredBackup } from './repository.ts'
import { isSigned } from './signatures.ts'

const dayMs = 86_400_000
/** An incomplete backup older than this is considered abandoned. */
const abandonedMs = 2 * dayMs

type Positioned = Partial<Pick<StoredBackup, 'position'>>
type Policy = Pick<BackupSettings, 'keepLast' | 'keepDaily' | 'keepWeekly' | 'keepMonthly'>

/**
 * The backups that a policy keeps. Only periods that contain a backup are counted, so neither a gap
 * in the schedule nor a wrong clock causes all older backups to be deleted.
 * @param backups the candidates, sorted newest first.
 */
export function keptOf<T extends Pick<StoredBackup, 'atMs'>>(backups: T[], policy: Policy): Set<T> {
  const kept = new Set(backups.slice(0, policy.keepLast))
  const keep = (count: number, periodOf: (atMs: number) => number | string): void => {
    const periods = backups.map(({ atMs }) => periodOf(atMs))
    const newest = backups.filter((_, i) => periods.indexOf(periods[i]!) === i)
    for (const backup of newest.slice(0, count)) kept.add(backup)
  }
  keep(policy.keepDaily, atMs => Math.floor(atMs / dayMs))
  // Add three days so that weeks start on Monday: 1970 began on a Thursday.
  keep(policy.keepWeekly, atMs => Math.floor((atMs / dayMs + 3) / 7))
  keep(policy.keepMonthly, atMs => new Date(atMs).toISOString().slice(0, 7))
  return kept
}

/** The highest feature level of version 4.0.0, the last that did not record a backup's level. */
const lastUnrecordedLevel = 9

/** A feature level that is high enough to restore the backup. Unknown without its position. */
export function levelOf({ position }: Positioned): number | undefined {
  return position && (position.level ?? (position.ancestors ? lastUnrecordedLevel : oldestLevel))
}

/**
 * The newest backup from before the last finalized upgrade. The previous version cannot restore any
 * later backup, so this one is the only way to downgrade.
 * @param backups the complete backups of one cluster, newest first.
 */
export function downgradeBackupOf<T extends Positioned>(backups: readonly T[]): T | undefined {
  return backups.find(backup => (levelOf(backup) ?? Infinity) < (levelOf(backups[0]!) ?? 0))
}

/**
 * Deletes old backups of one cluster, and the files that no backup references. Returns their names.
 * @param newest the backup that was just verified.
 * @param earlierFiles the file objects that existed before that backup started. Newer objects may
 * belong to a concurrent run.
 * @param onJunk called with the name of each unsigned backup whose index cannot be read.
 */
export async function prune(
  repository: Repository,
  newest: Pick<StoredBackup, 'name' | 'clusterId' | 'atMs'>,
  earlierFiles: Iterable<string>,
  policy: Policy,
  onJunk: (name: string) => void = () => {}
): Promise<string[]> {
  const all = (await repository.backups()).filter(backup => backup.clusterId === newest.clusterId)
  const complete = all.filter(({ isComplete }) => isComplete)
  // Apply the policy to the signed backups alone too, so that forged ones cannot displace them.
  const kept = new Set(
    [complete, complete.filter(isSigned)].flatMap(backups => [
      ...keptOf(backups, policy),
      ...[downgradeBackupOf(backups) ?? []].flat()
    ])
  )
  const running = all.filter(
    backup => !backup.isComplete && Math.abs(newest.atMs - backup.atMs) < abandonedMs
  )
  for (const backup of all) if (backup.name === newest.name) kept.add(backup)
  const used = new Set<string>()
  // Read all indexes first, so that a damaged index aborts pruning before anything is deleted.
  for (const backup of kept) {
    const index = await indexOf(repository, backup)
    if (index === undefined) onJunk(backup.name)
    const prefix = filesPrefix(backup.clusterId, index?.recipients ?? [])
    for (const [id] of index?.files ?? []) used.add(prefix + id)
  }
  // Go by the objects that exist, because the sizes in a forged index can claim billions of parts.
  const unused = [...(running.length > 0 ? [] : earlierFiles)].filter(
    part => !used.has(part.replace(/\.\d+$/, ''))
  )
  const old = all.filter(backup => !kept.has(backup) && !running.includes(backup))
  for (const backup of old) await repository.remove(backup)
  for (const object of unused) await repository.store.remove(object)
  return old.map(({ name }) => name)
}

/** Undefined for junk, which anyone can add to a signed repository and must not stop pruning. */
async function indexOf(
  repository: Repository,
  backup: StoredBackup
): Promise<BackupIndex | undefined> {
  try {
    return await repository.index(backup)
  } catch (error) {
    if (!(error instanceof RingsetError) || error.code === 'REPOSITORY_FAILED') throw error
    if (repository.keys.length > 0 && !isSigned(backup)) return undefined
    if (error.code !== 'BACKUP_DAMAGED') throw error
    const remedy = `Old backups are kept until you repair or delete backups/${backup.name}.`
    throw new RingsetError(error.code, error.message, { ...error.facts, remedy }, error)
  }
}
