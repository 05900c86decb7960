import { quotes, readPart, trimmed, Unreadable, unquoted } from './unreadable.ts'

/** Commas and semicolons, also those of Chinese keyboards, and the ends of cells and lines. */
export const separator = /[,;，；、\t\r\n]/

/** An item of a list, with its quotes if it has any. */
export interface ListItem {
  readonly text: string
  readonly offset: number
}

export interface ListOptions {
  /** Whether a space also ends an item. Set it unless an item can contain one. */
  readonly splitsAtSpaces?: boolean
}

/**
 * Splits a list, and skips empty items. A separator between quotes or angle brackets is part of its
 * item. If a quote is not closed, the last item is the rest of the text.
 */
export function splitList(text: string, { splitsAtSpaces = false }: ListOptions = {}): ListItem[] {
  const items: ListItem[] = []
  let start = 0
  let isBlank = true
  /** The characters that close the open quote or bracket. */
  let closing: string | undefined
  const end = (at: number): void => {
    const [item, offset] = trimmed(text.slice(start, at))
    if (item !== '') items.push({ text: item, offset: start + offset })
    start = at + 1
    isBlank = true
  }
  for (let at = 0; at < text.length; at++) {
    const character = text[at]!
    if (closing !== undefined) {
      if (!closing.includes(character)) continue
      // A doubled quote stands for one, as in CSV.
      if (closing === character && text[at + 1] === character) at++
      else closing = undefined
    } else if (separator.test(character) || (splitsAtSpaces && /\s/.test(character))) end(at)
    else {
      // Only the start of an item opens a quote, because a name such as O'Neil contains one.
      closing = character === '<' ? '>' : isBlank ? quotes[character] : undefined
      isBlank &&= trimmed(character)[0] === ''
    }
  }
  end(text.length)
  return items
}

/** Reads a list of at least one item. Throws Unreadable, with the position in the whole text. */
export function readList<T>(
  text: string,
  readItem: (item: string) => T,
  options?: ListOptions
): T[] {
  const items = splitList(text, options)
  if (items.length === 0) throw new Unreadable('the list is empty', 0)
  return items.map(({ text: item, offset }) => readPart(readItem, item, offset))
}

/** Reads a list of words, such as hosts or scopes, which spaces can also separate. */
export function readWords<T = string>(
  text: string,
  readWord: (word: string) => T = word => word as T
): T[] {
  return readList(text, item => readWord(unquoted(item) ?? item), { splitsAtSpaces: true })
}
