import { RingsetError } from '@ringset/base/errors.ts'

/**
 * Throws USAGE if the text contains U+FFFD, unless the user has allowed it. Node substitutes that
 * character for invalid UTF-8 in arguments and input.
 */
export function requireDecoded(text: string): void {
  if (!text.includes('\ufffd') || process.env.RINGSET_ALLOW_FFFD === '1') return
  const remedy = 'convert it, or set RINGSET_ALLOW_FFFD=1 if you mean the character U+FFFD'
  throw new RingsetError('USAGE', `the input is not UTF-8: ${remedy}`)
}
