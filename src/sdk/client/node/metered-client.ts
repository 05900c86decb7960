import { RingsetError } from '@ringset/base'
import type { ClientTransports, Transport } from '@ringset/net/portable'
import type { BasicClient, ClientOptions } from '../api.ts'
import { MessengerClient } from '../client.ts'
import { nodePlatform, nodeTransports } from './node-platform.ts'
import { nodePolling } from './node-polling.ts'

/** A client, and the network between it and the gateways. For drills. Not part of the SDK. */
export class MeteredClient {
  readonly client: BasicClient
  readonly #connections: { readonly address: string; readonly transport: Transport }[] = []
  readonly #unreachableAddresses = new Set<string>()
  /** Functions that each close one silenced connection. */
  readonly #silentConnections: (() => void)[] = []
  #isFrozen = false

  constructor(options: ClientOptions) {
    const sockets = nodeTransports()
    const metered: ClientTransports = {
      turn: sockets.turn,
      open: async address => {
        if (this.#unreachableAddresses.has(address) || this.#isFrozen)
          throw new RingsetError('UNREACHABLE')
        const transport = await sockets.open(address)
        this.#connections.push({ address, transport })
        return transport
      }
    }
    // Long polling would bypass the injected faults.
    const platform = nodePlatform(metered, nodePolling())
    this.client = new MessengerClient({ ...options, polling: 'never' }, platform)
  }

  /** Bytes that the client has received over all its connections. */
  get receivedBytes(): number {
    return this.#connections.reduce((sum, { transport }) => sum + transport.bytesRead, 0)
  }

  /** Simulates a power loss: the connections stay open, but nothing more is sent. */
  freeze(): void {
    this.#isFrozen = true
    this.silence()
  }

  /** Drops all further packets on the current connections. New connections still work. */
  silence(): void {
    for (const { transport } of this.#connections) {
      this.#silentConnections.push(transport.destroy.bind(transport))
      transport.reading = false
      for (const name of ['write', 'end', 'destroy', 'reset'] as const) transport[name] = () => {}
    }
  }

  /** Closes the silenced connections. */
  release(): void {
    for (const destroy of this.#silentConnections) destroy()
  }

  /** Closes the connections to this address and refuses new ones. */
  cut(address: string): void {
    this.#unreachableAddresses.add(address)
    for (const connection of this.#connections)
      if (connection.address === address) connection.transport.destroy()
  }
}
