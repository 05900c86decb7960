import {
  appendRuns,
  isSeparatedTenant,
  noTenant,
  type Placement,
  parentSlot,
  pinnedSlots,
  placementAgainst,
  type RoutingTable,
  runsWithin,
  separatedPrefixOf,
  sharedSets,
  slotTotal,
  type TenantSplit,
  tableLimits,
  tenantSeparators,
  validId,
  validPrefix
} from '@ringset/routing-table'
import { isSuspended } from '@ringset/routing-table/access'
import type { PinRefusal } from './pins.ts'

/** The `changedEpoch` of a split whose handles need no migration. */
const settled = 0

/** Why a tenant cannot be added, placed or removed. */
export type TenantRefusal =
  PinRefusal | 'overlappingTenant' | 'tooManyTenants' | 'fixedTenant' | 'lastSet'

/**
 * Adds a tenant by splitting its keys off every slot. Each new slot inherits the owner and the
 * ownership epoch of the slot that had its keys, so no data moves. A tenant that was removed gets
 * its former slots again. Returns the same object if the tenant exists.
 * @param epoch the epoch of the new table.
 */
export function withTenant(
  table: RoutingTable,
  { id, prefix }: { readonly id: string; readonly prefix: string },
  epoch: number
): RoutingTable | TenantRefusal {
  const { slotCount, tenants, splits = [] } = table
  if (!validId(id) || id.toLowerCase() === noTenant || !validPrefix(prefix)) return 'malformed'
  if (tenants.some(other => other.id === id && other.prefix === prefix)) return table
  // The users of such a tenant had it before it got slots, so their handles stay as they are.
  const isSeparated = separatedPrefixOf(prefix, table.tenantSeparator) === prefix
  const hasSeparator = table.tenantSeparator !== undefined && prefix.includes(table.tenantSeparator)
  if (hasSeparator && !(isSeparated && isSeparatedTenant(table, { id, prefix }))) {
    return 'overlappingTenant'
  }
  const changedEpoch = isSeparated ? settled : epoch
  const overlaps =
    tenants.some(other => other.id === id || prefix.startsWith(other.prefix)) ||
    [...tenants, ...splits].some(
      other => other.prefix !== prefix && other.prefix.startsWith(prefix)
    )
  if (overlaps) return 'overlappingTenant'
  if (tenants.length >= tableLimits.tenants) return 'tooManyTenants'
  const split = splits.some(other => other.prefix === prefix)
    ? table
    : withSplit(table, { prefix, epoch, tenant: id, changedEpoch })
  if (typeof split === 'string') return split
  const index = split.splits!.findIndex(other => other.prefix === prefix)
  const tenant = { id, prefix, first: (index + 1) * slotCount, count: slotCount }
  return {
    ...withChangedSplit(split, prefix, { tenant: id, changedEpoch }),
    tenants: [...tenants, tenant].sort((a, b) => (a.prefix < b.prefix ? -1 : 1))
  }
}

/**
 * Declares the separator. Routers tell by it how a name's storage is counted, so no prefix that has
 * ever had slots may contain it. Returns the same object if the table has this separator.
 */
export function withSeparator(
  table: RoutingTable,
  separator: string
): RoutingTable | TenantRefusal {
  if (table.tenantSeparator === separator) return table
  if (!tenantSeparators.some(one => one === separator)) return 'malformed'
  if (table.tenantSeparator !== undefined) return 'fixedTenant'
  const ranges = [...table.tenants, ...(table.splits ?? [])]
  if (ranges.some(({ prefix }) => prefix.includes(separator))) return 'overlappingTenant'
  return { ...table, tenantSeparator: separator }
}

function withSplit(table: RoutingTable, split: TenantSplit): RoutingTable | TenantRefusal {
  const next = { ...table, splits: [...(table.splits ?? []), split] }
  if (next.splits.length > tableLimits.splits || slotTotal(next) > tableLimits.slotTotal) {
    return 'tooManyTenants'
  }
  // Refuse a split during a move: the two sets could disagree on whether the moving slot still
  // includes the tenant's keys.
  if (table.moves.length > 0) return 'moving'
  const first = parentSlot(slotTotal(table), next)
  const inherited = runsWithin(table.runs, first, first + table.slotCount)
  return { ...next, runs: appendRuns(table.runs, inherited) }
}

/**
 * Removes an added tenant, its placement and its pin. Its slots remain, as slots of users without a
 * tenant. Returns the same object if there is no such tenant.
 * @param epoch the epoch of the new table.
 */
export function withoutTenant(
  table: RoutingTable,
  id: string,
  epoch: number
): RoutingTable | TenantRefusal {
  const tenant = table.tenants.find(other => other.id === id)
  if (tenant === undefined) return table
  const hasKeys = table.apiKeys?.some(key => key.tenant === id)
  if (isSeparatedTenant(table, tenant)) return 'fixedTenant'
  if (tenant.first < table.slotCount || hasKeys || isSuspended(table, tenant.prefix))
    return 'fixedTenant'
  return {
    ...withChangedSplit(withoutPlacement(table, id), tenant.prefix, { changedEpoch: epoch }),
    tenants: table.tenants.filter(other => other !== tenant),
    pins: table.pins.filter(({ match, value }) => match !== 'tenant' || value !== id)
  }
}

/**
 * Records that the user handles under a prefix have been migrated for the change at `changedEpoch`.
 * Has no effect if there has been a later change.
 */
export function withSettledSplit(
  table: RoutingTable,
  { prefix, changedEpoch }: Pick<TenantSplit, 'prefix' | 'changedEpoch'>
): RoutingTable {
  const split = table.splits?.find(other => other.prefix === prefix)
  if (changedEpoch === settled || split?.changedEpoch !== changedEpoch) return table
  return withChangedSplit(table, prefix, { changedEpoch: settled })
}

function withChangedSplit(
  table: RoutingTable,
  prefix: string,
  change: Partial<TenantSplit>
): RoutingTable {
  const splits = table.splits!.map(split =>
    split.prefix === prefix ? { ...split, ...change } : split
  )
  return { ...table, splits }
}

/**
 * Replaces the sets on which a tenant is placed; an empty list removes the placement. No moves are
 * started: the operator paces them. Returns the same object if nothing changes.
 */
export function withPlacement(
  table: RoutingTable,
  wanted: Placement
): RoutingTable | TenantRefusal {
  const { tenant, isExclusive } = wanted
  if (!table.tenants.some(({ id }) => id === tenant)) return 'unknownTenant'
  const rest = withoutPlacement(table, tenant)
  if (wanted.sets.length === 0) return rest
  const sets = [...new Set(wanted.sets)].sort()
  const known = table.placements?.find(other => other.tenant === tenant)
  if (known?.isExclusive === isExclusive && known.sets.join() === sets.join()) return table
  for (const setId of sets) {
    const state = table.sets.find(({ id }) => id === setId)?.state
    if (state === undefined) return 'unknownSet'
    if (state !== 'active') return state === 'lost' ? 'lostSet' : 'drainingSet'
  }
  const others = rest.placements ?? []
  const rivals = others.filter(other => isExclusive || other.isExclusive)
  if (rivals.some(other => other.sets.some(setId => sets.includes(setId)))) return 'pinned'
  const placements = [...others, { tenant, sets, isExclusive }]
  const next = { ...table, placements: placements.sort((a, b) => (a.tenant < b.tenant ? -1 : 1)) }
  if (sharedSets(next).length === 0) return 'lastSet'
  for (const [slot, setId] of pinnedSlots(next)) {
    if (placementAgainst(next, slot, setId) !== undefined) return 'pinned'
  }
  return next.moves.some(({ slot, to }) => placementAgainst(next, slot, to)) ? 'moving' : next
}

function withoutPlacement(table: RoutingTable, tenant: string): RoutingTable {
  const { placements: all = [], ...rest } = table
  const placements = all.filter(other => other.tenant !== tenant)
  if (placements.length === all.length) return table
  return placements.length === 0 ? rest : { ...rest, placements }
}
