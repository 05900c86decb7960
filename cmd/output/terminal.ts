/** Terminal output: colours, tables, and JSON for programs. */

import { hidden, visibleJson } from '../../src/base/visible-json.ts'
import { withProgram } from '../invocation.ts'

const codes = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33, cyan: 36 } as const
export type Colour = keyof typeof codes

/** Uses colours only on a terminal that supports them. https://no-color.org turns them off. */
export function coloured(stream: NodeJS.WriteStream = process.stdout): boolean {
  const { NO_COLOR, TERM } = process.env
  return stream.isTTY === true && (NO_COLOR ?? '') === '' && TERM !== 'dumb'
}

export function paint(text: string, colour: Colour, on = coloured()): string {
  return on ? `\u001b[${codes[colour]}m${text}\u001b[0m` : text
}

/** The line may contain text of users, so hidden characters are replaced by spaces. */
export function print(line = ''): void {
  process.stdout.write(`${line.replaceAll(hidden, ' ')}\n`)
}

/** Progress and hints go to stderr, so that stdout contains only the result. */
export function note(line: string): void {
  process.stderr.write(`${withProgram(line).replaceAll(hidden, ' ')}\n`)
}

/**
 * A closed terminal must not interrupt the cleanup of a command. When the reader of a pipe ends, as
 * `head` does, commands with a graceful stop are asked to stop, and all others end.
 */
export function outliveTerminal(): void {
  let gone = false
  process.stderr.on('error', () => {})
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (gone || error.code === 'EIO') return
    if (error.code !== 'EPIPE') throw error
    gone = true
    if (process.listenerCount('SIGHUP') > 0) process.emit('SIGHUP', 'SIGHUP')
    else process.exit()
  })
}

/** One indented document. */
export function printJson(value: unknown): void {
  print(visibleJson(value, 2))
}

/** One object of a stream, in one line. */
export function printJsonLine(value: unknown): void {
  print(visibleJson(value))
}

/**
 * Formats a table with a bold header. Columns have the width of their widest cell, and numbers are
 * right-aligned.
 */
export function tableLines(head: readonly string[], rows: readonly Cells[]): string[] {
  const text = rows.map(row => row.map(cell => cleanCell(String(cell))))
  const widths = head.map((title, i) =>
    Math.max(title.length, ...text.map(row => width(row[i] ?? '')))
  )
  const right = head.map((_, i) => rows.length > 0 && rows.every(row => typeof row[i] === 'number'))
  const line = (cells: readonly string[]) =>
    cells
      .map((cell, i) => {
        const gap = ' '.repeat(widths[i]! - width(cell))
        return right[i] ? gap + cell : cell + gap
      })
      .join('  ')
      .trimEnd()
  return [paint(line(head), 'bold'), ...text.map(line)]
}

export type Cells = readonly (string | number)[]

/**
 * Text from other sources (messages, names, errors) must not control the terminal: control and
 * hidden characters are replaced by spaces.
 */
export function clean(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: removes these characters.
  const controls = /[\u0000-\u001f\u007f-\u009f]/g
  return text.replaceAll(controls, ' ').replaceAll(hidden, ' ')
}

/** Like `clean`, but keeps colour codes. */
function cleanCell(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: removes these characters.
  const controls = /\u001b(?!\[\d{1,2}m)|[\u0000-\u001a\u001c-\u001f\u007f-\u009f]/g
  return text.replaceAll(controls, ' ').replaceAll(hidden, ' ')
}

/** Number of visible characters: colour codes do not count. */
function width(text: string): number {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: the escape of a colour.
  return text.replaceAll(/\u001b\[\d+m/g, '').length
}

/** 3.2 MiB */
export function bytesText(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB']
  let value = bytes
  let unit = 0
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024
    unit += 1
  }
  return `${value >= 100 || unit === 0 ? Math.round(value) : value.toFixed(1)} ${units[unit]}`
}

/** 45 s, 12 min, 3.5 h, 2.1 d */
export function durationText(ms: number): string {
  const seconds = ms / 1000
  if (seconds < 1) return `${Math.round(ms)} ms`
  if (seconds < 120) return `${seconds < 10 ? seconds.toFixed(1) : Math.round(seconds)} s`
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`
  if (seconds < 172_800) return `${(seconds / 3600).toFixed(1)} h`
  return `${(seconds / 86_400).toFixed(1)} d`
}
