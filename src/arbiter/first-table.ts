import { RingsetError } from '@ringset/base'
import {
  highestLevel,
  type ReplicaEntry,
  type RoutingTable,
  reserveSlots,
  runsOf,
  tableFault
} from '@ringset/routing-table'
import { targetOwners } from '@ringset/routing-table/ring'

/**
 * A set of a new cluster. Its gateways and logics enter the table when they announce themselves.
 */
export interface SetPlan {
  readonly id: string
  readonly zone: string
  readonly weight: number
  /** Voters of the set's router group. */
  readonly routers: readonly ReplicaEntry[]
}

/** A tenant of a new cluster, whose keys get dedicated slots. */
export interface TenantPlan {
  readonly id: string
  readonly prefix: string
  readonly slots: number
}

/** The initial state of a new cluster. */
export interface BootstrapPlan {
  /**
   * The cluster id, as 12 lowercase hex digits. By default each arbiter proposes a random id, and
   * the first proposal in the log wins.
   */
  readonly clusterId?: string
  readonly slotCount: number
  readonly sets: readonly SetPlan[]
  readonly tenants?: readonly TenantPlan[]
  readonly tenantSeparator?: string | undefined
}

/**
 * Builds the table for epoch 1. Slots are assigned by the hash ring, and routers are listed as not
 * yet announced. Throws CONFIG_INVALID if the plan produces an invalid table.
 */
export function firstTable(
  plan: BootstrapPlan & { readonly clusterId: string },
  arbiters: readonly ReplicaEntry[]
): RoutingTable {
  const { clusterId, slotCount, tenants = [], tenantSeparator } = plan
  const sets = [...plan.sets]
    .sort((a, b) => (a.id < b.id ? -1 : 1))
    .map(({ id, zone, weight, routers }) => ({
      id,
      zone,
      weight: Math.round(weight * 100) / 100,
      state: 'active' as const,
      transfers: [],
      logics: [],
      routers: byReplica(routers).map(router => ({
        ...router,
        role: 'voter' as const,
        bootId: 0,
        state: 'down' as const
      }))
    }))
  const owners = targetOwners(slotCount, sets)
  const runs = runsOf(owners, new Array<number>(slotCount).fill(1))
  const table: RoutingTable = {
    clusterId,
    epoch: 1,
    level: highestLevel,
    firstLevel: highestLevel,
    slotCount,
    runs,
    pins: [],
    moves: [],
    grey: [],
    tenants: reserveSlots(slotCount, tenants).map(({ id, prefix, first, count }) => {
      return { id, prefix, first, count }
    }),
    ...(tenantSeparator && { tenantSeparator }),
    sets,
    arbiters: byReplica(arbiters)
  }
  const fault = tableFault(table)
  if (fault !== undefined) throw new RingsetError('CONFIG_INVALID', `no routing table: ${fault}`)
  return table
}

function byReplica(entries: readonly ReplicaEntry[]): ReplicaEntry[] {
  return entries
    .map(({ replicaId, nodeId, address }) => ({ replicaId, nodeId, address }))
    .sort((a, b) => a.replicaId - b.replicaId)
}
