/*
 * The parsers in this folder read what people type or paste: a user, a list, a time, a file. The
 * command line, the console, the chat page and the importers all use them, so one spelling means
 * the same everywhere. A parser returns the canonical value or throws. It never guesses.
 */

/** Input that a parser cannot read. The pages use this class too, so it has no error code. */
export class Unreadable extends SyntaxError {
  /** What is wrong, as a clause. It does not repeat the input, which may be a secret. */
  readonly problem: string
  /** The index of the first character that is wrong. */
  readonly position: number

  constructor(problem: string, position: number) {
    super(`${problem} (at character ${position + 1})`)
    this.problem = problem
    this.position = position
  }
}

/** Parses a part that starts at `offset`, so that an error has its position in the whole text. */
export function readPart<T>(read: (text: string) => T, part: string, offset: number): T {
  try {
    return read(part)
  } catch (error) {
    throw error instanceof Unreadable
      ? new Unreadable(error.problem, offset + error.position)
      : error
  }
}

/** Spaces, and the invisible characters that come with copied text. */
export const blanks = '\\s\\u200b\\u200e\\u200f\\u202a-\\u202e\\u2060\\u2066-\\u2069'
const content = new RegExp(`[^${blanks}](?:[^]*[^${blanks}])?`)

/** Returns the text without the blanks around it, and the index at which it starts. */
export function trimmed(text: string): [text: string, offset: number] {
  const found = content.exec(text)
  return found === null ? ['', 0] : [found[0], found.index]
}

/** Each opening quote, and the quotes that can close it. */
export const quotes: Readonly<Record<string, string>> = {
  '"': '"',
  "'": "'",
  '“': '”',
  '„': '“”',
  '‘': '’'
}

/** Returns the text between a pair of quotes; undefined if the text is not quoted. */
export function unquoted(text: string): string | undefined {
  if (text.length < 2 || !quotes[text[0]!]?.includes(text.at(-1)!)) return undefined
  return text.slice(1, -1).replaceAll(text[0]!.repeat(2), text[0]!)
}
