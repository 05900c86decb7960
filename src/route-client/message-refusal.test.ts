import { RingsetError } from '@ringset/base'
import { expect, it } from 'vitest'
import { forwardedRefusal } from './message-refusal.ts'

it.each([
  ['NO_LEADER', false, 'NO_LEADER'],
  ['NO_LEADER', true, 'TIMEOUT'],
  ['NOT_MEMBER', false, 'NOT_MEMBER'],
  ['NOT_MEMBER', true, 'CANCELLED']
] as const)('%s (an attempt without an answer: %s) is forwarded as %s', (code, maybeDone, sent) => {
  expect(forwardedRefusal(new RingsetError(code), maybeDone).code).toBe(sent)
})
