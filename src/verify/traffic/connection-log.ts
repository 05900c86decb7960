import type { BasicClient } from '@ringset/sdk/internal/client'

/** A period in which a device had no gateway. Times are `performance.now` timestamps. */
export interface Outage {
  /** The device, as `uid/deviceId`. */
  readonly device: string
  /** The previous gateway. */
  readonly transfer: string
  /** When the device had connected to that gateway. */
  readonly sinceMs: number
  readonly lostMs: number
  /** When the device reconnected to any gateway, or 0 if it has not yet. */
  backMs: number
  /** The device's connection attempts so far. */
  attempts: number
}

/** Records the gateway of each device and its outages. */
export class ConnectionLog {
  readonly #outages = new Set<Outage>()
  /** Device → its current gateway. */
  readonly #gateways = new Map<string, Pick<Outage, 'transfer' | 'sinceMs'>>()
  readonly #open = new Map<string, Outage>()

  get outages(): readonly Outage[] {
    return [...this.#outages]
  }

  /**
   * Records a client's connections from now on.
   * @param gateways maps each address to its gateway id.
   */
  follow(client: BasicClient, device: string, gateways: ReadonlyMap<string, string>): void {
    client.on('state', ({ state }) => {
      if (state === 'connected') this.connected(device, gateways.get(client.gateway ?? ''))
      else if (state === 'closed') this.left(device)
      else this.lost(device)
    })
  }

  /** @param transfer the gateway id, or undefined if the address is not in the configuration. */
  connected(device: string, transfer: string | undefined): void {
    const outage = this.#open.get(device)
    if (outage !== undefined) outage.backMs = performance.now()
    this.#open.delete(device)
    if (transfer === undefined) this.#gateways.delete(device)
    else this.#gateways.set(device, { transfer, sinceMs: performance.now() })
  }

  /** When the device connected to its gateway; undefined if it is not connected. */
  onlineSince(device: string): number | undefined {
    return this.#gateways.get(device)?.sinceMs
  }

  /** The gateway of a device, or undefined if it is not connected. */
  gatewayOf(device: string): string | undefined {
    return this.#gateways.get(device)?.transfer
  }

  /** Records a lost connection or a failed attempt to reconnect. */
  lost(device: string): void {
    const open = this.#open.get(device)
    if (open !== undefined) open.attempts++
    const gateway = this.#gateways.get(device)
    if (gateway === undefined) return
    this.#gateways.delete(device)
    const outage = { ...gateway, device, lostMs: performance.now(), backMs: 0, attempts: 1 }
    this.#open.set(device, outage)
    this.#outages.add(outage)
  }

  /** Records an intentional disconnect, and discards any open outage as unmeasurable. */
  left(device: string): void {
    this.#gateways.delete(device)
    const outage = this.#open.get(device)
    if (outage !== undefined) this.#outages.delete(outage)
    this.#open.delete(device)
  }
}
