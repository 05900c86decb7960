/* Tenants that share the slots of two sets, managed through the server API. */

import { pagesOf } from '@ringset/base/async'
import { freePorts } from '@ringset/operations/launch'
import { encodeTable } from '@ringset/routing-table/codec'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { smallNodes, TestCluster, withEntryPoint } from '../support/test-cluster.ts'

const patiently = { timeout: 120_000, interval: 200 }
let test: TestCluster
let cli: CommandLine
let apiPort: number

const api = () => test.cluster.control.api
const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'ok',
    error => error.code
  )
const stateOf = async (tenant: string) => (await api().getTenant({ tenant })).state

async function keyOf(tenant: string) {
  const words = ['app', 'key', 'create', tenant, '--scope', 'all', '--tenant', tenant]
  const { key } = await cli.json<{ key: string }>(...words)
  return async (path: string, request: object): Promise<string> => {
    const headers = { authorization: `Bearer ${key}`, 'content-type': 'application/json' }
    const init = { method: 'POST', headers, body: JSON.stringify(request) }
    const answer = await fetch(`http://127.0.0.1:${apiPort}/v1/${path}`, init)
    return answer.ok ? 'ok' : ((await answer.json()) as { code: string }).code
  }
}

async function groupsOf(tenant: string): Promise<string[]> {
  const pages = await Array.fromAsync(pagesOf(page => api().listGroups({ ...page, tenant })))
  return pages.flatMap(({ groups }) => groups.map(({ group }) => group)).sort()
}

/** A tenant with a user and a group in each set, and a message in each group. */
async function populate(tenant: string, limits: object = {}) {
  await api().createTenant({ tenant, ...limits })
  const inBoth = async (kind: string) =>
    (await Promise.all(['s1', 's2'].map(set => test.usersOf(set, 1, `${tenant}/${kind}`)))).flat()
  const [users, groups] = [await inBoth('u'), await inBoth('g')] as [
    [string, string],
    [string, string]
  ]
  for (const group of groups) {
    await api().createGroup({ group, owner: users[0], members: users, exact: true })
    await api().sendMessage({ from: users[1], group, text: `in ${group}` })
  }
  return { users, groups }
}

const textsIn = async (uid: string, group: string) =>
  (await api().listMessages({ uid, group })).messages.map(({ text }) => text)

beforeAll(async () => {
  const layout = await withEntryPoint(['s1', 's2'])
  const nodes = smallNodes(layout)
  apiPort = (await freePorts(1))[0]!
  nodes[0]!.roles.push({ role: 'api', id: 'api1', httpPort: apiPort })
  test = await TestCluster.start({
    ...layout,
    nodes,
    cluster: { ...layout.cluster, slotCount: 64 },
    directory: { unknownUsers: 'allow' },
    retention: { graceMs: 0 }
  })
  cli = new CommandLine(test.directory, test.directory)
})
afterAll(() => test?.close())

it('a separator is declared once, and captures no existing name', async () => {
  expect(await codeOf(api().createTenant({ tenant: 'acme' }))).toBe('TENANT_SEPARATOR_MISSING')
  await api().sendMessage({ from: 'mary.jane', to: 'bob', text: 'hello' })
  await expect(cli.json('tenant', 'separator', '.')).rejects.toThrow(/mary\.jane/)
  await api().updateRoom({ room: 'north=lobby', keep: 5 })
  await expect(cli.json('tenant', 'separator', '=')).rejects.toThrow(/north=lobby/)
  await cli.json('tenant', 'add', 'old', '--prefix', 'old-')
  await cli.json('tenant', 'separator', '/')
  await expect(cli.json('tenant', 'separator', '|')).rejects.toThrow(/cannot change/)
})

it('adding tenants leaves the routing table as it is', async () => {
  const sizeOfTable = async () =>
    encodeTable({ ...(await test.newestTable()), sets: before.sets }).length
  const before = await test.newestTable()
  const sizeBytes = await sizeOfTable()
  const ids = Array.from({ length: 250 }, (_, i) => `many${i}`)
  for (let i = 0; i < ids.length; i += 10)
    await Promise.all(
      ids.slice(i, i + 10).map(tenant => api().createTenant({ tenant, adopt: i > 0 }))
    )
  expect(await sizeOfTable()).toBe(sizeBytes)
  const pages = await Array.fromAsync(pagesOf(page => api().listTenants(page)))
  expect(pages.flatMap(({ tenants }) => tenants.map(one => one.tenant))).toEqual(
    [...ids, 'old'].sort()
  )
})

it('a new tenant takes neither the id nor the names of others', async () => {
  await api().createGroup({ group: 'early/team', owner: 'bob' })
  await api().updateProfile({ uid: 'prior/ann', name: 'Ann' })
  await api().updateRoom({ room: 'hall/lobby', keep: 5 })
  expect(await codeOf(api().createTenant({ tenant: 'hall' }))).toBe('TENANT_HAS_NAMES')
  const ids = ['early', 'prior', 'many1', 'old', 'old-x', 'Acme', 'none', 'a/b', 'a'.repeat(32)]
  expect(await Promise.all(ids.map(tenant => codeOf(api().createTenant({ tenant }))))).toEqual([
    ...Array(2).fill('TENANT_HAS_NAMES'),
    ...Array(3).fill('TENANT_OVERLAPS'),
    ...Array(4).fill('USAGE')
  ])
  await cli.json('tenant', 'add', 'early', '--adopt')
  expect(await groupsOf('early')).toEqual(['early/team'])
  await expect(cli.json('tenant', 'add', 'x', '--prefix', 'many')).rejects.toThrow(/has the prefix/)
  await expect(keyOf('typo')).rejects.toThrow(/no tenant typo/)
})

it("a tenant's users and key reach only that tenant, and a suspension stops them", async () => {
  const [acme, beta] = [await populate('acme'), await populate('beta')]
  const ann = test.client(acme.users[0])
  await ann.connect()
  for (const to of [beta.users[0], 'bob', 'old-bob', 'acme-x/bob'])
    expect(await codeOf(ann.send({ to }, 'a')), to).toBe('OUTSIDE_TENANT')
  const asAcme = await keyOf('acme')
  const about = (tenant: string) =>
    Promise.all(
      [
        'get-tenant',
        'export-tenant',
        'list-groups',
        'get-statistics',
        'erase-tenant',
        'update-tenant'
      ].map(path => asAcme(path, { tenant }))
    )
  const managing = Array(2).fill('SCOPE_MISSING')
  expect(await about('acme')).toEqual([...Array(4).fill('ok'), ...managing])
  expect(await about('beta')).toEqual([...Array(4).fill('OUTSIDE_TENANT'), ...managing])
  expect(await asAcme('list-tenants', {})).toBe('SCOPE_MISSING')
  expect(await groupsOf('acme')).toEqual(acme.groups.toSorted())

  expect(await api().suspendTenant({ tenant: 'acme' })).toMatchObject({ state: 'suspended' })
  expect(await asAcme('get-key', {})).toBe('TENANT_SUSPENDED')
  const isOnline = async () => (await api().getUsers({ uids: acme.users })).users[0]!.online
  await expect.poll(isOnline, patiently).toBe(false)
  await api().resumeTenant({ tenant: 'acme' })
  await ann.send({ to: acme.users[1] }, 'back again')
})

it('an export has each group, member, message and user once', async () => {
  const { users, groups } = await populate('whole')
  await api().sendMessage({ from: users[0], to: users[1], text: 'direct' })
  const pages = await Array.fromAsync(
    pagesOf(page => api().exportTenant({ ...page, tenant: 'whole' }))
  )
  const texts = pages.flatMap(({ messages }) => messages.map(({ text }) => text))
  expect(texts.sort()).toEqual(groups.map(group => `in ${group}`).sort())
  expect(pages.flatMap(({ members }) => members)).toHaveLength(4)
  expect(pages.flatMap(({ uid, user }) => (user?.user ? uid : [])).sort()).toEqual(users.toSorted())
  expect(JSON.stringify(pages)).toContain('direct')
})

it('a quota covers both sets, and follows the tenant to slots of its own', async () => {
  const quotaBytes = 40_000
  const { users, groups } = await populate('small', { quotaBytes })
  const send = (group: string) =>
    codeOf(api().sendMessage({ from: users[0], group, text: 'x'.repeat(2_000) }))
  let sent = 0
  while (sent < 40 && (await send(groups[sent % 2]!)) === 'ok') sent++
  const usedBytes = async () => (await api().getTenant({ tenant: 'small' })).storedBytes!
  const before = await usedBytes()
  expect(before).toBeGreaterThan(quotaBytes - 2 * 2_100)
  expect(before).toBeLessThanOrEqual(quotaBytes + 2 * 2_100)
  await api().sendMessage({ from: 'many1/ann', to: 'many1/bob', text: 'x'.repeat(2_000) })

  await cli.json('tenant', 'move', 'small', '--set', 's2')
  const setOf = async (uid: string) =>
    (await test.cluster.control.any(({ calls }) => calls.route({ uid }))).set
  expect(await Promise.all([...users, ...groups].map(setOf))).toEqual(Array(4).fill('s2'))
  expect(await groupsOf('small')).toEqual(groups.toSorted())
  await expect.poll(usedBytes, patiently).toBe(before)
  expect(await send(groups[0])).toBe('STORAGE_QUOTA_EXCEEDED')
  await api().updateTenant({ tenant: 'small', quotaBytes: 0 })
  expect(await send(groups[0])).toBe('ok')
})

it("a retention policy deletes a tenant's earlier messages, and no others", async () => {
  const [brief, kept] = [await populate('brief'), await populate('brief2')]
  await api().updateTenant({ tenant: 'brief', retention: { maxAgeMs: 1_000 } })
  for (const group of brief.groups)
    await expect.poll(() => textsIn(brief.users[0], group), patiently).toEqual([])
  for (const group of kept.groups) expect(await textsIn(kept.users[0], group)).toHaveLength(1)
})

it('an erasure ends access at once, and finishes although a leader is killed', async () => {
  const [gone, stays] = [await populate('gone'), await populate('gone2')]
  await api().updateProfile({ uid: 'gone/quiet', name: 'Quiet' })
  await api().updateRoom({ room: 'gone/lobby', keep: 5 })
  await api().sendRoomMessage({ room: 'gone/lobby', from: 'bob', text: 'welcome' })
  const asGone = await keyOf('gone')
  expect(await api().eraseTenant({ tenant: 'gone' })).toMatchObject({ state: 'erasing' })
  expect(await asGone('get-key', {})).toBe('API_KEY_INVALID')
  const late = { from: 'gone/new', to: gone.users[0], text: 'late' }
  expect(await codeOf(api().sendMessage(late))).toBe('UID_RETIRED')
  await test.cluster.startNode(await test.killLeader('s2'))

  await expect.poll(() => stateOf('gone').catch(String), patiently).toBe('erased')
  expect(await api().getTenant({ tenant: 'gone' })).toMatchObject({
    erasedUsers: 3,
    deletedGroups: 2
  })
  expect(await groupsOf('gone')).toEqual([])
  expect((await api().getRoom({ room: 'gone/lobby' })).messages).toEqual([])
  for (const uid of [...gone.users, 'gone/quiet'])
    expect(await api().getErasure({ uid })).toMatchObject({ state: 'finished' })
  expect((await test.newestTable()).suspended).toBeUndefined()
  expect(await codeOf(test.client('gone/new').connect())).toBe('BANNED')
  expect(await codeOf(api().createTenant({ tenant: 'gone' }))).toBe('TENANT_OVERLAPS')
  expect(await codeOf(api().resumeTenant({ tenant: 'gone' }))).toBe('TENANT_ERASED')
  expect(await textsIn(stays.users[0], stays.groups[0])).toHaveLength(1)
})

it('a tenant that was added with a prefix takes limits, and can be erased', async () => {
  const message = { from: 'old-ann', to: 'old-bob', text: 'x'.repeat(2_000) }
  await api().sendMessage(message)
  await api().updateTenant({ tenant: 'old', quotaBytes: 3_000 })
  expect(await codeOf(api().sendMessage(message))).toBe('STORAGE_QUOTA_EXCEEDED')
  expect(await cli.json('tenant', 'erase', 'old', '--yes')).toMatchObject({
    state: 'erased',
    erasedUsers: 2
  })
})

it('the statistics of a day count each tenant by itself', { timeout: 200_000 }, async () => {
  const messagesOf = async (tenant: string) => {
    const { days } = await api().getStatistics({ tenant, days: 2 })
    return days.length === 0 ? undefined : days.reduce((sum, day) => sum + (day.messages ?? 0), 0)
  }
  await expect.poll(() => messagesOf('whole'), { ...patiently, timeout: 180_000 }).toBe(3)
  expect(await messagesOf('many2')).toBe(0)
  expect(await codeOf(messagesOf('typo'))).toBe('TENANT_UNKNOWN')
})
