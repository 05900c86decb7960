import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { addMessageKeys, queryKeys } from './index-keys.ts'
import { SearchQuery } from './words.ts'

const pieces = [
  ...'abcAB12 .,上海ｶﾞがΣςéßйİ한ㄱ𠮷𝐀😀กำـ',
  ...'0٢-²🍕\u200c\u00ad',
  '\u0301',
  '\u11a8',
  '\ud800',
  'abcdefghijk'
]
const texts = fc.array(fc.constantFrom(...pieces), { minLength: 1, maxLength: 14 })

function keysOf(text: string): number[] {
  const keys: number[] = []
  addMessageKeys({ from: 'ann', type: 0, body: Buffer.from(text) }, keys)
  return keys
}

test('a message has all the keys of a query that finds it', async () => {
  let found = 0
  await fc.assert(
    fc.property(texts, fc.nat(13), fc.nat(6), (parts, start, length) => {
      const words = parts.slice(start % parts.length).slice(0, length + 1)
      if (!/[a-c1上한𠮷]/u.test(words.join(''))) return
      const query = new SearchQuery(words.join(''), { from: 'ann' })
      if (!query.finds({ from: 'ann', type: 0, body: Buffer.from(parts.join('')) })) return
      found++
      expect(keysOf(parts.join(''))).toEqual(expect.arrayContaining(queryKeys(query)))
    }),
    { numRuns: 3_000, seed: 1 }
  )
  expect(found).toBeGreaterThan(500)
})

test('similar texts lack a key of the query', () => {
  for (const [words, text] of [
    ['theme', 'them'],
    ['order48213', 'order48214'],
    ['上海', '海上'],
    ['to', 'today']
  ] as const) {
    expect(keysOf(text)).not.toEqual(expect.arrayContaining(queryKeys(new SearchQuery(words))))
  }
})
