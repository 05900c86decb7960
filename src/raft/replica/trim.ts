import type { LogEntry } from '../types.ts'

/**
 * How much applied log is kept for followers that are slightly behind. Followers that are further
 * behind get a snapshot.
 */
export interface TrimLimits {
  readonly trailingEntries: number
  readonly trailingBytes: number
}

/**
 * The fraction of free disk space that may be used to retain the log for followers that are
 * receiving a snapshot. A snapshot of any size can complete while there is space, and a stalled one
 * does not fill the disk.
 */
const neededShare = 0.25
/**
 * The maximum number of entries retained for followers that are receiving a snapshot. Each entry
 * costs memory and start-up time.
 */
const neededEntries = 10_000_000

/**
 * Decides how far the log may be compacted. It keeps a tail for followers that are slightly behind,
 * and more for those that are receiving a snapshot. To know sizes without a scan, it notes the
 * running byte count (a mark) after each sixteenth of `trailingBytes`.
 */
export class LogTrimmer {
  readonly #limits: TrimLimits
  readonly #spareBytes: () => number
  readonly #intervalShare: number
  #marks: { index: number; totalBytes: number }[] = []
  #totalBytes = 0
  #newEntries = 0
  #newBytes = 0
  #compacted = 0

  /**
   * Creates a trimmer with no recorded byte counts.
   * @param spareBytes returns the free disk space.
   * @param intervalShare see `CheckpointPace`.
   */
  constructor(limits: TrimLimits, spareBytes = () => Number.POSITIVE_INFINITY, intervalShare = 1) {
    this.#limits = limits
    this.#intervalShare = intervalShare
    this.#spareBytes = spareBytes
  }

  /**
   * Whether the log has grown by a quarter of its entries, or an eighth of its bytes, since the
   * last call of `compactTo`. Each trim needs a checkpoint, and under normal load each message is
   * an entry.
   */
  get isDue(): boolean {
    const { trailingEntries, trailingBytes } = this.#limits
    const grown = Math.max(
      (4 * this.#newEntries) / trailingEntries,
      (8 * this.#newBytes) / trailingBytes
    )
    return grown >= this.#intervalShare
  }

  grown(entries: readonly LogEntry[]): void {
    this.#newEntries += entries.length
    for (const entry of entries) {
      this.#newBytes += entry.data.length
      this.#totalBytes += entry.data.length + 24
      const last = this.#marks.at(-1)
      if (last !== undefined && entry.index <= last.index) {
        while (this.#marks.length > 0 && this.#marks.at(-1)!.index >= entry.index) this.#marks.pop()
      }
      if (
        last === undefined ||
        this.#totalBytes - last.totalBytes >= this.#limits.trailingBytes / 16
      ) {
        this.#marks.push({ index: entry.index, totalBytes: this.#totalBytes })
      }
    }
  }

  reset(index: number): void {
    this.#marks = []
    this.#compacted = index
  }

  /**
   * Returns the index below which entries may be dropped now, or undefined when that is not worth a
   * write yet.
   * @param neededFrom the lowest index that a follower still needs, or Infinity if there is none.
   */
  compactTo(applied: number, neededFrom = Number.POSITIVE_INFINITY): number | undefined {
    const { trailingEntries, trailingBytes } = this.#limits
    this.#newEntries = this.#newBytes = 0
    let to = applied - trailingEntries
    const neededBytes = neededShare * this.#spareBytes()
    let ceiling = applied - neededEntries
    for (const mark of this.#marks) {
      const keptBytes = this.#totalBytes - mark.totalBytes
      if (keptBytes <= trailingBytes) break
      const index = Math.min(mark.index, applied)
      to = Math.max(to, index)
      if (keptBytes > neededBytes) ceiling = Math.max(ceiling, index)
    }
    to = Math.max(Math.min(to, neededFrom), ceiling)
    const step = Math.max(1, Math.floor(trailingEntries / 8))
    const overBytes = this.#marks.length > 24
    if (to <= this.#compacted || (to - this.#compacted < step && !overBytes)) return undefined
    this.#compacted = to
    this.#marks = this.#marks.filter(mark => mark.index >= to)
    return to
  }
}
