import { describe, expect, it } from 'vitest'
import { isLong, isOnlyEmoji, textParts } from './text-parts.ts'

const links = (text: string) =>
  textParts(text).flatMap(part => (part.kind === 'link' ? [part.href] : []))

describe('the parts of a text', () => {
  it.each([
    ['see https://example.org/a?b=c#d.', ['https://example.org/a?b=c#d']],
    ['(https://en.example.org/wiki/Ring_(set))', ['https://en.example.org/wiki/Ring_(set)']],
    [
      'www.example.org, and http://localhost:8080!',
      ['https://www.example.org/', 'http://localhost:8080/']
    ],
    ['javascript:alert(1) data:text/html,x //x', []],
    ['https://', []],
    // The rest would be shown from right to left, as the name of another site.
    ['https://b.example/\u202egro.elpmaxe', ['https://b.example/']]
  ])('has the links of %s', (text, expected) => {
    expect(links(text)).toEqual(expected)
  })

  it.each(['', 'a', 'a https://b.c d', '<b>https://b.c</b>', 'https://b.c))) x'])(
    'is the whole text again: %s',
    text => {
      expect(
        textParts(text)
          .map(part => part.text)
          .join('')
      ).toBe(text)
    }
  )
})

it('a long text has many lines or characters', () => {
  expect(['x'.repeat(2_000), 'x\n'.repeat(20)].map(isLong)).toEqual([false, false])
  expect(['x'.repeat(2_001), 'x\n'.repeat(21)].map(isLong)).toEqual([true, true])
})

describe('a text of emoji only', () => {
  it.each(['👍', '👩‍👩‍👧 🎉', '🇨🇭🇨🇭🇨🇭', '❤️'])('is %s', text => {
    expect(isOnlyEmoji(text)).toBe(true)
  })
  it.each(['', ' ', '1', '#', '👍👍👍👍', 'ok 👍'])('is not %j', text => {
    expect(isOnlyEmoji(text)).toBe(false)
  })
})
