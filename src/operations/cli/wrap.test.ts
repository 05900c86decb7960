import { describe, expect, it } from 'vitest'
import { paint, tableLines } from './terminal.ts'
import { wrap, wrapLines } from './wrap.ts'

describe('wrapping', () => {
  it('indents continuations, and keeps commands whole', () => {
    expect(wrapLines('  run `ringset node start a` now', 20)).toEqual([
      '  run',
      '    `ringset node start a`',
      '    now'
    ])
    expect(wrapLines('if not: ringset node start a', 24)).toEqual([
      'if not:',
      '  ringset node start a'
    ])
    expect(wrapLines('  ringset send --as ann', 10)).toEqual(['  ringset send --as ann'])
  })

  it('does not count colours, and continues them', () => {
    expect(wrap(paint('ab cd ef', 'red', true), 5)).toEqual([
      paint('ab cd', 'red', true),
      paint('ef', 'red', true)
    ])
  })

  it('of a table narrows its widest column, or moves the last one below its row', () => {
    const text = (words: number) => 'word '.repeat(words).trim()
    expect(tableLines(['a', 'b', 'c'], [['x', text(20), 7]]).slice(1)).toEqual([
      `x  ${text(15)}  7`,
      `   ${text(5)}`
    ])
    const name = 'x'.repeat(60)
    expect(tableLines(['a', 'b'], [[name, text(14)]])).toEqual(['a', name, `    ${text(14)}`])
  })
})

it('Chinese characters and emoji take two columns', () => {
  expect(wrap('上海 北京 👍 ok', 8)).toEqual(['上海', '北京 👍', 'ok'])
})
