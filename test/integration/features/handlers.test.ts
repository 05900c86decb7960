import { createHmac, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { healthOf } from '@ringset/control/health'
import { KeyOperator } from '@ringset/operations/operators'
import { LogicClient, NodeLinks } from '@ringset/sdk/internal/backend'
import type { BasicClient } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import type { Handler, ServeOptions } from '../../../src/sdk/backend/handlers/handler-api.ts'
import { CommandLine } from '../../support/command-line.ts'
import { TestCluster } from '../../support/test-cluster.ts'

const soon = { timeout: 60_000 }
let cluster: TestCluster
let cli: CommandLine
let users: BasicClient[]

beforeAll(async () => {
  cluster = await TestCluster.startSmall({ outbound: { allowedNetworks: ['127.0.0.1'] } })
  cli = new CommandLine(cluster.directory, cluster.directory)
  users = Array.from({ length: 16 }, (_, i) => cluster.client(`user${i}`))
  await Promise.all(users.map(user => user.connect()))
})
afterAll(async () => {
  await cli?.close()
  await cluster?.close()
})

async function serve(name: string, handlers: Record<string, Handler>, options: ServeOptions) {
  const logic = cluster.logicClient({ name })
  await logic.serve(handlers, options)
  return logic
}

const answersTo = async (name: string): Promise<unknown[]> => [
  ...new Set(await Promise.all(users.map(user => user.request(name).catch(({ code }) => code))))
]
const sample = () => cluster.cluster.control.sample()

it('an instance with only a key reads nothing else, and ends with its key', async () => {
  const keys = new KeyOperator(cluster.cluster.control)
  const permissions = { tenant: '', expiresAtMs: 0, callsPerSecond: 0 }
  const { secret: key } = await keys.create({ name: 'a', scopes: ['handlers:a'], ...permissions })
  const other = await keys.create({ name: 'b', scopes: ['tokens'], ...permissions })
  const addresses = [cluster.peerAddress(cluster.routerNodes('s1')[0]!)]
  const options = { addresses, caFile: join(cluster.directory, 'pki/ca.pem'), deadlineMs: 60_000 }
  for (const [given, code] of [
    ['x', 'API_KEY_INVALID'],
    [other.secret, 'SCOPE_MISSING']
  ] as const) {
    const refused = new LogicClient({ ...options, key: given })
    await expect(refused.ready().finally(() => refused.close())).rejects.toMatchObject({ code })
  }
  const links = new NodeLinks({ ...options, key })
  onTestFinished(() => links.close())
  await links.serve({ a: () => 1 }, {})
  expect(await answersTo('a')).toEqual([1])
  expect(links.env.table().table).toMatchObject({ apiKeys: undefined, arbiters: [] })
  await keys.revoke('a')
  await expect.poll(() => links.connected().catch(({ code }) => code), soon).toBe('API_KEY_INVALID')
  await cli.json('app', 'canary', 'forget', 'a')
})

it('a new version gets no user until it is promoted, and a service that is gone is reported', async () => {
  const old = await serve('old', { 'shop.get': () => 'old' }, { version: 'f3a9c1e' })
  const next = await serve('new', { 'shop.get': () => 'new' }, { version: '2b7d004' })
  expect(await answersTo('shop.get')).toEqual(['old'])
  await cli.json('app', 'canary', 'set', '2b7d004', '--uids', 'user1')
  await expect.poll(() => users[1]!.request('shop.get'), soon).toBe('new')
  expect(await cli.json('route', 'user1')).toMatchObject({ handlers: [{ instance: 'new' }] })
  expect((await cli.run('route', 'user1')).stdout).not.toContain('no logic service')
  expect(await cli.run('app', 'canary', 'undo', 'typo')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('there are rules for 2b7d004')
  })
  expect(await cli.json('app', 'canary', 'undo')).toMatchObject({
    version: '2b7d004',
    rejected: ['shop']
  })
  await expect.poll(() => answersTo('shop.get'), soon).toEqual(['old'])
  await cli.json('app', 'canary', 'promote', '2b7d004')
  expect(await answersTo('shop.get')).toEqual(['new'])
  await Promise.all([old.close(), next.close()])
  expect(await answersTo('shop.get')).toEqual(['NO_HANDLER'])
  expect(healthOf(await sample()).service.level).toBe('impaired')
  expect(healthOf(await sample()).problems.join()).toContain('shop.get has no instance')
})

it('the users of an instance whose handlers hang are served by another one', async () => {
  let release = (): void => {}
  const released = new Promise<void>(resolve => (release = resolve))
  onTestFinished(() => release())
  await serve('hung', { slow: () => released }, { concurrency: 2 })
  const hung = async () => (await cluster.status()).handlers?.find(one => one.instance === 'hung')
  const fill = async () => {
    await Promise.allSettled(users.map(user => user.request('slow', null, { timeoutMs: 200 })))
    return await hung()
  }
  await expect.poll(fill, soon).toMatchObject({ state: 'full', pending: 2, failures: 2 })
  await serve('idle', { slow: () => 'idle' }, {})
  expect(await answersTo('slow')).toEqual(['idle'])
})

it('an HTTP endpoint gets signed requests, and its answers become results and errors', async () => {
  const secret = randomBytes(32)
  const secretFile = join(cluster.directory, 'endpoint.secret')
  writeFileSync(secretFile, `whsec_${secret.toString('base64')}`)
  const ran: string[] = []
  const answers: Record<string, (response: ServerResponse, uid: string) => void> = {
    ok: (response, uid) => response.end(JSON.stringify(uid)),
    refuse: response => response.writeHead(409).end('{"reason":"NO"}'),
    round: response => response.end('1234567890123456789'),
    proxy: response => response.writeHead(503).end(),
    crash: response => response.destroy(),
    later: response =>
      response.writeHead(ran.at(-2) === 'later' ? 204 : 503, { 'retry-after': '0' }).end()
  }
  const server = createServer(async (request, response) => {
    const { 'webhook-id': id, 'webhook-timestamp': at, 'webhook-signature': got } = request.headers
    const body = await text(request)
    const wanted = createHmac('sha256', secret).update(`${id}.${at}.${body}`).digest('base64')
    if (got !== `v1,${wanted}`) return void response.writeHead(401).end()
    const { uid, data } = JSON.parse(body).data
    ran.push(data)
    answers[data]!(response, uid)
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close().closeAllConnections())
  await once(server, 'listening')
  const endpoints = [(server.address() as AddressInfo).port, 1].map(port => {
    return { id: `e${port}`, url: `http://127.0.0.1:${port}/`, secretFile, names: ['web'] }
  })
  await cli.json('config', 'set', 'handlers.endpoints', JSON.stringify(endpoints))
  const ask = (data: string, user = users[0]!) =>
    user.request('web', data, { key: data, timeoutMs: 60_000 }).catch(({ code }) => code)
  const askAll = () => Promise.all(users.map(user => ask('ok', user)))
  await expect.poll(askAll, soon).toEqual(users.map(({ uid }) => uid))
  await askAll()
  expect(ran.splice(0)).toHaveLength(users.length)
  const outcomes = []
  for (const data of ['refuse', 'round', 'proxy', 'later', 'crash']) outcomes.push(await ask(data))
  expect(outcomes).toEqual([
    'HANDLER_REFUSED',
    'HANDLER_FAILED',
    'HANDLER_FAILED',
    null,
    'HANDLER_CRASHED'
  ])
  expect(ran).toEqual(['refuse', 'round', 'proxy', 'later', 'later', 'crash', 'crash'])
  expect(await ask('proxy', users[1])).toBe('HANDLER_FAILED')
  answers.proxy = answers.ok!
  expect(await ask('proxy', users[1])).toBe('user1')
  // The gateway learns the result of a check with the next offer.
  await expect
    .poll(async () => healthOf(await sample()).warnings.join(), soon)
    .toContain('e1 is failing its health check')
})
