/** Estimates when a disk will be full, if it continues to fill as it did: see ADR 392. */

/** The use of a disk at the moment of a day at which it was lowest. */
export interface DiskSample {
  /** The day of the sample, as `dayOf` returns it. */
  readonly day: number
  readonly usedBytes: number
  /** The part of `usedBytes` to which retention applies. */
  readonly retainedBytes: number
}

/** The growth follows from this many changes between samples at most. */
export const growthDays = 14
/** With fewer changes, an import that lasts past midnight could decide the result. */
const changesMin = 5
/** Once messages expire, a disk that has not grown in this many changes has stopped growing. */
const recentChanges = 4
/** Messages stay a little longer than their policy says, and the growth is an estimate. */
const plateauTolerance = 1.1

type Figure = 'usedBytes' | 'retainedBytes'

const dailyChanges = (samples: readonly DiskSample[], figure: Figure): number[] =>
  samples
    .slice(1)
    .map((sample, i) => (sample[figure] - samples[i]![figure]) / (sample.day - samples[i]!.day))

/**
 * The usual growth in bytes per day; undefined with too few samples. It is a winsorized mean of the
 * daily changes: the two or three highest and lowest count as the next one. So an import, a deleted
 * folder or a larger disk has no effect, but quiet weekends have.
 * @param samples ascending by day, at most one for each day.
 */
export function growthPerDay(samples: readonly DiskSample[], figure: Figure): number | undefined {
  const changes = dailyChanges(samples, figure).slice(-growthDays)
  if (changes.length < changesMin) return undefined
  const sorted = changes.toSorted((a, b) => a - b)
  const outliers = changes.length < 12 ? 2 : 3
  const [lowest, highest] = [sorted[outliers]!, sorted.at(-1 - outliers)!]
  const sum = changes.reduce((all, one) => all + Math.min(Math.max(one, lowest), highest), 0)
  return sum / changes.length
}

export interface DiskState {
  /** The free space above the reserve. */
  readonly spareBytes: number
  readonly retainedBytes: number
  /** The age at which all messages expire. Infinite if some never do. */
  readonly retentionDays: number
}

/** The days until the spare space is used up. Infinite if that is unknown, or never happens. */
export function daysUntilFull(samples: readonly DiskSample[], now: DiskState): number {
  if (now.spareBytes <= 0) return 0
  const growth = growthPerDay(samples, 'usedBytes') ?? 0
  if (growth <= 0) return Number.POSITIVE_INFINITY
  const unlimitedDays = now.spareBytes / growth
  const retainedGrowth = growthPerDay(samples, 'retainedBytes') ?? 0
  if (retainedGrowth <= 0) return unlimitedDays
  // Data that grows steadily has the size of its age times its growth. If that age exceeds the
  // policy, messages expire already, and the measured growth is what remains despite that.
  const ageDays = now.retainedBytes / retainedGrowth
  if (ageDays > plateauTolerance * now.retentionDays) {
    const recentGrowth = Math.max(0, ...dailyChanges(samples, 'usedBytes').slice(-recentChanges))
    return now.spareBytes / Math.min(growth, recentGrowth)
  }
  const growingDays = Math.max(now.retentionDays - ageDays, 0)
  if (unlimitedDays <= growingDays) return unlimitedDays
  const otherGrowth = growth - retainedGrowth
  if (otherGrowth <= 0) return Number.POSITIVE_INFINITY
  return growingDays + (now.spareBytes - growth * growingDays) / otherGrowth
}
