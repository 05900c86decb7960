import { type ClientScheme, hasScheme } from '#base/host-port.ts'
import type { TableView } from '#protocol/table/table-view.ts'

/** Limit of the packet's field. */
const maxAddresses = 64

/**
 * Client addresses of the gateways of a set that accept clients, without `exceptId`. Only those of
 * one scheme: a browser cannot use `tcp://`.
 *
 * @param standbys ids of the gateways that are listed only if there is no other.
 */
export function addressesOf(
  view: TableView,
  setId: string,
  scheme: ClientScheme,
  standbys: readonly string[] = [],
  exceptId?: string
): string[] {
  const active: string[] = []
  const spare: string[] = []
  for (const { id, state, clientAddresses } of view.set(setId)?.transfers ?? []) {
    if (state !== 'up' || id === exceptId) continue
    const addresses = standbys.includes(id) ? spare : active
    addresses.push(...clientAddresses.filter(address => hasScheme(address, scheme)))
  }
  return (active.length > 0 ? active : spare).slice(0, maxAddresses)
}
