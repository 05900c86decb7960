import { RingsetError } from '@ringset/core/base/errors.ts'

/**
 * Node replaces invalid UTF-8 in arguments and input with U+FFFD. Throws USAGE for a text with that
 * character, unless the user has allowed it.
 */
export function requireDecoded(text: string): void {
  if (!text.includes('\ufffd') || process.env.RINGSET_ALLOW_FFFD === '1') return
  const remedy = 'convert it, or set RINGSET_ALLOW_FFFD=1 if you mean the character U+FFFD'
  throw new RingsetError('USAGE', `the input is not UTF-8: ${remedy}`)
}
