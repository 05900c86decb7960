import { RingsetError } from '@ringset/base'
import { emptyHash, extendHash, hashValue, platformBytes } from '@ringset/base/encoding'
import { messageTypes } from '../content/message-check.ts'
import { fileLimits } from '../files.ts'
import type { Message } from '../packets/layouts.ts'
import { searchLimits } from '../packets/user-data-kinds.ts'
import { normalized } from './normal-form.ts'
import { stringAtKey, stringsInList } from './pack-tokens.ts'

/*
 * The rules for matching search queries. Archives store the results of `messageKeys`, and the
 * directory stores the results of `nameWords`, so a change of these rules needs a migration that
 * recomputes them.
 */

/** Scripts that do not separate all words by spaces. */
const unspacedScripts = ['Han', 'Hiragana', 'Katakana', 'Hangul', 'Thai', 'Lao', 'Khmer', 'Myanmar']
const unspaced = `[${unspacedScripts.map(script => `\\p{sc=${script}}`).join('')}ー]`
const letter = '[\\p{L}\\p{N}\\p{M}]'
const termPattern = new RegExp(`(?:(?=${letter})${unspaced})+|(?:(?!${unspaced})${letter})+`, 'gu')
const runPattern = new RegExp(`^${unspaced}`, 'u')
const letterPattern = new RegExp(`^${letter}`, 'u')
/** Whether a character can be part of a term. */
export const isLetter = (character: string): boolean => letterPattern.test(character)
/** Whether a term is in an unspaced script. */
export const isRun = (term: string): boolean => runPattern.test(term)
const nonAscii = /[^\0-\x7f]/
/**
 * Accents, optional vowel marks, variation selectors, and the stroke that stretches Arabic words.
 */
const ignoredMarks = /(?=[\0-\u074f\u1aad-\u1aff\u1dbf-\u1e00\ufdff-\ufe30])\p{Mn}|\u0640/gu
/** Letters that Unicode does not decompose, each with the letters that people type for it. */
const plainLetters = new Map(
  'ßss ςσ ıi ȷj łl øo đd ðd ħh ŧt ǥg ɨi ʉu ŋn þth æae œoe ɓb ɗd ɖd ƒf ƙk ƴy əe ɛe ɔo ґг'
    .split(' ')
    .map(entry => [entry[0]!, entry.slice(1)])
)
const specialLetters = new RegExp(`[${[...plainLetters.keys()].join('')}]`, 'g')
/** The word prefix lengths that are indexed. A shorter query word matches only whole words. */
const prefixLengths = [3, 4, 6, 8, 12, 16]
export const prefixLengthMin = prefixLengths[0]!
/**
 * The maximum length of a text after decomposition. A letter decomposes into at most four
 * characters, but some symbols expand to whole phrases.
 */
const decomposedLength = 4 * searchLimits.textLength

/** Folds case, accents and character width. */
export function folded(text: string): string {
  if (!nonAscii.test(text)) return text.toLowerCase()
  const plain = normalized(text, 'NFKD')
    .slice(0, decomposedLength)
    .toLowerCase()
    .replace(ignoredMarks, '')
  const composed = plain.replace(specialLetters, one => plainLetters.get(one)!).normalize('NFC')
  return composed.slice(0, searchLimits.textLength)
}

/** Splits text into terms: words, or runs of characters in an unspaced script. */
const termsOf = (foldedText: string): string[] => foldedText.match(termPattern) ?? []

/** Splits a directory name into words. In unspaced scripts, each character is a word. */
export function nameWords(name: string): string[] {
  return termsOf(folded(name)).flatMap(term => (runPattern.test(term) ? [...term] : term))
}

type Body = Pick<Message, 'type' | 'body'>
export type Searched = Body & Pick<Message, 'from'>

const decoded = (bytes: Uint8Array, bytesMax: number): string =>
  platformBytes.decode(platformBytes.view(bytes.subarray(0, bytesMax)))

export function fileNames({ type, body }: Body): string[] {
  if (type !== messageTypes.structured) return []
  const names = stringsInList(body, 'files', 'name', fileLimits.filesPerMessage)
  return names.map(name => decoded(name, fileLimits.nameBytes))
}

/** Returns a body's searchable text, including its file names. Empty for binary messages. */
export function searchedText({ type, body }: Body): string {
  const isText = type === messageTypes.text || type === messageTypes.url
  // A shortcut for the usual message, which saves a tenth of the time to index it.
  if (isText && body.length <= searchLimits.textLength) return platformBytes.decode(body)
  const bytes = isText ? body : type === messageTypes.structured && stringAtKey(body, 'text')
  // Split file names into words, so that `report` and `2026` both find `SalesReport2026.pdf`.
  const names = fileNames({ type, body }).map(
    name => `${name} ${name.replace(innerWordStart, ' ')} `
  )
  const text = bytes ? decoded(bytes, 3 * searchLimits.textLength) : ''
  return (names.join('') + text).slice(0, searchLimits.textLength)
}

const innerWordStart = /(?<=\p{Ll})(?=\p{Lu})|(?<=\p{L})(?=\d)|(?<=\d)(?=\p{L})/gu

const prefixesOf = (word: string): string[] =>
  prefixLengths.filter(length => length <= word.length).map(length => word.slice(0, length))

/** The bigrams of a run. */
function pairsOf(run: string): string[] {
  const characters = [...run]
  return characters.slice(1).map((next, i) => characters[i] + next)
}

const keyOf = (token: string, before = emptyHash): number =>
  hashValue(extendHash(before, token)) | 0
const keysOf = (tokens: readonly string[]): number[] => [
  ...new Set(tokens.map(token => keyOf(token)))
]

/**
 * Returns the tokens for search filters. They contain a space, so they cannot collide with words.
 */
export const filterTokens = (from: string, hasFiles: boolean): string[] => [
  ...(from === '' ? [] : [`from ${from}`]),
  ...(hasFiles ? ['has files'] : [])
]

/** Returns the keys under which an archive indexes a message, or none if it has no text. */
export function messageKeys(message: Searched): number[] {
  const text = searchedText(message)
  if (text === '') return []
  return [...indexKeys(text), ...keysOf(filterTokens(message.from, fileNames(message).length > 0))]
}

/** Signed 32-bit hashes of words and their prefixes, and of the characters and bigrams of runs. */
export function indexKeys(text: string): number[] {
  const keys: number[] = []
  for (const term of new Set(termsOf(folded(text)))) {
    if (!runPattern.test(term)) {
      keys.push(keyOf(term), ...prefixesOf(term).map(prefix => keyOf(prefix)))
      continue
    }
    let previous: number | undefined
    for (const token of term) {
      const state = extendHash(emptyHash, token)
      keys.push(keyOf('', state))
      if (previous !== undefined) keys.push(keyOf(token, previous))
      previous = state
    }
  }
  return [...new Set(keys)]
}

interface Filters {
  readonly from?: string | undefined
  readonly hasFiles?: boolean | undefined
}

/**
 * The cost per character or byte in each step of a comparison. A unit takes at most about 5 ns,
 * even for the slowest texts.
 */
const workOf = { scan: 1, unpack: 12, foldUnicode: 16, splitAscii: 8, splitUnicode: 40 } as const

/** The pairs of quotation marks that keyboards and phones produce. */
const quotation = /["“”„«»「『]([^"“”„«»「」『』]*)["“”«»」』]/g

/** Extracts the quoted phrases, in the form that `matches` looks for in a text's terms. */
function phrasesOf(foldedWords: string): string[] {
  return [...foldedWords.matchAll(quotation)].flatMap(([, quoted]) => {
    const terms = termsOf(quoted!)
    if (terms.length === 0) return []
    // A run in an unspaced script may match inside a longer run.
    const [before, after] = [terms[0]!, terms.at(-1)!].map(term =>
      runPattern.test(term) ? '' : ' '
    )
    return `${before}${terms.join(' ')}${after}`
  })
}

const isAsciiLetter = (unit: number): boolean =>
  (unit >= 0x61 && unit <= 0x7a) || (unit >= 0x30 && unit <= 0x39)

/** Whether a query word matches a word of a folded ASCII text. */
function beginsAsciiWord(text: string, word: string): boolean {
  for (let at = text.indexOf(word); at >= 0; at = text.indexOf(word, at + word.length)) {
    if (isAsciiLetter(text.charCodeAt(at - 1))) continue
    if (word.length >= prefixLengthMin || !isAsciiLetter(text.charCodeAt(at + word.length))) {
      return true
    }
  }
  return false
}

/**
 * A search query. A text matches if each query word is a prefix of one of its words, and each run
 * of an unspaced script occurs in it. A quoted phrase must match whole, consecutive words.
 */
export class SearchQuery {
  readonly terms: readonly string[]
  readonly from: string
  readonly hasFiles: boolean
  readonly #words: readonly string[]
  readonly #phrases: readonly string[]
  #work = 0

  /** Parses a query. Throws BAD_SEARCH. */
  constructor(words: string, { from = '', hasFiles = false }: Filters = {}) {
    this.from = from
    this.hasFiles = hasFiles
    this.terms = [...new Set(termsOf(folded(words)))]
    const hasOnlyFilters = words === '' && (from !== '' || hasFiles)
    if (this.terms.length === 0 && !hasOnlyFilters) throw new RingsetError('BAD_SEARCH')
    this.#words = this.terms.filter(term => !runPattern.test(term))
    this.#phrases = phrasesOf(folded(words))
  }

  /**
   * Returns keys that are in the `messageKeys` of every matching message. False positives are
   * possible.
   */
  keys(): number[] {
    const tokens = this.terms.flatMap(term => {
      const pairs = runPattern.test(term) ? pairsOf(term) : []
      return pairs.length > 0 ? pairs : (prefixesOf(term).at(-1) ?? term)
    })
    return keysOf([...tokens, ...filterTokens(this.from, this.hasFiles)])
  }

  /** Whether a message passes the filters and its text matches the query. */
  finds(message: Searched): boolean {
    if (this.from !== '' && message.from !== this.from) return false
    if (message.type === messageTypes.structured) this.#work += message.body.length * workOf.unpack
    if (this.hasFiles && fileNames(message).length === 0) return false
    const text = searchedText(message)
    return text !== '' && this.matches(text)
  }

  /** Returns the cost of the comparisons since the last call: see `workOf`. */
  takeWork(): number {
    const work = this.#work
    this.#work = 0
    return work
  }

  matches(text: string): boolean {
    this.#work += text.length * workOf.scan
    if (this.terms.length === 0) return true
    const isAscii = !nonAscii.test(text)
    const plain = folded(text)
    const length = Math.max(text.length, plain.length)
    if (!isAscii) this.#work += length * workOf.foldUnicode
    if (!this.terms.every(term => this.#includes(plain, term))) return false
    if (this.#words.length + this.#phrases.length === 0) return true
    this.#work += length * (isAscii ? workOf.splitAscii : workOf.splitUnicode)
    // Splitting the text would take most of the time to verify a result.
    if (isAscii && this.#phrases.length === 0) {
      this.#work += this.#words.length * length * workOf.scan
      return this.#words.every(word => beginsAsciiWord(plain, word))
    }
    const spaced = ` ${termsOf(plain).join(' ')} `
    if (!this.#phrases.every(phrase => this.#includes(spaced, phrase))) return false
    return this.#words.every(word =>
      this.#includes(spaced, word.length < prefixLengthMin ? ` ${word} ` : ` ${word}`)
    )
  }

  #includes(text: string, part: string): boolean {
    this.#work += text.length * workOf.scan
    return text.includes(part)
  }
}
