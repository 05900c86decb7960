import { RingsetError } from '@ringset/base'

/** A pagination cursor in search results. */
export interface SearchPosition {
  readonly atMs: number
  readonly session: string
  readonly msgid: number
}

/** Orders search results, newest first. */
export function compare(a: SearchPosition, b: SearchPosition): number {
  if (a.atMs !== b.atMs) return b.atMs - a.atMs
  return a.session === b.session ? b.msgid - a.msgid : a.session < b.session ? -1 : 1
}

/** The latest time that a cursor can hold. */
export const placeMsMax = 1e14 - 1

/** The position that is followed by exactly the messages before a time. No session follows `~`. */
export const placeBefore = (atMs: number): SearchPosition => ({
  atMs: Math.min(atMs, placeMsMax),
  session: '~',
  msgid: 0
})

export const placeText = ({ atMs, msgid, session }: SearchPosition): string =>
  `${atMs}/${msgid}/${session}`

/** Parses a cursor; undefined for the empty string, which means the start. Throws BAD_SEARCH. */
export function parsePlace(text: string): SearchPosition | undefined {
  if (text === '') return undefined
  const found = /^(\d{1,14})\/(\d{1,16})\/([^\0]+)$/s.exec(text)
  if (found === null)
    throw new RingsetError('BAD_SEARCH', 'the position is not a valid search cursor')
  return { atMs: Number(found[1]), msgid: Number(found[2]), session: found[3]! }
}
