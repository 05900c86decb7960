/*
 * Folding removes the differences that nobody searches for. It follows Unicode's NFKC_Casefold
 * (compatibility forms, case, default-ignorable characters), and also removes accents and maps all
 * decimal digits to ASCII. Names that must be unique have their own rules.
 */

import { normalized } from './normal-form.ts'

/** A place where some writers split a word and others do not, such as the Persian half-space. */
export const softBreak = '\u200c'

const nonAscii = /[^\0-\x7f]/
/** Marks, jamo and breaks depend on their neighbours, and a surrogate is half a character. */
const dependent = /[\p{M}\p{Cs}\u1100-\u11ff\u200c]/u
/** Superscripts, fractions and signs such as ㎏, which decompose into letters and digits. */
const signs = /(?=\p{CWKCF})(?!\p{Alpha}|\p{ExtPict})[\p{So}\p{Sc}\p{No}]/gu
/** Emoji that would decompose into letters, such as ™. */
const decomposingEmoji = /((?=\p{CWKCF})(?!\p{Alpha})\p{ExtPict})/u
/** Accents, optional vowel marks, the stroke that stretches Arabic words, and skin tones. */
const marks =
  /(?=[\0-\u074f\u0870-\u08ff\u1aad-\u1aff\u1dbf-\u1e00\ufdff-\ufe30])\p{Mn}|\u0640|\p{EMod}/gu
const ignorable = /(?![\u200b\u200c])\p{DI}/gu
/** The second group is set where a break would part a letter from what combines with it. */
const breaks = /[\u200b\u200c]+(?=([\p{M}\u1160-\u11ff])?)/gu
const digit = /\p{Nd}/u

/** Letters that Unicode leaves apart, each with the letters that people type for it. */
const plainLetters = new Map(
  [
    'ςσ ȷj łl øo đd ðd ħh ŧt ǥg ɨi ʉu ŋn þth æae œoe ɓb ɗd ɖd ƒf ƙk ƴy əe ɛe ɔo ґг',
    // Persian and Urdu keyboards have their own yeh, kaf and heh.
    'یي ىي ےي کك ڪك ةه ۃه ەه ہه ھه ٱا',
    // Malayalam and Bengali letters that are also written with a virama and a joiner.
    'ൺണ് ൻന് ർര് ൽല് ൾള് ൿക് ৎত্',
    // Apostrophes that count as letters.
    "ʼ' ʻ' ʹ'"
  ]
    .flatMap(line => line.split(' '))
    .map(entry => [entry[0]!, entry.slice(1)])
)
const replaced = new RegExp(`[${[...plainLetters.keys()].join('')}]|(?![0-9])\\p{Nd}`, 'gu')

/** Unicode encodes the digits of each script in a row, from 0 to 9. */
function plainDigit(character: string): string {
  const code = character.codePointAt(0)!
  let first = code
  while (digit.test(String.fromCodePoint(first - 1))) first--
  const value = `${(code - first) % 10}`
  plainLetters.set(character, value)
  return value
}

/**
 * A letter decomposes into at most this many characters. Some symbols expand to whole phrases, and
 * a text that is full of them is cut.
 */
const expansionMax = 4

/** Folds a text, and keeps its soft breaks. @param lengthMax limits the expansion of the text. */
export function foldedWithBreaks(text: string, lengthMax = 16_384): string {
  if (!nonAscii.test(text)) return text.toLowerCase()
  return foldedByUnits(text) ?? foldedWhole(text, lengthMax)
}

/** For each UTF-16 code unit, its folded form plus one, or -1 if it has none. 0 until used. */
let unitFolds: Int32Array | undefined

/** Most texts can be folded unit by unit, which is several times faster than normalizing them. */
function foldedByUnits(text: string): string | undefined {
  unitFolds ??= new Int32Array(0x10000)
  let result = ''
  let copied = 0
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at)
    if (unitFolds[unit] === 0) {
      const plain = foldedWhole(text[at]!, 2)
      const isSimple = plain.length === 1 && !dependent.test(`${text[at]} ${plain}`)
      unitFolds[unit] = isSimple ? plain.charCodeAt(0) + 1 : -1
    }
    const plain = unitFolds[unit]! - 1
    if (plain < 0) return undefined
    if (plain === unit) continue
    result += text.slice(copied, at) + String.fromCharCode(plain)
    copied = at + 1
  }
  return result + text.slice(copied)
}

function foldedWhole(text: string, lengthMax: number): string {
  const decomposed = text
    .replace(ignorable, '')
    .replace(signs, `${softBreak}$&${softBreak}`)
    .split(decomposingEmoji)
    .map((part, i) => (i % 2 === 0 ? normalized(part, 'NFKD') : part))
    .join('')
    .slice(0, expansionMax * lengthMax)
  // The round trip is Unicode's full case folding, except for the final sigma.
  const plain = decomposed
    .replace(marks, '')
    .toLowerCase()
    .toUpperCase()
    .toLowerCase()
    .replace(replaced, one => plainLetters.get(one) ?? plainDigit(one))
    .replace(breaks, (_, combining) => (combining ? '' : softBreak))
  return normalized(plain, 'NFC').slice(0, lengthMax)
}

/** Folds a text, to compare it as a whole. */
export const searchFolded = (text: string): string =>
  foldedWithBreaks(text).replaceAll(softBreak, '')
