import { expect, test } from 'vitest'
import { encodeBody } from '../content/content.ts'
import { indexKeys, SearchQuery, searchedText } from './words.ts'

test.each([
  ['lunch FRIDAY', 'Friday: lunch?', true],
  ['lunch', 'lunchbox', false],
  ['lunch monday', 'lunch on Friday', false],
  ['cafe strasse', 'Café, Straße', true],
  ['abc', 'ＡＢＣ', true],
  ['上海', '我明天去上海开会', true],
  ['海', '我明天去上海开会', true],
  ['上海', '海上', false],
  ['上海 iphone', '在上海买iPhone了', true],
  ['去上海', '去上班，上海', false],
  ['コーヒー', 'アイスコーヒーを', true],
  ['서울', '서울에서', true],
  ['привет', 'ПРИВЕТ!', true]
])('%s in %s: %s', (words, text, isMatch) => {
  const query = new SearchQuery(words)
  expect(query.matches(text)).toBe(isMatch)
  if (isMatch) expect(indexKeys(text)).toEqual(expect.arrayContaining(query.keys()))
})

test('reads only the text of structured content, also from a damaged body', () => {
  const { type, body } = encodeBody({ text: 'hello', fields: { text: 'other' } }, 'body')
  expect(searchedText({ type, body })).toBe('hello')
  for (let end = 0; end < body.length; end++) {
    expect('hello').toContain(searchedText({ type, body: body.subarray(0, end) }))
  }
  expect(searchedText({ type: 1, body: Buffer.from('hello') })).toBe('')
})

test.each(['\u0f73', '\u0f73\uff9e'])('only the beginning of a run of marks counts', marks => {
  const text = `lunch ${'\u0344'.repeat(8_192)}${marks.repeat(8_192)} Friday`
  expect(indexKeys(text)).toEqual(indexKeys('lunch Friday'))
})

test('a text that expands costs the work for its expansion', () => {
  const query = new SearchQuery('lunch')
  query.matches('\ufdfa'.repeat(100))
  expect([query.takeWork(), query.takeWork()]).toEqual([1_800, 0])
})

test('the keys are those that archives of 1.0.0 have', () => {
  const stored = [
    -2104822050, 77316350, -44045149, 457667603, -2037627246, -1231942630, 1523831527, -1491496553,
    -1255607808, 365892252, -1553888868, -1582536972
  ]
  expect(new Set(indexKeys('Tiếng Привет 上海𠀀 ﾊﾟ 한국 हिन्दी'))).toEqual(new Set(stored))
})
