import { RingsetError } from '@ringset/base'
import { namesPage } from '@ringset/protocol/packets'
import { slotTotal } from '@ringset/routing-table'
import type { Call } from './method.ts'
import { pageCursorOf, pageTokenOf } from './page-token.ts'

/** Limits per page. */
const requestsMax = 256
const slotsAtOnce = 32

/**
 * A page of the users or groups that the caller owns. It iterates by slot, so it is complete even
 * while slots move. `isPartial` means that the slots of an unavailable set were skipped.
 */
export async function namePage(
  call: Call,
  of: 'users' | 'groups',
  pageToken: string | undefined
): Promise<{ names: string[]; nextPageToken: string | undefined; isPartial: boolean }> {
  const { table } = call.table()
  if (table === undefined) throw new RingsetError('NO_TABLE')
  const { first, count } = call.caller.tenant ?? { first: 0, count: slotTotal(table) }
  // A split during a page adds slots, which the next page reads.
  const endOf = (): number => first + (call.caller.tenant ? count : slotTotal(call.table().table!))
  const end = first + count
  const position = /^(\w+) (\d+) (.*)$/s.exec(pageCursorOf(call, pageToken) || `${of} ${first} `)
  if (position?.[1] !== of)
    throw new RingsetError('BAD_REQUEST', 'pageToken belongs to a different list request')
  let slot = Number(position[2])
  let after = position[3]!
  const names: string[] = []
  let isPartial = false
  const skip = (error: RingsetError) => {
    if (error.code !== 'SET_UNAVAILABLE') throw error
    isPartial = true
    return { names: [], next: '' }
  }
  for (let requests = 0; slot < end && requests < requestsMax && names.length < namesPage;) {
    // One slot may fill the page, or most slots may be empty, so the batch size doubles each round.
    const length = after === '' ? Math.min(requests + 1, slotsAtOnce, end - slot) : 1
    const reads = Array.from({ length }, (_, i) =>
      call
        .asBackend()
        .request(slot + i, 'NAMES', { slot: slot + i, groups: of === 'groups', after })
        .catch(skip)
    )
    requests += length
    for (const page of await Promise.all(reads)) {
      names.push(...page.names.filter(name => call.caller.owns(name)))
      after = page.next
      if (after === '') slot++
      if (after !== '' || names.length >= namesPage) break
    }
  }
  return {
    names,
    isPartial,
    nextPageToken: slot < endOf() ? pageTokenOf(call, `${of} ${slot} ${after}`) : undefined
  }
}
