import {
  processCount,
  type ReplicaEntry,
  type RouterEntry,
  type RoutingTable,
  type SetEntry,
  tableLimits,
  validReplica
} from '@ringset/routing-table'
import type { PlacedReplica } from './arbiter-commands.ts'

/** Why a replica cannot be placed in the table. */
export type PlaceRefusal =
  'malformed' | 'unknownSet' | 'unknownReplica' | 'full' | 'usedReplica' | 'lastReplica' | 'lostSet'

/** Pseudo set id that denotes the arbiter group. */
export const arbiterGroupId = ''

/** The highest replica number that the table lists for a group; 0 if there is none. */
export function highestReplica(table: RoutingTable, setId: string): number {
  const listed: readonly ReplicaEntry[] | undefined =
    setId === arbiterGroupId ? table.arbiters : table.sets.find(({ id }) => id === setId)?.routers
  return Math.max(0, ...(listed ?? []).map(({ replicaId }) => replicaId))
}

/**
 * Adds, updates or removes a replica in the table. Returns the same object if nothing changes. A
 * new replica enters as a learner, with a number above all earlier ones.
 * @param highestEver the highest replica number ever removed from the table, or 0 if unknown.
 */
export function withPlaced(
  table: RoutingTable,
  router: PlacedReplica,
  highestEver: number
): RoutingTable | PlaceRefusal {
  if (router.setId === arbiterGroupId) return withArbiterPlaced(table, router, highestEver)
  const set = table.sets.find(({ id }) => id === router.setId)
  if (set === undefined) return 'unknownSet'
  const before = set.routers.find(({ replicaId }) => replicaId === router.replicaId)
  const { role } = router
  if (before === undefined) {
    if (role === 'none') return table
    if (set.state === 'lost') return 'lostSet'
    if (router.replicaId <= Math.max(highestEver, highestReplica(table, set.id))) {
      return 'usedReplica'
    }
    return role === 'voter' ? 'unknownReplica' : withNew(table, set, router)
  }
  if (set.state === 'lost') return 'lostSet'
  if (role === 'none') {
    if (set.routers.length === 1) return 'lastReplica'
    return withRouters(
      table,
      set,
      set.routers.filter(entry => entry !== before)
    )
  }
  // Reject an attempt to reuse the replica number on a different node.
  const newcomer = router.nodeId !== '' && router.nodeId !== before.nodeId
  if (newcomer) return 'usedReplica'
  if (before.role === role) return table
  return withRouters(
    table,
    set,
    set.routers.map(entry => (entry === before ? { ...before, role } : entry))
  )
}

/**
 * Adds or removes an arbiter. The table does not record whether it is a voter, because no request
 * depends on that.
 */
function withArbiterPlaced(
  table: RoutingTable,
  { replicaId, role, nodeId, address }: PlacedReplica,
  highestEver: number
): RoutingTable | PlaceRefusal {
  const { arbiters } = table
  const before = arbiters.find(entry => entry.replicaId === replicaId)
  if (role === 'none') {
    if (before === undefined) return table
    if (arbiters.length === 1) return 'lastReplica'
    return { ...table, arbiters: arbiters.filter(entry => entry !== before) }
  }
  if (before !== undefined) return nodeId === '' || nodeId === before.nodeId ? table : 'usedReplica'
  if (replicaId <= Math.max(highestEver, highestReplica(table, arbiterGroupId))) {
    return 'usedReplica'
  }
  if (role === 'voter') return 'unknownReplica'
  const entry = { replicaId, nodeId, address }
  if (nodeId === '' || address === '' || !validReplica(entry)) return 'malformed'
  return { ...table, arbiters: [...arbiters, entry] }
}

function withNew(
  table: RoutingTable,
  set: SetEntry,
  { replicaId, nodeId, address }: PlacedReplica
): RoutingTable | PlaceRefusal {
  const entry: RouterEntry = {
    replicaId,
    nodeId,
    address,
    role: 'learner',
    bootId: 0,
    state: 'down'
  }
  if (nodeId === '' || address === '' || !validReplica(entry)) return 'malformed'
  if (processCount(table.sets) >= tableLimits.processes) return 'full'
  return withRouters(table, set, [...set.routers, entry])
}

function withRouters(
  table: RoutingTable,
  set: SetEntry,
  routers: readonly RouterEntry[]
): RoutingTable {
  return { ...table, sets: table.sets.map(other => (other === set ? { ...set, routers } : other)) }
}
