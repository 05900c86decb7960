import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { noMetrics, silentLog } from '@ringset/base'
import { relayFiles } from '@ringset/control/config'
import { constant } from '@ringset/net'
import { encodeDirectory, RelayPort } from '@ringset/net/server'
import { freePorts } from '@ringset/operations/launch'
import { Relay } from '@ringset/services/relay'
import type { ClientLimits } from '../../src/net/clients/client-limits.ts'
import { certificateFiles } from './certificates.ts'
import { type ListenerUnderTest, startListener } from './client-listener-harness.ts'
import { credentialText, testCredential } from './credentials.ts'
import { realClock } from './peer-network-harness.ts'
import { until } from './until.ts'

export const gatewayAddress = 'wss://chat.example.com/gateway/t1'

export interface StartedRelay {
  readonly relay: Relay
  readonly tcpPort: number
  readonly wsPort: number
  /** The address for a relay that is chained behind this one. */
  readonly target: string
}

interface HarnessOptions {
  readonly limits?: Partial<ClientLimits>
  /** Timeouts of the port for relays, and of the client ports. */
  readonly silenceMs?: number
  readonly handshakeMs?: number
  readonly isEncrypted?: boolean
}

/** Relays, and a gateway that only records its calls, in this process. */
export class RelayHarness {
  listed = ['hub', 'edge']
  /** Client addresses, as the gateway sees them. */
  readonly addresses: string[] = []
  gateway!: ListenerUnderTest
  port!: RelayPort
  /** `node@host:port` of `port`. */
  target = ''
  readonly #folder: string
  readonly #options: HarnessOptions
  readonly #relays: Relay[] = []

  private constructor(folder: string, options: HarnessOptions) {
    this.#folder = folder
    this.#options = options
  }

  static async start(folder: string, options: HarnessOptions): Promise<RelayHarness> {
    const harness = new RelayHarness(folder, options)
    harness.gateway = await startListener({ limits: options.limits ?? {} })
    harness.port = new RelayPort({
      log: silentLog,
      clock: realClock,
      timeoutMs: options.silenceMs,
      credential: constant(await testCredential('node', 'n1')),
      isListed: relay => harness.listed.includes(relay),
      directory: () => {
        const own = { id: 't1', link: harness.target, addresses: [gatewayAddress], isSpare: false }
        return encodeDirectory({ epoch: 1, relays: harness.listed, gateways: [own] })
      },
      onClient: ({ address }, transport, linked) => {
        harness.addresses.push(address)
        return harness.gateway.listener.acceptRelayed(transport, 'wss', address, linked)
      }
    })
    const { port } = await harness.port.listen({ host: '127.0.0.1', port: 0 })
    harness.target = `n1@127.0.0.1:${port}`
    return harness
  }

  /** Resolves once the relay's links are up. */
  async startRelay(id: 'hub' | 'edge', via?: StartedRelay): Promise<StartedRelay> {
    const { handshakeMs = 5_000, isEncrypted = false } = this.#options
    const [tcpPort = 0, wsPort = 0, linkPort] = await freePorts(3)
    const folder = join(this.#folder, id)
    const perAddress = { connectionsPerAddress: 100, connectionsPerSecondPerAddress: 100 }
    const file = {
      cluster: 'test',
      id,
      listenHost: '127.0.0.1',
      tcpPort,
      wsPort,
      plaintext: !isEncrypted,
      ...(via ? { via: ['hub'], upstreams: [via.target] } : { linkPort, upstreams: [this.target] }),
      limits: { connections: 10_000, frameBytes: 2 ** 20, handshakeMs, ...perAddress }
    }
    mkdirSync(folder)
    writeFileSync(join(folder, relayFiles.config), JSON.stringify(file))
    writeFileSync(join(folder, relayFiles.credential), await credentialText('relay', id))
    for (const name of ['certificate', 'key'] as const) {
      copyFileSync(certificateFiles('first')[name], join(folder, relayFiles[name]))
    }
    const relay = await Relay.start(folder, {
      clock: realClock,
      log: silentLog,
      metrics: noMetrics
    })
    this.#relays.push(relay)
    await until(`${id} is linked`, () => relay.status().gateways > 0 && relay.status().links === 2)
    return { relay, tcpPort, wsPort, target: `${id}@127.0.0.1:${linkPort}` }
  }

  async close(): Promise<void> {
    for (const relay of this.#relays.reverse()) await relay.close()
    await this.gateway.listener.stop()
    await this.port.close()
  }
}
