import { crc32OfString } from '#base/crc32.ts'

/**
 * The sessions that a list of cursors covers. 0: only the listed ones. 1: all sessions of the user.
 * 2 and above: a subset, numbered as in a binary heap: 2 and 3 are the halves, 4 and 5 those of 2,
 * and so on. The bits after the highest bit of a share are the first bits of the CRC-32 of its
 * session ids.
 */
export const wholeShare = 1
export const shareMax = 0x7fff_ffff

/** @param share 1 to `shareMax` */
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
