import type { Statistics } from '@ringset/operations/console-api'

type Day = Statistics['days'][number]
export type Metric = Exclude<keyof Day, 'date' | 'isPartial'>

/** The days covered by one chart point, in ascending order. */
export type Period = readonly Day[]

/**
 * Groups days into weeks that start on Monday. Earlier days are left out, because a part of a week
 * looks like a dip.
 */
export function weeksOf(days: readonly Day[]): Period[] {
  return days.flatMap(({ date }, i) =>
    new Date(date).getUTCDay() === 1 ? [days.slice(i, i + 7)] : []
  )
}

const sum = (values: number[]): number => values.reduce((all, one) => all + one, 0)
const last = (values: number[]): number => values.at(-1)!

const combine: Record<Metric, (values: number[]) => number> = {
  dailyActiveUsers: values => Math.round(sum(values) / values.length),
  weeklyActiveUsers: last,
  monthlyActiveUsers: last,
  newUsers: sum,
  messages: sum,
  peakConnections: values => Math.max(...values),
  databaseBytes: last,
  fileBytes: last
}

/** The metric for a whole period; null if none of its days has it. */
export function metricOf(period: Period, figure: Metric): number | null {
  const values = period.flatMap(day => day[figure] ?? [])
  return values.length === 0 ? null : combine[figure](values)
}
