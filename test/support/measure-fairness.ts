/**
 * Measures how much heavy and hostile users slow down the other users of a set: `node --import tsx
 * test/support/measure-fairness.ts [single|cluster] [seconds] [rounds] [floods…]`, after `npm run
 * build`. 40 users of one set send 200 short messages per second. In every second period, a flood
 * of floods.ts comes from another process. The environment variable PROFILES names a folder for the
 * CPU profiles of the nodes, and LIMITS has limits of the cluster, as JSON.
 */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import type { ClusterConfigInput } from '@ringset/control/config/schema/schema.ts'
import { readSecrets } from '@ringset/control/config/secrets.ts'
import { createToken } from '@ringset/net/clients/token.ts'
import { freePorts } from '@ringset/operations/launch/free-ports.ts'
import { startCluster } from '@ringset/operations/launch/launch.ts'
import { wholeClusterConfig } from '@ringset/operations/launch/whole-cluster.ts'
import { LogicClient } from '@ringset/sdk/backend/logic-client.ts'
import { createClient } from '@ringset/sdk/client'
import type { BasicClient } from '@ringset/sdk/client/api.ts'
import { LatencyRecorder } from '../../src/verify/bench/latency.ts'
import { openLoop } from '../../src/verify/bench/load.ts'
import { archivist, type Flooders, FloodRunner, floodsOf } from './floods.ts'

const lightUsers = 40
const lightPerSecond = 200
const set = 's1'
/** Conversations of the user who reports many cursors. */
const popularSessions = 20_000

/** The first gateway of the set, and the secret that signs tokens. */
interface Place {
  readonly ports: { readonly tcp: number; readonly ws: number }
  readonly secret: string
  readonly credential: string
}

async function singleConfig(): Promise<ClusterConfigInput> {
  const [peerPort, controlPort, tcpPort, wsPort] = (await freePorts(4)) as number[]
  const roles: ClusterConfigInput['nodes'][number]['roles'] = [
    { role: 'arbiter', replica: 1 },
    { role: 'router', set, replica: 1 },
    { role: 'transfer', id: 't1', set, tcpPort: tcpPort!, wsPort: wsPort! },
    { role: 'logic', id: 'l1', set }
  ]
  const nodes = [{ id: 'n1', peerPort: peerPort!, controlPort: controlPort!, roles }]
  return { cluster: { name: 'fairness' }, sets: [{ id: set }], nodes }
}

function tokenOf(secret: string, uid: string): string {
  return createToken(Buffer.from(secret, 'hex'), uid, Date.now() + 86_400_000)
}

/** Connected clients whose users live in the set, named `prefix-N`. */
async function usersOf(
  { ports, secret }: Place,
  prefix: string,
  count = 1
): Promise<BasicClient[]> {
  const addresses = [`tcp://127.0.0.1:${ports.tcp}`]
  const found: BasicClient[] = []
  for (let n = 0; found.length < count; n++) {
    const uid = `${prefix}-${n}`
    const client = createClient({ uid, token: tokenOf(secret, uid), addresses, deviceId: 'one' })
    client.on('message', () => {})
    await client.connect()
    if (addresses.includes(client.gateway ?? '')) found.push(client)
    else await client.close()
  }
  return found
}

/** Runs in the flood process: each message names a flood to start; an empty one stops it. */
function disturb({ ports, secret }: Place, flooders: Flooders): void {
  const runner = new FloodRunner(ports, uid => tokenOf(secret, uid))
  const floods = floodsOf(flooders)
  process.on('message', name => {
    if (name === '') process.send!(runner.stop())
    else runner.start(floods[name as string]!)
  })
  process.on('disconnect', () => process.exit())
  process.send!('ready')
}

/** The flooding users, with the conversations that they read. */
async function prepare(place: Place, peer: string, names: readonly string[]): Promise<Flooders> {
  const uids: string[] = []
  for (const prefix of ['sender', 'reader', 'popular']) {
    const [client] = await usersOf(place, prefix)
    uids.push(client!.uid)
    await client!.close()
  }
  const [sender, reader, popular] = uids as [string, string, string]
  const logic = new LogicClient({ addresses: [peer], credential: place.credential })
  const archive = Buffer.alloc(60_000, 'x')
  for (let i = 0; i < 40; i++) await logic.append({ uid: archivist, to: reader, body: archive })
  if (names.includes('cursors')) {
    for (let n = 0; n < popularSessions; n += 500) {
      const peers = Array.from({ length: 500 }, (_, i) => `fan-${n + i}`)
      await Promise.all(peers.map(uid => logic.append({ uid: popular, to: uid, body: 'x' })))
    }
  }
  await logic.close()
  return { sender, reader, popular }
}

async function period(
  users: readonly BasicClient[],
  seconds: number,
  latencies: LatencyRecorder
): Promise<void> {
  const body = Buffer.alloc(100, 'x')
  const result = await openLoop(
    async (n, _worker, dueMs) => {
      const from = users[n % users.length]!
      const to = users[(n * 7 + 1) % users.length]!
      await from.send({ to: to.uid }, body)
      latencies.record(performance.now() - dueMs)
    },
    { perSecond: lightPerSecond, warmupSeconds: 0, seconds }
  )
  if (result.failed > 0) console.log(`${result.failed} messages of light users failed`)
}

/** Prints the latencies without and with the flood, in alternating periods. */
async function compare(
  name: string,
  users: readonly BasicClient[],
  flooding: ChildProcess,
  { seconds, rounds }: { seconds: number; rounds: number }
): Promise<void> {
  const without = new LatencyRecorder()
  const during = new LatencyRecorder()
  const answers: unknown[] = []
  for (let round = 0; round < rounds; round++) {
    await period(users, seconds, without)
    flooding.send(name)
    await period(users, seconds, during)
    flooding.send('')
    answers.push((await once(flooding, 'message'))[0])
    await sleep(300)
  }
  const before = without.summary()
  const after = during.summary()
  const shown = (ms: number): string => ms.toFixed(1).padStart(6)
  console.log(
    `${name.padEnd(10)} p50 ${shown(before.p50Ms)} → ${shown(after.p50Ms)}  p99 ${shown(before.p99Ms)} → ${shown(after.p99Ms)} ms  × ${(after.p99Ms / before.p99Ms).toFixed(2)}  ${JSON.stringify(answers)}`
  )
}

async function measure(config: ClusterConfigInput, names: readonly string[]): Promise<void> {
  const seconds = Number(process.argv[3] ?? 3)
  const rounds = Number(process.argv[4] ?? 2)
  const dataDirectory = mkdtempSync(join(tmpdir(), 'ringset-fairness-'))
  const { PROFILES: profiles, LIMITS: limits = '{}' } = process.env
  const profiling = profiles === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${profiles}`]
  const built = fileURLToPath(new URL('../../dist/bin/ringset.js', import.meta.url))
  const limited = { ...config, limits: JSON.parse(limits) }
  const cluster = await startCluster({
    config: limited,
    dataDirectory,
    program: [...profiling, built]
  })
  let flooding: ChildProcess | undefined
  try {
    const node = config.nodes.find(({ roles }) =>
      roles.some(role => role.role === 'transfer' && role.set === set)
    )!
    const gateway = node.roles.find(role => role.role === 'transfer')!
    const ports = { tcp: gateway.tcpPort!, ws: gateway.wsPort! }
    const { secret, credential } = readSecrets(dataDirectory)
    const place = { ports, secret: secret.toString('hex'), credential }
    const flooders = await prepare(place, `127.0.0.1:${node.peerPort}`, names)
    const child = ['disturb', JSON.stringify(place), JSON.stringify(flooders)]
    flooding = fork(fileURLToPath(import.meta.url), child, { execArgv: ['--import', 'tsx'] })
    await once(flooding, 'message')
    const users = await usersOf(place, 'light', lightUsers)
    await period(users, 3, new LatencyRecorder())
    for (const name of names) await compare(name, users, flooding, { seconds, rounds })
    await Promise.all(users.map(client => client.close()))
  } finally {
    flooding?.kill()
    await cluster.stopAll({ timeoutMs: 30_000 })
    cluster.close()
    rmSync(dataDirectory, { recursive: true, force: true })
  }
}

const [, , mode = 'single', first = '', second = ''] = process.argv
if (mode === 'disturb') disturb(JSON.parse(first) as Place, JSON.parse(second) as Flooders)
else {
  const config = mode === 'single' ? await singleConfig() : await wholeClusterConfig(['s1', 's2'])
  const all = Object.keys(floodsOf({ sender: 'a', reader: 'a', popular: 'a' }))
  await measure(config, process.argv.length > 5 ? process.argv.slice(5) : all)
}
