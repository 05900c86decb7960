import { tableLevels } from '../feature-level.ts'
import type { RoutingTable } from '../table.ts'

/**
 * Reduces the table to what a handler instance with only an API key may see: the sets and their
 * gateways, to which it must connect. Users, tenants, keys, settings and slot owners are left out.
 */
export function outlineOf({ clusterId, epoch, sets }: RoutingTable): RoutingTable {
  return {
    clusterId,
    epoch,
    // Use the shortest layout, which instances of every version can read.
    level: tableLevels['1.1.0'],
    slotCount: 1,
    runs: [{ first: 0, count: 1, setId: sets[0]!.id, slotEpoch: 1 }],
    sets: sets.map(set => ({ ...set, state: 'active', logics: [], routers: [] })),
    pins: [],
    tenants: [],
    moves: [],
    grey: [],
    arbiters: []
  }
}
