import { expect, it } from 'vitest'
import { errorCodes } from './error-codes/error-codes.ts'
import { isFinalRefusal, RingsetError } from './errors.ts'

it.each([undefined, ''])('an error with the text %j shows the summary of its code', text => {
  expect(new RingsetError('BAD_TOKEN', text).message).toBe(errorCodes.BAD_TOKEN.summary)
})

it.each([
  ['NOT_MEMBER', true],
  ['SET_UNAVAILABLE', false],
  ['INTERNAL', false],
  ['CANCELLED', false],
  ['CLIENT_CLOSED', false]
] as const)('%s is a final refusal: %s', (code, expected) => {
  expect(isFinalRefusal(new RingsetError(code))).toBe(expected)
})
