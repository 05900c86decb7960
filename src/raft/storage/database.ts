import { join } from 'node:path'
import { assert, type Log, type Metrics, RingsetError } from '@ringset/base'
import { atOnce, type Background } from '@ringset/base/collections'
import { everyAligned } from '@ringset/base/timers'
import { makeDirectory, prepareFormat } from './data-format.ts'
import type { DiskFaults } from './disk-faults.ts'
import { type BatchSource, DiskWriter, type WriteTimes } from './disk-writer.ts'
import { HeldFiles } from './held-files.ts'
import { identityKey, superKey, superRange } from './keys.ts'
import { checkBinding, type Level } from './level.ts'
import { MetaFile } from './meta-file.ts'
import type { RaftGroupState } from './raft-group-state.ts'
import { PointReads } from './reads/point-reads.ts'
import { DirectoryGuard } from './recovery/directory-guard.ts'
import {
  closeLevel,
  type LevelPlace,
  mustBeOpenable,
  openLevel,
  quarantineDatabase,
  trimActivityLog
} from './recovery/open-level.ts'
import { type Recovered, recoverDatabase } from './recovery/recover-database.ts'
import { freshRaftGroup, garbageOf } from './recovery/recover-group.ts'
import { recoverManifest, shortenManifest } from './recovery/rewrite-manifest.ts'
import { Scrub } from './recovery/scrub.ts'
import { shadowSplitKeys } from './recovery/split-keys.ts'
import { LevelReplicaStore, type MeasuredStore, type ReplicaStoreParts } from './replica-store.ts'
import type { Identity } from './rows/state-rows.ts'
import { Sweeper } from './rows/sweeper.ts'
import { sealRecord } from './seal.ts'
import { storageError } from './storage-errors.ts'
import type { WriteBatch } from './write-batch.ts'

export interface DatabaseOptions {
  /**
   * Contains the LevelDB directory `level` and the files `meta` and `format`. It need not exist
   * yet.
   */
  readonly directory: string
  readonly log: Log
  readonly metrics: Metrics
  /** Identifies cluster and node; the directory of another node is refused (WRONG_CLUSTER). */
  readonly clusterNodeIdentity: string
  /**
   * Groups without another replica, and their names for operators. When one of them is damaged, the
   * database is refused and left unchanged.
   */
  readonly soleGroups?: ReadonlyMap<string, string>
  /**
   * Called at most once, when a write or fsync fails (DISK_FAILED) or data cannot be read back
   * (DATA_DAMAGED). Afterwards nothing is written and no callback runs, so the process must stop.
   */
  readonly onFatal: (error: RingsetError) => void
  /**
   * Size of LevelDB's memtable and write-ahead log. A larger buffer means fewer stalls but a slower
   * start.
   */
  readonly writeBufferBytes?: number
  /**
   * Memory for the indexes and Bloom filters of tables, which take about 2% of the tables' size.
   */
  readonly indexCacheBytes?: number
  /** How many bytes of each group's newest log entries are kept in memory. */
  readonly tailLimitBytes?: number
  /**
   * The maximum age of the durability watermark. A more recent loss at the end of the log can
   * remain undetected.
   */
  readonly watermarkIntervalMs?: number
  /** The period within which the scrubber verifies every file's checksums; disabled by default. */
  readonly scrubMs?: number
  /**
   * Optional files are kept open only if their file descriptor is below this number. By default,
   * none are kept open.
   */
  readonly spareDescriptors?: number
  /**
   * Fails with DATA_GONE when the directory is deleted, replaced or unmounted. `isOnlyCopy` means
   * that no other replica has its data.
   */
  readonly guard?: { readonly isOnlyCopy: boolean }
  /** The budget for checkpoints and the scrub. By default, their work is done at once. */
  readonly background?: Background
  /** Injects disk faults. */
  readonly faults?: DiskFaults | undefined
}

/** The stores of all groups of a process, with one LevelDB and one sequence of synced writes. */
export interface Database extends AsyncDisposable {
  /** A random id that changes after each data loss, so that peers can detect the loss. */
  readonly incarnation: number
  /**
   * The store of a group, recovered when the database was opened, or a new one. All calls for one
   * group return the same store.
   * @param groupId the group's name, at most 200 bytes of UTF-8.
   */
  group(groupId: string): Promise<MeasuredStore>
  /** The names of the groups that were recovered or have been created since. */
  groupIds(): string[]
  /**
   * Deletes the log and the rows of a group, if it exists. No replica may use its store. Its term
   * and vote are kept.
   */
  erase(groupId: string): Promise<void>
  writeTimes(): WriteTimes
  /** Damage found by the scrub. The database stays in use as long as possible. */
  damage(): RingsetError | undefined
  /**
   * Marks the database as damaged: the next start quarantines it, and the other replicas heal its
   * groups. Durable when it returns.
   */
  giveUp(): void
  /** Writes everything that is queued, durably, and closes the database. */
  close(): Promise<void>
}

const mebibyte = 1024 * 1024
const rescueRetryMs = 10_000
const superWindowBuffers = 3

/**
 * Opens, checks and if necessary corrects the database of a directory. Loss or damage puts the
 * affected groups into quarantine (see `RecoveredReplica`); it is never treated as a fresh start.
 * Throws DATA_LOCKED, WRONG_CLUSTER, DATA_DAMAGED, DATA_INACCESSIBLE, FORMAT_TOO_OLD,
 * FORMAT_TOO_NEW, NO_DESCRIPTORS, WRONG_BINDING or DISK_FAILED.
 */
export async function openDatabase(options: DatabaseOptions): Promise<Database> {
  const { directory, soleGroups = new Map(), log } = options
  checkBinding()
  const metaPath = join(directory, 'meta')
  const place = { directory: join(directory, 'level'), metaPath, soleGroups, log }
  try {
    await makeDirectory(directory)
    await prepareFormat(directory, log)
    try {
      const manifest = await recoverManifest(place)
      await mustBeOpenable(place, manifest)
      if (manifest !== undefined) {
        await shadowSplitKeys(manifest)
        await shortenManifest(manifest)
      }
      return await openOnce(options, place, false)
    } catch (error) {
      const failure = storageError(error)
      if (failure.code !== 'DATA_DAMAGED') throw failure
      await quarantineDatabase(place, failure)
    }
    return await openOnce(options, place, true)
  } catch (error) {
    throw storageError(error)
  }
}

async function openOnce(
  options: DatabaseOptions,
  { directory, metaPath, soleGroups }: LevelPlace,
  replacesDamaged: boolean
): Promise<Database> {
  const level = await openLevel(directory, writeBufferOf(options))
  const database = new LevelDatabase(options, level, replacesDamaged)
  try {
    await database.start({ metaPath, soleGroups })
    return database
  } catch (error) {
    await database.abandon()
    throw error
  }
}

function writeBufferOf({ writeBufferBytes = 16 * mebibyte }: DatabaseOptions): number {
  return writeBufferBytes
}

class LevelDatabase implements Database {
  readonly #options: DatabaseOptions
  readonly #level: Level
  readonly #replacesDamaged: boolean
  readonly #stores = new Map<string, LevelReplicaStore>()
  #parts: ReplicaStoreParts | undefined
  #scrub: Scrub | undefined
  #guard: DirectoryGuard | undefined
  #rescueTimer: NodeJS.Timeout | undefined
  readonly #heldFiles: HeldFiles
  readonly #reads: PointReads
  #incarnation = 0
  #watermarkTimer: { stop(): void } | undefined
  /** True after the database has opened. */
  #serving = false
  #fatal: RingsetError | undefined

  constructor(options: DatabaseOptions, level: Level, replacesDamaged: boolean) {
    this.#options = options
    this.#level = level
    this.#replacesDamaged = replacesDamaged
    const { spareDescriptors = 0, indexCacheBytes = 32 * mebibyte, metrics } = options
    const directory = join(options.directory, 'level')
    this.#heldFiles = new HeldFiles(directory, spareDescriptors, async () => {
      if (this.#checkDirectory()) return
      await this.#reads.update()
      await trimActivityLog(directory)
    })
    this.#reads = new PointReads({
      level,
      directory,
      heldFiles: this.#heldFiles,
      writeBufferBytes: writeBufferOf(options),
      indexCacheBytes,
      metrics,
      readsDamagedBlocks: (options.soleGroups?.size ?? 0) > 0,
      onDamage: damage => this.#scrub?.report(damage)
    })
  }

  get incarnation(): number {
    return this.#incarnation
  }

  async start({
    metaPath,
    soleGroups
  }: Pick<LevelPlace, 'metaPath' | 'soleGroups'>): Promise<void> {
    const { log, metrics, clusterNodeIdentity, faults, background = atOnce } = this.#options
    const level = this.#level
    const reads = this.#reads
    await reads.start()
    const recovered = await recoverDatabase({
      ...this.#recoverOptions(),
      metaPath,
      soleGroups,
      node: clusterNodeIdentity,
      log
    })
    this.#incarnation = recovered.identity.incarnation
    const meta = new MetaFile(metaPath, recovered.meta, recovered.metaVersion, error =>
      this.#stop(storageError(error))
    )
    const sweeper = new Sweeper(
      level,
      error => this.#stop(storageError(error)),
      (range, keys) => reads.walk(range).verify(keys)
    )
    const writer = new DiskWriter(
      {
        level,
        reads,
        meta,
        sweeper,
        log,
        metrics,
        superWindowBytes: superWindowBuffers * writeBufferOf(this.#options),
        needsDriveFlush: process.platform === 'darwin',
        faults,
        checkDirectory: () => this.#checkDirectory(),
        fail: error => this.#stop(error)
      },
      recovered.sequence
    )
    const fail = (error: RingsetError): void => this.#stop(error)
    this.#parts = { level, reads, writer, meta, sweeper, background, log, fail }
    await this.#writeBase(recovered)
    meta.clearDamaged()
    this.#noteDurable()
    for (const { state } of recovered.groups) {
      const { log, rows } = garbageOf(state)
      sweeper.add(log)
      for (const range of rows) sweeper.addRows(range)
    }
    sweeper.add({ gte: superRange.gte, lt: superKey(recovered.sequence + 1) })
    this.#startScrub(
      meta,
      recovered.groups.some(({ damage }) => damage !== undefined)
    )
    const intervalMs = this.#options.watermarkIntervalMs ?? 1000
    this.#guard = this.#options.guard && new DirectoryGuard(this.#options.directory)
    this.#heldFiles.start()
    this.#serving = true
    this.#watermarkTimer = everyAligned(intervalMs, () => {
      if (!this.#checkDirectory()) this.#noteDurable()
    })
  }

  #startScrub(meta: MetaFile, rowsDamaged: boolean): void {
    const { directory, scrubMs = 0, log, metrics } = this.#options
    if (scrubMs === 0) return
    this.#scrub = new Scrub({
      level: this.#level,
      directory: join(directory, 'level'),
      statePath: join(directory, 'scrub.json'),
      incarnation: this.#incarnation,
      wasDamaged: rowsDamaged || this.#replacesDamaged,
      periodMs: scrubMs,
      background: this.#parts!.background,
      log,
      metrics,
      healing: () => [...meta.state.groups.values()].some(({ quarantined }) => quarantined),
      // The two blocks of the meta file are small, and their content is in memory: they are
      // rewritten instead of verified.
      onPass: () => meta.write(() => meta.write(() => {}))
    })
    this.#scrub.start()
  }

  writeTimes(): WriteTimes {
    return this.#parts!.writer.times()
  }

  damage(): RingsetError | undefined {
    return this.#scrub?.damage
  }

  giveUp(): void {
    this.#parts?.meta.markDatabaseDamaged()
  }

  async group(groupId: string): Promise<MeasuredStore> {
    const known = this.#stores.get(groupId)
    if (known !== undefined) return known
    const parts = this.#parts
    assert(parts !== undefined, 'the database is open')
    const vote = parts.meta.state.groups.get(groupId)
    const store = this.#store(freshRaftGroup(this.#recoverOptions(), groupId, vote), true)
    return store
  }

  groupIds(): string[] {
    return [...this.#stores.keys()]
  }

  async erase(groupId: string): Promise<void> {
    const store = this.#stores.get(groupId)
    if (store === undefined) return
    // Install an empty snapshot, which replaces everything in one atomic write.
    const membership = { voters: [], outgoing: [], learners: [] }
    store.beginInstall({ index: 0, term: 0, membership }, 1)
    const hardState = { ...store.recovered.hardState, commit: 0 }
    await new Promise<void>(done => store.finishInstall(hardState, done))
  }

  async close(): Promise<void> {
    this.#watermarkTimer?.stop()
    const { writer, meta } = this.#parts!
    await this.#scrub?.stop()
    if (this.#fatal === undefined) {
      writer.enqueue(nothingToWrite, true, () => {})
      await writer.settled()
    }
    if (this.#fatal === undefined) {
      meta.state.watermark = writer.durableSequence
      await new Promise<void>(resolve => meta.write(resolve))
    }
    await this.abandon()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Closes all files without writing anything. */
  async abandon(): Promise<void> {
    const parts = this.#parts
    this.#guard = undefined
    clearTimeout(this.#rescueTimer)
    parts?.writer.halt()
    await this.#scrub?.stop()
    await parts?.sweeper.stop()
    for (const store of this.#stores.values()) await store.close()
    await closeLevel(this.#level, join(this.#options.directory, 'level'))
    await this.#heldFiles.close()
    await this.#reads.close()
    await parts?.meta.close()
  }

  /**
   * Writes the first batch: recovery corrections, the identity, and the super record on which all
   * later super records are based.
   */
  async #writeBase(recovered: Recovered): Promise<void> {
    const { writer } = this.#parts!
    for (const { state, corrected, stored } of recovered.groups) {
      if (!stored && !corrected) continue
      const store = this.#store(state, false)
      if (!corrected) {
        writer.adopt(store)
        continue
      }
      store.markCorrected()
      writer.touch(store)
    }
    writer.enqueue(new IdentitySource(recovered.identity), true, () => {})
    await writer.settled()
    if (this.#fatal !== undefined) throw this.#fatal
  }

  #store(state: RaftGroupState, fresh: boolean): LevelReplicaStore {
    const store = new LevelReplicaStore(this.#parts!, state, fresh)
    this.#stores.set(state.name, store)
    return store
  }

  #recoverOptions() {
    return {
      level: this.#level,
      tailLimitBytes: this.#options.tailLimitBytes ?? 16 * mebibyte,
      unreadable: (error: RingsetError) => this.#stop(error)
    }
  }

  #noteDurable(): void {
    const { meta, writer } = this.#parts!
    if (meta.state.watermark >= writer.durableSequence) return
    meta.state.watermark = writer.durableSequence
    meta.write(() => {})
  }

  /**
   * Stops the database if its directory is gone. Returns whether it has stopped, for any reason.
   */
  #checkDirectory(): boolean {
    if (this.#fatal === undefined && this.#guard?.isGone()) {
      this.#fatal = new RingsetError('DATA_GONE')
      this.#parts!.writer.halt()
      this.#heldFiles.freeze()
      this.#rescue(this.#guard)
    }
    return this.#fatal !== undefined
  }

  /**
   * Saves the open files, because the process must not exit while they are the only copy of the
   * data.
   */
  #rescue(guard: DirectoryGuard): void {
    const { log, metrics, directory, onFatal } = this.#options
    try {
      this.#fatal = guard.rescue(this.#options.guard!.isOnlyCopy)
    } catch (error) {
      metrics.gauge('storage_rescue_pending', 1)
      log.error('storage_rescue_failed', { directory, error })
      this.#rescueTimer = setTimeout(() => this.#rescue(guard), rescueRetryMs)
      return
    }
    log.error('storage_failed', { code: this.#fatal.code, ...this.#fatal.facts })
    onFatal(this.#fatal)
  }

  /**
   * Stops the database after a fatal error. While it is still opening, the error is thrown instead.
   */
  #stop(error: RingsetError): void {
    // Check the directory first, because a missing file looks like damage or a failed disk.
    if (this.#checkDirectory()) return
    this.#fatal = error
    this.#watermarkTimer?.stop()
    this.#parts?.writer.halt()
    if (error.code === 'DATA_DAMAGED' && error.facts.group === undefined) {
      this.#parts?.meta.markDatabaseDamaged()
    }
    this.#options.log.error('storage_failed', { code: error.code, ...error.facts })
    if (this.#serving) this.#options.onFatal(error)
  }
}

/** Creates a batch that contains only its super record. */
const nothingToWrite: BatchSource = {
  stage() {},
  wrote() {},
  stateChecksum: () => 0
}

class IdentitySource implements BatchSource {
  readonly #identity: Identity

  constructor(identity: Identity) {
    this.#identity = identity
  }

  stage(batch: WriteBatch): void {
    batch.put(identityKey, sealRecord(identityKey, this.#identity))
  }

  wrote(): void {}

  stateChecksum(): number {
    return 0
  }
}
