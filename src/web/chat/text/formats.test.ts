import { expect, test } from 'vitest'
import { type Format, toggleFormat } from './formats.ts'

/** Toggles a format in a text whose selection is marked with brackets. */
function toggled(marked: string, format: Format): string {
  const whole = marked.replace(/[[\]]/g, '')
  const change = toggleFormat(whole, marked.indexOf('['), marked.indexOf(']') - 1, format)
  const result = whole.slice(0, change.start) + change.text + whole.slice(change.end)
  const [start, end] = change.selection
  return `${result.slice(0, start)}[${result.slice(start, end)}]${result.slice(end)}`
}

test.for<[string, Format, string]>([
  ['a [b] c', 'bold', 'a **[b]** c'],
  ['a []', 'italic', 'a *[]*'],
  ['**[b]**', 'italic', '***[b]***'],
  ['*[b]*', 'bold', '***[b]***'],
  ['[a\n\nb]', 'strike', '[~~a~~\n\n~~b~~]'],
  ['x\n[a\nb]\ny', 'list', 'x\n[- a\n- b]\ny']
])('%j with %s is %j, and again as before', ([before, format, after]) => {
  expect(toggled(before, format)).toBe(after)
  expect(toggled(after, format)).toBe(before)
})

test.for<[string, Format, string]>([
  ['[word ]x', 'bold', '**[word]** x'],
  ['**word[]**', 'bold', '**word**[]'],
  ['**Note: []**', 'bold', '**Note:** []'],
  ['un[believ]able x', 'italic', '*[unbelievable]* x'],
  ['这是[重点]吗', 'italic', '这是*[重点]*吗'],
  ['see [a\nb]', 'code', 'see \n```\n[a\nb]\n```'],
  ['x\na[]b', 'quote', 'x\n> ab[]']
])('%j with %s is %j', ([before, format, after]) => {
  expect(toggled(before, format)).toBe(after)
})
