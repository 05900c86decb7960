/** Line breaks for text with colour codes. */
import { createRequire } from 'node:module'
import { colourCode, colourCodes } from './emit.ts'

const require = createRequire(import.meta.url)

/** Width of tables and help texts that do not go to a terminal. */
const usualColumns = 80
const fewestColumns = 40

/** Longer lines are left for the terminal to wrap. Only user content gets that long. */
const wrappedLengthMax = 8_192

/** The width that output should fit: that of the terminal, or `COLUMNS`, or 80. */
export function columnsOf(stream: NodeJS.WriteStream = process.stdout): number {
  const columns = (stream.isTTY && stream.columns) || Number(process.env.COLUMNS) || usualColumns
  return Math.max(fewestColumns, columns)
}

/**
 * The display width in terminal columns. Colour codes take none; Chinese characters and emoji take
 * two.
 */
export function widthOf(text: string): number {
  const plain = text.replaceAll(colourCodes, '')
  if (/^[ -~·×–…→─-◻✓✗]*$/.test(plain)) return plain.length
  // Load the library lazily, because it would add 10% to the startup time of every command and
  // node.
  return (require('string-width') as typeof import('string-width')).default(plain)
}

/**
 * A word with the spaces before it. A command counts as one word, so that it can be copied: text in
 * backticks, or a call at the end of a line that follows a colon or stands alone.
 */
const words = /(?<=^|:) *(?:npx )?ringset [^,;`]{0,1000}$|(?<! ) *(?:`[^`]{1,76}`|[^ ])+/g

export function longestWord(text: string): number {
  if (text.length > wrappedLengthMax) return widthOf(text)
  return (text.match(words) ?? []).reduce((most, word) => Math.max(most, widthOf(word.trim())), 0)
}

/**
 * Breaks a line between words. A word that is longer than `columns` is not broken. Colours are
 * reset at each line break and restored on the next line.
 *
 * @param indent the prefix for continuation lines.
 */
export function wrap(text: string, columns: number, indent = ''): string[] {
  if (text.length > wrappedLengthMax || widthOf(text) <= columns) return [text]
  const lines: string[] = []
  let line = ''
  let colour = ''
  for (const word of text.match(words) ?? []) {
    if (line !== '' && widthOf(line + word) > columns) {
      lines.push(colour === '' ? line : line + colourCode(0))
      line = indent + colour + word.trimStart()
    } else line += word
    const last = word.match(colourCodes)?.at(-1)
    if (last !== undefined) colour = last === colourCode(0) ? '' : last
  }
  return [...lines, line]
}

/** Wraps each line of a text. Continuations are indented by two more spaces than their line. */
export function wrapLines(text: string, columns = columnsOf()): string[] {
  return text.split('\n').flatMap(line => wrap(line, columns, `${/^ {0,40}/.exec(line)![0]}  `))
}
