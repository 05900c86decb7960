/*
 * Turns text into search terms, for messages, people and groups.
 *
 * A word can be read in several ways: `A004711` also contains the numbers `004711` and `4711`, and
 * a word with a soft break also contains its pieces. So the terms form a graph. Each term leads
 * from one position to a later one, and two terms are consecutive if the second starts where the
 * first ends. Emoji take no room, so that they never part the words of a phrase.
 *
 * Archives and the directory store keys that derive from these terms. A change of the rules needs
 * a migration: see former-terms.ts.
 */

import { foldedWithBreaks, softBreak } from '@ringset/base/input'
import { searchLimits } from '../packets/user-data-kinds.ts'

export interface Term {
  /** Folded. */
  readonly text: string
  /**
   * A `word` is matched from its beginning. A `run` of an unspaced script, or of `emoji`, is
   * matched anywhere.
   */
  readonly kind: 'word' | 'run' | 'emoji'
  readonly from: number
  readonly to: number
  /** True for a piece of a word, or a number in it. A query consists only of whole terms. */
  readonly isPart: boolean
}

/** Scripts that do not separate all words by spaces. */
const unspacedScripts = ['Han', 'Hiragana', 'Katakana', 'Hangul', 'Thai', 'Lao', 'Khmer', 'Myanmar']
export const unspaced = `[${unspacedScripts.map(script => `\\p{sc=${script}}`).join('')}ー]`

const [other, letter, numeral, runLetter, emoji, flagHalf, soft, mark] = [1, 2, 3, 4, 5, 6, 7, 8]
/** The first pattern that matches gives the class of a folded character. */
const classPatterns: readonly (readonly [RegExp, number])[] = [
  [/\d/, numeral],
  [new RegExp(softBreak), soft],
  [/\p{RI}/u, flagHalf],
  // U+20E3 is the frame of a keycap.
  [/\p{ExtPict}|\u20e3/u, emoji],
  [/[^\p{L}\p{N}\p{M}]/u, other],
  [new RegExp(unspaced, 'u'), runLetter],
  [/\p{M}/u, mark]
]
/** The class of each character in the two first planes. 0 until it is first used. */
const classes = new Uint8Array(0x20000)

function classOf(code: number): number {
  if (classes[code]) return classes[code]
  const character = String.fromCodePoint(code)
  const found = classPatterns.find(([pattern]) => pattern.test(character))?.[1] ?? letter
  if (code < classes.length) classes[code] = found
  return found
}

const wordClasses = (1 << letter) | (1 << numeral) | (1 << soft) | (1 << mark)
/** For each class that can begin a term, the classes that continue the term, as bits. */
const continuations: Readonly<Record<number, number>> = {
  [letter]: wordClasses,
  [numeral]: wordClasses,
  [runLetter]: (1 << runLetter) | (1 << soft),
  [emoji]: (1 << emoji) | (1 << soft),
  [flagHalf]: (1 << flagHalf) | (1 << soft)
}

/** A part spans at most this many pieces, so that the number of terms stays linear. */
const piecesMax = 3

/** The terms of a text, each whole term followed by its parts. */
export const termsOf = (text: string): Term[] =>
  termsOfFolded(foldedWithBreaks(text, searchLimits.textLength))

/** Like `termsOf`, for the result of `foldedWithBreaks`. */
export function termsOfFolded(plain: string): Term[] {
  const terms: Term[] = []
  let position = 0
  for (let at = 0; at < plain.length;) {
    const start = at
    const first = classOf(plain.codePointAt(at)!)
    const continuing = continuations[first] ?? 0
    let seen = 0
    do {
      const code = plain.codePointAt(at)!
      const next = classOf(code)
      if (at > start && (continuing & (1 << next)) === 0) break
      seen |= 1 << next
      at += code > 0xffff ? 2 : 1
    } while (at < plain.length)
    if (continuing === 0) continue
    const written = plain.slice(start, at)
    const pieces = seen & (1 << soft) ? written.split(softBreak).filter(Boolean) : undefined
    const whole = pieces?.join('') ?? written
    const from = position
    if (first === emoji || first === flagHalf) {
      for (const text of first === emoji ? [whole] : whole.match(/..?/gu)!) {
        terms.push({ text, kind: 'emoji', from, to: from, isPart: false })
      }
    } else if (first === runLetter) {
      terms.push({ text: whole, kind: 'run', from, to: ++position, isPart: false })
    } else {
      position += pieces?.length ?? 1
      const word: Term = { text: whole, kind: 'word', from, to: position, isPart: false }
      terms.push(word)
      if (seen & (1 << numeral)) addNumbers(word, terms)
      if (pieces !== undefined) addPieces(pieces, from, terms)
    }
  }
  return terms
}

/** Adds each run of digits in a word, with and without its leading zeros. */
function addNumbers({ text: word, from, to }: Term, terms: Term[]): void {
  for (const text of word.match(/\d+/g) ?? []) {
    if (text !== word) terms.push({ text, kind: 'word', from, to, isPart: true })
    const number = text[0] === '0' ? text.replace(/^0+(?=\d)/, '') : text
    if (number !== text) terms.push({ text: number, kind: 'word', from, to, isPart: true })
  }
}

function addPieces(pieces: readonly string[], start: number, terms: Term[]): void {
  for (let first = 0; first < pieces.length; first++) {
    let text = ''
    for (let end = first + 1; end <= Math.min(first + piecesMax, pieces.length); end++) {
      if (end - first === pieces.length) break
      text += pieces[end - 1]
      const piece: Term = { text, kind: 'word', from: start + first, to: start + end, isPart: true }
      terms.push(piece)
      addNumbers(piece, terms)
    }
  }
}

/** The terms that a query consists of. */
export const wholeTerms = (text: string): Term[] => termsOf(text).filter(term => !term.isPart)

/** Terms as the words of a name, in which each character of a run is a word. */
export function wordsOf(terms: readonly Pick<Term, 'text' | 'kind'>[]): string[] {
  return terms.flatMap(({ text, kind }) =>
    kind === 'word' || /^\p{RI}/u.test(text) ? text : [...text]
  )
}

/** The whole words of a name, or of a search for a name. */
export const nameWords = (name: string): string[] => wordsOf(wholeTerms(name))
