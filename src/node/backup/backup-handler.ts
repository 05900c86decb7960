import { randomInt } from 'node:crypto'
import { existsSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { RingsetError } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import type { ControlCalls, ResponseOf } from '@ringset/control/interface'
import { replaceFile, textOf } from '@ringset/control/machine'
import { isProduction } from '@ringset/routing-table'
import type { NodeParts } from '../node-parts.ts'
import type { NodeRoles } from '../roles.ts'
import { type ExportedRaftGroup, SnapshotExport } from './snapshot-export.ts'

type BackupCalls = Pick<
  ControlCalls,
  | 'openSnapshot'
  | 'confirmSnapshot'
  | 'readSnapshot'
  | 'closeSnapshot'
  | 'recordBackup'
  | 'recordBackupFailure'
  | 'recordExport'
>

/** The maximum number of open snapshots per local replica. */
const snapshotsMax = 4

/** The node side of `ringset backup create`. */
export class BackupHandler {
  readonly #parts: NodeParts
  readonly #roles: NodeRoles
  readonly #lastBackupFile: string
  readonly #failureFile: string
  readonly #snapshots = new Map<number, SnapshotExport>()

  constructor(parts: NodeParts, roles: NodeRoles, lastBackupFile: string) {
    this.#parts = parts
    this.#roles = roles
    this.#lastBackupFile = lastBackupFile
    this.#failureFile = `${lastBackupFile}-failed`
    if (parts.config.backup.to !== undefined) parts.metrics.gauge('backup_scheduled', 1)
    this.#showLastBackup()
    this.#showExports()
  }

  readonly calls: BackupCalls = {
    openSnapshot: ({ set, isLocal = false }) => this.#open(set, isLocal),
    confirmSnapshot: async ({ snapshot }) => {
      await this.#snapshot(snapshot).confirm()
      return {}
    },
    readSnapshot: async ({ snapshot, chunk }) => this.#snapshot(snapshot).read(chunk),
    closeSnapshot: async ({ snapshot }) => {
      this.#snapshots.get(snapshot)?.close()
      return {}
    },
    recordBackup: async ({ atMs }) => {
      // Ignore backups of a clone. It shares the original cluster's name, so its backups would
      // clear the original's alert.
      if (!isProduction(this.#parts.keeper.view().table)) return {}
      this.#parts.log.info('backup_completed', { atMs })
      replaceFile(this.#lastBackupFile, `${atMs}\n`)
      rmSync(this.#failureFile, { force: true })
      this.#showLastBackup()
      return {}
    },
    recordBackupFailure: async () => {
      // Set the gauge before writing the file, because the disk may be full.
      this.#parts.metrics.gauge('backup_failed', 1)
      replaceFile(this.#failureFile, '')
      return {}
    },
    recordExport: async ({ set }) => {
      const router = this.#roles.routers.find(({ setId }) => setId === set)
      if (router === undefined)
        throw new RingsetError('SET_UNKNOWN', `no replica of set ${set} is here`)
      replaceFile(this.#exportFile(set), `${router.role.history().messages}\n`)
      this.#showExports()
      return {}
    }
  }

  close(): void {
    for (const snapshot of this.#snapshots.values()) snapshot.close()
  }

  async #open(set: string, isLocal: boolean): Promise<ResponseOf<'openSnapshot'>> {
    const { config, clock, log, secrets: own } = this.#parts
    const group = this.#group(set, isLocal)
    if (this.#snapshots.size >= snapshotsMax * this.#roles.replicas().length) {
      throw new RingsetError('OVERLOADED', 'too many backups are in progress')
    }
    const id = randomInt(1, 2 ** 48)
    const snapshot = new SnapshotExport(group, () => this.#snapshots.delete(id))
    this.#snapshots.set(id, snapshot)
    try {
      const { index, term } = await snapshot.open()
      log.info('backup_snapshot_opened', { set, index })
      const secrets = { secretFingerprint: own.secretIds()[0]!, files: namedFiles(config) }
      return { snapshot: id, index, term, wallMs: clock.wallMs(), ...secrets }
    } catch (error) {
      snapshot.close()
      throw error
    }
  }

  /** @param set the set id, or an empty string for the arbiter group. */
  #group(set: string, isLocal: boolean): ExportedRaftGroup {
    const { arbiters, routers } = this.#roles
    const router = routers.find(({ setId }) => setId === set)
    const group = set === '' ? arbiters[0] : router
    const localStore = isLocal ? router?.store : undefined
    if (group === undefined || !(localStore || group.replica.leading()))
      throw new RingsetError('NOT_LEADER')
    const wake = (): void => this.#parts.runner.wake(group.role)
    return { replica: group.replica, gate: localStore ? undefined : router?.gate, localStore, wake }
  }

  #snapshot(id: number): SnapshotExport {
    const snapshot = this.#snapshots.get(id)
    if (snapshot !== undefined) return snapshot
    throw new RingsetError('BACKUP_INTERRUPTED', `node ${this.#parts.node.id} lost its snapshot`)
  }

  #exportFile(set: string): string {
    return join(dirname(this.#lastBackupFile), `exported-${set}`)
  }

  #showExports(): void {
    for (const { setId, counts } of this.#roles.routers) {
      const messages = Number(textOf(this.#exportFile(setId)))
      if (messages > 0) counts.gauge('router_exported_messages', messages)
    }
  }

  #showLastBackup(): void {
    const { metrics } = this.#parts
    const atMs = Number(textOf(this.#lastBackupFile)) || 0
    metrics.gauge('backup_last_success_timestamp_seconds', atMs / 1_000)
    metrics.gauge('backup_failed', Number(existsSync(this.#failureFile)))
  }
}

/** The key and secret files that the configuration refers to. */
function namedFiles({ tls, entry, files: { s3 } }: ClusterConfig): string[] {
  const { jwt, webhook } = entry
  const files = [tls.certificate, tls.key, jwt.publicKeyFile, jwt.secretFile, webhook.secretFile]
  return [...files, s3.credentialsFile].filter(file => file !== undefined)
}
