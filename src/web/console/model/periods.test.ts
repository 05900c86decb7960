import { expect, it } from 'vitest'
import { type Metric, metricOf, type Period, weeksOf } from './periods.ts'

it('combines days to weeks from Monday on, each figure by its meaning', () => {
  // The days run from a Saturday to a Tuesday. The second week has no statistics.
  const days = Array.from({ length: 18 }, (_, i) => {
    const value = i >= 9 && i < 16 ? undefined : 20 - i
    const counts = { messages: value, dailyActiveUsers: value, peakConnections: value }
    return { date: `2027-03-${13 + i}`, ...counts, fileBytes: value }
  })
  const weeks = weeksOf(days as unknown as Period)
  const line = (figure: Metric) => weeks.map(week => metricOf(week, figure))
  expect(weeks.map(([first]) => first!.date)).toEqual(['2027-03-15', '2027-03-22', '2027-03-29'])
  expect(line('messages')).toEqual([105, null, 7])
  expect(line('dailyActiveUsers')).toEqual([15, null, 4])
  expect(line('peakConnections')).toEqual([18, null, 4])
  expect(line('fileBytes')).toEqual([12, null, 3])
})
