import type { KeyRange } from '../keys.ts'
import type { Level } from '../level.ts'
import { mustBeDamage } from '../storage-errors.ts'

const noKey = Buffer.of(0)
const sliceKeys = 10_000
/**
 * Number of row slices per compaction. One compaction takes a fraction of a second, and closing the
 * database waits for it.
 */
const slicesToCompact = 10

/** Reclaiming less than this is not worth a compaction. */
const reclaimMinBytes = 8 * 1024 * 1024
/** The space that deleted log records may occupy before they are compacted. */
const deletedLogBytes = 32 * 1024 * 1024

/** Verifies the blocks that hold the first keys of a range. Throws DATA_DAMAGED. */
type VerifyKeys = (range: KeyRange, keys: number) => Promise<void>

/**
 * Deletes key ranges that are no longer in use, slice by slice, off the main thread and without
 * sync. After a crash the next start finds the rest and schedules it again.
 *
 * A damaged block ends the sweep of its range, and all later compactions, but not the process: the
 * database is about to be replaced, and until then the rest of it can be served.
 */
export class Sweeper {
  readonly #level: Level
  readonly #fail: (error: Error) => void
  readonly #verify: VerifyKeys
  #damage: Error | undefined
  readonly #tasks: (() => Promise<void>)[] = []
  /** The bytes deleted from each range since its last compaction, by the range's first key. */
  readonly #deleted = new Map<string, { sizeBytes: number; checkAtBytes: number }>()
  #running: Promise<void> | undefined
  #stopped = false

  constructor(level: Level, fail: (error: Error) => void, verify: VerifyKeys) {
    this.#level = level
    this.#verify = verify
    this.#fail = fail
  }

  add(range: KeyRange): void {
    this.#add(() => this.#sweep(range, false))
  }

  /**
   * Frees the space of deleted log records. New records have higher keys, so LevelDB moves the old
   * files to its lowest level unread, and rarely merges them with their deletions.
   * @param range the key range that covers all of a log's deleted records.
   */
  logDeleted({ gte, lt }: KeyRange): void {
    this.#add(async () => {
      const sizeBytes = await this.#level.approximateSize(gte, lt)
      if (sizeBytes >= deletedLogBytes) await this.#compactRange(gte, lt)
    })
  }

  /**
   * Deletes a whole generation of rows, which may be half of the data on the disk. Without a
   * compaction LevelDB would free the space much later, or never.
   */
  addRows(range: KeyRange): void {
    this.#add(() => this.#sweep(range, true))
  }

  /**
   * Records the deletion of individual rows in a range. LevelDB frees their space only as new data
   * arrives, so the range is compacted once deleted rows make up a quarter of it. That rewrites at
   * most three bytes per byte freed.
   */
  rowsDeleted(range: KeyRange, sizeBytes: number): void {
    const key = range.gte.toString('latin1')
    const deleted = this.#deleted.get(key) ?? { sizeBytes: 0, checkAtBytes: reclaimMinBytes }
    this.#deleted.set(key, deleted)
    deleted.sizeBytes += sizeBytes
    if (deleted.sizeBytes < deleted.checkAtBytes) return
    deleted.checkAtBytes = Number.POSITIVE_INFINITY
    this.#add(async () => {
      const dueBytes = (await this.#level.approximateSize(range.gte, range.lt)) / 4
      if (deleted.sizeBytes < dueBytes) deleted.checkAtBytes = dueBytes
      else {
        this.#deleted.delete(key)
        await this.#compact(range)
      }
    })
  }

  /** Calls `done` when all ranges that were added so far are deleted, or fails after damage. */
  whenSwept(done: () => void): void {
    this.#add(async () => {
      if (this.#damage !== undefined) throw this.#damage
      done()
    })
  }

  /**
   * Makes the deletions so far durable, by flushing the write buffer. A later synced write is not
   * enough, because it may go to a new write-ahead log.
   */
  flush(): void {
    this.#add(() => this.#level.compactRange(noKey, noKey))
  }

  #add(task: () => Promise<void>): void {
    this.#tasks.push(task)
    this.#running ??= this.#run()
  }

  /** Resolves when the current slice is complete. */
  async stop(): Promise<void> {
    this.#stopped = true
    await this.#running
  }

  async #run(): Promise<void> {
    try {
      for (;;) {
        const next = this.#tasks.shift()
        if (next === undefined || this.#stopped) break
        await next()
      }
    } catch (error) {
      this.#fail(error as Error)
    }
    this.#running = undefined
  }

  /** Whether LevelDB can iterate over the first slice of a range, and to the key after it. */
  async #isSound(range: KeyRange): Promise<boolean> {
    try {
      await this.#verify(range, sliceKeys + 1)
      return true
    } catch (error) {
      this.#damage = mustBeDamage(error)
      return false
    }
  }

  async #compactRange(from: Buffer, to: Buffer): Promise<void> {
    if (this.#damage === undefined) await this.#level.compactRange(from, to)
  }

  async #compact({ gte, lt }: KeyRange): Promise<void> {
    for (let from = gte; !this.#stopped;) {
      if (!(await this.#isSound({ gte: from, lt }))) return
      const keys = await this.#level
        .keys({ gt: from, lt, limit: sliceKeys, fillCache: false })
        .all()
      const to = keys.length < sliceKeys ? lt : keys.at(-1)!
      await this.#compactRange(from, to)
      if (to === lt) return
      from = to
    }
  }

  /**
   * Each slice begins at the first remaining key after the previous slice. Otherwise LevelDB would
   * iterate over all deleted keys.
   */
  async #sweep({ gte, lt }: KeyRange, compact: boolean): Promise<void> {
    let from = gte
    let compactFrom = gte
    if (!(await this.#isSound({ gte, lt }))) return
    for (let slices = 1; !this.#stopped; slices++) {
      const [first] = await this.#level.keys({ gte: from, lt, limit: 1, fillCache: false }).all()
      const ended = first === undefined
      from = first ?? lt
      if (compact && slices > 1 && (ended || slices % slicesToCompact === 0)) {
        await this.#compactRange(compactFrom, from)
        compactFrom = from
      }
      if (ended || (slices > 1 && !(await this.#isSound({ gte: from, lt })))) return
      await this.#level.clear({ gte: from, lt, limit: sliceKeys })
    }
  }
}
