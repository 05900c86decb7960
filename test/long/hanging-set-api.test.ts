import { setTimeout as pause } from 'node:timers/promises'
import { freePorts } from '@ringset/operations/launch'
import { KeyOperator } from '@ringset/operations/operators'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { userCallsPerSecond } from '../../src/services/api/callers.ts'
import { TestCluster } from '../support/test-cluster.ts'

/** More than the 256 concurrent calls that a key may have. */
const floodCalls = 300
/** Without fairness, the flood holds all of its key's calls until they time out after 10 s. */
const patienceMs = 6_000

let test: TestCluster
let url: string
let thaw: (() => void) | undefined
/** Names of users, and of groups, in the healthy set and in the one that hangs. */
let own: string[]
let dead: string[]

beforeEach(async () => {
  const ports = await freePorts(7)
  const httpPort = ports.pop()!
  const nodeOf = (set: string) => ({
    id: set,
    peerPort: ports.pop()!,
    controlPort: ports.pop()!,
    roles: [
      { role: 'router' as const, set, replica: 1 },
      { role: 'transfer' as const, id: `t-${set}`, set, tcpPort: ports.pop()! },
      { role: 'logic' as const, id: `l-${set}`, set }
    ]
  })
  const first = nodeOf('s1')
  const front = [
    { role: 'arbiter', replica: 1 },
    { role: 'api', id: 'api1', httpPort }
  ] as const
  test = await TestCluster.start({
    nodes: [{ ...first, roles: [...first.roles, ...front] }, nodeOf('s2')],
    // Calls to a set that is marked down fail at once, and so would fill nothing.
    arbiter: { downAfterMs: 600_000 }
  })
  url = `http://127.0.0.1:${httpPort}`
  own = await test.usersOf('s1', 2)
  dead = await test.usersOf('s2', floodCalls)
})
afterEach(async () => {
  thaw?.()
  await test?.close()
})

/** Returns `ok`, or the code of the error. */
async function post(key: string, method: string, request: object, signal?: AbortSignal) {
  const headers = { authorization: `Bearer ${key}`, 'content-type': 'application/json' }
  const init = { method: 'POST', headers, body: JSON.stringify(request), signal: signal ?? null }
  const answer = await fetch(`${url}/v1/${method}`, init)
  const { code } = (await answer.json()) as { code?: string }
  return answer.ok ? 'ok' : code
}

async function arrivedCalls(): Promise<number> {
  const { metrics } = await test.cluster.node('s1').status()
  return metrics.api_calls_total!
}

async function appKey(name: string): Promise<string> {
  const key = { name, scopes: ['messages:write', 'messages:read'], tenant: '' }
  const keys = new KeyOperator(test.cluster.control)
  return (await keys.create({ ...key, expiresAtMs: 0, callsPerSecond: 0 })).secret
}

async function botKey(): Promise<string> {
  const { api } = test.cluster.control
  const sets = await Promise.all(dead.map(name => test.setOf(`${name}:bot`)))
  const { uid, key } = await api.createBot({ uid: dead[sets.indexOf('s1')]! })
  await api.createGroup({ group: own[1]!, owner: own[0]!, members: [uid] })
  return key!
}

it.for([
  {
    what: "a bot's messages to groups",
    keyOf: botKey,
    method: 'send-message',
    flood: (group: string) => ({ group, text: '.' }),
    healthy: () => ({ group: own[1], text: 'healthy' })
  },
  {
    what: "an application's messages from users",
    keyOf: () => appKey('sends'),
    method: 'send-message',
    flood: (from: string) => ({ from, to: from, text: '.' }),
    healthy: () => ({ from: own[0], to: own[0], text: 'healthy' })
  },
  {
    what: "an application's reads for users",
    keyOf: () => appKey('reads'),
    method: 'list-messages',
    flood: (uid: string) => ({ uid, to: uid }),
    healthy: () => ({ uid: own[0], to: own[0] })
  }
])('$what of a set that hangs leave room for other calls', async ({ keyOf, method, ...calls }) => {
  const key = await keyOf()
  const call = (request: object, signal?: AbortSignal) => post(key, method, request, signal)
  const callHealthy = () => call(calls.healthy())
  await expect.poll(callHealthy, { timeout: 5_000 }).toBe('ok')
  await expect.poll(() => call(calls.flood(dead[0]!)), { timeout: 5_000 }).toMatch(/^ok|NOT_/)
  const callsBefore = await arrivedCalls()
  const pid = test.pids().get('s2')!
  process.kill(pid, 'SIGSTOP')
  const ended = new AbortController()
  thaw = () => {
    ended.abort()
    process.kill(pid, 'SIGCONT')
    thaw = undefined
  }

  const startMs = performance.now()
  const flood = dead.map(name => call(calls.flood(name), ended.signal).catch(() => 'aborted'))
  expect(await Promise.race(flood)).toBe('RATE_LIMITED')
  // A flood that is still arriving would share a bot's rate limit with the healthy calls.
  await expect.poll(arrivedCalls).toBeGreaterThanOrEqual(callsBefore + floodCalls)
  await expect.poll(callHealthy, { timeout: patienceMs }).toBe('ok')
  for (let i = 0; i < 10; i++) {
    // The flood has used up a bot's burst, so faster calls would exceed its rate limit.
    await pause(1_000 / userCallsPerSecond)
    expect(await callHealthy()).toBe('ok')
  }
  expect(performance.now() - startMs).toBeLessThan(patienceMs)
})
