import { dictionary } from '@zxcvbn-ts/language-common'

const common = new Set([...dictionary['passwords-common'], 'ringset'])
/** Keyboard rows and alphabet sequences, in both directions. */
const sequences = ['1234567890', 'abcdefghijklmnopqrstuvwxyz', 'qwertyuiopasdfghjklzxcvbnm']
  .flatMap(row => [row, [...row].reverse().join('')])
  .map(row => row.repeat(2))
/** A common password is still weak with up to this many digits and symbols around it. */
const decorationMax = 6

/**
 * Whether a password is common. Few entries on the list meet the minimum length, so this also
 * detects the usual ways of padding them.
 */
export function isCommon(text: string, uid: string): boolean {
  const isListed = (part: string): boolean =>
    common.has(part) || part === uid.split('@')[0] || sequences.some(row => row.includes(part))
  for (let start = 0; start <= decorationMax; start++) {
    for (let end = text.length; start + text.length - end <= decorationMax; end--) {
      if (/\p{L}/u.test(text.slice(0, start) + text.slice(end))) break
      const core = text.slice(start, end).slice(0, 128)
      const repeated = core.slice(0, (core + core).indexOf(core, 1))
      const plain = core.replaceAll('@', 'a').replaceAll('0', 'o').replaceAll('$', 's')
      if ([core, repeated, plain].some(isListed)) return true
    }
  }
  return false
}
