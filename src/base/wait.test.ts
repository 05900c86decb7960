import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { signalWithTimeout, waitUntil, within } from './wait.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

it('waitUntil looks once more at its timeout, and says so', async () => {
  const looks: boolean[] = []
  const waiting = waitUntil(isLast => void looks.push(isLast), { timeoutMs: 25, intervalMs: 10 })
  await vi.runAllTimersAsync()
  expect([await waiting, looks]).toEqual([undefined, [false, false, false, true]])
})

it('waitUntil ends without its pause when the signal aborts, and accepts the result 0', async () => {
  const stop = new AbortController()
  const waiting = waitUntil(isLast => isLast && 0, { intervalMs: 60_000, signal: stop.signal })
  await vi.advanceTimersByTimeAsync(1)
  stop.abort()
  expect(await waiting).toBe(0)
})

it('within leaves no timer, and gives undefined for slow work', async () => {
  expect([await within(10, Promise.resolve('done')), vi.getTimerCount()]).toEqual(['done', 0])
  const slow = within(10, new Promise(() => {}))
  await vi.runAllTimersAsync()
  expect(await slow).toBeUndefined()
})

it('the timeout of a combined signal survives garbage collections', async () => {
  vi.useRealTimers()
  setFlagsFromString('--expose-gc')
  const signal = signalWithTimeout(new AbortController().signal, 100)
  await new Promise(setImmediate)
  runInNewContext('gc')()
  await expect.poll(() => signal.aborted).toBe(true)
})
