import { RingsetError } from '@ringset/base'
import { EmptySlots, namesPage, type PayloadOf } from '@ringset/protocol/packets'
import { rangeOf, slotOfKey, slotTotal, type TenantName } from '@ringset/routing-table'
import type { ServiceContext } from '../context/context.ts'

type Context = Pick<ServiceContext, 'table' | 'asBackend'>

/** Limits per page. */
const requestsMax = 256
const slotsAtOnce = 32

export interface NameQuery {
  /** `owners` are all users with any data, even retired ones. */
  readonly of: 'users' | 'groups' | 'owners' | 'rooms'
  /** Without it, the names of all tenants and of none are listed. */
  readonly tenant?: TenantName | undefined
  /** The page ends with the slot that brings it to this many names. */
  readonly enough?: number
  /** Whether to skip the slots of a set that is down, instead of rejecting. */
  readonly allowsPartial?: boolean
}

export interface NamePage {
  readonly names: string[]
  /** The position of the first slot that had names. */
  readonly start: string | undefined
  /** Undefined after the last page. */
  readonly next: string | undefined
  readonly isPartial: boolean
}

/** The slots in which a tenant can have names, or all slots. Throws NO_TABLE. */
export function slotsOfTenant(context: Pick<Context, 'table'>, tenant: TenantName | undefined) {
  const { table } = context.table()
  if (table === undefined) throw new RingsetError('NO_TABLE')
  if (tenant === undefined) return { first: 0, count: slotTotal(table) }
  const slot = slotOfKey(tenant.prefix, table)
  const { first, count } = rangeOf(tenant.prefix, table.tenants) ?? {
    first: slot - (slot % table.slotCount),
    count: table.slotCount
  }
  return { first, count }
}

/**
 * A page of names, which may be empty although more follow. It iterates by slot, so it is complete
 * even while slots move. Its cost does not depend on the names of other tenants.
 * @param position `next` of the previous page, or an empty string.
 */
export async function scanNames(
  context: Context,
  query: NameQuery,
  position: string
): Promise<NamePage> {
  const { of, tenant, enough = namesPage, allowsPartial } = query
  const { first, count } = slotsOfTenant(context, tenant)
  // A position counts from the tenant's first slot, which changes if it gets slots of its own.
  const [, offset = 0, last = ''] = /^(\d+) (.*)$/s.exec(position) ?? []
  let [slot, after] = [first + Number(offset), last]
  const here = (): string => `${slot - first} ${after}`
  const end = first + count
  const prefix = tenant?.prefix
  const wanted = {
    groups: of === 'groups',
    prefix,
    ...((of === 'owners' || of === 'rooms') && { of })
  }
  const names: string[] = []
  const empty = new EmptySlots()
  let start: string | undefined
  let isPartial = false
  const skip = (error: RingsetError): PayloadOf<'NAMES_OK'> => {
    if (!allowsPartial || error.code !== 'SET_UNAVAILABLE') throw error
    isPartial = true
    return { names: [], next: '', scanned: undefined }
  }
  for (let requests = 0; slot < end && requests < requestsMax && names.length < enough;) {
    // One slot may fill the page, or most slots may be empty, so the batch size doubles each round.
    const length = after === '' ? Math.min(requests + 1, slotsAtOnce) : 1
    const slots = [slot]
    for (let next = slot + 1; next < end && slots.length < length; next++)
      if (!empty.has(next)) slots.push(next)
    // Scanning ahead pays only once the first slots have turned out to be nearly empty.
    const scans = requests > names.length && empty.scansAhead(slot)
    const reads = slots.map((slot, i) => {
      const request = { ...wanted, slot, after, scansAhead: (i === 0 && scans) || undefined }
      return context.asBackend().request(slot, 'NAMES', request).catch(skip)
    })
    requests += slots.length
    for (const [i, page] of (await Promise.all(reads)).entries()) {
      empty.take(page)
      slot = slots[i]!
      // A router of the previous release ignores the prefix.
      const found = page.names.filter(name => name.startsWith(prefix ?? ''))
      if (found.length > 0) start ??= here()
      names.push(...found)
      after = page.next
      if (after === '') slot++
      if (after !== '' || names.length >= enough) break
    }
    while (after === '' && empty.has(slot)) slot++
  }
  const now = slotsOfTenant(context, tenant)
  if (now.first !== first) return await scanNames(context, query, position)
  // A split during a page adds slots, which the next page reads.
  return { names, start, isPartial, next: slot < first + now.count ? here() : undefined }
}
