/**
 * FNV-1a (Fowler, Noll and Vo) with the finalizer of MurmurHash3 (Appleby), for choices that must
 * be independent of the slots. The CRC that assigns slots is not suitable: a salt changes the CRC
 * of all texts of one length by the same constant.
 */

/** The initial hash state. */
export const emptyHash = 0x811c9dc5

/** UTF-8 lead byte bits, indexed by the number of continuation bytes. */
const leadBits = [0, 0xc0, 0xe0, 0xf0]

const withByte = (state: number, byte: number): number => Math.imul(state ^ byte, 0x01000193)

/**
 * Feeds the UTF-8 bytes of `text` into the hash, and returns the new state. Allocating a buffer
 * would be much slower for short strings.
 */
export function extendHash(state: number, text: string): number {
  let h = state
  for (let i = 0; i < text.length; i++) {
    let code = text.codePointAt(i)!
    if (code > 0xffff) i++
    else if (code >= 0xd800 && code < 0xe000) code = 0xfffd
    let rest = code < 0x80 ? 0 : code < 0x800 ? 1 : code <= 0xffff ? 2 : 3
    h = withByte(h, leadBits[rest]! | (code >> (6 * rest)))
    while (rest-- > 0) h = withByte(h, 0x80 | ((code >> (6 * rest)) & 0x3f))
  }
  return h
}

/** Finalizes a hash state: 0 to 2^32 - 1, evenly distributed. */
export function hashValue(state: number): number {
  let h = state
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return (h ^ (h >>> 16)) >>> 0
}
