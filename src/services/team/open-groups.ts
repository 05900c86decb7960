import { setImmediate as nextTurn } from 'node:timers/promises'
import { ignoring } from '@ringset/base'
import { foldedWithBreaks } from '@ringset/base/input'
import { nameWords, type OpenGroup, termsOf, wordsOf } from '@ringset/protocol/features'
import { teamRecords } from '@ringset/protocol/records'
import { LRUCache } from 'lru-cache'
import type { ServiceContext } from '../foundation/context/context.ts'
import { readAvailable } from '../foundation/records/sets.ts'

/** The maximum number of groups that a request returns, and of 200-group pages that it examines. */
const resultsMax = 50
const pagesMax = 5
/**
 * How many characters of a group's text are searched, after folding. The longest
 * texts in any language fit, but not texts made of characters that expand to whole phrases, such as
 * U+FDFA.
 */
const searchedLength = 2_048
/** The number of characters that a search tokenizes per event loop turn. */
const turnLength = 4_096

/**
 * Caches the words of each group's text, each preceded by a space. A text is split once for all
 * searches, and its author was already charged for this work (ADR 310).
 */
const wordsByText = new LRUCache<string, string>({
  maxSize: 8 * 1024 * 1024,
  sizeCalculation: (words, text) => 100 + words.length + text.length
})

/** Returns a function that reads `wordsByText` on behalf of one search. */
function wordReader(): (text: string) => Promise<string> {
  let splitLength = 0
  return async text => {
    const known = wordsByText.get(text)
    if (known !== undefined) return known
    const searched = foldedWithBreaks(text, searchedLength).slice(0, searchedLength)
    const words = ` ${wordsOf(termsOf(searched)).join(' ')}`
    wordsByText.set(text, words)
    splitLength += searched.length
    if (splitLength >= turnLength) {
      splitLength = 0
      await nextTurn()
    }
    return words
  }
}

/**
 * A page of the open groups of the user's tenant that match `text`. It may be empty even if `next`
 * is set.
 */
export async function findOpenGroups(
  context: ServiceContext,
  uid: string,
  text: string,
  after?: string
) {
  const { asBackend, config, directory, records } = context
  const own = directory.prefixOf(uid)
  // Without isolation, the groups of a tenant's users need not have its prefix.
  const range = config.cluster.isolateTenants ? { prefix: own, tenant: own } : {}
  const query = [...new Set(nameWords(text))].map(word => ` ${word}`)
  const readWords = wordReader()
  const names: string[] = []
  let next = after
  let isPartial = false
  for (let pages = 0; pages < pagesMax && names.length < resultsMax; pages++) {
    const page = await records.collection(teamRecords.openGroup).find({ ...range, after: next })
    for (const { key, value } of page.items) {
      if (![own, ''].includes(directory.prefixOf(key))) continue
      const words =
        query.length > 0 ? await readWords(`${key} ${value.title} ${value.description}`) : ''
      if (query.every(start => words.includes(start))) names.push(key)
    }
    isPartial ||= page.isPartial
    next = page.next
    if (next === undefined) break
    // Skip past the other tenant's names, so that the page cursor reveals none of them.
    const prefix = directory.prefixOf(next)
    if (prefix !== own && prefix !== '') next = `${prefix}\u{10ffff}`
  }
  if (names.length > resultsMax) next = names[resultsMax - 1]
  const { found, hasGaps } = await readAvailable(names.slice(0, resultsMax), async name => {
    const info = await asBackend()
      .group(name, { uid })
      .info()
      .catch(ignoring('NOT_MEMBER', 'GROUP_NOT_FOUND'))
    if (info === undefined) return undefined
    const { title, description, memberCount, state } = info
    return {
      name,
      title,
      description,
      memberCount,
      isMember: state === 'member'
    } satisfies OpenGroup
  })
  return { groups: found, isPartial: isPartial || hasGaps, next }
}
