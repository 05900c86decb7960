import { expect, it } from 'vitest'
import { BacklogAge } from './backlog-age.ts'

it('follows the oldest item while a backlog grows and is sent', () => {
  const age = new BacklogAge()
  expect(age.sampleMs(0, 0, 0)).toBe(0)
  for (let item = 1; item <= 1_000; item++) {
    expect(age.sampleMs(0, item, 1_000 * item)).toBe(1_000 * (item - 1))
  }
  expect(age.sampleMs(499, 1_000, 1_000_000) / 500_000).toBeCloseTo(1, 1)
  expect(age.sampleMs(1_000, 1_000, 2_000_000)).toBe(0)
})
