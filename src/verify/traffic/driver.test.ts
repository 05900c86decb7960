import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { Driver, signInAll } from './driver.ts'

let stalledMs = 0
beforeEach(() => {
  vi.useFakeTimers({ now: 0, toFake: ['setTimeout', 'clearTimeout', 'Date'] })
  stalledMs = 0
  vi.spyOn(performance, 'now').mockImplementation(() => Date.now() + stalledMs)
})
afterEach(() => {
  vi.restoreAllMocks()
  vi.useRealTimers()
})

it('operations that were due during a stall start afterwards, with their own times', async () => {
  const driver = new Driver()
  const due: number[] = []
  driver.pace(10, dueMs => {
    due.push(dueMs)
  })
  stalledMs = 200
  vi.advanceTimersByTime(100)
  await driver.end()
  vi.advanceTimersByTime(1_000)
  expect(due).toEqual([0, 100, 200, 300])
})

it('a sweep spreads the users over the interval, and visits each once after a stall', () => {
  const visited: string[] = []
  new Driver().sweep(['ann', 'bob', 'cid'], 30, user => visited.push(user))
  expect(visited).toHaveLength(1)
  vi.advanceTimersByTime(20)
  expect(visited.splice(0).sort()).toEqual(['ann', 'bob', 'cid'])
  stalledMs = 1_000
  vi.advanceTimersByTime(10)
  expect(visited.sort()).toEqual(['ann', 'bob', 'cid'])
})

it('a refused sign-in starts no further ones', async () => {
  const connect = vi.fn(() => Promise.reject(new Error('refused')))
  await expect(signInAll(Array(1_000).keys(), connect)).rejects.toThrow('refused')
  expect(connect.mock.calls.length).toBeLessThanOrEqual(100)
})
