/** Terminal output: colours, tables, and JSON for programs. */

import { isatty } from 'node:tty'
import { hidden, visibleJson } from '@ringset/base'
import { ignoreHangUp } from '#launch/at-exit.ts'
import { colourCode, emit, harmless } from './emit.ts'
import { withProgram } from './invocation.ts'
import { requestStop } from './stop-signals.ts'
import { columnsOf, longestWord, widthOf, wrap, wrapLines } from './wrap.ts'

const codes = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33, cyan: 36 } as const
export type Colour = keyof typeof codes

/** Whether a stream is a terminal that understands escape sequences. */
export function canRedraw(stream: NodeJS.WriteStream): boolean {
  return stream.isTTY === true && process.env.TERM !== 'dumb'
}

/**
 * Whether to use colours: only on a terminal that supports them, and not if they are disabled
 * (https://no-color.org).
 */
export function coloured(stream: NodeJS.WriteStream = process.stdout): boolean {
  return canRedraw(stream) && !process.env.NO_COLOR
}

export function paint(text: string, colour: Colour, on = coloured()): string {
  return on ? colourCode(codes[colour]) + text + colourCode(0) : text
}

/**
 * Prints a line to stdout. It may contain user-supplied text, so hidden characters are replaced by
 * spaces. The line is wrapped only for a terminal: in a file or a pipe, one record stays one line.
 */
export function print(line = ''): void {
  write(process.stdout, line)
}

/** Like `print`, but always wraps: for explanations that are not records. */
export function printText(text: string): void {
  print(wrapLines(text).join('\n'))
}

/** Prints progress or a hint to stderr, so that stdout contains only the result. */
export function note(line: string): void {
  write(process.stderr, withProgram(line))
}

/** Like `note`, but always wraps. */
export function noteText(text: string): void {
  write(process.stderr, withProgram(text), true)
}

/** Prints an object to stderr as one line of JSON. */
export function noteJson(value: unknown): void {
  write(process.stderr, withProgram(visibleJson(value)), false)
}

function write(stream: NodeJS.WriteStream, text: string, isWrapped = stream.isTTY): void {
  emit(stream, `${isWrapped ? wrapLines(harmless(text), columnsOf(stream)).join('\n') : text}\n`)
}

/** Replaces the cursor's line, or erases it. Does nothing unless the stream can be redrawn. */
export function redrawLine(stream: NodeJS.WriteStream, text = ''): void {
  if (canRedraw(stream)) emit(stream, text, { erasedAbove: 0 })
}

/**
 * The exit code that a shell reports after SIGPIPE. It must not be 0, because the command may not
 * have finished.
 */
const brokenPipeExitCode = 141

let hasOutputFailed = false

/**
 * Keeps a closed terminal from interrupting a command's cleanup. When the reader of a pipe exits,
 * as `head` does, commands with a graceful stop are asked to stop, and all others exit. A command
 * that has no terminal, as under `nohup`, keeps running when its user logs out.
 */
export function outliveTerminal(): void {
  if (![0, 1, 2].some(isatty)) ignoreHangUp()
  process.stderr.on('error', () => {})
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (hasOutputFailed) return
    hasOutputFailed = true
    if (error.code === 'EIO') return
    if (error.code !== 'EPIPE') {
      note(`error: cannot write the output: ${error.message}`)
      process.exitCode = 1
    }
    if (!requestStop()) process.exit(process.exitCode || brokenPipeExitCode)
  })
}

/**
 * Writes text to stdout, without a newline. Resolves once all output has been flushed. The result
 * is false if writing fails, for example because the reader has exited.
 */
export function writeOut(text = ''): Promise<boolean> {
  return new Promise(resolve =>
    emit(process.stdout, text, { onWritten: error => resolve(!error && !hasOutputFailed) })
  )
}

/** Prints an indented JSON document. */
export function printJson(value: unknown): void {
  write(process.stdout, visibleJson(value, 2), false)
}

/** Prints one line of a JSON stream. */
export function printJsonLine(value: unknown): void {
  write(process.stdout, visibleJson(value), false)
}

/**
 * Formats a table with a bold header. Numbers are right-aligned. If the table is wider than
 * `columnsOf()`, its widest columns are wrapped.
 */
export function tableLines(head: readonly string[], rows: readonly Cells[]): string[] {
  return tableRows(head, rows).flat()
}

const gap = '  '
/** If the last column would be narrower than this, long text is shown below its row instead. */
const textColumnsMin = 30

/** Like `tableLines`, with the lines of the header and of each row in separate lists. */
export function tableRows(head: readonly string[], rows: readonly Cells[]): string[][] {
  const columns = columnsOf()
  const text = [head, ...rows].map(row => head.map((_, i) => cleanCell(String(row[i] ?? ''))))
  const measure = (of: (cell: string) => number): number[] =>
    head.map((_, i) => text.reduce((most, row) => Math.max(most, of(row[i]!)), 0))
  const widths = measure(widthOf)
  const excess = (): number =>
    widths.reduce((sum, width) => sum + width + gap.length, -gap.length) - columns
  const lastWidth = widths.at(-1)!
  const isLastBelow =
    excess() > 0 && lastWidth === Math.max(...widths) && lastWidth - excess() < textColumnsMin
  if (isLastBelow) widths.pop()
  const least = measure(longestWord)
  while (excess() > 0) {
    const most = Math.max(...widths.filter((width, i) => width > least[i]!))
    const widest = widths.findIndex((width, i) => width === most && width > least[i]!)
    if (widest < 0) break
    widths[widest]!--
  }
  const right = head.map((_, i) => rows.length > 0 && rows.every(row => typeof row[i] === 'number'))
  return text.map((row, n) => {
    const lines = rowLines(row, widths, right)
    if (n === 0) return lines.map(line => paint(line, 'bold'))
    const below = isLastBelow ? row.at(-1)! : ''
    return below === '' ? lines : [...lines, ...wrap(`    ${below}`, columns, '    ')]
  })
}

function rowLines(row: readonly string[], widths: number[], right: boolean[]): string[] {
  const cells = widths.map((width, i) => wrap(row[i]!, width))
  return Array.from({ length: Math.max(...cells.map(({ length }) => length)) }, (_, n) =>
    cells
      .map(({ [n]: part = '' }, i) => {
        const blanks = ' '.repeat(Math.max(0, widths[i]! - widthOf(part)))
        return right[i] ? blanks + part : part + blanks
      })
      .join(gap)
      .trimEnd()
  )
}

export type Cells = readonly (string | number)[]

/**
 * Replaces control and hidden characters with spaces, so that untrusted text (messages, names,
 * errors) cannot control the terminal.
 */
export function clean(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: removes these characters.
  const controls = /[\u0000-\u001f\u007f-\u009f]/g
  return text.replaceAll(controls, ' ').replaceAll(hidden, ' ')
}

/** Like `clean`, but keeps colour codes. */
const cleanCell = (text: string): string => harmless(text).replaceAll(/[\n\t]/g, ' ')

/** Formats a size, such as `3.2 MiB`. */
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

/** Formats an end that was typed as a duration, so that `6m` shows that it means minutes. */
export function endText(atMs: number): string {
  const time = `${new Date(atMs).toISOString().slice(0, 19)}Z`
  return atMs > Date.now() ? `${time} (in ${durationText(atMs - Date.now())})` : time
}

/** Formats a duration, such as `45 s`, `12 min`, `3.5 h` or `2.1 d`. */
export function durationText(ms: number): string {
  const seconds = ms / 1000
  if (seconds < 1) return `${Math.round(ms)} ms`
  if (seconds < 120) return `${seconds < 10 ? seconds.toFixed(1) : Math.round(seconds)} s`
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`
  if (seconds < 172_800) return `${(seconds / 3600).toFixed(1)} h`
  return `${(seconds / 86_400).toFixed(1)} d`
}
