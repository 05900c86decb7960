import { expect, it } from 'vitest'
import { RecurringLag, stretchedMs } from './recurring-lag.ts'

it('counts a delay that recurs, and forgets it after 30 s', () => {
  const lag = new RecurringLag()
  lag.late(1_000, 9_000)
  for (let i = 0; i < 10; i++) lag.late(2_000 + i, 400)
  expect(lag.lagMs(2_500)).toBe(0)
  lag.late(3_000, 700)
  expect(lag.lagMs(3_000)).toBe(400)
  expect(lag.lagMs(31_500)).toBe(0)
})

it('stretches a timeout only for a long lag, and within a limit', () => {
  expect([200, 1_000, 60_000].map(lagMs => stretchedMs(1_500, lagMs))).toEqual([
    1_500, 5_000, 20_000
  ])
})
