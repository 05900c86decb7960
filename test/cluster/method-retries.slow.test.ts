/* Calls each method that changes something twice with one key, before and after a crash. */

import { retryIdPrefix } from '@ringset/base'
import { ServerApi } from '@ringset/net/proto/api'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { eventually } from '../support/eventually.ts'
import {
  type CallMethod,
  type DeclaredMethod,
  declaredMethods,
  prepareExample
} from '../support/method-examples.ts'
import { type OneNode, startOneNode } from '../support/one-node.ts'
import { teamPassword } from '../support/team.ts'

let node: OneNode
let apiKey = ''
let count = 0

const control = () => node.test.cluster.control
const api = () => control().api
const asOperator: CallMethod = ({ name }, request) => api()[name](request as never)

async function post(url: string, secret: string, key: string, request: object) {
  const headers = {
    authorization: `Bearer ${secret}`,
    'content-type': 'application/json',
    'idempotency-key': key
  }
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(request) })
  const isReplayed = response.headers.has('idempotent-replayed')
  return { status: response.status, body: await response.text(), isReplayed }
}

const atApi = (path: string): string => `http://127.0.0.1:${node.ports.api}/v1/${path}`
const atEntry = (path: string): string => `http://127.0.0.1:${node.ports.entry}/v1/${path}`

async function crash(): Promise<void> {
  await node.test.cluster.killNode('n1')
  await node.test.startAll()
  await eventually('the API answers', 60_000, async () => {
    return (await node.post('api', apiKey, 'get-group', { group: 'team' })).code === 'ok'
  })
}

beforeAll(async () => {
  node = await startOneNode(undefined, {
    cluster: { name: 'methods', tenantSeparator: '/' },
    entry: { signIn: 'accounts', requestsPerMinutePerUser: 100_000 },
    limits: { newConversationsPerHour: 0, idempotencyKeys: 255 }
  })
  const cli = new CommandLine(node.test.directory, node.test.directory)
  const words = ['app', 'key', 'create', 'all', '--scope', 'all,accounts:roles']
  apiKey = (await cli.json<{ key: string }>(...words)).key
  for (const uid of ['ann', 'bob']) await api().inviteAccount({ uid })
  await api().createGroup({ group: 'team', owner: 'ann', members: ['bob'] })
  await api().sendMessage({ from: 'ann', group: 'team', text: 'hello' })
})
afterAll(() => node?.test.close())

/** Makes one attempt, and resolves with what its repetition must give too. */
type Attempt = (isRepeated: boolean) => Promise<unknown>

const ports: Record<string, (method: DeclaredMethod, request: object, key: string) => Attempt> = {
  HTTP: (method, request, key) => async isRepeated => {
    const { isReplayed, ...answer } = await post(atApi(method.path), apiKey, key, request)
    expect.soft(answer.status, `${method.name}: ${answer.body}`).toBe(200)
    if (method.retry !== 'routers') expect.soft(isReplayed, method.name).toBe(isRepeated)
    return answer
  },
  gRPC: (method, request, key) => () =>
    control()
      .node('n1')
      .callApi(ServerApi.method[method.name], request, key)
      .catch(error => expect.soft(error.code, method.name).toBe('ok'))
}

async function examples(): Promise<[string, Attempt][]> {
  const attempts: [string, Attempt][] = []
  for (const method of declaredMethods) {
    if (method.retry === 'safe' || method.example.needs !== undefined) continue
    for (const [port, attemptOf] of Object.entries(ports)) {
      const name = `new${count++}`
      const given = { uid: 'ann', peer: 'bob', group: 'team', old: 2, text: name }
      const request = await prepareExample(
        method,
        { ...given, name, bot: `${name}:bot` },
        asOperator
      )
      const attempt = attemptOf(method, request, name)
      const first = await attempt(false)
      attempts.push([`${method.name} over ${port}`, async () => [first, await attempt(true)]])
    }
  }
  return attempts
}

async function administratorToken(): Promise<string> {
  const { code } = await api().inviteAccount({ uid: 'root', role: 'administrator' })
  const accepted = await node.post('entry', '', 'invitation/accept', {
    code,
    password: teamPassword
  })
  const { body } = await node.post('entry', '', 'token', { renewal: accepted.body.renewal })
  return `${body.token}`
}

/** The number of messages and group events that the set has stored. */
async function storedMessages(): Promise<number | undefined> {
  return (await control().node('n1').status()).routers[0]!.history?.messages
}

it('each change takes effect once, and its retry gets the same answer', async () => {
  const attempts = await examples()
  expect(attempts.length).toBeGreaterThan(90)
  const ban = () => post(atApi('ban-user'), apiKey, 'ban', { uid: 'bob' })
  await ban()
  await api().unbanUser({ uid: 'bob' })
  const token = await administratorToken()
  const invite = () => post(atEntry('admin/invite-account'), token, 'invite', { uid: 'cy' })
  const invited = await invite()
  const { url } = await api().createWebhook({
    uid: 'ann',
    group: 'team',
    name: 'ci',
    entryUrl: atEntry('').slice(0, -4)
  })
  const notify = (text = 'built') => post(url, '', 'build-1', { text })
  expect([invited.status, (await notify()).status]).toEqual([200, 200])

  await crash()
  const before = await storedMessages()
  expect(before).toBeGreaterThan(0)
  for (const [label, repeat] of attempts) {
    const [first, second] = (await repeat(true)) as [unknown, unknown]
    expect.soft(second, label).toEqual(first)
  }
  expect((await ban()).status).toBe(200)
  expect((await api().getUsers({ uids: ['bob'] })).users[0]!.bannedSinceMs).toBeUndefined()
  expect(await invite()).toEqual({ ...invited, isReplayed: true })
  expect([(await notify()).status, (await notify('other')).status]).toEqual([200, 422])
  expect(await storedMessages()).toBe(before)
})

it('a key holds at another address of the entry points', async () => {
  const url = atEntry('create-webhook')
  const other = url.replace('127.0.0.1', 'localhost')
  const create = (at: string, name: string) =>
    post(at, node.test.token('ann'), 'hook', { group: 'team', name })
  const first = await create(url, 'builds')
  expect(first).toMatchObject({ status: 200, isReplayed: false })
  expect(await create(other, 'builds')).toEqual({ ...first, isReplayed: true })
  expect((await create(other, 'alerts')).status).toBe(422)
})

it("a client's retry ids take effect once, and use up no keys", async () => {
  const message = { from: 'ann', to: 'ann', text: 'note' }
  const send = (key: string) => post(atApi('send-message'), apiKey, key, message)
  const first = await send(`${retryIdPrefix}first`)
  const others = Array.from({ length: 200 }, (_, i) => i)
  for (const round of ['a', 'b']) {
    const sent = await Promise.all(others.map(i => send(`${retryIdPrefix}${round}${i}`)))
    expect(new Set(sent.map(({ status }) => status))).toEqual(new Set([200]))
  }
  expect(await send(`${retryIdPrefix}first`)).toEqual({ ...first, isReplayed: true })
  expect((await send('order-17')).status).toBe(200)
})
