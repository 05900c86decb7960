import { RingsetError } from '@ringset/base'
import { parseSession } from '@ringset/protocol'
import { EmptySlots, userDataPage } from '@ringset/protocol/packets'
import { type RoutingTable, slotOfKey, slotTotal, tenantOf } from '@ringset/routing-table'
import type { ServiceContext } from '../foundation/context/context.ts'
import { scanNames } from '../foundation/tenants/name-scan.ts'
import { TenantStore } from '../foundation/tenants/tenant-store.ts'
import { TeamLinks } from './team-links.ts'

/** A page ends after this many requests, or after this long. */
const pageRequests = 128
const pageMs = 1_000
const namesAtOnce = 8

interface Visit {
  readonly prefix: string
  readonly separator: string
  readonly position: string
  readonly reindexEpoch: number
  readonly findsDividedGroups: boolean
  readonly findsTakenHandles: boolean
}

/**
 * A page of the users and groups with a prefix: see `VisitTenant` in control.proto. It reads only
 * the slots that such names can have. Rejects with router errors.
 */
export async function visitTenant(context: ServiceContext, visit: Visit) {
  const { prefix, separator, position, reindexEpoch, findsDividedGroups, findsTakenHandles } = visit
  const { table } = context.table()
  if (table === undefined || table.epoch < reindexEpoch) throw new RingsetError('NO_TABLE')
  if (position.startsWith('links ')) return await visitLinks(context, visit)
  if (position.startsWith('rooms ')) return await visitRooms(context, visit)
  const { first, end } = separator
    ? { first: 0, end: slotTotal(table) }
    : slotsOfPrefix(table, prefix)
  const [, number = first, kind = 'users', last = ''] = /^(\d+) (\w+) (.*)$/s.exec(position) ?? []
  let [slot, groups, after] = [Number(number), kind === 'groups', last]
  const page = { users: [] as string[], groups: [] as string[] }
  const newHandles = new Map<string, string>()
  const takenHandles = new Map<string, string>()
  const dividedGroups: string[] = []
  const visitUser = async (uid: string): Promise<void> => {
    const handle = reindexEpoch > 0 ? await context.directory.reindex(uid) : undefined
    if (handle !== undefined) newHandles.set(uid, handle)
    const taken = findsTakenHandles ? await context.directory.handleTakenOutside(uid) : undefined
    if (taken !== undefined) takenHandles.set(uid, taken)
    const owned = findsDividedGroups ? await groupsOwnedBy(context, uid) : []
    dividedGroups.push(...owned.filter(name => !name.startsWith(prefix)))
  }
  const visitGroup = async (name: string): Promise<void> => {
    if (!findsDividedGroups) return
    const { owner, dissolved } = await context.asBackend().group(name).info()
    if (!dissolved && owner !== '' && !owner.startsWith(prefix)) dividedGroups.push(name)
  }
  const empty = new EmptySlots()
  const endMs = context.clock.nowMs() + pageMs
  for (let left = pageRequests; slot < end && left > 0 && context.clock.nowMs() < endMs; left--) {
    const scansAhead = groups ? undefined : empty.scansAhead(slot)
    const request = { slot, groups, after, scansAhead }
    const found = await context.asBackend().request(slot, 'NAMES', request)
    empty.take(found)
    const names = found.names.filter(name => isVisited(name, visit, table))
    page[groups ? 'groups' : 'users'].push(...names)
    while (names.length > 0) {
      await Promise.all(names.splice(0, namesAtOnce).map(groups ? visitGroup : visitUser))
    }
    after = found.next
    if (after === '' && groups) slot++
    if (after === '') groups = !groups
    while (empty.has(slot)) slot++
  }
  const nextPart = separator ? 'rooms ' : 'links '
  const next = slot < end ? `${slot} ${groups ? 'groups' : 'users'} ${after}` : nextPart
  return {
    ...page,
    newHandles: Object.fromEntries(newHandles),
    takenHandles: Object.fromEntries(takenHandles),
    dividedGroups,
    invited: [],
    next
  }
}

const noNames = { users: [], groups: [], dividedGroups: [], newHandles: {}, takenHandles: {} }

/** Rooms that a separator would capture count as groups. Only those with settings are stored. */
async function visitRooms(context: ServiceContext, visit: Visit) {
  const position = visit.position.slice('rooms '.length)
  const { names, next } = await scanNames(context, { of: 'rooms' }, position)
  const groups = names.filter(name => isVisited(name, visit, context.table().table!))
  return { ...noNames, groups, invited: [], next: next === undefined ? 'links ' : `rooms ${next}` }
}

/**
 * The last pages of a visit cover invitation links. A change of the tenant deletes its team links,
 * and its plan counts the unused personal links.
 */
async function visitLinks(context: ServiceContext, visit: Visit) {
  const { prefix, position, reindexEpoch } = visit
  const after = position.slice('links '.length) || undefined
  const pageOf = (invited: string[], next: string | undefined) => {
    return { ...noNames, invited, next: next === undefined ? '' : `links ${next}` }
  }
  if (reindexEpoch > 0) {
    const { splits, tenants } = context.table().table!
    const split = splits?.find(one => one.prefix === prefix)
    if (split && !tenants.some(one => one.prefix === prefix))
      await new TenantStore(context).forget(split.tenant, prefix)
    return pageOf([], await new TeamLinks(context).deleteOlder(prefix, reindexEpoch, after))
  }
  const { accounts, next, isPartial } = await context.accounts.list(after, prefix)
  if (isPartial) throw new RingsetError('SET_UNAVAILABLE', 'a set that stores accounts is down')
  return pageOf(
    accounts.flatMap(({ uid, state }) =>
      state === 'invited' && isVisited(uid, visit, context.table().table!) ? uid : []
    ),
    next
  )
}

function isVisited(name: string, { prefix, separator }: Visit, table: RoutingTable): boolean {
  if (separator === '') return name.startsWith(prefix)
  return tenantOf(name, table)?.id !== tenantOf(name, { ...table, tenantSeparator: separator })?.id
}

async function groupsOwnedBy(context: ServiceContext, uid: string): Promise<string[]> {
  const names: string[] = []
  for (let skip = 0; ; skip += userDataPage) {
    const request = { uid, groups: true, skip, limit: userDataPage }
    const { conversations } = await context.asBackend().request(uid, 'USER_DATA', request)
    for (const { session, role } of conversations) {
      if (role === 'owner') names.push(parseSession(session).routingKey)
    }
    if (conversations.length < userDataPage) return names
  }
}

/** A slot range covering all names with this prefix, except those under a longer split prefix. */
function slotsOfPrefix(table: RoutingTable, prefix: string): { first: number; end: number } {
  const slot = slotOfKey(prefix, table)
  const first = slot - (slot % table.slotCount)
  return { first, end: first + table.slotCount }
}
