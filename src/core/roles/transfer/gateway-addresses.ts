import { type ClientScheme, hasScheme } from '#base/host-port.ts'
import { gatewayRank, gatewayRanks } from '#limits/gateway-rank.ts'
import type { TransferEntry } from '#protocol/table/table.ts'
import type { TableView } from '#protocol/table/table-view.ts'

/** Limit on the packet's field. */
const maxAddresses = 64

/**
 * Client addresses of the gateways of a set that accept clients. Only those of one scheme: a
 * browser cannot use `tcp://`. Gateways in drained zones are listed only if there is no other.
 *
 * @param standbys ids of the gateways that are listed only if no regular one is left.
 * @param isWanted which gateways count. Default: all.
 */
export function addressesOf(
  view: TableView,
  setId: string,
  scheme: ClientScheme,
  standbys: readonly string[] = [],
  isWanted?: (gateway: TransferEntry) => boolean
): string[] {
  const byRank = Array.from({ length: gatewayRanks.draining }, (): string[] => [])
  for (const gateway of view.set(setId)?.transfers ?? []) {
    const { id, clientAddresses } = gateway
    const rank = gatewayRank(view.table, gateway, { isStandby: standbys.includes(id) })
    if (rank >= gatewayRanks.draining || isWanted?.(gateway) === false) continue
    byRank[rank]!.push(...clientAddresses.filter(address => hasScheme(address, scheme)))
  }
  return byRank.find(addresses => addresses.length > 0)?.slice(0, maxAddresses) ?? []
}
