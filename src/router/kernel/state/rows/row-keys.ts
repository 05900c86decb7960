/** The key prefix of rows that belong to the whole Raft group and never move with a slot. */
export const groupPrefix = 'group'

const slotPrefixes: string[] = []

/**
 * Returns the four hex digits that prefix all of a slot's row keys, so that one key range contains
 * everything that moves with the slot.
 */
export function slotPrefix(slot: number): string {
  const known = slotPrefixes[slot]
  if (known !== undefined) return known
  const prefix = slot.toString(16).padStart(4, '0')
  slotPrefixes[slot] = prefix
  return prefix
}

/**
 * The key of a slot's row.
 * @param kind the name of the row kind.
 */
export const slotRowKey = (slot: number, kind: string, id: string): string =>
  `${slotPrefix(slot)}/${kind}/${id}`

/** The key of a slot's row, and its parts. */
export interface SlotRowName {
  readonly key: string
  readonly slot: number
  readonly kind: string
  readonly id: string
}

export function slotRowName(key: string): SlotRowName {
  const at = key.indexOf('/', 5)
  const slot = Number.parseInt(key.slice(0, 4), 16)
  return { key, slot, kind: key.slice(5, at), id: key.slice(at + 1) }
}

/**
 * Encodes a number as a string that sorts numerically: a letter for the count of digits, then the
 * digits.
 */
export function sortable(value: number): string {
  const digits = `${value}`
  return String.fromCharCode(96 + digits.length) + digits
}

/** The inverse of `sortable`. */
export const numberOf = (text: string): number => Number(text.slice(1))

/**
 * A range with all keys that begin with `prefix`, whose last character must not be the first or
 * last code point. A range excludes its bounds, and a key may equal the prefix.
 */
export function rangeOfPrefix(prefix: string): { after: string; before: string } {
  const last = [...prefix].at(-1)!
  const withLast = (step: number): string =>
    prefix.slice(0, -last.length) + String.fromCodePoint(last.codePointAt(0)! + step)
  return { after: `${withLast(-1)}\u{10ffff}`, before: withLast(1) }
}
