import { isDrained, type RoutingTable, type TransferEntry } from '@ringset/routing-table'

/**
 * Gateway ranks, best first. Stopped gateways are ranked too, because the table may be stale and
 * they may be running again.
 */
export const gatewayRanks = {
  regular: 0,
  full: 1,
  standby: 2,
  drained: 3,
  drainedStandby: 4,
  draining: 5,
  down: 6
} as const

/** Information about a gateway that is not in the routing table. */
export interface GatewayFacts {
  /** Whether the gateway gets clients only when the regular gateways have failed. */
  readonly isStandby: boolean
  /** Whether the gateway is close to its connection limit. */
  readonly isFull?: boolean
}

/**
 * Ranks a gateway for new work; the lowest rank is the best. All code that chooses a gateway sorts
 * by this rank first and uses its own criteria only to break ties, so that every caller avoids the
 * same gateways.
 */
export function gatewayRank(
  table: RoutingTable | undefined,
  { state, nodeId }: Pick<TransferEntry, 'state' | 'nodeId'>,
  { isStandby, isFull }: GatewayFacts
): number {
  if (state !== 'up') return gatewayRanks[state]
  if (isDrained(table, nodeId)) return gatewayRanks[isStandby ? 'drainedStandby' : 'drained']
  if (isStandby) return gatewayRanks.standby
  return isFull ? gatewayRanks.full : gatewayRanks.regular
}
