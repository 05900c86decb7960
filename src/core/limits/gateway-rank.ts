import type { RoutingTable, TransferEntry } from '#protocol/table/table.ts'
import { isDrained } from '#protocol/table/zones.ts'

/**
 * The ranks of gateways, best first. A stopped gateway has a rank too: the table may be old, and
 * the gateway may run again.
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

/** What is known about a gateway in addition to the table. */
export interface GatewayFacts {
  /** The gateway gets clients only when the regular gateways have failed. */
  readonly isStandby: boolean
  /** The gateway has almost no free connections. */
  readonly isFull?: boolean
}

/**
 * Ranks a gateway for new work; the lowest rank is the best. All code that chooses a gateway sorts
 * by this rank first and only breaks ties itself, so that all avoid the same gateways.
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
