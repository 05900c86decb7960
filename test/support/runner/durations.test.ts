import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { longestFirst, shards, spreadOut, sum } from './durations.ts'

it('takes the longest file first, and an unknown file for an average one', () => {
  expect(longestFirst(['a', 'b', 'c', 'new'], { a: 1, b: 9, c: 2 })).toEqual(['b', 'new', 'c', 'a'])
})

it('starts a large file when the previous one ends, or when no other file is left', () => {
  const durations = { A: 10, B: 9, C: 8, a: 6, b: 5, c: 4, d: 3 }
  const files = Object.keys(durations)
  expect(spreadOut(files, durations, 2, new Set('ABC')).join('')).toBe('AabBcdC')
  expect(spreadOut(files, durations, 2, new Set())).toEqual(longestFirst(files, durations))
})

it('shards are a partition, whose parts differ by at most the longest file', async () => {
  const lists = fc.array(fc.nat(100), { minLength: 1 })
  await fc.assert(
    fc.property(lists, fc.integer({ min: 1, max: 8 }), (seconds, count) => {
      const durations = Object.fromEntries(seconds.map((value, i) => [`file-${i}`, value]))
      const files = Object.keys(durations)
      const parts = shards(files, durations, count)
      expect(parts.flat().sort()).toEqual(files.toSorted())
      expect(shards(files.toReversed(), durations, count)).toEqual(parts)
      const totals = parts.map(part => sum(part.map(file => durations[file]!)))
      expect(Math.max(...totals) - Math.min(...totals)).toBeLessThanOrEqual(Math.max(...seconds))
    })
  )
})
