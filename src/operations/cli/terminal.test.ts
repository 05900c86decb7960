import { expect, it, vi } from 'vitest'
import { LiveView } from './live-view.ts'
import { clean, paint, print, printJson, printText, tableLines, writeOut } from './terminal.ts'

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
  const text = '你好 שלום می\u200cخواهم 🙂 ❤\ufe0f 👩\u200d👧'
  expect(printed(() => print(paint(text, 'red', true)))).toBe(`\u001b[31m${text}\u001b[0m\n`)
})

it.each(['[8m', '[31m', '[2J', ']0;title\u0007', ']8;;https://example.org\u001b\\'])(
  'shows the escape sequence %j as text, in every kind of output',
  sequence => {
    const text = `a\u001b${sequence}b`
    const view = new LiveView(process.stdout)
    const output = printed(() => {
      print(text)
      printText(text)
      tableLines(['about'], [[text]]).forEach(print)
      void writeOut(text)
      view.draw([text])
    })
    expect(output.replace('\r\u001b[J', '').replaceAll('\n', '')).not.toMatch(/\p{Cc}/u)
    expect(output.split(`a ${sequence.slice(0, 3)}`)).toHaveLength(6)
  }
)
