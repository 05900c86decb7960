/* The machines of a cluster, as inferred from the routing table. Each host is one machine. */

import { nodesInUse, type RoutingTable } from '@ringset/routing-table'
import type { PathState } from './path-selector.ts'

/** The maximum number of forwarding nodes that a detour search tries. */
const candidatesMax = 8

const addressesOfTables = new WeakMap<RoutingTable, ReadonlyMap<string, string>>()

/** Maps the id of each node in use to its peer address, as `host:port`. */
export function peerAddresses(table: RoutingTable): ReadonlyMap<string, string> {
  if (!addressesOfTables.has(table)) addressesOfTables.set(table, nodesInUse(table))
  return addressesOfTables.get(table)!
}

/** The host of `host:port`. An IPv6 address keeps its brackets. */
export const hostOf = (address = ''): string => address.replace(/:\d+$/, '')

interface Place {
  readonly nodeId: string
  /** `host:port`; empty while it is unknown. */
  readonly address: string
}

/**
 * Filters `places` to those on a different machine from `own`. If all are on one machine, as in a
 * development cluster, each node counts as a machine.
 */
export function onOtherMachines<T extends Place>(own: Place, places: readonly T[]): T[] {
  const others = places.filter(({ nodeId }) => nodeId !== own.nodeId)
  const far = others.filter(({ address }) => address && hostOf(address) !== hostOf(own.address))
  return far.length > 0 ? far : others
}

/** Whether there are enough nodes for a detour to be possible. */
export function allowsDetours(table: RoutingTable | undefined): table is RoutingTable {
  return table !== undefined && peerAddresses(table).size > 1
}

/**
 * The nodes through which `ownId` may reach `peerId`, best first. Links break between machines, so
 * the list starts with one node from each machine other than those two. Nodes with a working link
 * precede others.
 * @param stateOf returns the state of the path to a node, or undefined if this process may not
 *   connect to it.
 */
export function detourCandidates(
  table: RoutingTable,
  ownId: string,
  peerId: string,
  stateOf: (nodeId: string) => PathState | undefined
): string[] {
  const addresses = peerAddresses(table)
  const ids = [...addresses.keys()]
  const start = ids.indexOf(peerId)
  if (start < 0) return []
  // Start the list at a different node for each peer, to spread the load of the detours.
  const others = [...ids.slice(start + 1), ...ids.slice(0, start)].filter(id => id !== ownId)
  const usable = ['direct', 'unused'].flatMap(state => others.filter(id => stateOf(id) === state))
  const nextRanks = new Map([ownId, peerId].map(id => [hostOf(addresses.get(id)), ids.length]))
  const ranked = usable.map(id => {
    const host = hostOf(addresses.get(id))
    const rank = nextRanks.get(host) ?? 0
    nextRanks.set(host, rank + 1)
    return { id, rank }
  })
  ranked.sort((a, b) => a.rank - b.rank)
  return ranked.slice(0, candidatesMax).map(({ id }) => id)
}
