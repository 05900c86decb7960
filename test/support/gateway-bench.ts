import { afterEach, beforeEach } from 'vitest'
import type { BasicClient, ClientSettings, TokenSource } from '../../src/sdk/client/api.ts'
import { createClient } from '../../src/sdk/client/node/node.ts'
import { FakeGateway } from './fake-gateway.ts'

export interface GatewayClientOptions extends ClientSettings {
  readonly uid?: string
  readonly token?: TokenSource
}

/** A new gateway for each test of a suite, and clients that are closed after the test. */
export class GatewayBench {
  gateway = new FakeGateway()
  #clients: BasicClient[] = []

  constructor() {
    beforeEach(async () => {
      this.gateway = new FakeGateway()
      this.#clients = []
      await this.gateway.listen()
    })
    afterEach(async () => {
      await Promise.all(this.#clients.map(client => client.close()))
      await this.gateway.listener.stop()
    })
  }

  make(options: GatewayClientOptions = {}): BasicClient {
    const addresses = [this.gateway.address]
    const client = createClient({ uid: 'ann', token: 'good', addresses, ...options })
    this.#clients.push(client)
    return client
  }
}
