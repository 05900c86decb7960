import { wordCharacter } from './markdown.ts'

/** The Markdown delimiters around a text, or before each of its lines. */
const signs = { bold: '**', italic: '*', strike: '~~', code: '`', quote: '> ', list: '- ' } as const

export type Format = keyof typeof signs

export const formats = Object.keys(signs) as Format[]

/** Replaces the range from `start` to `end` of a text. */
export interface Replacement {
  readonly start: number
  readonly end: number
  readonly text: string
  /** The selection in the new text. */
  readonly selection: readonly [start: number, end: number]
}

/** Toggles a format on the selected text. */
export function toggleFormat(
  text: string,
  start: number,
  end: number,
  format: Format
): Replacement {
  if (format === 'quote' || format === 'list') return togglePrefix(text, start, end, signs[format])
  const sign = signs[format]
  const { length } = sign
  // Two asterisks are bold, and three are bold and italic.
  const has = (run: number): boolean => (format === 'italic' ? run % 2 === 1 : run >= length)
  if (start === end && has(runOf(text, end, 1, sign)) && !has(runOf(text, end - 1, -1, sign))) {
    return leaveStyle(text, end, sign)
  }
  const [from, to] = styledRange(text, start, end, format)
  const inner = text.slice(from, to)
  const around = (before: string, after: string): Replacement => ({
    start: from,
    end: to,
    text: before + inner + after,
    selection: [from + before.length, to + before.length]
  })
  if (format === 'code' && inner.includes('\n')) {
    const [head, tail] = [/(?:^|\n)$/.test(text.slice(0, from)), /^(?:\n|$)/.test(text.slice(to))]
    return around(`${head ? '' : '\n'}\`\`\`\n`, `\n\`\`\`${tail ? '' : '\n'}`)
  }
  if (inner.includes('\n')) return toggleLines(inner, from, sign)
  const [before, after] = [runOf(text, from - 1, -1, sign), runOf(text, to, 1, sign)]
  if (has(before) && has(after)) {
    return {
      start: from - length,
      end: to + length,
      text: inner,
      selection: [from - length, to - length]
    }
  }
  return around(sign, sign)
}

/**
 * Adjusts the selection to a range that can be styled. A style cannot begin or end with a space,
 * which a double click often selects, or inside a word.
 */
function styledRange(text: string, start: number, end: number, format: Format): [number, number] {
  const selected = text.slice(start, end)
  const inner = selected.trim()
  let from = inner === '' ? end : start + selected.indexOf(inner)
  let to = from + inner.length
  if (format === 'code') return [from, to]
  while (wordCharacter.test(text[from - 1] ?? '')) from--
  while (wordCharacter.test(text[to] ?? '')) to++
  return [from, to]
}

/**
 * Moves the caret out of a style, past any spaces, when its shortcut is pressed at the end of the
 * styled text.
 */
function leaveStyle(text: string, at: number, sign: string): Replacement {
  let start = at
  while (text[start - 1] === ' ') start--
  const caret = at + sign.length
  if (start === at) return { start, end: at, text: '', selection: [caret, caret] }
  return { start, end: caret, text: sign + text.slice(start, at), selection: [caret, caret] }
}

/** The length of the run of delimiter characters at a position. */
function runOf(text: string, at: number, step: number, sign: string): number {
  let count = 0
  while (text[at + count * step] === sign[0]) count++
  return count
}

/** Toggles a style on each line separately, because a style cannot span lines. */
function toggleLines(inner: string, start: number, sign: string): Replacement {
  const has = (line: string): boolean => line.startsWith(sign) && line.endsWith(sign)
  const content = /\S(?:.*\S)?/g
  const removes = inner.match(content)!.every(has)
  const text = inner.replace(content, line =>
    removes ? line.slice(sign.length, -sign.length) : sign + line + sign
  )
  return { start, end: start + inner.length, text, selection: [start, start + text.length] }
}

function togglePrefix(whole: string, from: number, to: number, prefix: string): Replacement {
  const start = whole.slice(0, from).lastIndexOf('\n') + 1
  const end = `${whole}\n`.indexOf('\n', Math.max(to - 1, from))
  const lines = whole.slice(start, end).split('\n')
  const removes = lines.every(line => line.startsWith(prefix))
  const text = lines.map(line => (removes ? line.slice(prefix.length) : prefix + line)).join('\n')
  return {
    start,
    end,
    text,
    selection: [from === to ? start + text.length : start, start + text.length]
  }
}
