import type { BasicClient } from '@ringset/sdk/internal/client'
import { ConnectionLog, type Outage } from '../connection-log.ts'
import { connectPatiently, isConnected } from '../driver.ts'
import type { CheckUsers } from './check-users.ts'

/** A connection that the gateway or the client closed because it was silent. */
export interface IdleCut {
  readonly gateway: string
  readonly atMs: number
}

const count = 4
const unexpected = ['message', 'signal', 'read', 'delivered', 'presence'] as const

/**
 * Users who are connected for the whole drill, and neither send nor receive a message. Each knows
 * only one gateway at first, and must get the addresses of the others from it.
 */
export class IdleUsers {
  readonly cuts: IdleCut[] = []
  readonly #users: CheckUsers
  readonly #uids: readonly string[]
  readonly #gateways: ReadonlyMap<string, string>
  readonly #connections = new ConnectionLog()
  #clients: readonly BasicClient[] = []

  /**
   * @param prefix the prefix for user names.
   * @param gateways maps each address to its gateway id.
   */
  constructor(users: CheckUsers, prefix: string, gateways: ReadonlyMap<string, string>) {
    this.#users = users
    this.#uids = Array.from({ length: count }, (_, i) => `${prefix}idle-${i + 1}`)
    this.#gateways = gateways
  }

  get outages(): readonly Outage[] {
    return this.#connections.outages
  }

  connect(): void {
    const addresses = [...this.#gateways.keys()]
    this.#clients = this.#uids.map((uid, i) => {
      const client = this.#users.lasting(uid, { addresses: [addresses[i % addresses.length]!] })
      this.#follow(client)
      this.#watch(client)
      void connectPatiently(client)
      return client
    })
  }

  /** Checks that the idle users are connected. Call it once the cluster has recovered. */
  async judge(): Promise<void> {
    await this.#users.soon('idle users are connected', () =>
      this.#clients.every(client => isConnected({ client }))
    )
  }

  #follow(client: BasicClient): void {
    let gateway: string | undefined
    this.#connections.follow(client, client.uid, this.#gateways)
    client.on('state', ({ state, error }) => {
      if (state === 'connected') gateway = this.#gateways.get(client.gateway ?? '')
      if (state !== 'connected' && error?.code === 'IDLE_TIMEOUT') {
        this.cuts.push({ gateway: gateway ?? '', atMs: performance.now() })
      }
    })
  }

  #watch(client: BasicClient): void {
    for (const event of unexpected) {
      const remove = client.on(event, () => {
        remove()
        this.#users.wrong.push(`an idle user without conversations received: ${event}`)
      })
    }
  }
}
