import { RingsetError } from '@ringset/base/errors.ts'
import { slotsAtOnce } from './slot-operator.ts'

const slotMax = 65_535

/**
 * Parses `17`, `3..20` or `1,5,9..12`. The result is ascending, without duplicates. Throws USAGE.
 */
export function readSlots(text: string): number[] {
  const slots = new Set<number>()
  for (const part of text.split(',')) {
    const [, first, last = first] = /^(\d{1,5})(?:\.\.(\d{1,5}))?$/.exec(part) ?? []
    const from = Number(first)
    const to = Number(last)
    if (first === undefined || from > to || to > slotMax) {
      throw new RingsetError('USAGE', 'It must be a slot list such as 17, 3..20 or 1,5,9..12.')
    }
    for (let slot = from; slot <= to && slots.size <= slotsAtOnce; slot++) slots.add(slot)
  }
  if (slots.size <= slotsAtOnce) return [...slots].sort((a, b) => a - b)
  throw new RingsetError('USAGE', `It must list at most ${slotsAtOnce} slots.`)
}

/** The inverse of `readSlots`, for ascending slots. */
export function slotsText(slots: readonly number[]): string {
  const parts: string[] = []
  for (let i = 0; i < slots.length; ) {
    const first = slots[i]!
    let last = first
    while (slots[++i] === last + 1) last++
    parts.push(first === last ? String(first) : `${first}..${last}`)
  }
  return parts.join(',')
}
