import { readFileSync } from 'node:fs'
import { reasonOf } from '@ringset/base'
import { type BackupPlace, backupPlaceOf, type ClusterConfig } from '@ringset/control/config'
import type { NodeStatus } from '@ringset/control/interface'

/**
 * Resolves with the time of a cluster's newest restorable backup, and rejects if there is none. It
 * must not block: a network folder can hang.
 */
export type CheckRepository = (clusterId: string) => Promise<number>

type BackupState = NonNullable<NodeStatus['backups']>

const recheckMs = { intact: 3_600_000, faulty: 300_000 }
const networkTypes = /^(nfs4?|cifs|smb3|ceph|lustre|gpfs|beegfs|9p|virtiofs|fuse\..+)$/

/** Tracks where the repository is, and whether it still has the last backup. */
export class RepositoryWatch {
  readonly #config: ClusterConfig
  readonly #checkRepository: CheckRepository | undefined
  #place: BackupPlace
  #result: Omit<BackupState, 'place'> = { check: 'unchecked', storedAtMs: 0, fault: '' }
  /** The latest backup as of the start of the most recent check. */
  #checkedBackupMs = 0
  #dueAtMs = 0
  #running: Promise<void> | undefined

  /**
   * @param checkRepository runs the check. Undefined if another node on this machine is responsible
   * for it.
   */
  constructor(config: ClusterConfig, checkRepository: CheckRepository | undefined) {
    this.#config = config
    this.#checkRepository = config.backup.to === undefined ? undefined : checkRepository
    this.#place = this.#findPlace()
  }

  /** @param lastMs the time of the last backup that the node has been told of. */
  state(lastMs: number): BackupState {
    const isOutdated = this.#checkRepository !== undefined && lastMs !== this.#checkedBackupMs
    return { place: this.#place, ...this.#result, ...(isOutdated && { check: 'running' }) }
  }

  /**
   * Checks the repository, and never rejects. Unless `isUrgent`, it checks only after a backup or
   * after a long time.
   */
  async check(clusterId: string, lastMs: number, isUrgent: boolean): Promise<void> {
    const isDue = lastMs !== this.#checkedBackupMs || performance.now() >= this.#dueAtMs
    if (!isUrgent && (!isDue || this.#running !== undefined)) return
    // Do not reuse a running check, because it may have missed what the caller is asking about.
    await this.#running
    this.#running ??= this.#run(clusterId, lastMs).finally(() => {
      this.#running = undefined
    })
    await this.#running
  }

  async #run(clusterId: string, lastMs: number): Promise<void> {
    this.#place = this.#findPlace()
    if (this.#checkRepository !== undefined && lastMs > 0) {
      this.#result = await this.#checkRepository(clusterId).then(
        storedAtMs => ({ check: 'done', storedAtMs, fault: '' }),
        error => ({ check: 'done', storedAtMs: 0, fault: reasonOf(error) })
      )
    }
    this.#checkedBackupMs = lastMs
    this.#dueAtMs = performance.now() + recheckMs[this.#result.fault ? 'faulty' : 'intact']
  }

  #findPlace(): BackupPlace {
    const place = backupPlaceOf(this.#config)
    if (place !== 'folder' || process.platform !== 'linux') return place
    // Read the mount table instead of calling `statfs`, which would wait for the remote file
    // server.
    const mounts = readFileSync('/proc/self/mounts', 'utf8')
    return isOnNetwork(this.#config.backup.to!, mounts) ? 'remote' : 'machine'
  }
}

/**
 * @param mounts the mount table, in fstab(5) format. A later mount hides earlier mounts at or below
 * its mount point.
 */
export function isOnNetwork(path: string, mounts: string): boolean {
  const types = mounts.split('\n').flatMap(line => {
    const [, escaped = '', type = ''] = line.split(' ')
    const folder = escaped.replaceAll('\\040', ' ').replace(/\/$/, '')
    return type !== '' && `${path}/`.startsWith(`${folder}/`) ? type : []
  })
  return networkTypes.test(types.at(-1) ?? '')
}
