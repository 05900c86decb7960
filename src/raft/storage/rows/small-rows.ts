import type { MetaFile } from '../meta-file.ts'
import type { RaftGroupState } from '../raft-group-state.ts'
import { sealRecord } from '../seal.ts'
import type { WriteBatch } from '../write-batch.ts'
import type { Install, Progress, Quarantine } from './state-rows.ts'

/** The rows that exist once per group, and which of them the next batch must write. */
export class SmallRows {
  readonly #state: RaftGroupState
  readonly #meta: MetaFile
  hardState: boolean
  progress: boolean
  logStart: boolean
  membership = false
  install = false
  quarantine = false
  standing = false

  /** @param fresh true if the database has no data for the group yet. */
  constructor(state: RaftGroupState, meta: MetaFile, fresh: boolean) {
    this.#state = state
    this.#meta = meta
    this.hardState = this.progress = this.logStart = fresh
  }

  /** Marks all rows for writing, after recovery has corrected them. */
  markAll(): void {
    this.hardState = this.progress = this.logStart = this.install = this.quarantine = true
    this.membership = this.#state.membership !== undefined
    this.standing = this.#state.standing !== undefined
  }

  /**
   * @param installedChunks how many of the current snapshot's chunks have all their rows stored.
   */
  stage(batch: WriteBatch, installedChunks: number): void {
    const isRare = this.membership || this.install || this.quarantine || this.standing
    if (isRare || this.hardState || this.progress || this.logStart) {
      this.#stageChanged(batch, installedChunks)
    }
  }

  #stageChanged(batch: WriteBatch, installedChunks: number): void {
    const { name, keys, hardState, membership, install, quarantine, standing, remains } =
      this.#state
    const { applied, generation, log } = remains ?? this.#state
    const put = (key: Buffer, record: object): void => batch.put(key, sealRecord(key, record))
    if (this.hardState) {
      if (this.#meta.setVote(name, hardState.term, hardState.vote)) batch.metaFirst = true
      put(keys.hardState, hardState)
    }
    if (this.progress) put(keys.progress, { applied, generation } satisfies Progress)
    if (this.membership && membership) put(keys.membership, membership)
    if (this.logStart) put(keys.logStart, log.start)
    if (this.install) {
      if (install === undefined) batch.delete(keys.install)
      else put(keys.install, { ...install, chunks: installedChunks } satisfies Install)
    }
    if (this.quarantine) {
      this.#meta.setQuarantined(name, quarantine !== undefined)
      if (quarantine === undefined) batch.delete(keys.quarantine)
      else {
        const record: Quarantine = { reason: quarantine, remains: remains !== undefined }
        put(keys.quarantine, record)
      }
    }
    if (this.standing && standing) put(keys.standing, standing)
    this.hardState = this.progress = this.membership = this.logStart = false
    this.install = this.quarantine = this.standing = false
  }
}
