import { ignoring } from '@ringset/core/base/errors.ts'
import type { OpenGroup } from '@ringset/core/protocol/records/profile.ts'
import { teamRecords } from '@ringset/core/protocol/records/team-records.ts'
import { nameWords } from '@ringset/core/protocol/search/words.ts'
import type { ServiceContext } from '../../foundation/context/context.ts'
import { matches } from '../../foundation/directory/people-index.ts'
import { readAvailable } from '../../foundation/records/sets.ts'

/** One request returns this many groups, and examines this many pages of 200. */
const resultsMax = 50
const pagesMax = 5

/**
 * A page of the open groups of the user's tenant that match `text`. It may be empty with `next`.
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
  const query = nameWords(text)
  const names: string[] = []
  let next = after
  let isPartial = false
  for (let pages = 0; pages < pagesMax && names.length < resultsMax; pages++) {
    const page = await records.collection(teamRecords.openGroup).find({ ...range, after: next })
    for (const { key, value } of page.items) {
      if (![own, ''].includes(directory.prefixOf(key))) continue
      if (matches(query, nameWords(`${key} ${value.title} ${value.description}`))) names.push(key)
    }
    isPartial ||= page.isPartial
    next = page.next
    if (next === undefined) break
    // The position must not reveal a name of another tenant, so it skips all of them.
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
