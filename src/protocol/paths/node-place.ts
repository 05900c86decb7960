/*
 * Tells a machine that was replaced from a node that has moved. Both have the id of a node that the
 * routing table lists at another address.
 *
 * A node that has moved has never been listed at its new address. A replaced machine has, and then
 * another process announced the same roles under the same node id from elsewhere. So each node
 * remembers the epoch at which the table first listed it at its current address, and shows it in
 * every handshake. Whoever has a later table that lists it elsewhere knows that it was replaced.
 */

import type { RoutingTable } from '@ringset/routing-table'
import {
  arbiterEndpoint,
  type EndpointId,
  logicEndpoint,
  routerEndpoint,
  transferEndpoint
} from '../endpoint.ts'
import type { PayloadOf } from '../packets/kinds.ts'

/** A node's peer address, and the epoch of a table that listed all of its roles there. */
export type NodePlace = NonNullable<PayloadOf<'HELLO'>['place']>

interface ListedRole {
  readonly address: string
  /** Undefined for an arbiter, for which the table has none. */
  readonly bootId?: number
}

/**
 * The table's entries for a node's roles. It may list more roles under the node's id: those that a
 * new machine has not taken over.
 */
export function listedRoles(
  { arbiters, sets }: RoutingTable,
  nodeId: string,
  endpoints: readonly EndpointId[]
): ListedRole[] {
  const isOwn = (entry: { nodeId: string }, endpoint: () => EndpointId): boolean =>
    entry.nodeId === nodeId && endpoints.includes(endpoint())
  return [
    ...arbiters.filter(it => isOwn(it, () => arbiterEndpoint(it.replicaId))),
    ...sets.flatMap(({ id, routers, transfers, logics }) => [
      ...routers.filter(it => isOwn(it, () => routerEndpoint(id, it.replicaId))),
      ...transfers.filter(it => isOwn(it, () => transferEndpoint(it.id))),
      ...logics.filter(it => isOwn(it, () => logicEndpoint(it.id)))
    ])
  ]
}

/** The address of the machine that has replaced a node; undefined if the table shows none. */
export function replacementOf(
  table: RoutingTable | undefined,
  nodeId: string,
  endpoints: readonly EndpointId[],
  place: NodePlace | undefined
): string | undefined {
  if (table === undefined || place === undefined || table.epoch <= place.epoch) return undefined
  // A router's address is only a plan until the router has announced itself.
  return listedRoles(table, nodeId, endpoints).find(
    ({ address, bootId }) => address !== place.address && bootId !== 0
  )?.address
}

/** Whether one process has replaced another of the same node id, whatever the local table says. */
export function hasReplaced(one: NodePlace | undefined, other: NodePlace | undefined): boolean {
  return !!one && !!other && one.address !== other.address && one.epoch > other.epoch
}
