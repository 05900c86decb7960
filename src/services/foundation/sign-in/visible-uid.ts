import { RingsetError } from '@ringset/base'
import { hardLimits } from '@ringset/protocol/packets'

/**
 * Control and invisible characters, those that reorder text or have no fixed shape, and spaces
 * other than U+0020. They would allow a user to impersonate another.
 */
const misleading =
  /[\p{Cc}\p{Cs}\p{Cf}\p{Co}\p{Noncharacter_Code_Point}\ufffc\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\u2800]|(?! )\p{Zs}/u

/** Arabic letters that never join the next letter. */
const unjoined =
  /[\u0621-\u0625\u0627\u0629\u062f-\u0632\u0648\u0671-\u0677\u0688-\u0699\u06c0\u06c3-\u06cb\u06cd\u06cf\u06d2\u06d3\u06d5\u06ee\u06ef]/u
const arabicLetter = /(?=\p{L})\p{Script=Arabic}/u
const virama = /[\u094d\u09cd\u0a4d\u0acd\u0b4d\u0bcd\u0c4d\u0ccd\u0d4d\u0dca]/u
/**
 * Joiners where they change the shape of a word, after RFC 5892, appendix A: U+200C between Arabic
 * letters that would join, and U+200C or U+200D between an Indic virama and a letter.
 */
const visibleJoiners = new RegExp(
  `(?<=(?!${unjoined.source})${arabicLetter.source}\\p{Mn}*)\\u200c(?=${arabicLetter.source})|` +
    `(?<=${virama.source})[\\u200c\\u200d](?=\\p{L})`,
  'gu'
)

/**
 * Throws BAD_UID with the reason unless a user may sign in with this uid. The uid must be in
 * Unicode NFC, so that it has a single encoding.
 *
 * @param source how the error message refers to the uid.
 */
export function checkVisibleUid(uid: unknown, source: string): asserts uid is string {
  const fault = faultOf(uid)
  if (fault !== undefined) throw new RingsetError('BAD_UID', `${source} ${fault}`)
}

function faultOf(uid: unknown): string | undefined {
  if (typeof uid !== 'string') return 'is not a string'
  if (uid === '') return 'is empty'
  const sizeBytes = Buffer.byteLength(uid)
  if (sizeBytes > hardLimits.uidBytes) {
    return `is ${sizeBytes} bytes, but the limit is ${hardLimits.uidBytes}`
  }
  const code = misleading.exec(uid.replace(visibleJoiners, ''))?.[0].codePointAt(0)
  if (code !== undefined) {
    return `contains the character U+${code.toString(16).toUpperCase().padStart(4, '0')}`
  }
  if (/^ | $| {2}/.test(uid)) return 'contains whitespace other than single spaces between words'
  return uid === uid.normalize('NFC') ? undefined : 'is not NFC-normalized'
}
