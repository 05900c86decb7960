/** The signs around a text, or before each of its lines. */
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

/** Gives the selected part of a text a format, or removes the format that it has. */
export function toggleFormat(
  text: string,
  start: number,
  end: number,
  format: Format
): Replacement {
  if (format === 'quote' || format === 'list') return togglePrefix(text, start, end, signs[format])
  // A style cannot begin or end with a space, which a double click often selects.
  const selected = text.slice(start, end)
  const inner = selected.trim()
  const from = inner === '' ? end : start + selected.indexOf(inner)
  const to = from + inner.length
  const sign = signs[format]
  const { length } = sign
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
  // Two asterisks are bold, and three are bold and italic.
  const has = (run: number): boolean => (format === 'italic' ? run % 2 === 1 : run >= length)
  if (has(before) && has(after)) {
    return {
      start: from - length,
      end: to + length,
      text: inner,
      selection: [from - length, to - length]
    }
  }
  // At the end of a styled text, the same key continues without the style.
  if (inner === '' && has(after))
    return { start: to, end: to, text: '', selection: [to + length, to + length] }
  return around(sign, sign)
}

/** How often the character of a sign is repeated from a position on. */
function runOf(text: string, at: number, step: number, sign: string): number {
  let count = 0
  while (text[at + count * step] === sign[0]) count++
  return count
}

/** A style ends with its line, so each line gets its own signs. */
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
