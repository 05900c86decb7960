import { ancestorsOf, isProduction } from '../../protocol/table/lineage.ts'
import type { RoutingTable } from '../../protocol/table/table.ts'

/** Also changes a cluster that is in production, so that all earlier reports become stale. */
export function withTakeover(table: RoutingTable, takeoverEpoch: number): RoutingTable {
  return { ...table, lineage: { mode: 'production', ancestors: ancestorsOf(table), takeoverEpoch } }
}

/**
 * A node has found another owner in a store. A takeover changes the stores before the table, so the
 * report counts only if the node knew of the last takeover before it read the store.
 * @param knownEpoch of the node's table before that read.
 */
export function withReplacement(table: RoutingTable, knownEpoch: number): RoutingTable {
  const { lineage } = table
  if (!isProduction(table) || knownEpoch < (lineage?.takeoverEpoch ?? 0)) return table
  return { ...table, lineage: { ...lineage, mode: 'replaced', ancestors: ancestorsOf(table) } }
}
