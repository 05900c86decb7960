import { readTime } from '@ringset/base/input'

type Operator = 'from' | 'in' | 'before' | 'after' | 'on' | 'has'

/** Matches a search operator, including with the full-width colon that Chinese keyboards type. */
const operator =
  /(?<!\S)(?:(from|in|before|after|on)[:：](?:[@#]?"[^"]*"|\s(?=[@#])\S+|\S+)|(has)[:：]files?(?!\S))/gi

/** Parses a query such as `budget from:@tom in:#design`. The last value of an operator wins. */
export function parseQuery(text: string): { words: string } & Partial<Record<Operator, string>> {
  const values = [...text.matchAll(operator)].map(([all, name = 'has']) => [
    name.toLowerCase(),
    all
      .slice(name.length + 1)
      .replaceAll('"', '')
      .trim()
  ])
  return {
    ...Object.fromEntries(values),
    words: text.replace(operator, '').replace(/\s+/g, ' ').trim()
  }
}

/**
 * Finds search operators from other products. If treated as search terms, they would give
 * misleading results.
 */
export const unknownOperatorIn = (words: string): string | undefined =>
  /(?<=\S\s+)-\p{L}\S*|(?<!\S)(?:has|is|during|with)[:：]\S+/iu.exec(
    words.replace(/["“„][^"“”]*["“”]/g, '""')
  )?.[0]

export const hasOperators = (text: string): boolean => text.search(operator) >= 0

/**
 * Reads a day such as `2026-03-01`, or a time, in the device's zone. Returns undefined if it is
 * invalid.
 * @param laterDays 1 for the end of the day.
 */
export function dayStartMs(text: string, laterDays = 0): number | undefined {
  try {
    const day = laterDays === 0 ? 'start' : 'end'
    const atMs = readTime(text, { nowMs: Date.now(), day, zone: 'device' })
    return atMs < Date.UTC(5_000, 0) ? atMs : undefined
  } catch {
    return undefined
  }
}
