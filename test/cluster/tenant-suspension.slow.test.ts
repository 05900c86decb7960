/*
 * The restrictions that an operator can impose on a tenant. The confidentiality test tries all
 * other operations.
 */

import { Bots } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { type OneNode, startOneNode } from '../support/one-node.ts'

const password = 'correct horse battery'
let node: OneNode
let cli: CommandLine
let key: string

const operator = () => node.test.cluster.control.api
const asTenant = async (method: string, request: object) =>
  (await node.post('api', key, method, request)).code

beforeAll(async () => {
  node = await startOneNode(undefined, {
    cluster: { name: 'tenants', isolateTenants: true },
    entry: { signIn: 'accounts' },
    directory: { unknownUsers: 'allow' }
  })
  cli = new CommandLine(node.test.directory, node.test.directory)
  await cli.json('tenant', 'add', 'acme', '--prefix', 'acme-')
  const words = ['app', 'key', 'create', 'acme', '--scope', 'all', '--tenant', 'acme']
  key = (await cli.json<{ key: string }>(...words)).key
})
afterAll(() => node?.test.close())

it('a suspension stops each credential of the tenant, and all work again afterwards', async () => {
  const [uid, group] = ['acme-ann', 'acme-team']
  const entry = (name: string, request: object) => node.post('entry', '', name, request)
  const invite = async (uid: string) => (await operator().inviteAccount({ uid })).code
  const { body } = await entry('invitation/accept', { code: await invite(uid), password })
  const [code, token] = [await invite('acme-new'), node.test.token(uid)]
  const bot = await operator().createBot({ uid: 'acme-helper:bot' })
  await operator().createGroup({ group, owner: uid })
  const ann = node.test.client(uid, { entry: `http://127.0.0.1:${node.ports.entry}` })
  const outsider = node.test.client('olga')
  await Promise.all([ann.connect(), outsider.connect()])
  const { url } = await new Bots(ann).createWebhook(group, 'Alerts')
  const postToWebhook = async () => {
    const answer = await fetch(url, { method: 'POST', body: '{"text":"a"}' })
    return answer.ok ? { code: 'ok' } : ((await answer.json()) as { code: string })
  }
  const outcomes = async () =>
    [
      await node.post('api', key, 'get-key', {}),
      await node.post('api', bot.key!, 'get-key', {}),
      await node.post('api', token, 'get-key', {}),
      await node.post('entry', token, 'get-profiles', { uids: ['nobody'] }),
      await entry('token', { renewal: body.renewal }),
      await entry('login', { user: uid, password }),
      await entry('invitation/accept', { code, password }),
      await postToWebhook()
    ].map(({ code }) => code)
  const online = async () =>
    (await operator().getUsers({ uids: [uid, 'olga'] })).users.map(({ online }) => online)

  expect(await cli.json('tenant', 'suspend', 'acme')).toMatchObject({ pending: [] })
  expect(await outcomes()).toEqual(Array(8).fill('TENANT_SUSPENDED'))
  await expect.poll(online).toEqual([false, true])
  const waiting = ann.send({ group }, 'from the outbox')
  await outsider.send({ to: 'otto' }, 'unaffected')
  await node.test.cluster.killNode('n1')
  await node.test.cluster.startNode('n1')
  expect(await cli.json('tenant', 'list')).toMatchObject({ tenants: [{ isSuspended: true }] })

  await cli.json('tenant', 'resume', 'acme')
  await waiting
  expect(await outcomes()).toEqual(Array(8).fill('ok'))
})

it("a tenant can neither lift the operator's ban nor write as that user", async () => {
  const [uid, refused] = ['acme-spammer', 'BANNED_BY_OPERATOR']
  const [user, message] = [
    { uid, exact: true },
    { from: uid, to: 'acme-bob' }
  ]
  const { msgid } = await operator().sendMessage({ ...message, text: 'spam' })
  expect(await asTenant('ban-user', user)).toBe('ok')
  await node.test.logicClient().ban(uid)
  for (const method of ['ban-user', 'deactivate-user', 'reactivate-user'])
    await asTenant(method, user)
  expect([
    await asTenant('unban-user', user),
    await asTenant('send-message', { ...message, text: 'a' }),
    await asTenant('send-messages', { messages: [{ ...message, text: 'a' }] }),
    await asTenant('update-profile', { uid, name: 'Spam' }),
    await asTenant('edit-message', { ...message, msgid, text: 'a' }),
    await asTenant('add-reaction', { uid, to: message.to, msgid, emoji: '👍' }),
    await asTenant('send-room-message', { from: uid, room: 'acme-lobby', text: 'a' }),
    await asTenant('create-group', { group: 'acme-spam', owner: uid })
  ]).toEqual(Array(8).fill(refused))
  expect(await asTenant('recall-message', { ...message, msgid })).toBe('ok')

  const other = { uid: 'acme-dora', exact: true }
  await asTenant('deactivate-user', other)
  await operator().deactivateUser(other)
  expect(await asTenant('reactivate-user', other)).toBe(refused)
})

it("a tenant cannot evade the operator's ban by erasing the user", async () => {
  const [banned, own] = ['acme-mallory', 'acme-otto'].map(uid => ({ uid, exact: true }))
  await operator().banUser(banned!)
  expect(await asTenant('erase-user', banned!)).toBe('BANNED_BY_OPERATOR')
  for (const method of ['ban-user', 'erase-user', 'erase-user'])
    expect(await asTenant(method, own!), method).toBe('ok')
})

it('a tenant can lift its own ban, even after a restart', async () => {
  const [banned, deactivated] = ['acme-bert', 'acme-dean'].map(uid => ({ uid, exact: true }))
  expect(await asTenant('ban-user', banned!)).toBe('ok')
  expect(await asTenant('deactivate-user', deactivated!)).toBe('ok')
  await node.test.cluster.stopNode('n1')
  await node.test.cluster.startNode('n1')
  await expect.poll(() => asTenant('unban-user', banned!)).toBe('ok')
  expect(await asTenant('reactivate-user', deactivated!)).toBe('ok')
  const client = node.test.client(banned!.uid)
  await client.connect()
  await client.send({ to: deactivated!.uid }, 'a guest could not send this')
})
