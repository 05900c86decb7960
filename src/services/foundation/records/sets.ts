import { errorCodes, RingsetError } from '@ringset/base'
import type { PayloadOf, StoredRecord } from '@ringset/protocol/packets'

/** The sets of one routing table. */
export interface Sets {
  /** Changes whenever a slot has moved. */
  readonly layout: number
  /**
   * @param tenant a tenant's prefix, or an empty string for users without a tenant. If omitted, all
   * sets with slots are returned.
   */
  ids(tenant?: string): string[]
  /** An owner whose records are in this set. */
  ownerIn(setId: string): string
  call(
    setId: string,
    kind: 'RECORDS_FIND',
    payload: PayloadOf<'RECORDS_FIND'>
  ): Promise<PayloadOf<'RECORDS_FIND_OK'>>
}

/** For use in `catch`: rethrows unless the error means that a set is unavailable. */
export function ignoreUnavailable(error: unknown): undefined {
  if (!(error instanceof RingsetError && errorCodes[error.code].retry)) throw error
}

/**
 * Returns the results of `read` in order, omitting undefined. `hasGaps` means that some input's set
 * did not respond.
 */
export async function readAvailable<I, T>(
  inputs: readonly I[],
  read: (input: I) => Promise<T | undefined>
): Promise<{ found: T[]; hasGaps: boolean }> {
  let hasGaps = false
  const skip = (error: unknown): undefined => {
    ignoreUnavailable(error)
    hasGaps = true
  }
  const results = await Promise.all(inputs.map(input => read(input).catch(skip)))
  return { found: results.filter(result => result !== undefined), hasGaps }
}

/** Merges the pages from the sets that respond. Rejects if no set responds. */
export async function findInSets(
  sets: Sets,
  tenant: string | undefined,
  request: PayloadOf<'RECORDS_FIND'>
): Promise<{ records: StoredRecord[]; next: string | undefined; isPartial: boolean }> {
  const calls = sets.ids(tenant).map(id => sets.call(id, 'RECORDS_FIND', request))
  const answers = await Promise.all(calls.map(call => call.catch(ignoreUnavailable)))
  const pages = answers.filter(page => page !== undefined)
  if (pages.length === 0) await calls[0]
  const found = pages.flatMap(page => page.records)
  const all = [...new Map(found.map(record => [`${record.key}\n${record.owner}`, record])).values()]
  all.sort((a, b) => (a.key < b.key ? -1 : 1))
  // Stop at the earliest page end, because that set's later records would be missing.
  const ends = pages.flatMap(page => page.next || [])
  if (all.length > request.limit) ends.push(all[request.limit - 1]!.key)
  const [next] = ends.sort()
  const records = all.filter(({ key }) => next === undefined || key <= next)
  return { records, next, isPartial: pages.length < calls.length }
}
