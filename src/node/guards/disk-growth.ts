/** Estimates when a disk will be full, if it continues to fill at its past rate. */

/** A disk's lowest usage on one day. */
export interface DiskSample {
  /** The day of the sample, as `dayOf` returns it. */
  readonly day: number
  readonly usedBytes: number
  /** The part of `usedBytes` to which retention applies. */
  readonly retainedBytes: number
}

/** The maximum number of sample-to-sample deltas used to estimate growth. */
export const growthDays = 14
/** The number of samples kept, which is enough to always include two monthly cleanups. */
export const samplesMax = 70
/**
 * The minimum number of deltas. With fewer, an import that runs past midnight could dominate the
 * estimate.
 */
const changesMin = 5
/**
 * Once messages expire, a disk that has not grown in this many sample intervals has stopped
 * growing.
 */
const recentChanges = 4
/**
 * A margin for the plateau, because messages stay a little longer than their policy says, and the
 * growth is an estimate.
 */
const plateauTolerance = 1.1
/** The factor by which a cleanup period may vary, because months have different lengths. */
const periodTolerance = 1.15

type Figure = 'usedBytes' | 'retainedBytes'

const dailyChanges = (samples: readonly DiskSample[], figure: Figure): number[] =>
  samples
    .slice(1)
    .map((sample, i) => (sample[figure] - samples[i]![figure]) / (sample.day - samples[i]!.day))

/** The growth rate of a measurement, in bytes per day. */
interface Trend {
  /** The growth on a day without a cleanup. */
  readonly usual: number
  /** The growth that remains despite periodic cleanups. */
  readonly net: number
  /** The days until the next cleanup; 0 if none is expected. */
  readonly cleanupInDays: number
}

/**
 * The usual growth is a winsorized mean of the daily changes: the two or three highest and lowest
 * are clamped to the next value. So an import, a deleted folder or a larger disk has no effect, but
 * quiet weekends do. A deletion that recurs, such as a log rotation, is not an outlier: the net
 * growth is the mean over one period. Undefined with too few samples.
 */
function trendOf(samples: readonly DiskSample[], figure: Figure): Trend | undefined {
  const changes = dailyChanges(samples, figure)
  const sorted = changes.slice(-growthDays).sort((a, b) => a - b)
  if (sorted.length < changesMin) return undefined
  const outliers = sorted.length < 12 ? 2 : 3
  const [lowest, highest] = [sorted[outliers]!, sorted.at(-1 - outliers)!]
  const usual = mean(sorted.map(one => Math.min(Math.max(one, lowest), highest)))
  const steady = { usual, net: usual, cleanupInDays: 0 }
  const [previous, last] = [...changes.keys()].filter(i => changes[i]! < -usual).slice(-2)
  if (previous === undefined || last === undefined) return steady
  const [periodDays, elapsedDays] = [last - previous, changes.length - last]
  if (elapsedDays > periodTolerance * periodDays) return steady
  const period = changes.slice(-Math.max(periodDays, elapsedDays))
  const net = Math.min(mean(period.map(one => Math.min(one, highest))), usual)
  return { usual, net, cleanupInDays: Math.max(periodDays - elapsedDays, 0) + 1 }
}

const mean = (values: readonly number[]): number =>
  values.reduce((sum, one) => sum + one, 0) / values.length

/**
 * The long-term growth in bytes per day; undefined with too few samples.
 * @param samples the samples in chronological order, at most one per day.
 */
export function growthPerDay(samples: readonly DiskSample[], figure: Figure): number | undefined {
  return trendOf(samples, figure)?.net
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
  const { usual = 0, net = 0, cleanupInDays = 0 } = trendOf(samples, 'usedBytes') ?? {}
  if (usual * cleanupInDays >= now.spareBytes) return now.spareBytes / usual
  // Subtract the temporary growth, because a disk is fullest just before a cleanup.
  const spareBytes = now.spareBytes - (usual - Math.max(net, 0)) * cleanupInDays
  return daysAtGrowth(net, samples, { ...now, spareBytes })
}

/**
 * Extrapolates a growth rate in bytes per day, allowing for the part that retention will level off.
 */
function daysAtGrowth(growth: number, samples: readonly DiskSample[], now: DiskState): number {
  if (growth <= 0) return Number.POSITIVE_INFINITY
  const unlimitedDays = now.spareBytes / growth
  const retainedGrowth = growthPerDay(samples, 'retainedBytes') ?? 0
  if (retainedGrowth <= 0) return unlimitedDays
  // With steady growth, the data's size equals its age times its growth rate. If that age exceeds
  // the retention period, messages are already expiring, so the measured growth is the net growth.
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
