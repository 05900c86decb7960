/**
 * Measures what the worst requests of one tenant cost another: `node --import tsx
 * test/support/measure-tenants.ts [seconds] [attacks]`, after `npm run build`. `attacks` is a
 * regular expression, and the environment variable PROGRAM names another build. It fails if an
 * attack more than triples the median latency of the other tenant. With `alone` in place of the
 * seconds, it prints the throughput of each attack without the other tenant. It needs Linux.
 */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { Agent, request as httpRequest } from 'node:http'
import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { KeyOperator } from '@ringset/operations/operators/key-operator.ts'
import { packet } from '@ringset/protocol/packets/packet.ts'
import { groupSession, p2pSession } from '@ringset/protocol/session.ts'
import { apiScopes } from '@ringset/routing-table/api-keys.ts'
import pMap from 'p-map'
import { LatencyRecorder } from '../../src/verify/bench/latency.ts'
import { openLoop } from '../../src/verify/bench/load.ts'
import { wideFields } from './costs/hostile-state.ts'
import { cpuMsOf } from './cpu-time.ts'
import { type Flood, FloodRunner } from './floods.ts'
import { type OneNode, startOneNode } from './one-node.ts'
import { frameOf } from './raw-peer.ts'
import { builtProgram } from './test-cluster.ts'

const factorMax = 3
const bystanders = { users: 10, perSecond: 40 }
const uids = Array.from({ length: 100 }, (_, n) => `evil-${n}`)
const [uid = ''] = uids
const wide = { text: 'a', fields: wideFields(990) }
const long = 'a'.repeat(60_000)

interface Access {
  readonly ports: OneNode['ports']
  readonly key: string
  readonly tokens: Readonly<Record<string, string>>
}

/** Calls of the server API, by the key or by one user for each caller. */
interface Calls {
  readonly by: 'key' | 'users'
  readonly callers: number
  readonly method: string
  /** `%N` in a text becomes a new number in each call. */
  readonly request: object
}

const byKey = (callers: number, method: string, request: object): Calls => ({
  by: 'key',
  callers,
  method,
  request
})
const byUsers = (method: string, request: object): Calls => ({
  ...byKey(uids.length, method, request),
  by: 'users'
})
const batch = (count: number, message: object) => ({
  messages: Array(count).fill({ from: uid, to: 'evil-reader', ...message })
})
const page = { group: 'evil-wide', limit: 200 }
const ids = (n: number) => ({ bootId: 7, sequence: n % 2 ** 40 })

/** Each user of the tenant floods the gateway. */
function byDevices(inFlight: number, next: (uid: string, n: number) => Buffer): Flood[] {
  return uids.map(uid => ({ uid, connections: 1, inFlight, next: n => next(uid, n) }))
}

const attacks: Record<string, Calls | Flood[]> = {
  'key: pages of wide messages': byKey(1, 'list-messages', { uid, ...page }),
  'key: 100 such pages at once': byKey(100, 'list-messages', { uid, ...page }),
  'key: searches': byKey(100, 'search-messages', { uid, group: 'evil-chatter', words: 'absent' }),
  'key: short messages': byKey(100, 'send-message', batch(1, { text: 'a' }).messages[0]),
  'key: batches of short messages': byKey(8, 'send-messages', batch(500, { text: 'a' })),
  'key: batches of wide messages': byKey(8, 'send-messages', batch(120, { content: wide })),
  'key: batches of long messages': byKey(8, 'send-messages', batch(16, { text: long })),
  'key: malformed calls': byKey(100, 'send-message', { unknown: wideFields(200_000) }),
  '100 users: pages of wide messages': byUsers('list-messages', page),
  '100 users: searches': byUsers('search-messages', { group: 'evil-chatter', words: 'absent' }),
  '100 users: forbidden calls': byUsers('list-accounts', {}),
  '100 devices: history': byDevices(4, (_, n) =>
    frameOf(
      packet('HISTORY', { session: groupSession('evil-chatter'), from: 1, limit: 1_000 }, ids(n))
    )
  ),
  '100 devices: short messages': byDevices(32, (uid, n) => {
    const message = { clientMsgId: n, session: p2pSession(uid, 'evil-reader'), type: 0 }
    return frameOf(packet('SEND', { ...message, body: Buffer.from('a') }, ids(n)))
  }),
  // Erasures keep running for a long time, so this attack runs last.
  'key: erasures': byKey(16, 'erase-user', { uid: 'evil-gone-%N', exact: true })
}

/**
 * Repeats calls without a pause. Returns the function that ends them, and counts their statuses.
 */
function startCalls({ ports, key, tokens }: Access, { by, callers, method, request }: Calls) {
  const agent = new Agent({ keepAlive: true })
  const body = Buffer.from(JSON.stringify(request))
  const statuses: Record<string, number> = {}
  const isNumbered = body.includes('%N')
  let calls = 0
  let isRunning = true
  const call = (secret: string): void => {
    const headers = { authorization: `Bearer ${secret}` }
    const options = { port: ports.api, host: '127.0.0.1', method: 'POST', path: `/v1/${method}` }
    const sent = httpRequest({ ...options, headers, agent }, response => {
      const status = response.statusCode!
      statuses[status] = (statuses[status] ?? 0) + 1
      response.on('error', () => {}).resume()
    })
    sent.on('error', () => {}).on('close', () => isRunning && call(secret))
    sent.end(isNumbered ? `${body}`.replace('%N', `${++calls}`) : body)
  }
  for (let n = 0; n < callers; n++) call(by === 'key' ? key : tokens[uids[n]!]!)
  return () => {
    isRunning = false
    agent.destroy()
    return statuses
  }
}

/** Runs in the child process: each message names an attack to start, and an empty one ends it. */
function attack(access: Access): void {
  const floods = new FloodRunner(access.ports, uid => access.tokens[uid]!)
  let stopCalls: (() => object) | undefined
  process.on('message', (name: string) => {
    const chosen = attacks[name]
    process.send!(stopCalls?.() ?? floods.stop())
    stopCalls = undefined
    if (Array.isArray(chosen)) floods.start(chosen)
    else if (chosen !== undefined) stopCalls = startCalls(access, chosen)
  })
  process.on('disconnect', () => process.exit()).send!('ready')
}

async function prepare({ test, ports }: OneNode): Promise<Access> {
  const logic = test.logicClient({ deadlineMs: 60_000 })
  const groups = [
    ['evil-wide', 200, wide],
    ['evil-chatter', 5_000, 'a b c']
  ] as const
  for (const [group, count, body] of groups) {
    await logic.group(group).create({ members: uids })
    await pMap(Array(count).keys(), () => logic.append({ uid, group, body }), { concurrency: 100 })
  }
  const scopes = Object.keys(apiScopes).filter(scope => /^(messages|users)/.test(scope))
  const facts = { name: 'evil', tenant: 'evil', expiresAtMs: 0, callsPerSecond: 0, scopes }
  const { secret: key } = await new KeyOperator(test.cluster.control).create(facts)
  return { ports, key, tokens: Object.fromEntries(uids.map(uid => [uid, test.token(uid)])) }
}

async function measure(node: OneNode, seconds: number | 'alone', only: RegExp): Promise<void> {
  const child = fork(fileURLToPath(import.meta.url), [
    'attack',
    JSON.stringify(await prepare(node))
  ])
  await once(child, 'message')
  const ask = async (name: string) => {
    child.send(name)
    return JSON.stringify((await once(child, 'message'))[0]).replaceAll(/["{}]/g, '')
  }
  const pid = node.test.pids().get('n1')!
  const users = seconds === 'alone' ? 0 : bystanders.users
  const clients = Array.from({ length: users }, (_, n) => node.test.client(`good-${n}`))
  await Promise.all(clients.map(client => client.connect()))
  const period = async (seconds: number) => {
    const latencies = { send: new LatencyRecorder(), read: new LatencyRecorder() }
    const send = async (n: number, _: number, dueMs: number) => {
      const client = clients[(n >> 1) % users]
      const kind = n % 2 === 0 ? 'send' : 'read'
      await (kind === 'send'
        ? client?.send({ to: 'good-reader' }, 'hello')
        : client?.conversations())
      latencies[kind].record(performance.now() - dueMs)
    }
    const startMs = cpuMsOf(pid)
    const { failed } = await openLoop(send, { ...bystanders, warmupSeconds: 0, seconds })
    return {
      send: latencies.send.summary(),
      read: latencies.read.summary(),
      failed,
      cpuPercent: (cpuMsOf(pid) - startMs) / seconds / 10
    }
  }
  /** An attack leaves accepted calls behind. */
  const untilIdle = async (): Promise<void> => {
    for (let lastMs = 0; cpuMsOf(pid) - lastMs > 50; await pause(1_000)) lastMs = cpuMsOf(pid)
  }
  await period(3)
  for (const name of Object.keys(attacks).filter(name => only.test(name))) {
    await untilIdle()
    const before = seconds === 'alone' ? undefined : await period(seconds / 2)
    await ask(name)
    const during = await period(seconds === 'alone' ? 5 : seconds)
    const stats = [`CPU ${during.cpuPercent.toFixed()} %`, `answers ${await ask('')}`]
    for (const kind of before ? (['read', 'send'] as const) : []) {
      const [quietMs, { p50Ms, p99Ms }] = [before![kind].p50Ms, during[kind]]
      const factor = p50Ms / quietMs
      const median = `${quietMs.toFixed(1)} → ${p50Ms.toFixed(1)} ms`
      stats.unshift(`${kind} ${median} (× ${factor.toFixed(1)}, p99 ${p99Ms.toFixed()} ms)`)
      if (factor > factorMax || during.failed > 0) process.exitCode = 1
    }
    console.log(`${name}: ${stats.join(', ')}`)
  }
  child.kill()
}

const [first = '10', second = ''] = process.argv.slice(2)
if (first === 'attack') attack(JSON.parse(second) as Access)
else {
  const tenants = ['evil', 'good'].map(id => ({ id, prefix: `${id}-`, slots: 4 }))
  const cluster = { name: 'tenants', tenants, isolateTenants: true }
  const node = await startOneNode([process.env.PROGRAM ?? builtProgram], { cluster })
  const seconds = first === 'alone' ? first : Number(first)
  await measure(node, seconds, new RegExp(second)).finally(() => node.test.close())
}
