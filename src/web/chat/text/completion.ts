import { searchFolded, splitList } from '@ringset/base/input'
import { endsInCode } from './code-blocks.ts'

/** A name that the user is typing after an `@`, a `#` or a colon. */
interface Completion {
  /** Position of the trigger character. */
  readonly start: number
  readonly typed: string
}

const typedAfter =
  (pattern: RegExp) =>
  (text: string, caret: number): Completion | undefined => {
    const typed = pattern.exec(text.slice(Math.max(0, caret - 66), caret))?.[1]
    if (typed === undefined || endsInCode(text.slice(0, caret))) return undefined
    return { start: caret - typed.length - 1, typed }
  }

/** Returns the partly typed mention before the caret, if there is one. */
export const completionAt = typedAfter(/(?<![a-z\d])@((?:[^@\s][^@\n]*)?)$/i)
/** Matches `:ta`, but not `:D` or `10:30`, where the Enter key must send the message. */
export const shortcodeAt = typedAfter(/(?<![a-z\d:/]):([a-z][\w+-]+|[+-]1)$/i)
export const groupNameAt = typedAfter(/(?<![a-z\d#/&])#(\p{L}[^\s#]*)$/iu)

const noMatch = 4

/** Whether one of the names equals the typed text, ignoring case and accents. */
export function hasName(names: readonly string[], typed: string): boolean {
  return names.some(name => searchFolded(name) === searchFolded(typed))
}

/**
 * The items with a name that contains the typed text, the best match first. Ignores case and
 * accents. Equally good matches keep their order.
 */
export function bestMatches<T>(items: readonly T[], namesOf: (item: T) => string[], typed: string) {
  const wanted = searchFolded(typed)
  const rank = (name: string): number => {
    const words = ` ${searchFolded(name)}`
    if (name === typed) return 0
    if (words === ` ${wanted}`) return 1
    if (words.includes(` ${wanted}`)) return 2
    return words.includes(wanted) ? 3 : noMatch
  }
  return items
    .map(item => ({ item, rank: Math.min(...namesOf(item).map(rank)) }))
    .filter(({ rank }) => rank < noMatch)
    .sort((a, b) => a.rank - b.rank)
    .map(({ item }) => item)
}

/** Splits a list of names, which may still be incomplete. */
export function namesIn(text = ''): string[] {
  const names = splitList(text.normalize()).map(item => item.text)
  return [...new Set(names)].filter(name => name !== '@')
}
