/*
 * The keys of the routers' search index. Unlike an archive's keys (words.ts), they never outlive a
 * process, so they can change with any release. They are built for speed and size:
 *
 * - A word has a key for each prefix, so that a rare word does not share its key with a common one.
 * - A run of an unspaced script has a key for each character and each bigram. Most bigrams are
 *   unique, so they share a few thousand keys. A query also requires the characters, which removes
 *   nearly all of the collisions.
 *
 * Invariant: a message that a query finds has all of the query's keys.
 */

import { emptyHash, extendHash, hashValue } from '@ringset/base/encoding'
import {
  fileNames,
  filterTokens,
  folded,
  isLetter,
  isRun,
  prefixLengthMin,
  type Searched,
  type SearchQuery,
  searchedText
} from './words.ts'

/** The width of a key. A query matches about one unrelated message in two million. */
export const keyBits = 26
const bigramMask = 0xfff << (keyBits - 12)
const prefixLengthMax = 20

const keyOf = (state: number): number => hashValue(state) >>> (32 - keyBits)
const withUnit = (state: number, unit: number): number => Math.imul(state ^ unit, 0x01000193)
const tokenKey = (token: string): number => keyOf(extendHash(emptyHash, token))

/** The only key of a text that an edit has replaced, but which a former member may still see. */
export const replacedKey = tokenKey('was replaced')

/** Receives keys. An array will do. */
export interface KeySink {
  length: number
  push(key: number): unknown
}

const [separator, spaced, unspaced] = [1, 2, 3]
const needsContext = -1
/** Marks and Hangul jamo combine with their neighbors, and a surrogate is half a character. */
const combining = /[\p{M}\p{Cs}\u1100-\u11ff]/u
/** For each UTF-16 code unit, its class, and its folded form plus one. 0 until it is first used. */
const classes = new Uint8Array(0x10000)
const folds = new Int32Array(0x10000)

function classOf(character: string): number {
  return isLetter(character) ? (isRun(character) ? unspaced : spaced) : separator
}

function classAt(text: string, at: number, unit: number): number {
  if (unit < 0xd800 || unit >= 0xe000) {
    classes[unit] ||= classOf(String.fromCharCode(unit))
    return classes[unit]
  }
  const start = unit < 0xdc00 ? at : at - 1
  const code = text.codePointAt(start) ?? 0
  return code > 0xffff ? classOf(String.fromCodePoint(code)) : separator
}

function learnFold(unit: number): number {
  const character = String.fromCharCode(unit)
  const plain = folded(character)
  const isSimple = plain.length === 1 && !combining.test(character) && !combining.test(plain)
  folds[unit] = isSimple ? plain.charCodeAt(0) + 1 : needsContext
  return folds[unit]
}

/**
 * Appends the keys of a text. Most texts can be folded unit by unit, which is several times faster
 * than normalizing them.
 * @returns false if it has stopped, because the text must be folded as a whole.
 */
function addTextKeys(text: string, isFolded: boolean, keys: KeySink): boolean {
  let word = emptyHash
  let length = 0
  let previous: number | undefined
  for (let at = 0; at <= text.length; at++) {
    let unit = at < text.length ? text.charCodeAt(at) : 0x20
    if (!isFolded) unit = (folds[unit]! || learnFold(unit)) - 1
    if (unit < 0) return false
    const kind = classAt(text, at, unit)
    if (kind === spaced) {
      word = withUnit(word, unit)
      if (++length >= prefixLengthMin && length <= prefixLengthMax) keys.push(keyOf(word))
    } else if (length > 0) {
      if (length < prefixLengthMin) keys.push(keyOf(word))
      word = emptyHash
      length = 0
    }
    if (kind === unspaced) {
      if (previous !== undefined) keys.push(keyOf(withUnit(previous, unit)) & bigramMask)
      previous = withUnit(emptyHash, unit)
      keys.push(keyOf(previous))
    } else previous = undefined
  }
  return true
}

/** Appends a message's keys, possibly with duplicates. A message without text has none. */
export function addMessageKeys(message: Searched, keys: KeySink): void {
  const text = searchedText(message)
  if (text === '') return
  const start = keys.length
  if (!addTextKeys(text, false, keys)) {
    keys.length = start
    addTextKeys(folded(text), true, keys)
  }
  for (const token of filterTokens(message.from, fileNames(message).length > 0)) {
    keys.push(tokenKey(token))
  }
}

/** Returns at least one key, all of which a message must have for the query to find it. */
export function queryKeys({ terms, from, hasFiles }: SearchQuery): number[] {
  const ofTerms = terms.flatMap(term => {
    const keys: number[] = []
    addTextKeys(term, true, keys)
    return isRun(term) ? keys : keys.slice(-1)
  })
  return [...new Set([...ofTerms, ...filterTokens(from, hasFiles).map(tokenKey)])]
}
