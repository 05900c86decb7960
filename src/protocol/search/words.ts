import { RingsetError } from '../../base/errors.ts'
import { platformBytes } from '../../base/platform-bytes.ts'
import { emptyHash, extendHash, hashValue } from '../../base/text-hash.ts'
import { messageTypes } from '../content/message-check.ts'
import type { Message } from '../packets/layouts.ts'
import { searchLimits } from '../packets/user-data-kinds.ts'
import { normalized } from './normal-form.ts'
import { stringAtKey } from './pack-tokens.ts'

/*
 * What a search matches (ADR 111). Archives store the results of `indexKeys`, and the directory
 * those of `nameWords`, so a change of these rules needs a migration that computes them again.
 */

/** Scripts that do not separate all words by spaces. */
const unspacedScripts = ['Han', 'Hiragana', 'Katakana', 'Hangul', 'Thai', 'Lao', 'Khmer', 'Myanmar']
const unspaced = `[${unspacedScripts.map(script => `\\p{sc=${script}}`).join('')}ー]`
const letter = '[\\p{L}\\p{N}\\p{M}]'
const termPattern = new RegExp(`(?:(?=${letter})${unspaced})+|(?:(?!${unspaced})${letter})+`, 'gu')
const runPattern = new RegExp(`^${unspaced}`, 'u')
const nonAscii = /[^\0-\x7f]/
/** Accents, the vowel marks of Arabic, and variation selectors. */
const ignoredMarks = /[\u0300-\u036f]|[\u064b-\u0652]|[\ufe00-\ufe0f]/g
/** A letter decomposes into at most four characters, but some signs expand to whole phrases. */
const decomposedLength = 4 * searchLimits.textLength

/** The text without case, accents and differences of width. */
function folded(text: string): string {
  if (!nonAscii.test(text)) return text.toLowerCase()
  const plain = normalized(text, 'NFKD')
    .slice(0, decomposedLength)
    .toLowerCase()
    .replace(ignoredMarks, '')
  const composed = plain.replaceAll('ß', 'ss').replaceAll('ς', 'σ').normalize('NFC')
  return composed.slice(0, searchLimits.textLength)
}

/** Words, and runs of the characters of an unspaced script. */
const termsOf = (foldedText: string): string[] => foldedText.match(termPattern) ?? []

/** The words of a name in the directory. Each character of a run is one. */
export function nameWords(name: string): string[] {
  return termsOf(folded(name)).flatMap(term => (runPattern.test(term) ? [...term] : term))
}

/** The part of a body that is searched; empty for bytes. */
export function searchedText({ type, body }: Pick<Message, 'type' | 'body'>): string {
  const isText = type === messageTypes.text || type === messageTypes.url
  const bytes = isText ? body : type === messageTypes.structured && stringAtKey(body, 'text')
  if (!bytes) return ''
  const start = platformBytes.view(bytes.subarray(0, 3 * searchLimits.textLength))
  return platformBytes.decode(start).slice(0, searchLimits.textLength)
}

/** All pairs of neighbours in a run. */
function pairsOf(run: string): string[] {
  const characters = [...run]
  return characters.slice(1).map((next, i) => characters[i] + next)
}

const keyOf = (token: string, before = emptyHash): number =>
  hashValue(extendHash(before, token)) | 0
const keysOf = (tokens: readonly string[]): number[] => [...new Set(tokens.map(one => keyOf(one)))]

/** Signed 32-bit hashes of the words of a text, and of the characters and pairs of its runs. */
export function indexKeys(text: string): number[] {
  const keys: number[] = []
  for (const term of termsOf(folded(text))) {
    let previous: number | undefined
    for (const token of runPattern.test(term) ? term : [term]) {
      const state = extendHash(emptyHash, token)
      keys.push(keyOf('', state))
      if (previous !== undefined) keys.push(keyOf(token, previous))
      previous = state
    }
  }
  return [...new Set(keys)]
}

/** The words of a search. A text matches if it has each word as a whole, and each run anywhere. */
export class SearchQuery {
  readonly #terms: readonly string[]
  readonly #words: readonly string[]
  #comparedLength = 0

  /** Throws BAD_SEARCH. */
  constructor(words: string) {
    this.#terms = [...new Set(termsOf(folded(words)))]
    if (this.#terms.length === 0) throw new RingsetError('BAD_SEARCH')
    this.#words = this.#terms.filter(term => !runPattern.test(term))
  }

  /** The `indexKeys` of each matching text include these. Other texts may have them too. */
  keys(): number[] {
    return keysOf(
      this.#terms.flatMap(term => {
        const pairs = runPattern.test(term) ? pairsOf(term) : []
        return pairs.length > 0 ? pairs : term
      })
    )
  }

  /** The characters that `matches` has processed since the last call. */
  takeWork(): number {
    const length = this.#comparedLength
    this.#comparedLength = 0
    return length
  }

  matches(text: string): boolean {
    const plain = folded(text)
    this.#comparedLength += Math.max(text.length, plain.length)
    if (!this.#terms.every(term => plain.includes(term))) return false
    const terms = new Set(termsOf(plain))
    return this.#words.every(word => terms.has(word))
  }
}
