import { expect, it } from 'vitest'
import { idOfKey } from './message-key.ts'

it('the id of a key has the first 52 bits of its SHA-256, as in all releases', () => {
  expect(idOfKey('abc')).toBe(2 ** 52 + 0xba7816bf8f01c)
})
