import { oneOf, struct, type ValueOf } from '@ringset/base/encoding'
import { drainedZonesFault, type RoutingTable } from '@ringset/routing-table'
import { drainedZoneField } from '@ringset/routing-table/codec'

/**
 * A change to a zone's drain state.
 * - `drain`: the zone is drained, with exactly these nodes.
 * - `join`: these nodes belong to the zone too. It has no effect unless the zone is drained, so a
 *   late report cannot undo an `undrain`.
 * - `undrain`: the nodes are ignored.
 */
export const zoneChange = struct({
  step: oneOf(['drain', 'join', 'undrain']),
  drained: drainedZoneField
})
export type ZoneChange = ValueOf<typeof zoneChange>

/** Applies a zone change without advancing the epoch. Returns the same table if nothing changes. */
export function withZoneChange(
  table: RoutingTable,
  { step, drained: { zone, nodes: named } }: ZoneChange
): RoutingTable | 'malformed' {
  const { drainedZones: before = [] } = table
  const known = before.find(other => other.zone === zone)
  if (known === undefined && step !== 'drain') return table
  const zones = before.filter(other => other !== known)
  if (step !== 'undrain') {
    const nodes = [...new Set([...named, ...(step === 'join' ? known!.nodes : [])])].sort()
    if (known?.nodes.join('\n') === nodes.join('\n')) return table
    zones.push({ zone, nodes })
    zones.sort((a, b) => (a.zone < b.zone ? -1 : 1))
  }
  const next = { ...table, drainedZones: zones.length === 0 ? undefined : zones }
  return drainedZonesFault(next) === undefined ? next : 'malformed'
}
