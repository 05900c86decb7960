import { open, readFile, stat, writeFile } from 'node:fs/promises'
import { basename } from 'node:path'
import { type Log, type Metrics, RingsetError } from '@ringset/base'
import { inSteps } from '@ringset/base/async'
import type { Background } from '@ringset/base/collections'
import { isLogKey } from '../keys.ts'
import type { Level } from '../level.ts'
import { decodeRecord } from '../log/log-record.ts'
import { unseal } from '../seal.ts'
import { storageError } from '../storage-errors.ts'
import { logBlockBytes, readLogBlock } from './level-log.ts'
import { FoldedManifest } from './level-manifest.ts'
import { checkTable, type TableRow } from './level-table.ts'
import type { LiveTable } from './manifest-edit.ts'
import { ignoreMissing } from './open-level.ts'

export interface ScrubOptions {
  readonly level: Level
  readonly directory: string
  /** The file that stores the scrub's progress across restarts. */
  readonly statePath: string
  /** The data's incarnation. If it changes after a data loss, the scrub starts over. */
  readonly incarnation: number
  /** Whether startup found damage and discarded data. */
  readonly wasDamaged: boolean
  /** Approximate duration of a pass; shorter for a small database. */
  readonly periodMs: number
  readonly background: Background
  readonly log: Log
  readonly metrics: Metrics
  /** Whether a group is being healed, and the remains of its former copy are not deleted yet. */
  healing(): boolean
  /** Called after each full pass over the directory. */
  onPass(): void
}

interface ScrubState {
  incarnation: number
  /** Number of the next file. */
  next: number
  /** Whether the current pass began with the first file. */
  whole: boolean
  /** The wall-clock time at which the last pass finished, or 0 if none has. */
  finishedAtMs: number
  /**
   * Number of damaged files found in the lifetime of the data directory: by the scrub, by reads and
   * at startup.
   */
  found: number
  /** The last damaged file that the scrub has found in this incarnation. */
  lastFound: string
}

interface ScrubbedFile {
  readonly number: number
  readonly path: string
  readonly sizeBytes: number
  readonly table: LiveTable | undefined
}

const minBytesPerSecond = 64 * 1024
const saveEveryMs = 10_000
const retryMs = 10_000
/**
 * The minimum interval between passes, as a fraction of the period. It matters for a small
 * database, which is read in seconds.
 */
const restShare = 1 / 1_000
const restMinMs = 1_000

/**
 * Reads all files of the database at a low rate and verifies all checksums: those of LevelDB's
 * blocks and those of the rows. Both are needed, because a compaction copies a damaged row without
 * checking it, and adds a correct checksum. Stops at the first damage, because the database must
 * then be replaced.
 */
export class Scrub {
  readonly #options: ScrubOptions
  #state: ScrubState
  #damage: RingsetError | undefined
  #isLoaded = false
  /** Damage that was reported before the state was loaded. */
  #reported: RingsetError | undefined
  #manifest: FoldedManifest | undefined
  #running: Promise<void> | undefined
  #stopped = false
  #endPause: () => void = () => {}
  #bytesPerSecond = minBytesPerSecond
  #savedMs = Number.NEGATIVE_INFINITY

  constructor(options: ScrubOptions) {
    const { incarnation } = options
    this.#options = options
    const never = { finishedAtMs: 0, found: 0, lastFound: '' }
    this.#state = { incarnation, next: -1, whole: false, ...never }
  }

  /** The damage found, until the database is replaced. */
  get damage(): RingsetError | undefined {
    return this.#damage
  }

  start(): void {
    this.#running = this.#run()
  }

  /** Reports damage that a read found before the scrub reached it. */
  report(damage: RingsetError): void {
    if (!this.#isLoaded) this.#reported ??= damage
    else if (this.#damage === undefined && !this.#options.healing()) this.#found(damage)
  }

  async stop(): Promise<void> {
    this.#stopped = true
    this.#endPause()
    await this.#running
  }

  async #run(): Promise<void> {
    await this.#load()
    this.#isLoaded = true
    if (this.#reported !== undefined) this.report(this.#reported)
    while (!this.#stopped && this.#damage === undefined) {
      if (this.#options.healing()) {
        await this.#pause(retryMs)
        continue
      }
      try {
        await this.#pass()
      } catch (error) {
        const failure = storageError(error)
        if (failure.code === 'DATA_DAMAGED') this.#found(failure)
        else {
          this.#options.log.warn('scrub_interrupted', { error })
          await this.#pause(retryMs)
        }
      }
    }
    await this.#save()
  }

  async #pass(): Promise<void> {
    const { metrics } = this.#options
    const state = this.#state
    const files = await this.#files()
    const totalBytes = files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
    const periodSeconds = this.#options.periodMs / 1_000
    this.#bytesPerSecond = Math.max(minBytesPerSecond, totalBytes / periodSeconds)
    // Each node starts at a random file, so that all replicas together find damage sooner.
    if (state.next < 0) state.next = files[Math.floor(Math.random() * files.length)]?.number ?? 0
    let doneBytes = 0
    for (const file of files) {
      if (file.number >= state.next) {
        await this.#check(file)
        if (this.#stopped) return
        state.next = file.number + 1
        await this.#saveSometimes()
      }
      doneBytes += file.sizeBytes
      metrics.gauge('storage_scrub_share', totalBytes === 0 ? 1 : doneBytes / totalBytes)
    }
    if (state.whole) state.finishedAtMs = Date.now()
    state.next = 0
    state.whole = true
    metrics.gauge('storage_scrub_finished_ms', state.finishedAtMs)
    this.#options.onPass()
    await this.#pause(Math.max(restMinMs, this.#options.periodMs * restShare))
  }

  /** The live files at the start of a pass, oldest first. Later files are read in the next pass. */
  async #files(): Promise<ScrubbedFile[]> {
    const manifest = await this.#currentManifest()
    const { tables, logs } = await manifest.liveFiles()
    const ofTables = [...tables].map(([number, table]) => ({ number, ...table, table }))
    const ofLogs = await Promise.all(
      // The manifest has the format of a log.
      [...logs, manifest.path].map(async path => {
        // The log may be missing, because LevelDB deletes it after writing its rows to a table.
        const sizeBytes = await stat(path).then(({ size }) => size, ignoreMissing)
        const number = Number(/\d+/.exec(basename(path)))
        return { number, path, sizeBytes: sizeBytes ?? 0, table: undefined }
      })
    )
    return [...ofTables, ...ofLogs].sort((a, b) => a.number - b.number)
  }

  async #check(file: ScrubbedFile): Promise<void> {
    try {
      if (file.table === undefined) await this.#checkLog(file)
      else await this.#checkTable(file.table)
    } catch (error) {
      // A missing file is damage only if it is still live, because a compaction deletes its input
      // files.
      const gone = (error as NodeJS.ErrnoException).code === 'ENOENT' || file.table === undefined
      if (!gone || (await this.#isLive(file))) throw error
    }
  }

  async #isLive({ number, path, table }: ScrubbedFile): Promise<boolean> {
    const manifest = await this.#currentManifest()
    if (table !== undefined) return manifest.hasTable(number)
    return path === manifest.path || (await manifest.logs()).includes(path)
  }

  async #currentManifest(): Promise<FoldedManifest> {
    await this.#manifest?.update()
    this.#manifest ??= await FoldedManifest.read(this.#options.directory)
    if (this.#manifest.damage !== undefined) throw this.#manifest.damage
    return this.#manifest
  }

  async #checkTable(table: LiveTable): Promise<void> {
    const { background } = this.#options
    for await (const { sizeBytes, rows } of checkTable(table, background)) {
      const damaged: TableRow[] = []
      await inSteps(background, 'scrub', rows, row => isSound(row) || damaged.push(row))
      for (const row of damaged) {
        if (this.#isObsolete(row.key)) continue
        const facts = { file: table.path }
        throw new RingsetError('DATA_DAMAGED', `${table.path} has a damaged row`, facts)
      }
      await this.#paceAfter(sizeBytes)
      if (this.#stopped) return
    }
  }

  /** Whether the damaged row was replaced by another version or deleted. */
  #isObsolete(key: Buffer): boolean {
    const value = this.#options.level.getSync(key)
    return value === undefined || isSound({ key, value })
  }

  /**
   * Verifies a log up to the size that it had when the pass started. The pass's rate is based on
   * that size, so later writes are left for the next pass.
   */
  async #checkLog({ path, sizeBytes }: ScrubbedFile): Promise<void> {
    await using file = await open(path, 'r')
    const block = Buffer.allocUnsafe(logBlockBytes)
    for (let offset = 0; offset < sizeBytes && !this.#stopped; offset += logBlockBytes) {
      const { bytesRead } = await file.read(block, 0, logBlockBytes, offset)
      if (readLogBlock(block.subarray(0, bytesRead)).damagedAt !== undefined) {
        const text = `${path} has a block that fails its checksum`
        throw new RingsetError('DATA_DAMAGED', text, { file: path, offset })
      }
      if (bytesRead < logBlockBytes) return
      await this.#paceAfter(bytesRead)
    }
  }

  #found(damage: RingsetError): void {
    const { log, metrics } = this.#options
    const state = this.#state
    const file = String(damage.facts.file ?? damage.message)
    // Do not count the same damage twice when it is found again after a restart.
    if (state.lastFound !== file) state.found++
    state.lastFound = file
    this.#damage = damage
    log.error('scrub_found_damage', { reason: damage.message, ...damage.facts })
    metrics.gauge('storage_damaged_files', state.found)
    metrics.gauge('storage_repair_pending', 1)
  }

  #paceAfter(sizeBytes: number): Promise<void> {
    return this.#pause((sizeBytes / this.#bytesPerSecond) * 1_000)
  }

  async #pause(ms: number): Promise<void> {
    if (this.#stopped) return
    await new Promise<void>(resolve => {
      const timer = setTimeout(resolve, ms).unref()
      this.#endPause = () => {
        clearTimeout(timer)
        resolve()
      }
    })
  }

  async #load(): Promise<void> {
    const { statePath, incarnation, wasDamaged, metrics } = this.#options
    let isCounted = false
    try {
      const known = JSON.parse(await readFile(statePath, 'utf8')) as ScrubState
      const same = known.incarnation === incarnation
      isCounted = known.lastFound !== ''
      this.#state = same ? known : { ...known, incarnation, next: -1, whole: false, lastFound: '' }
    } catch {
      // Ignore a missing or damaged state file, which is only an optimization.
    }
    if (wasDamaged && !isCounted) this.#state.found++
    metrics.gauge('storage_scrub_finished_ms', this.#state.finishedAtMs)
    metrics.gauge('storage_damaged_files', this.#state.found)
    metrics.gauge('storage_repair_pending', 0)
  }

  async #saveSometimes(): Promise<void> {
    if (performance.now() - this.#savedMs > saveEveryMs) await this.#save()
  }

  async #save(): Promise<void> {
    this.#savedMs = performance.now()
    await writeFile(this.#options.statePath, JSON.stringify(this.#state)).catch(() => {})
  }
}

function isSound({ key, value }: TableRow): boolean {
  if (value === undefined) return true
  return (isLogKey(key) ? decodeRecord(value) : unseal(key, value)) !== undefined
}
