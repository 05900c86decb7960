import { expect, it } from 'vitest'
import { readWorkCounts, type WorkCounts } from '../support/work-counts.ts'
import { readText } from './files.ts'

/** Describes the lines that the changelog lacks: one for each ceiling that has risen or is gone. */
function missingLines(before: WorkCounts, after: WorkCounts, changes: string): string[] {
  return Object.entries(before.counts).flatMap(([scenario, counts]) =>
    Object.entries(counts).flatMap(([name, count]) => {
      const present = after.counts[scenario]?.[name]
      const ratio = ((present ?? Infinity) * after.tolerance) / (count * before.tolerance)
      if (ratio <= 1) return []
      const rise =
        present === undefined ? 'no ceiling' : `${Math.max(1, Math.round(100 * ratio - 100))} %`
      const words = [`\`${name}\``, `\`${scenario}\``, ` ${rise}`]
      const isListed = changes.split('\n').some(line => words.every(word => line.includes(word)))
      return isListed ? [] : `\`${name}\` in \`${scenario}\`: ${rise}`
    })
  )
}

it('the changelog gives the percentage of each ceiling of work that has risen since a release', () => {
  const [, changes, previous] = readText('CHANGELOG.md').split(/^## /m)
  const released = readWorkCounts(/^\S+/.exec(previous!)![0])
  expect(missingLines(released, readWorkCounts(), changes!)).toEqual([])
})

it('a higher count, a higher tolerance and a deleted count each need such a line', () => {
  const work = (calls: number, tolerance = 1) => ({ tolerance, counts: { one: { calls } } })
  const missing = (after: WorkCounts, changes = '') => missingLines(work(100), after, changes)
  expect(missing(work(90))).toEqual([])
  expect(missing(work(105), '- `calls` in `one` rose by 5 %.')).toEqual([])
  expect(missing(work(105), '- `calls` in `one` rose by 15 %.')).toEqual(['`calls` in `one`: 5 %'])
  expect(missing(work(100, 1.2))).toEqual(['`calls` in `one`: 20 %'])
  expect(missing({ tolerance: 1, counts: {} })).toEqual(['`calls` in `one`: no ceiling'])
})
