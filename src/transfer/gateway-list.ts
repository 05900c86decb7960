import type { ClientScheme } from '@ringset/base'
import type { ClientLinks, RoleEnv } from '@ringset/protocol'
import { type Packet, packet } from '@ringset/protocol/packets'
import type { Connection } from './connections/connection.ts'
import { reconnectWindowMs } from './connections/drain.ts'
import { addressesOf } from './gateway-addresses.ts'

/**
 * Sends clients the addresses of the gateways of their set, the only part of the routing table that
 * they need: once after CONNECTED, then with the next heartbeat after a change.
 */
export class GatewayList {
  readonly #env: RoleEnv
  readonly #links: ClientLinks
  readonly #setId: string
  readonly #standbys: readonly string[] | undefined
  /**
   * The list for each scheme, and the epoch of the table from which it was made. All clients get
   * the same packet, so that it is encoded once.
   */
  readonly #newest = new Map<ClientScheme, { epoch: number; list: Packet<'GATEWAYS'> }>()
  #windows = { reconnectMs: reconnectWindowMs(0), idleReconnectMs: 0 }

  constructor(env: RoleEnv, links: ClientLinks, setId: string, standbys?: readonly string[]) {
    this.#env = env
    this.#links = links
    this.#setId = setId
    this.#standbys = standbys
  }

  /**
   * Sends the list, unless the client has it already.
   * @param connections the number of connections at this gateway.
   * @param idleReconnectMs the window over which idle devices reconnect; see GATEWAYS.
   */
  tell(connection: Connection, connections: number, idleReconnectMs: number): void {
    const reconnectMs = reconnectWindowMs(connections)
    const told = this.#windows
    if (differs(reconnectMs, told.reconnectMs) || differs(idleReconnectMs, told.idleReconnectMs)) {
      this.#windows = { reconnectMs, idleReconnectMs }
      this.#newest.clear()
    }
    const list = this.#listFor(connection.scheme)
    if (connection.gateways === list) return
    if (this.#links.send(connection.connId, list)) connection.gateways = list
  }

  #listFor(scheme: ClientScheme): Packet<'GATEWAYS'> {
    const view = this.#env.table()
    const newest = this.#newest.get(scheme)
    if (newest?.epoch === view.epoch) return newest.list
    const addresses = addressesOf(view, this.#setId, scheme, this.#standbys)
    const known = newest?.list.payload.addresses
    const same =
      known?.length === addresses.length && addresses.every((address, i) => address === known[i])
    const list =
      newest !== undefined && same
        ? newest.list
        : packet('GATEWAYS', { addresses, ...this.#windows })
    this.#newest.set(scheme, { epoch: view.epoch, list })
    return list
  }
}

/** Whether a duration changed enough to resend. Each change costs one packet per client. */
function differs(nowMs: number, toldMs: number): boolean {
  return Math.abs(nowMs - toldMs) >= 500 && (nowMs >= 1.2 * toldMs || 2 * nowMs <= toldMs)
}
