import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { RingsetError } from '../../../base/errors.ts'
import { noMetrics, silentLog } from '../../../base/ports.ts'
import { parseConfig } from '../../../config/config.ts'
import type { ClusterConfigInput } from '../../../config/schema/schema.ts'
import type { CertificateFiles } from '../../../net/certificate.ts'
import { createToken } from '../../../net/clients/token.ts'
import { writeRelayFolder } from '../../../operations/deploy/relay-folder.ts'
import { freePorts } from '../../../operations/launch/free-ports.ts'
import { createClient } from '../../../sdk/client/node/node.ts'
import { Relay } from '../../../services/relay/relay.ts'
import {
  type BenchOptions,
  type BenchReport,
  type BenchRun,
  describeEnvironment
} from '../bench.ts'
import { type BenchCluster, startBenchCluster } from '../bench-cluster.ts'
import { LatencyRecorder } from '../latency.ts'
import { delayedLink } from './delayed-link.ts'

export interface RelayBenchOptions extends BenchOptions {
  /** Round-trip time between client and gateway, in milliseconds. It is the same on all paths. */
  readonly delay: number
  /** The part of it between client and relay. */
  readonly near: number
}

interface Path {
  readonly name: string
  readonly gateway: string
  readonly relay?: string
}

/** Closed in reverse order. */
type Resources = { close(): unknown }[]

const linkedWithinMs = 30_000

/** Connects new clients of the SDK one after the other: directly, by one relay, and by two. */
export async function benchRelay(options: RelayBenchOptions): Promise<BenchReport> {
  const { delay, near, onProgress } = options
  if (near > delay) throw new RingsetError('USAGE', '--near must not be more than --delay')
  const folder = mkdtempSync(join(tmpdir(), 'ringset-bench-relay-'))
  const resources: Resources = [{ close: () => rmSync(folder, { recursive: true }) }]
  try {
    const { ca, certificate } = await writeCertificate(folder)
    const { config, paths } = await layOut(options, certificate, resources)
    onProgress('starting a node and three relays')
    const cluster = await startBenchCluster(config)
    resources.push(cluster)
    await startRelays(cluster, folder, certificate, resources)
    const runs: BenchRun[] = []
    for (const path of paths) {
      onProgress(path.name)
      runs.push(await measure(path, cluster.secret, ca, options.seconds))
    }
    const acked = `from the start of a new connection; round trips of ${delay} ms, ${near} ms of them to the relay`
    return { suite: 'relay', acked, runs, environment: describeEnvironment() }
  } finally {
    for (const resource of resources.reverse()) await resource.close()
  }
}

async function writeCertificate(folder: string) {
  const pki = await import('../../../services/pki/authority.ts')
  const authority = await pki.createAuthority()
  const subject = { role: 'node', name: 'bench', hosts: ['127.0.0.1'] } as const
  const pair = await pki.issueCertificate(authority, subject, 1)
  const certificate = { certificate: join(folder, 'public.pem'), key: join(folder, 'key.pem') }
  writeFileSync(certificate.certificate, pair.certificate)
  writeFileSync(certificate.key, pair.key)
  return { ca: authority.certificate, certificate }
}

/** One node, and the relays `one`, `hub`, and `two` behind `hub`, with delays between them. */
async function layOut({ delay, near }: RelayBenchOptions, tls: CertificateFiles, own: Resources) {
  const free = await freePorts(10)
  const port = (): number => free.pop()!
  const behind = async (target: number, roundTripMs: number): Promise<string> => {
    const link = await delayedLink(target, roundTripMs)
    own.push(link)
    return `127.0.0.1:${link.port}`
  }
  const clientPorts = async (roundTripMs: number) => {
    const [tcpPort, wsPort] = [port(), port()]
    const tcpAddress = `tls://${await behind(tcpPort, roundTripMs)}`
    return { tcpPort, wsPort, tcpAddress, wsAddress: `wss://${await behind(wsPort, roundTripMs)}` }
  }
  const [direct, one, two] = await Promise.all([delay, near, near].map(clientPorts))
  const relayPort = port()
  const links = { relayPort, relayAddress: await behind(relayPort, delay - near) }
  const listenHost = '127.0.0.1'
  const relays = [
    { id: 'one', listenHost, ...one },
    { id: 'hub', listenHost, linkPort: port() },
    { id: 'two', listenHost, ...two, via: ['hub'] }
  ]
  const roles: ClusterConfigInput['nodes'][number]['roles'] = [
    { role: 'arbiter', replica: 1 },
    { role: 'router', set: 's1', replica: 1 },
    { role: 'transfer', id: 't1', set: 's1', ...direct, ...links },
    { role: 'logic', id: 'l1', set: 's1' }
  ]
  const nodes = [{ id: 'n1', peerPort: port(), controlPort: port(), roles }]
  const config = { cluster: { name: 'bench', relays }, sets: [{ id: 's1' }], nodes, tls }
  const paths = (['tcpAddress', 'wsAddress'] as const).flatMap((field): Path[] => {
    const gateway = direct![field]
    const scheme = gateway.slice(0, 3)
    return [
      { name: `${scheme}, direct`, gateway },
      { name: `${scheme}, one relay`, gateway, relay: one![field] },
      { name: `${scheme}, two relays`, gateway, relay: two![field] }
    ]
  })
  return { config, paths }
}

async function startRelays(
  cluster: BenchCluster,
  parent: string,
  certificate: CertificateFiles,
  own: Resources
): Promise<void> {
  const config = parseConfig(cluster.config)
  const clock = { nowMs: () => performance.now(), wallMs: Date.now }
  for (const { id } of config.cluster.relays) {
    const folder = join(parent, id)
    await writeRelayFolder({ config, id, data: cluster.directory, folder, certificate })
    const relay = await Relay.start(folder, { clock, log: silentLog, metrics: noMetrics })
    own.push(relay)
    const deadlineMs = performance.now() + linkedWithinMs
    while (relay.status().gateways === 0) {
      if (performance.now() > deadlineMs) throw new RingsetError('TIMEOUT', `${id} has no link`)
      await sleep(50)
    }
  }
}

async function measure(path: Path, secret: Buffer, ca: string, seconds: number): Promise<BenchRun> {
  const names = [`${path.name}: first acknowledgement`, 'connected', 'a later message']
  const recorders = names.map(() => new LatencyRecorder())
  const token = createToken(secret, 'ann', Date.now() + (seconds + 600) * 1_000)
  const relays = path.relay === undefined ? undefined : [path.relay]
  let failed = 0
  const endMs = performance.now() + seconds * 1_000
  do {
    const client = createClient({ uid: 'ann', token, addresses: [path.gateway], relays, ca })
    try {
      const startMs = performance.now()
      await client.connect()
      const connectedMs = performance.now()
      await client.send({ to: 'bob' }, 'first')
      const ackedMs = performance.now()
      await client.send({ to: 'bob' }, 'second')
      const times = [ackedMs - startMs, connectedMs - startMs, performance.now() - ackedMs]
      // A client that has fallen back to the direct path measures nothing of the relay.
      if (client.relay !== path.relay) failed++
      else for (const [i, recorder] of recorders.entries()) recorder.record(times[i]!)
    } finally {
      await client.close()
    }
  } while (performance.now() < endMs)
  const rows = recorders.map((recorder, i) => {
    const summary = recorder.summary()
    return { name: names[i]!, ...summary, perSecond: summary.count / seconds, failed }
  })
  return { name: path.name, rows, facts: {} }
}
