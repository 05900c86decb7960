/** Parses JSON, or returns undefined. The parser's error is dropped because it quotes the input. */
export function parseJson<T = unknown>(text = ''): T | undefined {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

const quote = 0x22
const backslash = 0x5c

/**
 * Returns the index of the closing quote of the string at `start`, or an index past the end of the
 * text if it is unterminated.
 */
export function endOfString(json: string, start: number): number {
  let at = start + 1
  while (at < json.length && json.charCodeAt(at) !== quote) {
    at += json.charCodeAt(at) === backslash ? 2 : 1
  }
  return at
}

/** Yields the colons and numbers in valid JSON, skipping strings. */
function* tokensOf(json: string): Generator<RegExpExecArray> {
  const tokens = /[":]|-?\d[\d.eE+-]*/g
  for (let found = tokens.exec(json); found !== null; found = tokens.exec(json)) {
    if (found[0] === '"') tokens.lastIndex = endOfString(json, found.index) + 1
    else yield found
  }
}

/** Returns a number's significant digits, without the exponent or leading and trailing zeros. */
function digitsOf(number: string): string {
  const digits = number.replace(/[eE].*|[-.]/g, '').replace(/^0+/, '')
  let end = digits.length
  while (digits[end - 1] === '0') end--
  return digits.slice(0, end)
}

/**
 * Whether a JSON number keeps its value as a double. A fraction may also have more digits than its
 * double needs, as C's `%.17g` produces. A long integer may not, because it would be serialized
 * with an exponent, and other languages would parse it as a float.
 */
function isExact(literal: string): boolean {
  const value = Number(literal)
  if (!Number.isFinite(value)) return false
  if (!/[.eE]/.test(literal)) return value === 0 || literal === `${value}`
  const digits = digitsOf(literal)
  if (digits === digitsOf(`${value}`)) return true
  return digits.length <= 100 && digits === digitsOf(value.toPrecision(digits.length))
}

/** Yields the keys and values of a parsed JSON value, at any depth. */
function* partsOf(whole: unknown): Generator<[key: string | undefined, value: unknown]> {
  const open: [string | undefined, unknown][] = [[undefined, whole]]
  for (let part = open.pop(); part !== undefined; part = open.pop()) {
    yield part
    const [, value] = part
    if (Array.isArray(value)) for (const item of value) open.push([undefined, item])
    else if (typeof value === 'object' && value !== null) {
      for (const entry of Object.entries(value)) open.push(entry)
    }
  }
}

/** Some of the parser's errors quote the text around the fault, which may be a password. */
function parseWithoutQuoting(json: string): unknown {
  try {
    return JSON.parse(json)
  } catch (error) {
    if (!(error as Error).message.endsWith('is not valid JSON')) throw error
    throw new SyntaxError('the text is not valid JSON: a value lacks its quotes, or is missing')
  }
}

/**
 * Like `JSON.parse`, but it also throws a SyntaxError where that would lose data: for a number that
 * a double cannot hold, and for a duplicate key (RFC 7493, sections 2.2 and 2.3).
 */
export function parseExactJson(json: string): unknown {
  const value = parseWithoutQuoting(json)
  let keys = 0
  for (const [token] of tokensOf(json)) {
    if (token === ':') keys++
    else if (!isExact(token)) {
      throw new SyntaxError(
        `the number ${token.slice(0, 40)} would be rounded; send it as a string`
      )
    }
  }
  for (const [key] of partsOf(value)) if (key !== undefined) keys--
  if (keys > 0) throw new SyntaxError('an object has a duplicate key')
  return value
}

/** Like `JSON.parse`, but a number that a double cannot hold becomes a string of its digits. */
export function parseWithLongNumbers(json: string): unknown {
  const value = JSON.parse(json)
  // Only a number with 16 digits, or with 3 in its exponent, can be inexact.
  if (!/[:,[]\s*-?(?:[\d.]{16}|[\d.]+[eE][+-]?\d{3})/.test(json)) return value
  let quoted = ''
  let end = 0
  for (const { 0: token, index } of tokensOf(json)) {
    if (token === ':' || isExact(token)) continue
    quoted += `${json.slice(end, index)}"${token}"`
    end = index + token.length
  }
  return JSON.parse(quoted + json.slice(end))
}

/** Whether a parsed JSON value contains a lone surrogate, which UTF-8 cannot encode. */
export function hasLoneSurrogate(whole: unknown): boolean {
  for (const [key = '', value] of partsOf(whole)) {
    if (!key.isWellFormed() || (typeof value === 'string' && !value.isWellFormed())) return true
  }
  return false
}

/** Copies a parsed JSON value with its keys sorted, so that it serializes canonically. */
export function withSortedKeys(json: unknown): unknown {
  if (Array.isArray(json)) return json.map(withSortedKeys)
  if (typeof json !== 'object' || json === null) return json
  const entries = Object.entries(json).sort(([a], [b]) => (a < b ? -1 : 1))
  return Object.fromEntries(entries.map(([key, value]) => [key, withSortedKeys(value)]))
}
