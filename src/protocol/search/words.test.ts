import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { encodeBody } from '../content/content.ts'
import { messageTypes } from '../content/message-check.ts'
import { addMessageKeys, queryKeys } from './index-keys.ts'
import { indexKeys, messageKeys, SearchQuery, searchedText } from './words.ts'

test.each([
  ['lunch FRIDAY', 'Friday: lunch?', true],
  ['mockup', 'the mockups', true],
  ['lunch', 'lunchbox', true],
  ['box', 'lunchbox', false],
  ['lu', 'lunch', false],
  ['ışık', 'Işık', true],
  ['istanbul', 'İSTANBUL', true],
  ['lodz', 'Łódź', true],
  ['oeuvre', 'Œuvres', true],
  ['οδος', 'ΟΔΌΣ', true],
  ['שלום', 'שָׁלוֹם', true],
  ['احمد', 'أَحْـمَد', true],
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
  ['привет', 'ПРИВЕТ!', true],
  ['"red car" old', 'An old RED-car!', true],
  ['"red car"', 'the car is red', false],
  ['“red car”', 'a red carpet', false],
  ['„rotes Auto“ «très bien»', 'tres bien, rotes Auto', true],
  ['"red car', 'the carpet is red', true],
  ['「上海 iphone」', '在上海iPhone很贵', true],
  ['「上海 iphone」', '在上海买iPhone了', false],
  ['10.0.1.0', 'ping 10.0.1.0/24', true],
  ['10.0.1.0', '10.0.0.1', false],
  ['10.0.1.0', '10.0.10.0', false],
  ['order-3', 'Order #3 is late', true],
  ['order-3', 'order-7 has 3 items', false],
  ['order 3', 'order-7 has 3 items', true],
  ['2027-03-04', '2027/03/04 at noon', true],
  ['2027-03-04', '2027-04-03', false],
  ['ann@example.org', 'ann@other.org and bob@example.org', false],
  ['src/main.ts', 'main/src.ts', false],
  ['e-mail', 'two e-mails', true],
  ['v1.2.3', 'v1.3.2', false],
  ['上海iphone', '在上海iPhone很贵', true],
  ['上海iphone', '在上海买iPhone了', false],
  ['علی', 'علي', true],
  ['كتاب', 'کتاب', true],
  ['مدرسه', 'مدرسة', true],
  ['12345', '١٢٣٤٥', true],
  ['۱۲۳۴۵', '12345', true],
  ['2569', 'ปี๒๕๖๙', true],
  ['42', '४२', true],
  ['donaudampfer', 'Donau\u00addampfer', true],
  ['ශ්රී', 'ශ්\u200dරී', true],
  ['അവൻ', 'അവന്\u200d', true],
  ['میخواهم', 'می\u200cخواهم', true],
  ['می خواهم', 'می\u200cخواهم', true],
  ['می\u200cخواهم', 'میخواهم', true],
  ["o'zbek", 'Oʻzbekiston', true],
  ['ᏣᎳᎩ', 'ꮳꮃꭹ', true],
  ['20260317', '订单号A20260317已发货', true],
  ['4711', 'ORD-2026-004711', true],
  ['004711', 'ORD004711X', true],
  ['2026-4711', 'ORD-2026-004711', true],
  ['711', 'ORD-2026-004711', false],
  ['h2o', 'H₂O', true],
  ['10', '10²', true],
  ['5kg', '5㎏', true],
  ['go', 'Go™', true],
  ['🍕', 'lunch🍕🍺?', true],
  ['🍕', 'lunch 🍺', false],
  ['lunch 🍕', 'lunch', false],
  ['👍', '👍🏽', true],
  ['❤️', 'I ❤ it', true],
  ['👩‍💻', '👩 💻', false],
  ['🇩🇪', '🇫🇷🇩🇪', true],
  ['🇩🇪', '🇸🇩🇪🇸', false],
  ['1️⃣', 'step 1️⃣', true],
  ['"red car"', 'red 🚗 car', true]
])('%s in %s: %s', (words, text, isMatch) => {
  const query = new SearchQuery(words)
  expect(query.matches(text)).toBe(isMatch)
  if (isMatch) expect(indexKeys(text)).toEqual(expect.arrayContaining(query.keys()))
  const keys: number[] = []
  addMessageKeys({ from: 'ann', type: 0, body: Buffer.from(text) }, keys)
  if (isMatch) expect(keys).toEqual(expect.arrayContaining(queryKeys(query)))
})

test('an ASCII text matches as any other text does', async () => {
  const texts = (maxLength: number) =>
    fc.string({ unit: fc.constantFrom(...'aaAb1 _'), minLength: 1, maxLength })
  await fc.assert(
    fc.property(texts(4), texts(12), (words, text) => {
      const query = new SearchQuery(`a${words}`)
      expect(query.matches(text)).toBe(query.matches(`${text}…`))
    }),
    { numRuns: 2_000, seed: 1 }
  )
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
  query.matches('\u00e9'.repeat(100))
  const plainWork = query.takeWork()
  query.matches('\ufdfa'.repeat(100))
  expect(query.takeWork()).toBeGreaterThan(15 * plainWork)
  expect(query.takeWork()).toBe(0)
})

test('a structured body costs work even if it has no text and no files', () => {
  const query = new SearchQuery('', { hasFiles: true })
  const body = Buffer.concat([
    Buffer.from([0x81, 0xa1, 0x78, 0xdc, 0xea, 0x60]),
    Buffer.alloc(60_000)
  ])
  expect(query.finds({ from: 'ann', type: messageTypes.structured, body })).toBe(false)
  expect(query.takeWork()).toBeGreaterThan(body.length)
})

test('the keys include those that archives have stored', () => {
  const stored = [
    -2104822050, 77316350, -44045149, 457667603, -2037627246, -1231942630, 1523831527, -1491496553,
    -1255607808, 365892252, -1553888868, -1582536972
  ]
  expect(indexKeys('Tiếng Привет 上海𠀀 ﾊﾟ 한국 हिन्दी')).toEqual(expect.arrayContaining(stored))
})

test.each([
  ['report 2026', {}, true],
  ['salesreport2026.pdf', {}, true],
  ['', { hasFiles: true, from: 'ann' }, true],
  ['report', { from: 'bob' }, false]
])('a file by %j and %j: %s', (words, filters, isMatch) => {
  const files = [{ id: 'a'.repeat(32), name: 'SalesReport2026.pdf', type: 'a/b', sizeBytes: 1 }]
  const message = { ...encodeBody({ text: '', files }, 'body'), from: 'ann' }
  const query = new SearchQuery(words, filters)
  expect(query.finds(message)).toBe(isMatch)
  expect(query.keys().every(key => messageKeys(message).includes(key))).toBe(isMatch)
  expect(query.finds({ ...message, body: message.body.subarray(0, 30) })).toBe(false)
})
