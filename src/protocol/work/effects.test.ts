import { type ErrorCode, errorCodes, RingsetError } from '@ringset/base'
import { expect, it } from 'vitest'
import { afterEffect } from './effects.ts'

const codes = Object.keys(errorCodes) as ErrorCode[]

it('no error of the table says `not-done` after an effect, or invites a blind retry', () => {
  for (const code of codes) {
    const given = new RingsetError(code)
    const error = afterEffect(given, 'data') as RingsetError
    const entry = errorCodes[error.code]
    expect(error.outcome, code).toBe('unknown')
    expect(entry.retry && entry.outcome === 'not-done', code).toBe(false)
    expect(afterEffect(given, undefined)).toBe(given)
  }
})

it('after records were written, only the refusals of the operation itself remain', () => {
  const after = (code: ErrorCode) => afterEffect(new RingsetError(code), 'records')
  expect(after('RATE_LIMITED')).toMatchObject({ code: 'TIMEOUT' })
  expect(after('HANDLE_TAKEN')).toMatchObject({ code: 'HANDLE_TAKEN', outcome: 'not-done' })
})
