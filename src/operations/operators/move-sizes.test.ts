import { expect, it } from 'vitest'
import { timeLeftMs, usualMs } from './move-sizes.ts'

const moves = (count: number, sizeBytes: number) =>
  Array.from({ length: count }, (_, slot) => ({ slot, from: 's1', to: 's2', sizeBytes }))

it('the remaining time follows the speed of real work, and not that of a few empty slots', () => {
  const left = moves(100, 40_000)
  expect(timeLeftMs(moves(2, 0), left, 1_000) / usualMs(left)).toBeLessThan(2)
  expect(timeLeftMs(left, left, 5 * usualMs(left)) / usualMs(left)).toBeCloseTo(4.6, 1)
})
