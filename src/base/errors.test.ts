import { expect, it } from 'vitest'
import { errorCodes } from './error-codes/error-codes.ts'
import { RingsetError } from './errors.ts'

it.each([undefined, ''])('an error with the text %j shows the summary of its code', text => {
  expect(new RingsetError('BAD_TOKEN', text).message).toBe(errorCodes.BAD_TOKEN.summary)
})
