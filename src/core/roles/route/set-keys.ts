import { slotOfKey } from '#protocol/table/slot-of.ts'
import type { RoutingTable } from '#protocol/table/table.ts'

/** The sets with slots of the tenant with this prefix: empty for no tenant, undefined for all. */
export function setsOfPrefix(table: RoutingTable, prefix?: string): string[] {
  return [...new Set(runsOf(table, prefix).map(({ setId }) => setId))]
}

/** A uid whose slot the set owns. Undefined if it has no slots. */
export function keyInSet(table: RoutingTable, setId: string): string | undefined {
  for (const prefix of ['', ...table.tenants.map(tenant => tenant.prefix)]) {
    const runs = runsOf(table, prefix).filter(run => run.setId === setId)
    for (let i = 0; runs.length > 0 && i < 32 * table.slotCount; i++) {
      const key = `${prefix}#${i.toString(36)}`
      const slot = slotOfKey(key, table)
      if (runs.some(({ first, count }) => slot >= first && slot < first + count)) return key
    }
  }
  return undefined
}

function runsOf({ runs, tenants, slotCount }: RoutingTable, prefix: string | undefined) {
  if (prefix === undefined) return runs
  const common = { first: 0, count: tenants[0]?.first ?? slotCount }
  const { first, count } = tenants.find(tenant => tenant.prefix === prefix) ?? common
  return runs.filter(run => run.first < first + count && run.first + run.count > first)
}
