import { type ClientScheme, hasScheme } from '@ringset/base'
import { gatewayRank, gatewayRanks } from '@ringset/limits'
import type { TableView, TransferEntry } from '@ringset/routing-table'

/** The maximum number of addresses that the packet field can hold. */
const maxAddresses = 64

/**
 * Returns the client addresses of a set's gateways that are accepting clients. Only addresses with
 * the given scheme are included, since a browser cannot use `tcp://`. Gateways in drained zones are
 * listed only as a last resort.
 * @param standbys the ids of gateways to list only if no regular gateway is available.
 * @param isWanted filters the gateways. By default, all are considered.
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
