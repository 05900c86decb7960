import { list, oneOf, struct, text } from '../../base/fields.ts'
import type { ClusterMode, RoutingTable } from './table.ts'

/** More restores than the ids of events have eras for. */
const ancestorsMax = 1_024

export const lineageField = struct({
  mode: oneOf(['production', 'trial', 'replaced']),
  ancestors: list(text(12), ancestorsMax)
})

/** A cluster that version 1.0.0 has restored is in production, as it was before its upgrade. */
export function modeOf(table: Pick<RoutingTable, 'lineage'>): ClusterMode {
  return table.lineage?.mode ?? 'production'
}

/** Whether the cluster may change other systems. False while the table is unknown. */
export function isProduction(table: Pick<RoutingTable, 'lineage'> | undefined): boolean {
  return table !== undefined && modeOf(table) === 'production'
}

/** The ids of the clusters from which this one descends by restores, the oldest first. */
export function ancestorsOf(table: Pick<RoutingTable, 'lineage' | 'origin'>): readonly string[] {
  return table.lineage?.ancestors ?? (table.origin === undefined ? [] : [table.origin.clusterId])
}
