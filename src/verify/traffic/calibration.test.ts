import { expect, it } from 'vitest'
import { chooseRate, chooseShare, type Strain } from './calibration.ts'

it.each<[string, (rate: number) => Strain, number]>([
  ['a large machine', () => ({ busyShare: 0.1, ackMs: 5 }), 300],
  ['a small machine', rate => ({ busyShare: rate / 250, ackMs: 5 }), 100],
  ['a saturated machine', () => ({ busyShare: 1, ackMs: 500 }), 50],
  ['a distant cluster', () => ({ busyShare: 0.1, ackMs: 200 }), 300],
  ['a busy cluster elsewhere', rate => ({ busyShare: 0.1, ackMs: rate > 100 ? 400 : 9 }), 100]
])('the rate suits %s, and no step exceeds twice that', async (_, strainAt, expected) => {
  const rate = await chooseRate({ least: 50, most: 300 }, async tried => {
    expect(tried).toBeLessThanOrEqual(2 * expected)
    return strainAt(tried)
  })
  expect(rate).toBe(expected)
})

it.each([
  [0.5, 1],
  [1.5, 1 / 4],
  [4, 1 / 8],
  [100, 1 / 8]
])('a load that needs %d of the machine is halved until there is room', async (need, expected) => {
  const measure = async (share: number) => ({ busyShare: Math.min(1, need * share), ackMs: 5 })
  expect(await chooseShare(measure)).toEqual(expected)
})
