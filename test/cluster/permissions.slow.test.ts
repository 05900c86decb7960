/* Tries every HTTP route that a user can call, at both ports, under the denial of each action. */

import { SettingsOperator } from '@ringset/operations/operators'
import { rolledCluster } from '@ringset/operations/roll'
import { type Action, allActions } from '@ringset/routing-table/access'
import { type ApiClient, createApiClient } from '@ringset/sdk/backend'
import { Probe } from '@ringset/verify/traffic'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { type OneNode, startOneNode } from '../support/one-node.ts'
import { isLongRun } from '../support/sample.ts'

interface Schema {
  readonly $ref?: string
  readonly properties?: Record<string, Schema>
  readonly required?: string[]
}

interface Operation {
  readonly security?: object[]
  readonly requestBody?: { content: Record<string, { schema: Schema } | undefined> }
}

/** The routes that need an action. The policy must not refuse any other. */
const needs: Partial<Record<Action, string[]>> = {
  send: [
    ...['send-message', 'send-typing', 'schedule-message', 'create-webhook'],
    ...['calls/start', 'calls/answer', 'files']
  ],
  edit: ['edit-message'],
  recall: ['recall-message'],
  react: ['add-reaction', 'remove-reaction'],
  pin: [],
  create: ['create-group'],
  join: ['join-group'],
  leave: ['leave-group'],
  manage: [
    ...['add', 'remove', 'mute', 'unmute'].map(verb => `${verb}-group-members`),
    ...['create', 'revoke'].map(verb => `${verb}-group-invitation`),
    ...['update-group', 'dissolve-group', 'decline-group-requests', 'set-group-role'],
    ...['create-webhook', 'list-webhooks', 'remove-webhook']
  ],
  delete: ['delete-group'],
  find: ['find-groups', 'find-profiles'],
  profile: ['update-profile']
}

/** Values for the fields that a request requires, or that make it do something. */
const values = (group: string): Record<string, unknown> => ({
  group,
  session: `group/${group}`,
  place: `p2p/ann-${group}/bob`,
  groups: [group],
  msgid: 2,
  uids: ['bob'],
  text: 'hello',
  words: 'hello',
  emoji: '👍',
  role: 'admin',
  name: 'a.txt',
  type: 'text/plain',
  sizeBytes: 1,
  maxCount: 50,
  device: 'd',
  id: 'a'.repeat(24),
  leg: 'a'.repeat(12),
  hasVideo: false,
  thread: 2,
  link: 'https://example.invalid/',
  waitSeconds: 0,
  atMs: Date.now() + 3_600_000,
  untilMs: Date.now() + 3_600_000
})

let node: OneNode
let api: ApiClient
const routes: { port: 'api' | 'entry'; name: string; fields: string[] }[] = []

beforeAll(async () => {
  node = await startOneNode(undefined, {
    entry: { requestsPerMinutePerUser: 100_000 },
    limits: { readBytesPerSecondPerUser: 0, sendBytesPerSecondPerUser: 0 }
  })
  const cli = new CommandLine(node.test.directory, node.test.directory)
  const { key } = await cli.json<{ key: string }>('app', 'key', 'create', 'shop', '--scope', 'all')
  api = createApiClient({ url: `http://127.0.0.1:${node.ports.api}`, key })
  for (const [port, path] of [
    ['api', 'openapi.json'],
    ['entry', 'v1/openapi.json']
  ] as const) {
    const response = await fetch(`http://127.0.0.1:${node.ports[port]}/${path}`)
    const { paths, components } = (await response.json()) as {
      paths: Record<string, { post?: Operation }>
      components: { schemas?: Record<string, Schema> }
    }
    for (const [route, { post }] of Object.entries(paths)) {
      if (!post?.security?.some(scheme => port === 'entry' || 'user' in scheme)) continue
      const body = post.requestBody?.content['application/json']?.schema ?? {}
      const { properties = {} } = components.schemas?.[body.$ref?.split('/').at(-1) ?? ''] ?? body
      routes.push({ port, name: route.replace(/^\/(v1\/)?/, ''), fields: Object.keys(properties) })
    }
  }
})
afterAll(() => node?.test.close())

/** Calls every route as the owner of a new group. Returns those that the policy refuses. */
async function refusedRoutes(allowed: readonly Action[], group: string): Promise<string[]> {
  await new SettingsOperator(node.test.cluster.control).set({ 'permissions.default': allowed })
  const owner = `ann-${group}`
  const { token } = await api.issueToken({ uid: owner })
  await api.createGroup({ group, owner, members: ['bob'] })
  await api.sendMessage({ group, from: owner, text: 'first' })
  const refused: string[] = []
  // The other routes need the group, and its owner.
  const isFinal = ({ name }: { name: string }) => Number(/leave|dissolve/.test(name))
  for (const { port, name, fields } of routes.toSorted((a, b) => isFinal(a) - isFinal(b))) {
    const known = Object.entries(values(group)).filter(([field]) => fields.includes(field))
    const request = Object.fromEntries(known)
    if ('group' in request) delete request.session
    if (name === 'update-group') request.settings = { title: 'Mine' }
    const { body } = await node.post(port, token, name, request)
    const [, action] = /action \\"(\w+)\\" is not allowed by/.exec(JSON.stringify(body)) ?? []
    if (action !== undefined) refused.push(`${action}: ${name}`)
  }
  return [...new Set(refused)].sort()
}

it('with no action allowed, no route changes a group', async () => {
  const refused = (await refusedRoutes([], 'none')).map(line => line.split(' ')[1])
  expect(new Set(refused)).toEqual(new Set(Object.values(needs).flat()))
  expect(routes.length).toBeGreaterThan(50)
  const { conversations } = await api.listConversations({ uid: 'bob', prefix: 'none' })
  expect(conversations).toMatchObject([{ latestMsgid: 2, memberCount: 2, dissolved: false }])
  expect((await api.getGroup({ group: 'none' })).invitation).toBeUndefined()
})

it.runIf(isLongRun).each(allActions)(
  'the denial of %s refuses exactly its routes',
  async denied => {
    const allowed = allActions.filter(action => action !== denied)
    const expected = needs[denied]!.map(route => `${denied}: ${route}`)
    expect(await refusedRoutes(allowed, `no-${denied}`)).toEqual(expected.sort())
  }
)

it('a change applies to a connected user', async () => {
  const settings = new SettingsOperator(node.test.cluster.control)
  const allow = (...actions: Action[]) =>
    settings.set({ 'permissions.namespaces': [{ prefix: 'order-', allow: actions }] })
  await api.createGroup({ group: 'order-1', owner: 'shop', members: ['cid'] })
  const cid = node.test.client('cid')
  await cid.connect()
  await allow()
  const refusal = { code: 'FORBIDDEN', message: expect.stringContaining('"order-"') }
  await expect(cid.send({ group: 'order-1' }, 'hi')).rejects.toMatchObject(refusal)
  await allow('send')
  expect(await cid.send({ group: 'order-1' }, 'hi')).toMatchObject({ msgid: 2 })
})

it('the test traffic of a restart needs no permission', async () => {
  await new SettingsOperator(node.test.cluster.control).set({ 'permissions.default': [] })
  const { control, config } = node.test.cluster
  const probe = await Probe.start(rolledCluster(control, await control.sample(), config))
  await expect.poll(() => probe.acked + probe.errors).toBeGreaterThan(3)
  expect(await probe.end()).toMatchObject({ ok: true, findings: [] })
})
