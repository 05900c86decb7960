import { crc32OfString } from '@ringset/base/encoding'

/**
 * A *share* identifies the sessions that a cursor list covers. Share 0 is only the listed sessions,
 * and 1 is all of the user's sessions. Higher shares are subsets, numbered as in a binary heap: 2
 * and 3 are the halves of 1, 4 and 5 the halves of 2, and so on. A session is in a share if the
 * CRC-32 of its id starts with the bits that follow the share's highest set bit.
 */
export const wholeShare = 1
export const shareMax = 0x7fff_ffff

/** @param share a share number from 1 to `shareMax`. */
export function isInShare(share: number, session: string): boolean {
  const bits = 31 - Math.clz32(share)
  return bits === 0 || crc32OfString(session) >>> (32 - bits) === share - 2 ** bits
}

/** The next share in a full pass, which starts and ends at `wholeShare`. */
export function shareAfter(share: number): number {
  let next = share
  while (next > wholeShare && next % 2 === 1) next = (next - 1) / 2
  return next > wholeShare ? next + 1 : wholeShare
}
