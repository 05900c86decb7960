import type { KeyRange } from '../keys.ts'
import type { Level } from '../level.ts'

const sliceKeys = 10_000
/**
 * Number of row slices per compaction. One compaction takes a fraction of a second, and closing the
 * database waits for it.
 */
const slicesToCompact = 10

/**
 * Deletes key ranges that are no longer in use, slice by slice, off the main thread and without
 * sync. After a crash the next start finds the rest and schedules it again.
 */
export class Sweeper {
  readonly #level: Level
  readonly #fail: (error: Error) => void
  readonly #ranges: { readonly range: KeyRange; readonly compact: boolean }[] = []
  #running: Promise<void> | undefined
  #stopped = false

  constructor(level: Level, fail: (error: Error) => void) {
    this.#level = level
    this.#fail = fail
  }

  add(range: KeyRange): void {
    this.#add(range, false)
  }

  /**
   * Deletes a whole generation of rows, which may be half of the data on the disk. Without a
   * compaction LevelDB would free the space much later, or never.
   */
  addRows(range: KeyRange): void {
    this.#add(range, true)
  }

  #add(range: KeyRange, compact: boolean): void {
    this.#ranges.push({ range, compact })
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
        const next = this.#ranges.shift()
        if (next === undefined || this.#stopped) break
        await this.#sweep(next.range, next.compact)
      }
    } catch (error) {
      this.#fail(error as Error)
    }
    this.#running = undefined
  }

  /**
   * Each slice begins at the first remaining key after the previous one. Otherwise LevelDB would
   * iterate over all deleted keys.
   */
  async #sweep({ gte, lt }: KeyRange, compact: boolean): Promise<void> {
    let from = gte
    let compactFrom = gte
    for (let slices = 1; !this.#stopped; slices++) {
      const [first] = await this.#level.keys({ gte: from, lt, limit: 1, fillCache: false }).all()
      const ended = first === undefined
      from = first ?? lt
      if (compact && slices > 1 && (ended || slices % slicesToCompact === 0)) {
        await this.#level.compactRange(compactFrom, from)
        compactFrom = from
      }
      if (ended) return
      await this.#level.clear({ gte: from, lt, limit: sliceKeys })
    }
  }
}
