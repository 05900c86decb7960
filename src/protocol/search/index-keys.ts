/*
 * The keys of the routers' search index. Unlike an archive's keys (words.ts), they never outlive a
 * process, so they can change with any release. They are built for speed and size:
 *
 * - A word has a key for each prefix, so that a rare word does not share its key with a common one.
 * - A run has a key for each character and each bigram. Most bigrams are unique, so they share a
 *   few thousand keys. A query also requires the characters, which removes nearly all collisions.
 *
 * Invariant: a message that a query finds has all of the query's keys.
 */

import { emptyHash, extendHash, hashValue } from '@ringset/base/encoding'
import { type Term, termsOf } from './terms.ts'
import {
  fileNames,
  filterTokens,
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

function addTermKeys({ text, kind }: Pick<Term, 'text' | 'kind'>, keys: KeySink): void {
  let state = emptyHash
  if (kind === 'word') {
    const length = Math.min(text.length, prefixLengthMax)
    for (let at = 0; at < length; at++) {
      state = withUnit(state, text.charCodeAt(at))
      if (at + 1 >= prefixLengthMin || at + 1 === length) keys.push(keyOf(state))
    }
    return
  }
  for (let at = 0; at < text.length;) {
    const code = text.codePointAt(at)!
    if (at > 0) keys.push(keyOf(withUnit(state, code)) & bigramMask)
    state = withUnit(emptyHash, code)
    keys.push(keyOf(state))
    at += code > 0xffff ? 2 : 1
  }
}

/** Appends a message's keys, possibly with duplicates. A message without text has none. */
export function addMessageKeys(message: Searched, keys: KeySink): void {
  const text = searchedText(message)
  if (text === '') return
  for (const term of termsOf(text)) addTermKeys(term, keys)
  for (const token of filterTokens(message.from, fileNames(message).length > 0)) {
    keys.push(tokenKey(token))
  }
}

/** Returns at least one key, all of which a message must have for the query to find it. */
export function queryKeys({ terms, from, hasFiles }: SearchQuery): number[] {
  const ofTerms = terms.flatMap(term => {
    const keys: number[] = []
    addTermKeys(term, keys)
    return term.kind === 'word' ? keys.slice(-1) : keys
  })
  return [...new Set([...ofTerms, ...filterTokens(from, hasFiles).map(tokenKey)])]
}
