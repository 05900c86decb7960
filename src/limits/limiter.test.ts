import { noMetrics } from '@ringset/base'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { LimitedCallers, periodMs } from './limited-callers.ts'
import { Limiter } from './limiter.ts'

function reporting() {
  const time = { nowMs: 0 }
  const limited = new LimitedCallers(() => time.nowMs)
  const metrics = { ...noMetrics, limited: limited.add.bind(limited) }
  return { time, limited, env: { nowMs: () => time.nowMs, metrics } }
}

it('no minute has more than twice the permitted events, and a patient client is never refused', async () => {
  const steps = fc.array(fc.nat(30_000), { minLength: 1, maxLength: 200 })
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 50 }), steps, (perMinute, pauses) => {
      let nowMs = 0
      const limit = new Limiter(
        'groupSearches',
        { nowMs: () => nowMs, metrics: noMetrics },
        perMinute
      )
      const taken: number[] = []
      for (const pauseMs of pauses) {
        nowMs += pauseMs
        try {
          limit.of('a').take()
          taken.push(nowMs)
        } catch (error) {
          const { retryAfterMs } = (error as { facts: { retryAfterMs: number } }).facts
          nowMs += retryAfterMs
          limit.of('a').take()
          taken.push(nowMs)
        }
      }
      for (const [i, startMs] of taken.entries()) {
        const inMinute = taken.slice(i).filter(atMs => atMs < startMs + 60_000).length
        expect(inMinute).toBeLessThanOrEqual(2 * perMinute)
      }
    })
  )
})

it('forgets idle callers, but no debt and no seat', () => {
  const { time, env } = reporting()
  const limiter = new Limiter('keyCalls', env, 1, { seats: 1 })
  limiter.of('debtor').charge(1_000_000)
  limiter.of('seated').enter()
  for (let i = 0; i < 10_000; i++) {
    time.nowMs += 100
    limiter.of(`passing ${i}`).take()
  }
  expect(limiter.size).toBeLessThan(100)
  expect(() => limiter.of('debtor').take()).toThrow(/calls per API key/)
  expect(() => limiter.of('seated').enter()).toThrow(/calls per API key/)
})

it('a changed setting also applies to work that waits', () => {
  const { env } = reporting()
  let amount = 1
  let isStarted = false
  const limiter = new Limiter('work', env, () => amount)
  const start = (): void => {
    isStarted = true
  }
  limiter.of('ann').charge(1_000)
  limiter.of('ann').enqueue({ rank: 0, cost: 0, start })
  limiter.tick()
  expect(isStarted).toBe(false)
  amount = 0
  limiter.tick()
  expect(isStarted).toBe(true)
})

it('the report names the limit, its setting and a heavy caller among many, and then ends', () => {
  const { time, limited, env } = reporting()
  const limiter = new Limiter('userRequests', env, 1)
  for (let i = 0; i < 2_000; i++) {
    for (const caller of [`light ${i}`, `light ${i}`, 'heavy']) limiter.of(caller).tryTake()
  }
  const names = new Limiter('nameGuesses', env, 1)
  for (let i = 0; i < 2; i++) names.of('a password').tryTake()
  time.nowMs += periodMs
  const [requests, guesses] = limited.report()
  const setting = 'entry.requestsPerMinutePerUser'
  expect(requests).toMatchObject({ limit: 'userRequests', setting, refused: 3_999, delayed: 0 })
  expect(requests!.callers[0]).toBe('heavy')
  expect(guesses).toMatchObject({ refused: 1, callers: [] })
  time.nowMs += periodMs
  expect(limited.report()).toEqual([])
})
