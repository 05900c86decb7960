/*
 * Keeps a node from serving at a feature level that it does not support.
 *
 * Below `servingLevel`, the cluster may still contain older nodes, which cannot process what this
 * program writes. A node then *waits*: it runs only its arbiter and its observer, and opens no
 * client or control port. The arbiters raise the level once all nodes run this program, and the
 * node restarts with all its roles (ADR 407).
 */

import { arbitersOf, observerEndpoint } from '@ringset/protocol'
import { packet } from '@ringset/protocol/packets'
import { clusterVersionOf, levelFault, servingLevel, type TableView } from '@ringset/routing-table'
import type { NodeParts } from '../node-parts.ts'

/** Stops a node that must begin or end its wait. `runNode` then starts it again. */
export class LevelChanged extends Error {}

const mustWait = ({ table }: TableView): boolean =>
  table !== undefined && table.level < servingLevel

/**
 * Returns whether the node must wait. Throws the `levelFault` of the cached table.
 * @param stop called when the node adopts a table with which it cannot continue, which is before it
 *   handles the packet that carried it (E-8).
 */
export function guardLevel(
  { keeper, knownLevel, log }: NodeParts,
  stop: (reason: Error) => void
): boolean {
  const faultOf = ({ table }: TableView) => table && levelFault(table.level, knownLevel)
  const cached = faultOf(keeper.view())
  if (cached !== undefined) throw cached
  const isWaiting = mustWait(keeper.view())
  keeper.onAdopted(view => {
    const fault = faultOf(view)
    if (fault !== undefined) stop(fault)
    else if (mustWait(view) !== isWaiting) stop(new LevelChanged())
  })
  if (isWaiting) {
    log.warn('node_awaits_upgrade', {
      clusterVersion: clusterVersionOf(keeper.view().table!.level),
      note: 'it serves once all nodes run this version: see `ringset upgrade --offline`'
    })
  }
  return isWaiting
}

/** Asks the arbiters for the table, because a waiting node has no role that announces itself. */
export function pullTable({ keeper, network, node }: NodeParts): void {
  for (const arbiter of arbitersOf(keeper.view(), []))
    network.send(observerEndpoint(node.id), arbiter, packet('TABLE_PULL', {}))
}
