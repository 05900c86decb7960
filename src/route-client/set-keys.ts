import {
  declaredTenants,
  type RoutingTable,
  runsWithin,
  type SlotRun,
  slotOfKey
} from '@ringset/routing-table'

/**
 * Returns the sets that own a tenant's slots. An empty prefix selects users without a tenant, and
 * an undefined prefix selects all users.
 */
export function setsOfPrefix(table: RoutingTable, prefix?: string): string[] {
  if (prefix === undefined) return setsOf(table.runs)
  // A removed tenant's slots now hold users without a tenant.
  const removed = (table.splits ?? []).filter(
    split => prefix === '' && !table.tenants.some(tenant => tenant.prefix === split.prefix)
  )
  return setsOf([prefix, ...removed.map(split => split.prefix)].flatMap(one => runsOf(table, one)))
}

const setsOf = (runs: readonly SlotRun[]): string[] => [...new Set(runs.map(({ setId }) => setId))]

/** Returns a uid that maps to the set, or undefined if the set owns no slots. */
export function keyInSet(table: RoutingTable, setId: string): string | undefined {
  const { tenants, splits = [] } = table
  for (const prefix of new Set(['', ...[...tenants, ...splits].map(({ prefix }) => prefix)])) {
    const runs = runsOf(table, prefix).filter(run => run.setId === setId)
    for (let i = 0; runs.length > 0 && i < 32 * table.slotCount; i++) {
      const key = `${prefix}#${i.toString(36)}`
      const slot = slotOfKey(key, table)
      if (runs.some(({ first, count }) => slot >= first && slot < first + count)) return key
    }
  }
  return undefined
}

/** Returns the slot runs for names whose longest matching prefix is `prefix`. */
function runsOf(table: RoutingTable, prefix: string): SlotRun[] {
  const { runs, slotCount, splits = [] } = table
  const declared = declaredTenants(table)
  const first = slotCount * (1 + splits.findIndex(split => split.prefix === prefix))
  const common = { first, count: declared[0]?.first ?? slotCount }
  const range = declared.find(tenant => tenant.prefix === prefix) ?? common
  return runsWithin(runs, range.first, range.first + range.count)
}
