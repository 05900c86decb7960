import { type RoutingTable, runsOf, type SetEntry } from '@ringset/routing-table'
import { targetOwners } from '@ringset/routing-table/ring'

/**
 * A table with three gateways, three logics and three routers per set. The ring distributes the
 * slots.
 */
export function sampleTable(setCount: number, slotCount = 1_024): RoutingTable {
  const sets = Array.from({ length: setCount }, (_, i) => sampleSet(i, setCount < 100 ? 2 : 3))
  const owners = targetOwners(slotCount, sets)
  const runs = runsOf(owners, new Array<number>(slotCount).fill(1))
  const rest = { level: 3, moves: [], grey: [], tenants: [], pins: [], arbiters: [] }
  return { clusterId: '0a0000000001', epoch: 1, slotCount, runs, sets, ...rest }
}

function sampleSet(number: number, digits: number): SetEntry {
  const id = `s${String(number + 1).padStart(digits, '0')}`
  const places = [1, 2, 3].map(n => ({
    n,
    nodeId: `${id}-n${n}`,
    bootId: 2 ** 47 + number * 7_919_333 + n,
    address: `10.0.${number}.${n}:7000`,
    state: 'up' as const
  }))
  const process = (role: string) =>
    places.map(({ n, ...place }) => ({
      ...place,
      id: `${id}-${role}${n}`,
      version: '0.1.0',
      weight: 1
    }))
  return {
    id,
    zone: 'default',
    state: 'active',
    weight: 1,
    transfers: process('t').map(entry => ({
      ...entry,
      clientAddresses: [`tcp://${entry.address}`]
    })),
    logics: process('l'),
    routers: places.map(({ n, ...place }) => ({ ...place, replicaId: n, role: 'voter' }))
  }
}
