import { join } from 'node:path'
import { silentLog } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import type { createClient } from '@ringset/sdk/client'
import type { BasicClient } from '@ringset/sdk/internal/client'
import pMap from 'p-map'
import type { PollingMode } from '../../src/sdk/client/api.ts'
import { root } from '../tidy/files.ts'
import { builtSdk } from './built-sdk.ts'
import { testAuthorities } from './certificates.ts'
import { Squid } from './company-servers.ts'
import { DeployedNginx } from './perimeter/deployed-nginx.ts'
import { TestCluster } from './test-cluster.ts'

export type OfficeProxy = 'nginx' | 'Squid'

/**
 * Squid sits in front of the gateway, so that the SDK of any version goes through it. It treats
 * connections as a forward proxy does. Its own address is not exempt from the limits per address.
 */
const squidRules = (wsPort: number) => (port: number) =>
  `http_port 127.0.0.1:${port} accel
  cache_peer 127.0.0.1 parent ${wsPort} 0 no-query no-digest no-netdb-exchange originserver
  tcp_outgoing_address 127.0.0.2
  http_upgrade_request_protocols OTHER allow all
  http_access allow all`

/** One node with all roles behind a real proxy, and the members of one group. */
export class Office {
  readonly cluster: TestCluster
  /** The proxy's URL. Only nginx proxies to the entry point. */
  readonly url: string
  readonly gatewayPort: number
  /** The latency of each delivery of `send`. */
  latenciesMs: number[] = []
  reconnects = 0
  readonly #proxy: { close(): Promise<void> }
  readonly #build: string
  readonly #members: BasicClient[] = []

  private constructor(
    cluster: TestCluster,
    proxy: { close(): Promise<void> },
    { url, gatewayPort, build }: { url: string; gatewayPort: number; build: string }
  ) {
    this.cluster = cluster
    this.#proxy = proxy
    this.url = url
    this.gatewayPort = gatewayPort
    this.#build = build
  }

  /** @param build a folder with `dist/`, whose node, nginx.conf and SDK are used. */
  static async start(kind: OfficeProxy, build = root): Promise<Office> {
    const [port = 0, peerPort = 0, controlPort = 0, httpPort = 0, wsPort = 0] = await freePorts(5)
    const program = join(build, 'dist/bin/ringset.js')
    const isNginx = kind === 'nginx'
    const squid = isNginx ? undefined : await new Squid(squidRules(wsPort)).start()
    const url = squid?.url ?? `https://127.0.0.1:${port}`
    const roles = [
      { role: 'arbiter', replica: 1 },
      { role: 'router', set: 's1', replica: 1 },
      { role: 'logic', id: 'l1', set: 's1' },
      { role: 'entry', id: 'e1', httpPort },
      { role: 'transfer', id: 's1-t1', set: 's1', wsPort, wsAddress: gatewayAt(url) }
    ] as const
    const settings = {
      // This quota limits spam to strangers, and would refuse so large a group.
      limits: { newConversationsPerHour: 0 },
      sets: [{ id: 's1' }],
      nodes: [{ id: 'n1', peerPort, controlPort, roles: [...roles] }],
      ...(isNginx && {
        tls: { useNodeCertificate: true },
        entry: { signIn: 'none' as const, publicUrl: url }
      })
    }
    const cluster = await TestCluster.start(settings, { program: [program] }).catch(async error => {
      await squid?.close()
      throw error
    })
    const ports = { https: port, entry: httpPort, ws: wsPort }
    const { trustFile } = dataFolder(cluster.directory)
    const proxy = squid ?? (await new DeployedNginx({ program, ports, trustFile }).start())
    return new Office(cluster, proxy, { url, gatewayPort: wsPort, build })
  }

  async join(members: number, polling: PollingMode): Promise<void> {
    const sdk = builtSdk<{ createClient: typeof createClient }>(this.#build, 'ringset/client')
    const uids = Array.from({ length: members }, (_, i) => `member-${i}`)
    const options = { addresses: [gatewayAt(this.url)], ca: testAuthorities[0], log: silentLog }
    const connect = async (uid: string): Promise<void> => {
      const client = sdk.createClient({ uid, token: this.cluster.token(uid), polling, ...options })
      this.#members.push(client)
      client.on('message', ({ text }) => {
        if (text.startsWith('at ')) this.latenciesMs.push(performance.now() - Number(text.slice(3)))
      })
      await client.connect({ timeoutMs: 120_000 })
      client.on('state', ({ state }) => {
        if (state === 'connecting') this.reconnects++
      })
    }
    await pMap(uids, connect, { concurrency: 5 })
    const group = this.#members[0]!.group('office')
    await group.create()
    for (let at = 1; at < members; at += 100) await group.add(uids.slice(at, at + 100))
  }

  /** One of the members writes to the group. All members receive it, including the sender. */
  async send(number: number): Promise<void> {
    const sender = this.#members[number % this.#members.length]!
    await sender.send({ group: 'office' }, `at ${performance.now()}`, { timeoutMs: 120_000 })
  }

  async metrics(): Promise<Readonly<Record<string, number>>> {
    return (await this.cluster.cluster.control.sample()).nodes[0]!.status!.metrics
  }

  async close(): Promise<void> {
    await Promise.all(this.#members.map(member => member.close()))
    await Promise.all([this.#proxy.close(), this.cluster.close()])
  }
}

function gatewayAt(url: string): string {
  return `${url.replace(/^http/, 'ws')}/gateway/s1-t1`
}
