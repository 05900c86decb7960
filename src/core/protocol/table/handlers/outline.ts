import { tableLevels } from '../feature-level.ts'
import type { RoutingTable } from '../table.ts'

/**
 * The table for an instance that has only an API key (ADR 334). It has the sets and the addresses
 * of their gateways, but no names of users, tenants or keys, no settings, and no owners of slots.
 */
export function outlineOf({ clusterId, epoch, sets }: RoutingTable): RoutingTable {
  return {
    clusterId,
    epoch,
    // The shortest layout, which instances of all versions read.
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
