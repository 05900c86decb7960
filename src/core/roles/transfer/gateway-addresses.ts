import { type ClientScheme, hasScheme } from '#base/host-port.ts'
import type { TransferEntry } from '#protocol/table/table.ts'
import type { TableView } from '#protocol/table/table-view.ts'
import { isDrained } from '#protocol/table/zones.ts'

/** Limit of the packet's field. */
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
  const byRank: string[][] = [[], [], [], []]
  for (const gateway of view.set(setId)?.transfers ?? []) {
    const { id, nodeId, state, clientAddresses } = gateway
    if (state !== 'up' || isWanted?.(gateway) === false) continue
    const rank = 2 * Number(isDrained(view.table, nodeId)) + Number(standbys.includes(id))
    byRank[rank]!.push(...clientAddresses.filter(address => hasScheme(address, scheme)))
  }
  return byRank.find(addresses => addresses.length > 0)?.slice(0, maxAddresses) ?? []
}
