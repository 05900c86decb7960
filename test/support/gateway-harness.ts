import { createClient } from '@ringset/sdk/client'
import type { BasicClient, ClientSettings, TokenSource } from '@ringset/sdk/internal/client'
import { afterEach, beforeEach } from 'vitest'
import { FakeGateway } from './fake-gateway.ts'
import { AppState, loadReactNative, MemoryStorage } from './react-native.ts'

export interface GatewayClientOptions extends ClientSettings {
  readonly uid?: string
  readonly token?: TokenSource
}

/** The client contract tests run on each of these. */
export const platforms = ['Node', 'React Native'] as const

/** A new gateway for each test of a suite, and clients that are closed after the test. */
export class GatewayHarness {
  gateway = new FakeGateway()
  #clients: BasicClient[] = []
  #create = createClient
  AbortController = AbortController

  constructor(platform: (typeof platforms)[number] = 'Node') {
    beforeEach(async () => {
      this.gateway = new FakeGateway()
      this.#clients = []
      if (platform === 'Node') return void (await this.gateway.listen())
      await this.gateway.listen('ws')
      const { sdk, AbortController } = await loadReactNative()
      const asInNode = { class: 'bot', startAt: 'oldest', keepUnsent: false, store: false } as const
      const storage = new MemoryStorage()
      this.AbortController = AbortController
      this.#create = options =>
        sdk.createClient({ ...asInNode, ...options, storage, appState: new AppState() })
    })
    afterEach(async () => {
      await Promise.all(this.#clients.map(client => client.close()))
      await this.gateway.listener.stop()
    })
  }

  make(options: GatewayClientOptions = {}): BasicClient {
    const addresses = [this.gateway.address]
    const client = this.#create({ uid: 'ann', token: 'good', addresses, ...options })
    this.#clients.push(client)
    return client
  }
}
