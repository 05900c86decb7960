import { arbitersOf } from '@ringset/protocol'
import { packet } from '@ringset/protocol/packets'
import { isProduction } from '@ringset/routing-table'
import type { NodeParts } from '../node-parts.ts'

/**
 * Tells the arbiters that a related cluster owns a store, so that this cluster becomes `replaced`.
 * The report may be lost: call this each time that the store shows the other owner.
 * @param knownEpoch the epoch of the table that the node had BEFORE it read the owner.
 */
export function reportTakeover(
  { node, keeper, network, log }: Pick<NodeParts, 'node' | 'keeper' | 'network' | 'log'>,
  knownEpoch: number
): void {
  const view = keeper.view()
  if (!isProduction(view.table)) return
  log.warn('takeover_noticed', { knownEpoch })
  for (const arbiter of arbitersOf(view, [])) {
    network.send(`control/${node.id}`, arbiter, packet('TAKEOVER_REPORT', { knownEpoch }))
  }
}
