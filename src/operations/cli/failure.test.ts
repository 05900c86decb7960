import { describe, expect, it } from 'vitest'
import { exitCodeOf } from './failure.ts'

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
