import type { NodeProcess } from '@ringset/operations/launch'
import { until } from '@ringset/test/support/until.ts'
import { describe, expect, it } from 'vitest'
import { crashCause, ProcessCrashes } from './process-crashes.ts'

const startedAtMs = Date.parse('2026-12-23T10:00:00.000Z')
const line = (second: number, facts: object): string =>
  JSON.stringify({ time: new Date(startedAtMs + second * 1_000).toISOString(), ...facts })
const failed = (second: number, message: string): string => {
  const error = { name: 'RingsetError', code: 'INVARIANT', message }
  return line(second, { level: 'error', event: 'node_failed', error })
}

describe('the cause of a death', () => {
  it('is the failure that the process itself logged', () => {
    const lines = [
      failed(-5, 'of the process before'),
      line(1, { level: 'info', event: 'node_running' }),
      failed(3, 'the outbox has a gap'),
      line(4, { level: 'error', event: 'listener_failed', message: 'late' }),
      'error INVARIANT: the outbox has a gap.',
      '{"level":"info","ti'
    ]
    const cause = 'error node_failed INVARIANT the outbox has a gap'
    expect(crashCause(lines, { startedAtMs })).toBe(cause)
  })

  it('includes what the system has reported', () => {
    const error = { code: 'DISK_FAILED', message: 'no write', facts: { detail: 'File too large' } }
    const lines = [line(1, { level: 'error', event: 'node_failed', error })]
    expect(crashCause(lines, { startedAtMs })).toMatch(/no write \(File too large\)$/)
  })

  it('is the last error if the log has no failure of the node', () => {
    const error = { level: 'error', event: 'storage_failed', code: 'DISK_FULL' }
    const lines = [line(1, error), line(2, { level: 'info', event: 'slot_step' })]
    expect(crashCause(lines, { startedAtMs })).toBe('error storage_failed DISK_FULL')
  })

  it('is an uncaught exception, even after a logged error', () => {
    const before = line(1, { level: 'error', event: 'shortage_began' })
    const lines = [before, '    ^', 'RangeError: no integer', '    at probe (a.js:1:2)']
    expect(crashCause(lines, { startedAtMs })).toBe('RangeError: no integer at probe (a.js:1:2)')
  })

  it('is unknown if the log has no error', () => {
    const before = [failed(-5, 'of the process before')]
    expect(crashCause(before, { startedAtMs })).toContain('no failure in its log')
  })
})

it('deaths are found when they happen, each once, even if the node runs again at the end', async () => {
  let ended = [{ id: 's1-a', pid: 1, startedAtMs }] as NodeProcess[]
  let looks = 0
  const deaths = new ProcessCrashes({
    dataDirectory: 'nowhere',
    exitedUnexpectedly: () => {
      looks++
      return ended
    },
    exitStatusOf: async () => 'SIGKILL'
  })
  await until('the processes were examined twice', () => looks >= 2)
  ended = [{ id: 's1-b', pid: 2, startedAtMs }] as NodeProcess[]
  const endMs = performance.now()
  const found = await deaths.end()
  expect(found.map(({ node, atMs }) => [node, atMs < endMs])).toEqual([
    ['s1-a', true],
    ['s1-b', false]
  ])
  expect(found[0]!.cause).toBe('exited with SIGKILL, no failure in its log')
})
