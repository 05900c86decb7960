import { RingsetError } from '@ringset/base'
import { emptyHash, extendHash, hashValue, platformBytes } from '@ringset/base/encoding'
import { foldedWithBreaks, softBreak } from '@ringset/base/input'
import { messageTypes } from '../content/message-check.ts'
import { fileLimits } from '../files.ts'
import type { Message } from '../packets/layouts.ts'
import { searchLimits } from '../packets/user-data-kinds.ts'
import { formerTerms } from './former-terms.ts'
import { stringAtKey, stringsInList } from './pack-tokens.ts'
import { type Term, termsOf, termsOfFolded, wholeTerms } from './terms.ts'

/* How a query matches a message, and the keys under which an archive finds the candidates. */

/** The word prefix lengths that are indexed. A shorter query word matches only whole words. */
const prefixLengths = [3, 4, 6, 8, 12, 16]
export const prefixLengthMin = prefixLengths[0]!

const nonAscii = /[^\0-\x7f]/

type Token = Pick<Term, 'text' | 'kind'>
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

/**
 * Signed 32-bit hashes of words and their prefixes, and of the characters and bigrams of runs. They
 * include the keys of the former terms, which add nothing to an ASCII text.
 */
export function indexKeys(text: string): number[] {
  const keys = new Set<number>()
  const terms = [...termsOf(text), ...(nonAscii.test(text) ? formerTerms(text) : [])]
  for (const [term, kind] of new Map(terms.map(term => [term.text, term.kind]))) {
    if (kind === 'word') {
      for (const token of [term, ...prefixesOf(term)]) keys.add(keyOf(token))
      continue
    }
    let previous: number | undefined
    for (const token of term) {
      const state = extendHash(emptyHash, token)
      keys.add(keyOf('', state))
      if (previous !== undefined) keys.add(keyOf(token, previous))
      previous = state
    }
  }
  return [...keys]
}

interface Filters {
  readonly from?: string | undefined
  readonly hasFiles?: boolean | undefined
}

/**
 * The cost per character, byte or term in each step of a comparison. A unit takes at most about
 * 5 ns, even for the slowest texts.
 */
const workOf = { scan: 1, unpack: 12, foldUnicode: 32, split: 4, term: 16, compare: 4 } as const

/** The pairs of quotation marks that keyboards and phones produce. */
const quotation = /["“”„«»「『]([^"“”„«»「」『』]*)["“”«»」』]/

/** Terms that must be consecutive in a text. */
interface Phrase {
  readonly terms: readonly Term[]
  /** Whether the last word may be the beginning of a longer one. */
  readonly isOpen: boolean
}

/** What is quoted, or typed without a space, is a phrase. Emoji stand alone. */
function phrasesOf(words: string): Phrase[] {
  const phrases = foldedWithBreaks(words)
    .split(quotation)
    .flatMap((part, i) => {
      const isQuoted = i % 2 === 1
      return (isQuoted ? [part] : part.split(/\s+/)).flatMap(text => {
        const all = wholeTerms(text)
        const emoji = all.filter(({ kind }) => kind === 'emoji').map(term => [term])
        const lists = [all.filter(({ kind }) => kind !== 'emoji'), ...emoji]
        return lists.filter(terms => terms.length > 0).map(terms => ({ terms, isOpen: !isQuoted }))
      })
    })
  const idOf = ({ terms, isOpen }: Phrase): string => [isOpen, ...terms.map(one => one.text)].join()
  return [...new Map(phrases.map(phrase => [idOf(phrase), phrase])).values()]
}

/** Whether a term of a text matches the term with this index in a phrase. */
function fits({ text }: Term, { terms, isOpen }: Phrase, index: number): boolean {
  const { text: wanted, kind } = terms[index]!
  const isLast = index === terms.length - 1
  if (kind === 'word') {
    const isPrefix = isLast && isOpen && wanted.length >= prefixLengthMin
    return isPrefix ? text.startsWith(wanted) : text === wanted
  }
  // A phrase may begin and end inside a run.
  if (index === 0) return isLast ? text.includes(wanted) : text.endsWith(wanted)
  return isLast ? text.startsWith(wanted) : text === wanted
}

/**
 * A search query. A text matches if it contains each of the query's phrases: see "Search" in
 * docs/reference/rules.md.
 */
export class SearchQuery {
  readonly terms: readonly Token[]
  readonly from: string
  readonly hasFiles: boolean
  readonly #words: string
  readonly #phrases: readonly Phrase[]
  #work = 0

  /** Parses a query. Throws BAD_SEARCH. */
  constructor(words: string, { from = '', hasFiles = false }: Filters = {}) {
    this.from = from
    this.hasFiles = hasFiles
    this.#words = words
    this.#phrases = phrasesOf(words)
    const terms = this.#phrases.flatMap(phrase => phrase.terms)
    this.terms = [...new Map(terms.map(term => [term.text, term])).values()]
    const hasOnlyFilters = words === '' && (from !== '' || hasFiles)
    if (this.terms.length === 0 && !hasOnlyFilters) throw new RingsetError('BAD_SEARCH')
  }

  /**
   * Returns keys that are in the `messageKeys` of every matching message. False positives are
   * possible.
   */
  keys(): number[] {
    return this.#keysOf(this.terms)
  }

  /** The keys with which version 5.0.0 would search. */
  formerKeys(): number[] {
    const terms = formerTerms(this.#words)
    return this.#keysOf(terms.length > 0 ? terms : this.terms)
  }

  #keysOf(terms: readonly Token[]): number[] {
    const tokens = terms.flatMap(({ text, kind }) => {
      if (kind === 'word') return prefixesOf(text).at(-1) ?? text
      const pairs = pairsOf(text)
      return pairs.length > 0 ? pairs : text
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
    const plain = foldedWithBreaks(text, searchLimits.textLength)
    const length = Math.max(text.length, plain.length)
    if (!isAscii) this.#work += length * workOf.foldUnicode
    // Most texts fail this test, which is much cheaper than splitting them.
    const joined = isAscii ? plain : plain.replaceAll(softBreak, '')
    if (!this.terms.every(term => this.#includes(joined, term.text))) return false
    const terms = termsOfFolded(plain)
    this.#work += length * workOf.split + terms.length * workOf.term
    return this.#phrases.every(phrase => this.#hasPhrase(terms, phrase, length))
  }

  #includes(text: string, part: string): boolean {
    this.#work += text.length * workOf.scan
    return text.includes(part)
  }

  #hasPhrase(terms: readonly Term[], phrase: Phrase, length: number): boolean {
    /** The positions at which the matches of the phrase's earlier terms end. */
    let ends: Set<number> | undefined
    for (let index = 0; index < phrase.terms.length; index++) {
      this.#work += length * workOf.scan + terms.length * workOf.compare
      const follows = (term: Term): boolean =>
        fits(term, phrase, index) && (ends?.has(term.from) ?? true)
      if (index === phrase.terms.length - 1) return terms.some(follows)
      ends = new Set(terms.filter(follows).map(term => term.to))
      this.#work += ends.size * workOf.term
      if (ends.size === 0) break
    }
    return false
  }
}
