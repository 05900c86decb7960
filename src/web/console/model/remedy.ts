import type { Remedy, RemedyStep } from '@ringset/operations/console-api'

interface Reader {
  readonly mayAct: boolean
  /** Whether the console can start and resume nodes. */
  readonly hasLab: boolean
}

/** Splits a remedy into texts, and the steps for which this reader gets a button. */
export function remedyParts(remedy: Remedy, { mayAct, hasLab }: Reader): (string | RemedyStep)[] {
  const parts = [remedy].flat().map(part => {
    if (typeof part === 'string') return part
    return mayAct && (hasLab || part.action.do !== 'restore') ? part : part.words
  })
  // A remedy is a sentence without its capital and its period. A button needs neither.
  return parts.map((part, i) => {
    if (typeof part !== 'string') return part
    const text = i === 0 ? part.charAt(0).toUpperCase() + part.slice(1) : part
    return i === parts.length - 1 && /[^.]$/.test(text) ? `${text}.` : text
  })
}
