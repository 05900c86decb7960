import { type ClientScheme, hasScheme } from '../../base/host-port.ts'
import type { TableView } from '../../protocol/table/table-view.ts'

/** Limit of the packet's field. */
const maxAddresses = 64

/**
 * Client addresses of the gateways of a set that accept clients, without `exceptId`. Only those of
 * one scheme: a browser cannot use `tcp://`.
 */
export function addressesOf(
  view: TableView,
  setId: string,
  scheme: ClientScheme,
  exceptId?: string
): string[] {
  const addresses: string[] = []
  for (const { id, state, clientAddresses } of view.set(setId)?.transfers ?? []) {
    if (state !== 'up' || id === exceptId) continue
    addresses.push(...clientAddresses.filter(address => hasScheme(address, scheme)))
  }
  return addresses.slice(0, maxAddresses)
}
