/*
 * Finds people whose search terms are still those of version 5.0.0. No lookup can find every
 * spelling under those terms, so a search reads the tenant's whole list of people, and applies the
 * current rules to it. A long list is kept for a few seconds, like the profile cache, so that the
 * cost does not grow with the number of searches.
 */

import { within } from '@ringset/base/async'
import { termsOf as textTerms, wordsOf } from '@ringset/protocol/features'
import { LRUCache } from 'lru-cache'
import { readAvailable } from '../records/sets.ts'
import { entriesRead, isCut, matches, spellingsOf } from './people-index.ts'
import type { ProfileStore } from './profile-store.ts'

interface People {
  /** For each uid, words that include those of each spelling. */
  readonly words: Map<string, readonly string[]>
  isPartial: boolean
}

/** A list of up to this many people is read for each search. */
const freshPeople = 1_000
const keptMs = 10_000
/** After this time, a search answers with what it has. The list is still read to its end. */
const waitMs = 5_000
const profilesAtOnce = 50
const emoji = /\p{ExtPict}|\p{RI}|\u20e3/u

export class UnmigratedPeople {
  readonly #store: ProfileStore
  /** The long lists that are being read, or were read a moment ago. */
  readonly #lists = new LRUCache<string, Promise<People>>({ max: 16, ttlAutopurge: true })

  constructor(store: ProfileStore) {
    this.#store = store
  }

  /** Finds candidates, whose profiles may not match. */
  async find(prefix: string, query: readonly string[]) {
    // The list has no emoji, so a query of nothing else needs the profiles.
    const listed = query.filter(word => !emoji.test(word))
    const readsProfiles = listed.length === 0
    const key = `${readsProfiles} ${prefix}`
    const people = await within(
      waitMs,
      this.#lists.get(key) ?? this.#list(key, prefix, readsProfiles)
    )
    if (people === undefined) return { uids: [], isPartial: true }
    const wanted = readsProfiles ? query : listed
    const found = people.words.entries().filter(([, words]) => matches(wanted, words))
    return { uids: found.map(([uid]) => uid).toArray(), isPartial: people.isPartial }
  }

  /** Reads a list, and shares it with later searches once it has turned out to be long. */
  #list(key: string, prefix: string, readsProfiles: boolean): Promise<People> {
    const lists = this.#lists
    const share = (): Promise<People> | undefined => {
      if (!lists.has(key)) lists.set(key, reading)
      return lists.get(key) === reading ? undefined : lists.get(key)
    }
    const keep = (isKept: boolean): void => {
      if (lists.get(key) !== reading) return
      if (isKept) lists.set(key, reading, { ttl: keptMs })
      else lists.delete(key)
    }
    const reading: Promise<People> = this.#read(prefix, readsProfiles, share)
    reading.then(
      ({ isPartial }) => keep(!isPartial),
      () => keep(false)
    )
    return reading
  }

  /** @param share returns the list of another search, if that is being read already. */
  async #read(
    prefix: string,
    readsProfiles: boolean,
    share: () => Promise<People> | undefined
  ): Promise<People> {
    const people: People = { words: new Map(), isPartial: false }
    let after: string | undefined
    do {
      const shared = people.words.size >= freshPeople ? share() : undefined
      if (shared !== undefined) return await shared
      const { entries, next, isPartial } = await this.#store.index.list(prefix, after, entriesRead)
      for (const { uid, term } of entries) people.words.set(uid, wordsOfEntry(term))
      const unknown = entries.filter(({ term }) => readsProfiles || isCut(term))
      while (unknown.length > 0) {
        const { hasGaps } = await readAvailable(
          unknown.splice(0, profilesAtOnce),
          async ({ uid }) => {
            const profile = await this.#store.get(uid)
            if (profile) people.words.set(uid, spellingsOf(profile, 'current').flat())
          }
        )
        people.isPartial ||= hasGaps
      }
      people.isPartial ||= isPartial
      after = next
    } while (after !== undefined)
    return people
  }
}

/** The former terms end at a joiner, so each word is also joined with those after it. */
function wordsOfEntry(term: string): string[] {
  const pieces = term.split(' ')
  const joined = pieces.slice(1, -1).map((_, i) => pieces.slice(i + 1).join(''))
  return wordsOf(textTerms([term, ...joined].join(' ')))
}
