/* Rules that are written once for all tenants, and back ends that are confined to one. */

import { afterAll, beforeAll, expect, it } from 'vitest'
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
  await api().createGroup({ group: bot, owner: 'bob', settings })
  const kim = await connected('acme/kim')
  const attempts = [
    kim.send({ to: 'beta/kim' }, 'a'),
    kim.group('acme/help').add(['beta/kim']),
    kim.group(bot).join(),
    kim.history({ group: bot })
  ]
  expect(await Promise.all(attempts.map(codeOf))).toEqual(Array(4).fill('OUTSIDE_TENANT'))
})
