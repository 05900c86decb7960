import { randomInt } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { namesOfAll, normalized } from '@ringset/base/input'
import unhomoglyph from 'unhomoglyph'

/** The length limits, in characters. */
export const nameLimits = {
  /** @limit Sign-in and profiles: characters of the name in a profile → `BAD_PROFILE` */
  name: 64,
  /** @limit Sign-in and profiles: characters per handle → `BAD_PROFILE` */
  handle: 32,
  /** @limit Sign-in and profiles: characters per status → `BAD_PROFILE` */
  status: 140
} as const

/** Invisible and bidirectional control characters. Those used in emoji and as joiners are kept. */
const unseen =
  /(?!\u200c|\u200d|\ufe0f)[\p{Cc}\p{Cs}\p{Cf}\p{Co}\p{Default_Ignorable_Code_Point}\u2800]/gu
const stackedMarks = /(\p{M}{4})\p{M}+/gu
const word = '(?:[\\p{L}\\p{Nd}]\\p{M}{0,3})+'
const handlePattern = new RegExp(`^${word}(?:[._-]${word})*$`, 'u')
/** Scripts that share many look-alike letters, more than confusable skeletons detect. */
const similarScripts = ['Latin', 'Cyrillic', 'Greek', 'Armenian', 'Cherokee', 'Coptic'].map(
  script => new RegExp(`\\p{sc=${script}}`, 'u')
)
/** The recommended scripts of UAX 31. Others have blank letters and marks, or lack fonts. */
const commonScripts = `Arab Armn Beng Bopo Cyrl Deva Ethi Geor Grek Gujr Guru Hang Hani Hebr Hira
  Kana Khmr Knda Laoo Latn Mlym Mymr Orya Sinh Taml Telu Thaa Thai Tibt`
  .split(/\s+/)
  .map(script => `\\p{sc=${script}}`)
  .join('')
const ofCommonScript = new RegExp(`[${commonScripts}]`, 'u')
const ofRareScript = new RegExp(`[^${commonScripts}\\p{sc=Common}\\p{sc=Inherited}]`, 'u')

/** Truncates the input, because identity providers and back ends can send text of any length. */
const headOf = (text: string): string => text.slice(0, 1_024)

/** Normalizes text to a single NFC line without invisible characters. */
function plainLine(text: string): string {
  const visible = normalized(headOf(text).replace(/\s/gu, ' ').replace(unseen, ''), 'NFC')
  return visible.replace(stackedMarks, '$1').replace(/ +/g, ' ').trim()
}

const lengthOf = (text: string): number => [...text].length
const cut = (text: string, length: number): string => [...text].slice(0, length).join('')
const refused = (text: string): RingsetError => new RingsetError('BAD_PROFILE', text)

/** Validates a name and returns its stored form. Throws BAD_PROFILE. */
export function checkedName(given: string): string {
  const name = plainLine(given)
  if (!/[\p{L}\p{N}\p{S}]/u.test(name) || lengthOf(name) > nameLimits.name) {
    throw refused(`a name must have 1 to ${nameLimits.name} characters`)
  }
  // Reject `@`, because `Ann @ann` would look like a name followed by its handle.
  if (name.normalize('NFKC').includes('@')) throw refused('a name must not contain @')
  return name
}

/** Validates a status and returns its stored form. Throws BAD_PROFILE. */
export function checkedStatus(given: string): string {
  const status = plainLine(given)
  if (lengthOf(status) <= nameLimits.status) return status
  throw refused(`a status must have at most ${nameLimits.status} characters`)
}

/** The form in which handles are stored and compared. */
export function normalHandle(given: string): string {
  // Round-tripping through upper case unifies letters with two lower-case forms, such as σ and ς.
  return normalized(headOf(given), 'NFKC')
    .toUpperCase()
    .toLowerCase()
    .normalize('NFKC')
    .replace(/^@/, '')
}

/** Validates a handle and returns its stored form. Throws BAD_PROFILE. */
export function checkedHandle(given: string): string {
  const handle = normalHandle(given.trim())
  const fault = handleFault(handle)
  if (fault === undefined) return handle
  throw refused(`a handle ${fault}`)
}

function handleFault(handle: string): string | undefined {
  if (handle === '' || lengthOf(handle) > nameLimits.handle) {
    return `must have 1 to ${nameLimits.handle} characters`
  }
  if (!handlePattern.test(handle) || /\p{Default_Ignorable_Code_Point}/u.test(handle)) {
    return 'must consist of letters and digits, with single dots, underscores or hyphens between them'
  }
  if (namesOfAll.includes(handle))
    return `cannot be ${handle}, because @${handle} mentions everyone`
  const scripts = similarScripts.filter(script => script.test(handle))
  const isMixed = scripts.length > 1 || (ofCommonScript.test(handle) && ofRareScript.test(handle))
  return isMixed ? 'must not mix scripts such as Latin and Cyrillic' : undefined
}

/**
 * Returns a case-insensitive skeleton (Unicode UTS 39, section 4), which is equal for handles that
 * look alike. Claims are stored under it, so a new version of the data needs a migration.
 */
export function skeletonOf(handle: string): string {
  const skeleton = (text: string): string => unhomoglyph(text.normalize('NFD')).normalize('NFD')
  // Fonts draw a repeated combining mark over the first one, and a dot above replaces the dot of i
  // and j.
  return skeleton(skeleton(handle).toLowerCase())
    .replace(/(\p{Mn})\1+/gu, '$1')
    .replaceAll('\u0237', 'j')
    .replace(/(?<=[ij])\u0307/g, '')
}

/** The naming information that a sign-in provides about a user. */
export interface NameHints {
  readonly uid: string
  readonly name?: string | undefined
  readonly userName?: string | undefined
}

const localPart = (text: string): string => text.replace(/^@/, '').split('@')[0]!

/** Sanitizes arbitrary text into a valid name; undefined if nothing remains. */
export function nameFrom(text: string | undefined): string | undefined {
  const name = cut(
    plainLine(localPart(normalized(headOf(text ?? ''), 'NFKC'))),
    nameLimits.name
  ).trim()
  return /[\p{L}\p{N}\p{S}]/u.test(name) ? name : undefined
}

/** Valid handles for a new user, in the order in which they are tried. */
export function handlesFor({ uid, name, userName }: NameHints): string[] {
  const suffixLength = 7
  const stem =
    [userName, name, uid]
      .map(text => normalHandle(localPart(text ?? '')).replace(/[^\p{L}\p{Nd}\p{M}._-]+/gu, '.'))
      .map(text => cut(text.replace(/([._-])[._-]+/g, '$1'), nameLimits.handle - suffixLength))
      .map(text => text.replace(/^[._-]|[._-]$/g, ''))
      .find(text => handleFault(text) === undefined) ?? 'user'
  // Generate many candidates, because most of them may belong to unavailable sets.
  const digits = [2, 3, 4, ...Array<number>(32).fill(suffixLength)]
  const numbers = [2, 3, ...digits.map(n => randomInt(10 ** (n - 1), 10 ** n))]
  return [stem, ...numbers.map(number => `${stem}${number}`)]
}
