import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type OneNode, startOneNode } from '../support/one-node.ts'
import { builtProgram } from '../support/test-cluster.ts'

let node: OneNode
/** The numbers of the requests for which the handler `large` has run. */
const ran = new Set<unknown>()

beforeAll(async () => {
  // This quota limits spam to strangers, not load.
  const limits = { newConversationsPerHour: 0 }
  node = await startOneNode(undefined, { limits })
  const rows = Array.from({ length: 4_000 }, (_, id) => ({ id, name: 'row' }))
  await node.test.logicClient().serve({
    size: ({ data }) => JSON.stringify(data).length,
    large({ data }) {
      ran.add(data)
      return rows
    }
  })
})
afterAll(() => node?.test.close())

const times = <T>(count: number, task: (n: number) => Promise<T>) =>
  Promise.all(Array.from({ length: count }, (_, n) => task(n)))
const names = (count: number, prefix: string) =>
  Array.from({ length: count }, (_, n) => `${prefix}-${n}`)

/**
 * The operations that a user can perform at each port. The methods reject with the code of a
 * refusal.
 */
interface User {
  readonly uid: string
  send(text: string, fields?: Record<string, number[]>): Promise<unknown>
  request(name: string, data: string): Promise<unknown>
  createGroup(members: string[]): Promise<unknown>
  readPage(): Promise<unknown>
}

const ports = {
  async gateway(uid: string): Promise<User> {
    const client = node.test.client(uid)
    await client.connect()
    return {
      uid,
      send: (text, fields) => client.send({ to: 'reader' }, fields ? { text, fields } : text),
      request: (name, data) => client.request(name, data),
      createGroup: members => client.group(uid).create({ members }),
      readPage: () => client.history({ to: 'reader' }, { sinceMs: 0, limit: 50 })
    }
  },
  async http(uid: string): Promise<User> {
    const call = async (name: string, request: object): Promise<void> => {
      const { code } = await node.post('api', node.test.token(uid), name, request)
      if (code !== 'ok') throw new Error(code)
    }
    return {
      uid,
      send: (text, fields) =>
        call('send-message', {
          to: 'reader',
          ...(fields ? { content: { text, fields } } : { text })
        }),
      request: (name, data) => call('request', { device: 'd', name, data }),
      createGroup: members => call('create-group', { group: uid, members }),
      readPage: () => call('list-messages', { to: 'reader', limit: 50 })
    }
  }
}

/**
 * Heavy use that is legitimate. A limit may delay it, but no port may refuse it. Each pattern
 * arrives in a single burst, which is more demanding than a human pace.
 */
const patterns: Record<string, (user: User) => Promise<unknown>> = {
  'five pasted texts of 60 KB': user => times(5, () => user.send('a'.repeat(60_000))),
  'twenty requests of 30 KB to a handler': async user => {
    for (let i = 0; i < 4; i++) await times(5, () => user.request('size', 'a'.repeat(30_000)))
  },
  'an outbox of 80 messages after a tunnel': user => times(80, n => user.send(`message ${n}`)),
  'ten forms with 900 values': user => times(10, () => user.send('a', { a: Array(900).fill(1) })),
  'a new group of 1,000 people': user => user.createGroup(names(1_000, user.uid)),
  'forty pages of history for a new device': async user => {
    await times(50, n => user.send(`${n} ${'a'.repeat(200)}`))
    await times(40, () => user.readPage())
  }
}

describe.for(Object.keys(ports) as (keyof typeof ports)[])('ordinary use by %s', port => {
  it.concurrent.for(Object.keys(patterns))('is not refused: %s', async name => {
    await patterns[name]!(await ports[port](`${port}-${Object.keys(patterns).indexOf(name)}`))
  })
})

it('a request whose handler has run is not refused, however large the results are', async () => {
  const token = node.test.token('greedy')
  const answers = await times(32, data =>
    node.post('api', token, 'request', { device: 'd', name: 'large', data, timeoutMs: 60_000 })
  )
  expect(ran.size).toBeGreaterThan(16)
  const refusedAfterRun = answers.filter(({ code }, n) => code !== 'ok' && ran.has(n))
  expect(refusedAfterRun.map(({ code }) => code)).toEqual([])
})

it('the events that others send to a bot are not charged to its own calls', async () => {
  const { uid, key = '' } = await node.test.cluster.control.api.createBot({ uid: 'reading' })
  const stream = await node.openStream(key, 'main')
  const charged = async () => {
    const { metrics } = await node.test.cluster.control.node('n1').status()
    return metrics.user_work_bytes_total ?? 0
  }
  const before = await charged()
  const body = { text: 'a', fields: { a: Array(990).fill(0) } }
  const backend = node.test.logicClient()
  await times(40, () => backend.append({ uid: 'mallory', to: uid, body }))
  await expect.poll(() => stream.events).toBe(40)
  stream.close()
  // The conversion of one of these messages costs 64 KB.
  expect((await charged()) - before).toBeLessThan(256 * 1024)
})

it('the calls with which a bot waits for events leave it its own calls', async () => {
  const { key = '' } = await node.test.cluster.control.api.createBot({ uid: 'polling' })
  const sync = () => node.post('api', key, 'sync', { device: 'main', waitSeconds: 0, since: '?' })
  await expect
    .poll(async () => (await times(120, sync)).map(({ code }) => code))
    .toContain('RATE_LIMITED')
  const own = await times(30, () => node.post('api', key, 'send-message', { to: 'ann', text: 'a' }))
  expect(new Set(own.map(({ code }) => code))).toEqual(new Set(['ok']))
})

async function findings(): Promise<unknown[]> {
  const doctor = [builtProgram, 'doctor', '--json', '--data', node.test.directory]
  // Another finding may be a failure, which sets the exit code.
  const { stdout } = await promisify(execFile)(process.execPath, doctor).catch(error => error)
  return JSON.parse(stdout).findings
}

it('the doctor names the limit, the caller and the setting', async () => {
  const token = node.test.token('flooder')
  const request = { to: 'reader', text: 'a'.repeat(600_000) }
  // The pending request bodies are dropped when the node stops.
  for (let i = 0; i < 6; i++) node.post('api', token, 'send-message', request).catch(() => {})
  await expect.poll(findings).toContainEqual({
    check: 'rate-limits',
    level: 'warn',
    code: 'CallersRefused',
    severity: 'notice',
    subject: expect.stringMatching(/^sentBytes on /),
    text: expect.stringMatching(/`sentBytes`.*"flooder".*`limits.sendBytesPerSecondPerUser`/),
    remedy: expect.stringContaining('limits.sendBytesPerSecondPerUser')
  })
})

it('the doctor also names a user who creates too many groups', async () => {
  const token = node.test.token('founder')
  let count = 0
  const create = () => node.post('api', token, 'create-group', { group: `founded-${count++}` })
  await expect
    .poll(async () => (await times(10, create)).map(({ code }) => code))
    .toContain('TOO_MANY_NEW_GROUPS')
  await expect
    .poll(async () => JSON.stringify(await findings()))
    .toMatch(/`newGroups`.*founder.*`limits.newGroupsPerHour`/)
})
