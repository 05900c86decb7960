import { readWords, Unreadable } from '@ringset/base/input'
import { slotsAtOnce } from './slot-operator.ts'

const slotMax = 65_535

/**
 * Parses `17`, `3..20` or `1, 5, 9..12`. The result is ascending, without duplicates. Throws
 * Unreadable.
 */
export function readSlots(text: string): number[] {
  const slots = new Set<number>()
  readWords(text, word => {
    const [, first, last = first] = /^(\d{1,5})(?:(?:\.\.|[-–])(\d{1,5}))?$/.exec(word) ?? []
    const from = Number(first)
    const to = Number(last)
    if (first === undefined || from > to || to > slotMax)
      throw new Unreadable('expected a slot such as 17, or a range such as 3..20', 0)
    for (let slot = from; slot <= to; slot++) {
      if (slots.add(slot).size > slotsAtOnce)
        throw new Unreadable(`a list can have at most ${slotsAtOnce} slots`, 0)
    }
  })
  return [...slots].sort((a, b) => a - b)
}

/** The inverse of `readSlots`, for ascending slots. */
export function slotsText(slots: readonly number[]): string {
  const parts: string[] = []
  for (let i = 0; i < slots.length;) {
    const first = slots[i]!
    let last = first
    while (slots[++i] === last + 1) last++
    parts.push(first === last ? String(first) : `${first}..${last}`)
  }
  return parts.join(',')
}
