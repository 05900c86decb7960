import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { hasLoneSurrogate, parseExactJson, parseWithLongNumbers } from './parse-json.ts'

it('reads all that `JSON.stringify` writes', async () => {
  await fc.assert(
    fc.property(fc.jsonValue(), value => {
      const json = JSON.stringify(value)
      expect(parseExactJson(json)).toEqual(JSON.parse(json))
      expect(parseWithLongNumbers(json)).toEqual(JSON.parse(json))
    })
  )
})

it('reads doubles with 17 digits, and other spellings of exact values', async () => {
  const doubles = fc.double({ noNaN: true, noDefaultInfinity: true })
  await fc.assert(fc.property(doubles, value => parseExactJson(value.toExponential(16)) === value))
  const json = '[1.50, 1E2, -0, 0.0e-999, 9007199254740991, "1234567890123456789 \\":"]'
  expect(parseExactJson(json)).toEqual(JSON.parse(json))
})

it.each([
  '1234567890123456789',
  '-9007199254740993',
  '9007199254740993.0',
  '1152921504606846976',
  '123456789000000000000000',
  '3.14159265358979323846',
  '1e400',
  '1e-400'
])('refuses or quotes %s', number => {
  const json = `{"a\\\\": ["\\"", ${number}]}`
  expect(() => parseExactJson(json)).toThrow('would be rounded')
  expect(parseWithLongNumbers(json)).toEqual({ 'a\\': ['"', number] })
})

it('refuses a key that an object has twice', () => {
  expect(() => parseExactJson('[{"a": 1, "\\u0061": 2}]')).toThrow('duplicate key')
  expect(parseExactJson('[{"a": {"a": ":"}}, {"a": 1}]')).toHaveLength(2)
})

it('finds halves of surrogate pairs in keys and values, at any depth', () => {
  const deep = (json: string) => JSON.parse(`${'['.repeat(20_000)}${json}${']'.repeat(20_000)}`)
  const found = ['"\\ud83d"', '{"\\ude00": 1}', '{"😀": "\\ud83d\\ude00"}'].map(deep)
  expect(found.map(hasLoneSurrogate)).toEqual([true, true, false])
})

it('an error does not quote the text', () => {
  expect(() => parseExactJson('{"password": hunter2}')).toThrow(/^(?!.*hunter).*not valid JSON/)
})
