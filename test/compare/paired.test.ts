import { Prng } from '@ringset/base'
import { expect, it } from 'vitest'
import { readText } from '../tidy/files.ts'
import { withComparison, withRanking } from './pages.ts'
import { pairedRatio, roundsMin, sideOf } from './paired.ts'
import { type Comparison, summary } from './report.ts'
import type { PhaseResult } from './run.ts'

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1)
const ones = (count: number): number[] => Array(count).fill(1)

it.each([
  [roundsMin - 1, undefined],
  [roundsMin, [1, 6]],
  [8, [1, 8]],
  [9, [2, 8]],
  [20, [6, 15]]
])('the interval of %i rounds is that of the sign test', (rounds, interval) => {
  expect(pairedRatio(upTo(rounds), ones(rounds)).interval).toEqual(interval)
})

it('a drifting machine neither ranks equal systems nor hides a difference', () => {
  const random = new Prng(1, 'rounds')
  const rankedShare = (factor: number): number => {
    const ranked = upTo(2_000).filter(() => {
      const speeds = upTo(9).map(() => 1 + random.float())
      const measure = (scale: number) =>
        speeds.map(speed => scale * speed * (1 + random.float() / 5))
      return sideOf(pairedRatio(measure(factor), measure(1))) !== 0
    })
    return ranked.length / 2_000
  }
  expect(rankedShare(1)).toBeLessThan(0.05)
  expect(rankedShare(1.2)).toBe(1)
})

it('the summary ranks two systems only where the interval excludes 1', () => {
  const row = (name: string, values: number[]) => ({
    name,
    guarantee: '',
    runs: values.map(value => {
      const phase = { perSecond: value, p50Ms: 1, p99Ms: 1, serversPercent: 1 } as PhaseResult
      return { steady: phase, contacts: phase, random: phase, messages: 1, duplicates: 0 }
    })
  })
  const comparison: Comparison = {
    load: { users: 2, rate: 200, inFlight: 1, seconds: 1, steadySeconds: 1 },
    machine: { cores: 2, cpu: '', node: '' },
    rows: [
      row('ringset 4', [5, 5, 5, 5, 5, 5]),
      row('Slow 1', [4, 4, 4, 4, 4, 4]),
      row('Close 1, push only', [4, 4, 4, 4, 4, 6]),
      row('Fast 1', [6, 6, 6, 6, 6, 6])
    ]
  }
  expect(summary(comparison)).toContain(
    'ten contacts: higher than Slow; lower than Fast; too close to rank against Close (push only).'
  )
})

it.each([
  ['docs/comparison.md', withRanking],
  ['docs/operate/performance.md', withComparison]
])('%s shows the recorded comparison', (path, update) => {
  expect(readText(path)).toBe(update(readText(path)))
})
