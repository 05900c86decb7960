import { RingsetError } from '@ringset/base'
import { describe, expect, it, vi } from 'vitest'
import { exitCodeOf, reportFailure } from './failure.ts'

describe('the exit code', () => {
  it.each([
    ['BAD_TOKEN', 1],
    ['DRILL_UNABLE', 1],
    ['USAGE', 2],
    ['UNREACHABLE', 3],
    ['NO_GATEWAY', 3],
    ['CANCELLED', 3]
  ] as const)('of %s is %i', (code, exitCode) => {
    expect(exitCodeOf(code)).toBe(exitCode)
  })
})

it('a command reports the error of its work, even if a disposal fails too', () => {
  using write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  const error = new SuppressedError(new Error('cannot close'), new RingsetError('NO_LEADER'))
  expect(reportFailure(error, true)).toBe(3)
  expect(JSON.parse(`${write.mock.lastCall![0]}`).error.code).toBe('NO_LEADER')
})
