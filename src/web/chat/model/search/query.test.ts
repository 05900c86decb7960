import { expect, it } from 'vitest'
import { dayStartMs, parseQuery, unknownOperatorIn } from './query.ts'

it.each([
  ['budget from:@tom in:#design q3', { words: 'budget q3', from: '@tom', in: '#design' }],
  ['From: @tom IN：#"Team trip"', { words: '', from: '@tom', in: '#Team trip' }],
  ['has:files on:2026-03-01', { words: '', has: 'files', on: '2026-03-01' }],
  ['login:ann from: here has:been', { words: 'login:ann from: here has:been' }]
])('the search %j has its operators', (text, expected) => {
  expect(parseQuery(text)).toEqual(expected)
})

it('operators of other products are recognised', () => {
  const texts = ['offline -pic', 'has:link', 'a is:thread', 'e-mail - me', '--force', 'this:one']
  expect(texts.flatMap(text => unknownOperatorIn(text) ?? [])).toEqual([
    '-pic',
    'has:link',
    'is:thread'
  ])
})

it('a day must exist', () => {
  expect(dayStartMs('2026-02-28', 1)).toBe(new Date(2026, 2, 1).getTime())
  expect(['2026-02-30', 'monday', ''].map(text => dayStartMs(text))).toEqual(
    Array(3).fill(undefined)
  )
})
