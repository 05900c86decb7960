import { RingsetError } from '@ringset/base'
import { expect, it } from 'vitest'
import { Outage } from './outage.ts'

it('tries the gateways only rarely while the entry point does not respond either', async () => {
  let nowMs = 0
  let isDown = true
  const ping = async (): Promise<void> => {
    if (isDown) throw new RingsetError('NO_ENTRY_POINT')
  }
  const outage = new Outage({ ping }, { nowMs: () => nowMs })
  const attempts: number[] = []
  const run = async (untilMs: number): Promise<void> => {
    for (; nowMs < untilMs; nowMs += 1_000) {
      const useful = await outage.check().then(
        () => true,
        () => false
      )
      if (useful) attempts.push(nowMs / 1_000)
    }
  }
  await run(100_000)
  expect(attempts).toEqual([0, 1, 2, 7, 17, 37, 67, 97])
  expect(outage.isBlind).toBe(false)
  isDown = false
  await run(102_000)
  expect(attempts.slice(-2)).toEqual([100, 101])
  outage.connected()
  isDown = true
  await run(105_000)
  expect(attempts.slice(-3)).toEqual([102, 103, 104])
})
