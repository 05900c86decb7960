import type { Placement, RoutingTable, SetEntry, Tenant } from './table.ts'

type Placed = Pick<RoutingTable, 'tenants' | 'placements'>

/** The tenant that owns a slot; undefined for slots of users without a tenant. */
export function tenantOfSlot({ tenants }: Placed, slot: number): Tenant | undefined {
  return tenants.find(({ first, count }) => first <= slot && slot < first + count)
}

/**
 * The placement that forbids a set from owning a slot; undefined if there is none. A *placement*
 * confines a tenant's slots to some sets. An exclusive placement also keeps all other slots out of
 * those sets.
 */
export function placementAgainst(
  table: Placed,
  slot: number,
  setId: string
): Placement | undefined {
  if (table.placements === undefined) return undefined
  const id = tenantOfSlot(table, slot)?.id
  return table.placements.find(({ tenant, sets, isExclusive }) =>
    tenant === id ? !sets.includes(setId) : isExclusive && sets.includes(setId)
  )
}

/** The active sets that are not dedicated to a tenant. */
export function sharedSets({ sets, placements = [] }: RoutingTable): SetEntry[] {
  const exclusive = placements.flatMap(placement => (placement.isExclusive ? placement.sets : []))
  return sets.filter(({ id, state }) => state === 'active' && !exclusive.includes(id))
}

/** Describes a placement for error messages: `tenant acme is placed in s2, s3`. */
export function placementText({ tenant, sets, isExclusive }: Placement): string {
  const names = sets.join(', ')
  return `tenant ${tenant} ${isExclusive ? `has exclusive use of ${names}` : `is placed in ${names}`}`
}
