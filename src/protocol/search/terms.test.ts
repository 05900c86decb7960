import { searchFolded } from '@ringset/base/input'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { addMessageKeys, queryKeys } from './index-keys.ts'
import { termsOf } from './terms.ts'
import { indexKeys, SearchQuery } from './words.ts'

const words =
  'order Straße Łódź οδός привет علی हिन्दी 上海 한국어 がくせい สวัสดี 3 10 004711 a20260317 to'
const characters = (pattern: RegExp): string[] =>
  Array.from({ length: 0x20000 }, (_, code) => String.fromCodePoint(code))
    .concat('\u{e0001}', '\u{e0100}')
    .filter(character => pattern.test(character))
const ignorable = fc.oneof(
  fc.constantFrom(...characters(/\p{DI}/u)),
  fc.constantFrom('\u200b', '\u200c', '\u200d', '\u00ad')
)
const symbols = characters(/[\p{S}\p{P}]/u)
/** Symbols that do not stand for letters or digits, as ⓐ and ㎏ do. */
const plainSymbol = fc.constantFrom(
  ...symbols.filter(symbol => /^[^\p{L}\p{N}\p{M}]+$/u.test(searchFolded(symbol)))
)
const zeros = characters(/\p{Nd}/u).filter((_, i) => i % 10 === 0)

const shifted = (text: string, pattern: RegExp, by: number): string =>
  text.replace(pattern, one => String.fromCodePoint(one.codePointAt(0)! + by))

/** Each changes how a text is written, and not what it says. */
const rewriting = fc.oneof(
  fc.constantFrom<(text: string) => string>(
    text => text.toUpperCase(),
    text => text.toLowerCase(),
    text => text.normalize('NFD'),
    text => shifted(text, /[!-~]/g, 0xfee0)
  ),
  fc
    .constantFrom(...zeros)
    .map(zero => (text: string) => shifted(text, /\d/g, zero.codePointAt(0)! - 0x30)),
  plainSymbol.map(symbol => (text: string) => text.replaceAll(' ', () => symbol)),
  plainSymbol.map(symbol => (text: string) => `${symbol}${text}${symbol}`),
  fc.tuple(fc.nat(), ignorable).map(([place, inserted]) => (text: string) => {
    const all = [...text]
    return all.toSpliced(place % (all.length + 1), 0, inserted).join('')
  })
)

test('another way to write a text never loses a match, in the scan or in either index', async () => {
  const texts = fc.array(fc.constantFrom(...words.split(' ')), { minLength: 1, maxLength: 5 })
  const forms = fc.constantFrom<(words: string[]) => string>(
    words => words.join(' '),
    words => words.join('-'),
    words => `"${words.join(' ')}"`,
    words => words[0]!.replace(/^a?0*(?=\d)/, '')
  )
  const rewritings = fc.array(rewriting, { maxLength: 4 })
  await fc.assert(
    fc.property(texts, fc.nat(), forms, rewritings, (all, start, form, changes) => {
      const query = new SearchQuery(form(all.slice(start % all.length).slice(0, 3)))
      const text = changes.reduce((text, change) => change(text), all.join(' '))
      expect(query.matches(text), text).toBe(true)
      expect(indexKeys(text)).toEqual(expect.arrayContaining(query.keys()))
      const keys: number[] = []
      addMessageKeys({ from: '', type: 0, body: Buffer.from(text) }, keys)
      expect(keys).toEqual(expect.arrayContaining(queryKeys(query)))
    }),
    { numRuns: 3_000, seed: 1 }
  )
})

test('no symbol hides the word beside it', () => {
  const query = new SearchQuery('go')
  const hiding = symbols.filter(one => !/\p{Alpha}/u.test(one) && !query.matches(`${one}go${one}`))
  expect(hiding).toEqual([])
})

test('every letter folds as its other case does, and folding twice changes nothing', () => {
  // Upper case turns the iota subscript, which folding removes, into a letter.
  const cased = characters(/\p{Cased}/u).filter(one => !one.normalize('NFKD').includes('\u0345'))
  expect(cased.filter(one => searchFolded(one) !== searchFolded(one.toUpperCase()))).toEqual([])
  const folded = characters(/[\p{L}\p{N}\p{S}]/u).map(searchFolded)
  expect(folded.filter(one => searchFolded(one) !== one)).toEqual([])
})

test.each(['a\u200c', '01\u200c', 'a0', '½'])('the terms of a text of %j stay linear', piece => {
  const text = piece.repeat(2_000)
  const length = termsOf(text).reduce((sum, term) => sum + term.text.length, 0)
  expect(length).toBeLessThan(20 * text.length)
})
