import { type LogFacts, silentLog } from '@ringset/base'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { FailureLog } from './failure-log.ts'

beforeEach(() => vi.useFakeTimers())
afterEach(() => vi.useRealTimers())

it('writes the first failure immediately and the others as one line per minute', () => {
  const lines: (LogFacts | undefined)[] = []
  const failures = new FailureLog(
    { ...silentLog, warn: (_, facts) => lines.push(facts) },
    'link_failed'
  )
  for (let port = 1; port <= 1_000; port++) failures.warn('', { address: `1.2.3.4:${port}` })
  failures.warn('n2:7102', { address: 'n2:7102' })
  expect(lines).toEqual([
    { address: '1.2.3.4:1', count: 1 },
    { address: 'n2:7102', count: 1 }
  ])
  vi.advanceTimersByTime(60_000)
  expect(lines.slice(2)).toEqual([{ address: '1.2.3.4:1000', count: 999 }])
  failures.warn('', { address: '1.2.3.4:5' })
  expect(lines.length).toBe(3)
  vi.advanceTimersByTime(60_000)
  expect(lines.slice(3)).toEqual([{ address: '1.2.3.4:5', count: 1 }])
  vi.advanceTimersByTime(60_000)
  failures.warn('', { address: '1.2.3.4:6' })
  expect(lines.length).toBe(5)
})
