import { readFileSync } from 'node:fs'
import { RingsetError } from '@ringset/base'
import { fileText } from '@ringset/base/input'

/** The text of a file, or of standard input for `-`. Throws USAGE unless it is UTF-8. */
export const inputText = (file: string): string =>
  file === '-'
    ? fileText(readFileSync(0), 'standard input', 'USAGE')
    : fileText(readFileSync(file), file, 'USAGE')

/**
 * Throws USAGE if the text contains U+FFFD, unless the user has allowed it. This is for arguments
 * and typed lines, whose bytes Node does not provide: it replaces invalid ones with U+FFFD.
 */
export function requireDecoded(text: string): void {
  if (!text.includes('\ufffd') || process.env.RINGSET_ALLOW_FFFD === '1') return
  const remedy = 'convert it, or set RINGSET_ALLOW_FFFD=1 if you mean the character U+FFFD'
  throw new RingsetError('USAGE', `the input is not UTF-8: ${remedy}`)
}
