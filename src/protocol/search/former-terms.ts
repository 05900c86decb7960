/*
 * The search terms of version 5.0.0, under which it has stored the keys of archived messages and of
 * people. They are needed to find what is not migrated yet, to delete it, and to keep a rollback
 * possible. Never change them.
 */

import { normalized } from '@ringset/base/input'
import { searchLimits } from '../packets/user-data-kinds.ts'
import { type Term, unspaced, wordsOf } from './terms.ts'

const letter = '[\\p{L}\\p{N}\\p{M}]'
const termPattern = new RegExp(
  `((?:(?=${letter})${unspaced})+)|(?:(?!${unspaced})${letter})+`,
  'gu'
)
const marks = /(?=[\0-\u074f\u1aad-\u1aff\u1dbf-\u1e00\ufdff-\ufe30])\p{Mn}|\u0640/gu
const plainLetters = new Map(
  'ßss ςσ ıi ȷj łl øo đd ðd ħh ŧt ǥg ɨi ʉu ŋn þth æae œoe ɓb ɗd ɖd ƒf ƙk ƴy əe ɛe ɔo ґг'
    .split(' ')
    .map(entry => [entry[0]!, entry.slice(1)])
)
const specialLetters = new RegExp(`[${[...plainLetters.keys()].join('')}]`, 'g')

export function formerTerms(text: string): Pick<Term, 'text' | 'kind'>[] {
  const plain = normalized(text, 'NFKD')
    .slice(0, 4 * searchLimits.textLength)
    .toLowerCase()
    .replace(marks, '')
    .replace(specialLetters, one => plainLetters.get(one)!)
    .normalize('NFC')
    .slice(0, searchLimits.textLength)
  return [...plain.matchAll(termPattern)].map(([text, run]) => ({
    text,
    kind: run ? 'run' : 'word'
  }))
}

export const formerNameWords = (name: string): string[] => wordsOf(formerTerms(name))
