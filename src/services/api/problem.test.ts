import { type ErrorCode, errorCodes, isFinalRefusal, RingsetError } from '@ringset/base'
import { expect, it } from 'vitest'
import { codedError } from '../foundation/routes/http-errors.ts'
import { problemOf } from './problem.ts'

it('no final refusal looks like an outage, at the server API or at the entry point', () => {
  const retried = (Object.keys(errorCodes) as ErrorCode[])
    .map(code => new RingsetError(code))
    .filter(isFinalRefusal)
    .filter(error => problemOf(error).retry || codedError(error).status === 503)
  expect(retried.map(({ code }) => code)).toEqual([])
})
