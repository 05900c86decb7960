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

/** Returns local midnight at the start of a day such as `2026-03-01`, plus `laterDays`. */
export function dayStartMs(text: string, laterDays = 0): number | undefined {
  const day = new Date(`${text}T00:00`)
  if (day.toLocaleDateString('sv-SE') !== text || day.getFullYear() >= 5000) return undefined
  return Math.max(day.setDate(day.getDate() + laterDays), 0)
}
