/* Rules that are written once for all tenants, and back ends that are confined to one. */

import { p2pSession } from '@ringset/protocol'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { type OneNode, startOneNode } from '../support/one-node.ts'

const bot = 'helper:bot'
let node: OneNode

const api = () => node.test.cluster.control.api
const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'ok',
    error => error.code
  )

async function connected(uid: string) {
  const client = node.test.client(uid)
  await client.connect()
  return client
}

beforeAll(async () => {
  node = await startOneNode(undefined, {
    cluster: {
      name: 'rules',
      slotCount: 64,
      tenantSeparator: '/',
      tenants: [{ id: 'old', prefix: 'old-', slots: 4 }],
      sharedBots: [bot, 'acme/own:bot']
    },
    entry: { signIn: 'accounts', administrators: ['old-listed'] },
    directory: { unknownUsers: 'allow' },
    permissions: {
      default: 'all',
      namespaces: [
        { prefix: 'case-', perTenant: true, allow: ['send'] },
        { prefix: 'beta/case-', allow: ['create'] },
        { prefix: 'old-', allow: ['create'] }
      ]
    }
  })
  for (const tenant of ['acme', 'beta']) await api().createTenant({ tenant })
})
afterAll(() => node?.test.close())

it('a namespace covers each tenant, unless a longer prefix decides', async () => {
  const create = async (prefix: string, rest: string) =>
    codeOf((await connected(`${prefix}ann`)).group(prefix + rest).create())
  for (const prefix of ['acme/', 'later/', 'old-', ''])
    expect([await create(prefix, 'Case-1'), await create(prefix, 'a-case-1')], prefix).toEqual([
      'FORBIDDEN',
      'ok'
    ])
  expect(await create('beta/', 'case-1')).toBe('ok')
})

it('a shared bot serves two tenants, which still cannot meet', async () => {
  const { key } = await api().createBot({ uid: bot })
  const own = await api().createBot({ uid: 'acme/own:bot' })
  const asBot = async (method: string, request: object, secret = key!) =>
    (await node.post('api', secret, method, request)).code
  for (const tenant of ['acme', 'beta']) {
    const [uid, group] = [`${tenant}/kim`, `${tenant}/help`]
    const kim = await connected(uid)
    await api().createGroup({ group, owner: uid })
    expect(await asBot('send-message', { group, text: 'a' })).toBe('NOT_MEMBER')
    await kim.group(group).add([bot])
    await kim.send({ to: bot }, 'help')
    expect(await asBot('send-message', { group, text: 'hello' })).toBe('ok')
    expect(await asBot('send-message', { to: uid, text: 'hello' })).toBe('ok')
    expect((await kim.history({ group })).messages.at(-1)).toMatchObject({ from: bot })
    const { body } = await node.post('entry', node.test.token(uid), 'get-profiles', { uids: [bot] })
    expect(body.profiles).toMatchObject([{ uid: bot }])
  }
  expect(await asBot('send-message', { to: 'beta/kim', text: 'a' }, own.key!)).toBe(
    'OUTSIDE_TENANT'
  )

  const settings = { joining: 'open', history: 'all', reading: 'anyone' }
  await api().createGroup({ group: bot, owner: 'bob', settings, exact: true })
  const kim = await connected('acme/kim')
  const attempts = [
    kim.send({ to: 'beta/kim' }, 'a'),
    kim.group('acme/help').add(['beta/kim']),
    kim.group(bot).join(),
    kim.history({ group: bot })
  ]
  expect(await Promise.all(attempts.map(codeOf))).toEqual(Array(4).fill('OUTSIDE_TENANT'))
})

async function confinedClient(name: string, ...limits: string[]) {
  const cli = new CommandLine(node.test.directory, node.test.directory)
  await cli.json('deploy', 'pki', 'issue', 'backend', name, ...limits)
  // A renewal must keep the limits.
  const renewed = await cli.json<{ credentials: { file: string }[] }>(
    'deploy',
    'pki',
    'renew',
    name
  )
  return node.test.logicClient({
    credential: undefined,
    credentialFile: renewed.credentials[0]!.file,
    deadlineMs: 5_000
  })
}

/** The outcome of each kind of call, for the names with a prefix. */
async function outcomesOf(client: Awaited<ReturnType<typeof confinedClient>>, prefix: string) {
  const [uid, to, group, room] = ['lea', 'max', 'deal', 'hall'].map(name => prefix + name) as [
    string,
    string,
    string,
    string
  ]
  const session = p2pSession(uid, to)
  const calls = {
    append: () => client.append({ uid, to, body: 'hello' }),
    sequence: () => client.sequence(`${prefix}orders`),
    history: () => client.history(uid, { session }, 1, 10),
    latest: () =>
      client.latest([session]).then(([one]) => one!.error && Promise.reject(one!.error)),
    search: () => client.search(uid, 'hello'),
    create: () => client.group(group).create({ members: [uid, to] }),
    members: () => client.group(group).members(),
    publish: () => client.publish({ room, uid, body: 'hello' }),
    roomInfo: () => client.roomInfo(room),
    storage: () => client.storage(uid),
    kick: () => client.kick(uid)
  }
  const found: Record<string, string> = {}
  for (const [name, call] of Object.entries(calls)) found[name] = await codeOf(call())
  return found
}

const allAre = (outcomes: Record<string, string>): string[] => [...new Set(Object.values(outcomes))]

it('a back end with a tenant reaches only its names, and stops with it', async () => {
  const client = await confinedClient('of-acme', '--tenant', 'acme')
  expect(allAre(await outcomesOf(client, 'acme/'))).toEqual(['ok'])
  for (const prefix of ['beta/', 'old-', '', 'acme'])
    expect(allAre(await outcomesOf(client, prefix)), prefix).toEqual(['OUTSIDE_TENANT'])
  expect(await codeOf(client.append({ uid: 'acme/lea', to: 'beta/max', body: 'a' }))).toBe(
    'OUTSIDE_TENANT'
  )
  expect(await codeOf(client.group('acme/deal').add(['beta/max']))).toBe('OUTSIDE_TENANT')
  expect(await codeOf(client.eraseUser('acme/lea'))).toBe('SCOPE_MISSING')

  await api().sendMessage({ from: 'beta/max', to: 'acme/lea', text: 'zebra' })
  expect((await client.search('acme/lea', 'zebra')).messages).toEqual([])
  await api().banUser({ uid: 'acme/max' })
  expect(await codeOf(client.unban('acme/max'))).toBe('BANNED_BY_OPERATOR')
  await api().suspendTenant({ tenant: 'acme' })
  expect(await codeOf(client.storage('acme/lea'))).toBe('TENANT_SUSPENDED')
  await api().resumeTenant({ tenant: 'acme' })
})

it('a back end with scopes makes only their calls', async () => {
  const client = await confinedClient('writer', '--scope', 'messages:write,rooms:read')
  const outcomes = Object.entries(await outcomesOf(client, 'beta/'))
  const allowed = outcomes.flatMap(([name, code]) =>
    code === 'SCOPE_MISSING' ? [] : `${name} ${code}`
  )
  expect(allowed).toEqual(['append ok', 'sequence ok', 'roomInfo ok'])
})

it("a tenant's back end cannot write as a banned user", async () => {
  await api().createTenant({ tenant: 'firm' })
  const client = await confinedClient('of-firm', '--tenant', 'firm')
  const [uid, to, group] = ['firm/bad', 'firm/ann', 'firm/team']
  await client.group(group).create({ members: [to, uid] })
  const { msgid } = await client.append({ uid, to, body: 'spam' })
  await api().banUser({ uid, exact: true })
  const writes = [
    client.append({ uid, to, body: 'more' }),
    client.append({ uid, group, body: 'more' }),
    client.edit({ uid, to, msgid, body: 'more' }),
    client.publish({ room: 'firm/hall', uid, body: 'more' }),
    client.group('firm/new', { uid }).create()
  ]
  expect(await Promise.all(writes.map(codeOf))).toEqual(Array(5).fill('BANNED'))
  await client.recall({ uid, to, msgid })
  await client.history(uid, { to }, 1, 10)
  await client.group(group).remove([uid])
})

it("a tenant's back end cannot lock an operator out", async () => {
  const client = await confinedClient('of-old', '--tenant', 'old')
  await api().inviteAccount({ uid: 'old-boss', role: 'administrator' })
  for (const uid of ['old-listed', 'old-boss']) {
    const changes = [client.ban(uid), client.signOut(uid), client.kick(uid)]
    expect(await Promise.all(changes.map(codeOf)), uid).toEqual(Array(3).fill('SCOPE_MISSING'))
  }
  expect(await client.ban('old-member')).toBe(true)
})

async function erase(tenant: string): Promise<void> {
  await api().eraseTenant({ tenant })
  const stateOf = async () => (await api().getTenant({ tenant })).state
  await expect.poll(stateOf, { timeout: 120_000, interval: 200 }).toBe('erased')
}

it('an erased tenant has no back end, and gets no new data', async () => {
  await api().createTenant({ tenant: 'gone' })
  const client = await confinedClient('of-gone', '--tenant', 'gone')
  await erase('gone')
  expect(allAre(await outcomesOf(client, 'gone/'))).toEqual(['TENANT_ERASED'])
  const writes = [
    api().sendMessage({ from: 'shop', to: 'gone/ann', text: 'late' }),
    api().createGroup({ group: 'gone/late', owner: 'bob', exact: true }),
    api().updateRoom({ room: 'gone/hall', keep: 5 })
  ]
  expect(await Promise.all(writes.map(codeOf))).toEqual([
    'UID_RETIRED',
    'TENANT_ERASED',
    'TENANT_ERASED'
  ])
})

it("a tenant's erasure covers what a shared bot has told its users", async () => {
  await api().createTenant({ tenant: 'left' })
  const users = ['left/ann', 'left/earlier', 'beta/stays']
  for (const to of users) await api().sendMessage({ from: bot, to, text: 'your salary' })
  await api().sendMessage({ from: 'beta/stays', to: 'left/ann', text: 'mine' })
  await api().eraseUser({ uid: 'left/earlier', exact: true })
  const stateOf = async () => (await api().getErasure({ uid: 'left/earlier', exact: true })).state
  await expect.poll(stateOf, { timeout: 60_000 }).toBe('finished')
  await erase('left')
  const textsOf = async (uid: string, to: string) =>
    (await api().listMessages({ uid, to })).messages.map(({ text }) => text)
  expect(await Promise.all(users.map(to => textsOf(bot, to)))).toEqual([
    [''],
    [''],
    ['your salary']
  ])
  expect(await textsOf('beta/stays', 'left/ann')).toEqual(['mine'])
  expect(await api().getTenant({ tenant: 'left' })).toMatchObject({ erasedUsers: 1 })
})
