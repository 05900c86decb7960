import { expect, it } from 'vitest'
import { splitMove, timeLeftMs, usualMs } from './move-sizes.ts'

const moves = (count: number, sizeBytes: number) =>
  Array.from({ length: count }, (_, slot) => ({ slot, from: 's1', to: 's2', sizeBytes }))

it('the remaining time follows the speed of real work, and not that of a few empty slots', () => {
  const left = moves(100, 40_000)
  expect(timeLeftMs(moves(2, 0), left, 1_000) / usualMs(left)).toBeLessThan(2)
  expect(timeLeftMs(left, left, 5 * usualMs(left)) / usualMs(left)).toBeCloseTo(4.6, 1)
})

it('a move in progress counts by the share that has arrived, but never as complete', () => {
  const move = { ...moves(1, 4_000_000)[0]!, conversations: 20_000 }
  const [done, left] = splitMove(move, 1_000_000)
  expect([done.sizeBytes, left.sizeBytes, left.conversations]).toEqual([1e6, 3e6, 15_000])
  expect(splitMove(move, 9_000_000)[1].sizeBytes).toBeGreaterThan(0)
})
