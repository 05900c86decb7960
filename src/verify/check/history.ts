import { RingsetError } from '@ringset/base'
import { z } from 'zod'

/** Maximum length of a name in UTF-16 code units. */
export const nameLengthMax = 1024

/** The name of a process, session, uid, device, connection … */
export const name = z
  .string()
  .max(nameLengthMax)
  .regex(/^\P{Cc}+$/u, 'not a name')

const lineFormat = z.object({
  /** Nanoseconds since the start of the run; never decreases. */
  time: z.int().min(0),
  process: name,
  /** `info`: the outcome is unknown. The operation may take effect at any later time, or never. */
  type: z.enum(['invoke', 'ok', 'fail', 'info']),
  f: name,
  key: name.nullable().default(null),
  value: z.unknown().default(null),
  node: name.optional(),
  error: name.optional()
})
/**
 * One line of a history. docs/reference/history-format.md documents `key` and `value` for each `f`.
 */
export type HistoryLine = Readonly<z.infer<typeof lineFormat>>
export type LineType = HistoryLine['type']

/** The process name of injected faults. The checks skip its lines. */
export const nemesis = 'nemesis'

/** The maximum line size. Longer lines are rejected. */
export const lineBytesMax = 1024 * 1024

const utf8 = new TextDecoder('utf-8', { fatal: true })
const newline = 0x0a
const carriageReturn = 0x0d

/** Creates a HISTORY_INVALID error. Line numbers start at 1. */
export function invalidLine(line: number, problem: string, cause?: unknown): RingsetError {
  return new RingsetError('HISTORY_INVALID', `line ${line}: ${problem}`, { line }, cause)
}

/**
 * Checks a value of a line.
 * @throws HISTORY_INVALID for the first field with a wrong format.
 */
export function checked<T>(format: z.ZodType<T>, value: unknown, line: number, what: string): T {
  const found = format.safeParse(value)
  if (found.success) return found.data
  const { path, message } = found.error.issues[0]!
  throw invalidLine(line, `${[what, ...path].join('.')}: ${message}`)
}

/**
 * Reads a history from chunks of a file, which may split lines anywhere. Yields one object per
 * line, in order.
 * @throws HISTORY_INVALID with the fact `line` for the first invalid line, including invalid UTF-8
 *   or JSON.
 */
export function* parseHistory(chunks: Iterable<Uint8Array>): Generator<HistoryLine> {
  let pending: Uint8Array[] = []
  let pendingBytes = 0
  let number = 0
  for (const chunk of chunks) {
    let start = 0
    for (;;) {
      const end = chunk.indexOf(newline, start)
      const piece = chunk.subarray(start, end < 0 ? chunk.length : end)
      if (pendingBytes + piece.length > lineBytesMax) {
        throw invalidLine(number + 1, `longer than ${lineBytesMax} bytes`)
      }
      if (end < 0) {
        pendingBytes += piece.length
        // Copy the bytes, because the reader may reuse its buffer, and slice() of a Buffer does not
        // copy.
        if (piece.length > 0) pending.push(new Uint8Array(piece))
        break
      }
      number++
      const whole = pendingBytes === 0 ? piece : Buffer.concat([...pending, piece])
      yield parseLine(decode(whole, number), number)
      pending = []
      pendingBytes = 0
      start = end + 1
    }
  }
  if (pendingBytes > 0) {
    number++
    yield parseLine(decode(Buffer.concat(pending), number), number)
  }
}

/**
 * Parses one line without its line feed.
 * @throws HISTORY_INVALID with the fact `line` = `number`.
 */
export function parseLine(text: string, number: number): HistoryLine {
  let raw: unknown
  try {
    raw = JSON.parse(text)
  } catch (cause) {
    throw invalidLine(number, 'not a JSON object', cause)
  }
  return checked(lineFormat, raw, number, 'line')
}

/**
 * Formats one line of a history file with its line feed and the fields in fixed order.
 * @throws HISTORY_INVALID if the line could not be read back.
 */
export function formatLine(line: HistoryLine): string {
  return `${JSON.stringify(checked(lineFormat, line, 0, 'line'))}\n`
}

function decode(bytes: Uint8Array, number: number): string {
  const end = bytes.at(-1) === carriageReturn ? bytes.length - 1 : bytes.length
  try {
    return utf8.decode(bytes.subarray(0, end))
  } catch (cause) {
    throw invalidLine(number, 'not UTF-8', cause)
  }
}
