import {
  formerNameWords,
  nameWords,
  termsOf as textTerms,
  wordsOf
} from '@ringset/protocol/features'
import { type RecordChange, recordLimits } from '@ringset/protocol/packets'
import { directoryRecords, splitPersonKey, termSeparator } from '@ringset/protocol/records'
import anyAscii from 'any-ascii'
import type { Records } from '../records/records.ts'
import { SharedIndex } from '../records/shared-index.ts'

/** The maximum number of indexed words per name or handle, and the maximum term length. */
const wordsMax = 8
const termLength = 64
/** The number of entries read per lookup. */
export const entriesRead = 200
/** The prefix of the term that places a profile in the list of all people. No word contains it. */
const listMark = '*'

interface Named {
  readonly name: string
  readonly handle: string
}

/** The rules of version 5.0.0 apply until the upgrade is finalized. */
export type TermRules = 'current' | 'former'

/**
 * The terms of a profile. One write holds the copies of its old terms under both rules, those of
 * its new terms, and its picture, and must stay within `recordLimits.changes`.
 */
const termsMax = { current: 15, former: 16 } as const

/**
 * The terms under which a profile is found: every rotation of the words in its name and in its
 * handle. `ann lee` and `lee ann` turn a two-word query into a single key range.
 */
export function termsOf(profile: Named, rules: TermRules): string[] {
  if (profile.handle === '') return []
  const terms = spellingsOf(profile, rules).flatMap(all => {
    const words = all.slice(0, wordsMax)
    return words.map((_, i) => termOf([...words.slice(i), ...words.slice(0, i)]))
  })
  return [...[...new Set(terms)].slice(0, termsMax[rules]), listTermOf(profile)]
}

/** The terms under which a profile may be stored. */
export const possibleTermsOf = (profile: Named): string[] => [
  ...new Set([...termsOf(profile, 'current'), ...termsOf(profile, 'former')])
]

/** Chinese family names whose pronunciation differs from the character's usual reading. */
const familyNames = new Map(
  '曾zeng 单shan 單shan 解xie 仇qiu 区ou 區ou 朴piao 查zha 乐yue 樂yue 沈shen 翟zhai 覃qin 缪miao'
    .split(' ')
    .map(entry => [entry[0]!, entry.slice(1)])
)

/**
 * Returns word lists: for the name, the handle, the name in Latin letters, and the parts of their
 * words.
 */
export function spellingsOf({ name, handle }: Named, rules: TermRules): string[][] {
  const split = rules === 'former' ? formerNameWords : nameWords
  const words = split(name)
  // The former words keep the letters that folding merges, which are read differently.
  const latin = formerNameWords(name)
    .map((word, i) => (i === 0 && familyNames.get(word)) || split(anyAscii(word)).join(''))
    .filter(word => word !== '')
  const spellings = [words, split(handle), latin]
  // Each syllable is a separate word, so add the joined forms that people type: `chen meiling` and
  // `chenmeiling`.
  if (latin.length >= 2 && /^[\p{sc=Han}\p{sc=Hangul}]/u.test(name))
    spellings.push([latin[0]!, latin.slice(1).join('')], [latin.join('')])
  return rules === 'former' ? spellings : [...spellings, ...[name, handle].map(partsOf)]
}

/** The words of a name, with the parts of a word in its place. Empty if no word has parts. */
function partsOf(name: string): string[] {
  const terms = textTerms(name)
  const split = terms.filter((term, i) => term.isPart || !terms[i + 1]?.isPart)
  return terms.some(term => term.isPart) ? wordsOf(split) : []
}

/** The list of all people is sorted by this term. It is the same under both rules. */
export function listTermOf({ name, handle }: Named): string {
  return termOf([listMark, ...formerNameWords(`${name} ${handle}`)])
}

function termOf(words: readonly string[]): string {
  return [...words.join(' ')].slice(0, termLength).join('').trimEnd()
}

/** Whether a term may lack the end of its words. */
export const isCut = (term: string): boolean => [...term].length >= termLength - 1

/** Whether each word of the query is a prefix of one of `words`. */
export function matches(query: readonly string[], words: readonly string[]): boolean {
  return query.every(wanted => words.some(word => word.startsWith(wanted)))
}

/**
 * Finds users by term prefix. The key of an entry is the term and the uid. Its owner depends on the
 * tenant and the first character, so a lookup is one request, whatever the number of users and
 * sets.
 */
export class PeopleIndex {
  readonly #records: Records
  readonly #index: SharedIndex<0>

  constructor(records: Records) {
    this.#records = records
    this.#index = new SharedIndex(records, directoryRecords.person)
  }

  /** For each of `terms`, writes its entry if it is `wanted`, and deletes the entry otherwise. */
  async write(
    prefix: string,
    uid: string,
    terms: Iterable<string>,
    wanted: readonly string[]
  ): Promise<void> {
    const byOwner = new Map<string, RecordChange[]>()
    for (const term of terms) {
      const owner = ownerOf(prefix, term)
      const key = term + termSeparator + uid
      const change = wanted.includes(term)
        ? this.#index.entries.putting(key, 0)
        : this.#index.entries.deleting(key)
      byOwner.set(owner, [...(byOwner.get(owner) ?? []), change])
    }
    const writes = [...byOwner].map(async ([owner, changes]) => {
      while (changes.length > 0)
        await this.#records.write(owner, changes.splice(0, recordLimits.changes))
    })
    // Let the writes to available sets finish even if one fails.
    await Promise.allSettled(writes)
    await Promise.all(writes)
  }

  /** The record changes that update the user's copies of the entries. */
  copying(prefix: string, uid: string, before: string[], wanted: string[]): RecordChange[] {
    return [...new Set([...before, ...wanted])].map(term =>
      this.#index.copying({
        owner: ownerOf(prefix, term),
        key: term + termSeparator + uid,
        value: wanted.includes(term) ? 0 : undefined
      })
    )
  }

  /** Finds at least `count` candidates, if that many exist. Their profiles may no longer match. */
  async find(prefix: string, query: readonly string[], count: number) {
    let isPartial = false
    const uids = new Set<string>()
    // Abbreviated or reordered words are matched against the entries for one of the words.
    const longest = query.reduce((best, word) => (word.length > best.length ? word : best))
    for (const start of new Set([termOf(query), termOf([longest])])) {
      const range = { prefix: start, limit: entriesRead, tenant: prefix }
      const page = await this.#index.list(ownerOf(prefix, start), range)
      isPartial ||= page.isPartial
      for (const { term, uid } of page.items.map(({ key }) => splitPersonKey(key))) {
        if (matches(query, term.split(' '))) uids.add(uid)
      }
      if (uids.size >= count) break
    }
    return { uids: [...uids], isPartial }
  }

  /**
   * A page of the list of all people. An entry is valid only if its profile still has its `term`.
   */
  async list(prefix: string, after: string | undefined, limit: number) {
    const range = { after, limit, tenant: prefix }
    const { items, ...rest } = await this.#index.list(ownerOf(prefix, listMark), range)
    return { entries: items.map(({ key }) => splitPersonKey(key)), ...rest }
  }
}

function ownerOf(prefix: string, term: string): string {
  return `${prefix}#people/${term.codePointAt(0)!.toString(16)}`
}
