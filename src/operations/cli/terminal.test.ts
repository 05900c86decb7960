import { expect, it, vi } from 'vitest'
import { clean, print, printJson, tableLines } from './terminal.ts'

function printed(write: () => void): string {
  const stdout = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  write()
  const text = stdout.mock.calls.map(([written]) => written).join('')
  stdout.mockRestore()
  return text
}

const hidden = ['\u202e', '\u2066', '\u200b', '\u200f', '\ufeff', '\u2028', '\u{e0041}', '\u3164']

it.each(hidden)('shows %j, which reorders or hides text, as a space', character => {
  const text = `ann${character}bob`
  expect(clean(text)).toBe('ann bob')
  expect(tableLines(['uid'], [[text]])[1]).toBe('ann bob')
  expect(printed(() => print(text))).toBe('ann bob\n')
  const json = printed(() => printJson({ uid: text }))
  expect(json).not.toContain(character)
  expect(JSON.parse(json)).toEqual({ uid: text })
})

it('escapes in JSON the control characters that JSON allows', () => {
  expect(printed(() => printJson('a\u009b31mb\u007f'))).toBe('"a\\u009b31mb\\u007f"\n')
})

it('prints other languages, emoji and colours unchanged', () => {
  const text = '\u001b[31mzoë\u001b[0m 你好 שלום می\u200cخواهم 🙂 ❤\ufe0f 👩\u200d👧'
  expect(printed(() => print(text))).toBe(`${text}\n`)
})
