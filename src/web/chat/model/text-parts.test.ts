import { describe, expect, it } from 'vitest'
import { foldedParts, isLong, isOnlyEmoji, textParts } from './text-parts.ts'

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
    ['https:// www. www.!', []],
    ['https://example.com/a，然后告诉我', ['https://example.com/a']],
    [
      '看https://example.com。再看（www.example.org/b）',
      ['https://example.com/', 'https://www.example.org/b']
    ],
    ['https://example.org/中文', ['https://example.org/%E4%B8%AD%E6%96%87']],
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

  it.each([
    ['http://a/', ')'],
    ['http://a/', '.'],
    ['http://a/', '(['],
    ['', 'http://a/('],
    ['', 'http://a.b '],
    ['', `http://${'xn--a.'.repeat(10)}_ `],
    ['👍', ' ']
  ])('takes little time for %s and a megabyte of %j', (start, repeated) => {
    const text = `${start}${repeated.repeat(2 ** 20 / repeated.length)}x`
    const before = process.cpuUsage()
    expect(textParts(text).length).toBeLessThan(202)
    expect(isOnlyEmoji(text)).toBe(false)
    expect(process.cpuUsage(before).user / 1_000).toBeLessThan(500)
  })

  it('is cut when it is folded, but a link keeps its address', () => {
    const parts = foldedParts(textParts(`${'x'.repeat(1_989)} https://example.org/a and more`))
    expect(parts.slice(1)).toEqual([
      { kind: 'link', text: 'https://ex', href: 'https://example.org/a' }
    ])
  })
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
