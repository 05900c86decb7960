import { afterEach, expect, it, vi } from 'vitest'
import { withTimeout } from './promises.ts'

afterEach(() => vi.useRealTimers())

it('a timeout waits for work that makes progress, and ends work that has stopped', async () => {
  vi.useFakeTimers()
  let progress = 0
  let code: string | undefined
  withTimeout(new Promise(() => {}), 1_000, undefined, () => progress).catch(error => {
    code = error.code
  })
  for (; progress < 10; progress++) await vi.advanceTimersByTimeAsync(900)
  expect(code).toBeUndefined()
  await vi.advanceTimersByTimeAsync(2_000)
  expect(code).toBe('TIMEOUT')
})
