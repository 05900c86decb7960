/*
 * Checks the declarations of the server API against a cluster with accounts: each example succeeds,
 * an unknown user is refused where one must exist, and each list can be paged to its end.
 */

import { pagesOf } from '@ringset/base/async'
import { fieldsWith } from '@ringset/services/api'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { eventually } from '../support/eventually.ts'
import {
  type CallMethod,
  type DeclaredMethod,
  declaredMethods,
  prepareExample,
  type Stage
} from '../support/method-examples.ts'
import { type OneNode, startOneNode } from '../support/one-node.ts'

let node: OneNode
let cli: CommandLine
let key = ''
let count = 0

const api = () => node.test.cluster.control.api
const range = (length: number, prefix: string): string[] =>
  Array.from({ length }, (_, i) => `${prefix}${i}`)

const overHttp: CallMethod = async ({ path }, request) => {
  const { code, body } = await node.post('api', key, path, request)
  if (code === 'ok') return body
  throw Object.assign(new Error(`${path}: ${body.detail}`), body)
}
/** The command line and the console call the methods by gRPC. */
const asOperator: CallMethod = ({ name }, request) => api()[name](request as never)
const ports = { HTTP: overHttp, gRPC: asOperator }

function newStage(): Stage {
  const name = `new${count++}`
  const old = 2
  return { uid: 'ann', peer: 'bob', group: 'team', old, name, bot: `${name}:bot`, text: 'hello' }
}

beforeAll(async () => {
  node = await startOneNode(undefined, {
    cluster: { name: 'methods', tenantSeparator: '/' },
    entry: { signIn: 'accounts', requestsPerMinutePerUser: 100_000 },
    limits: {
      readBytesPerSecondPerUser: 0,
      sendBytesPerSecondPerUser: 0,
      newConversationsPerHour: 0
    }
  })
  cli = new CommandLine(node.test.directory, node.test.directory)
  ;({ key } = await cli.json<{ key: string }>(
    'app',
    'key',
    'create',
    'all',
    '--scope',
    'all,accounts:roles'
  ))
  for (const uid of ['ann', 'bob']) await api().inviteAccount({ uid })
  await api().createGroup({ group: 'team', owner: 'ann', members: ['bob'] })
  await api().sendMessage({ from: 'ann', group: 'team', text: 'hello' })
})
afterAll(() => node?.test.close())

const runnable = declaredMethods.filter(({ example }) => example.needs === undefined)

it('the example of each method succeeds', async () => {
  const failures: string[] = []
  for (const method of runnable) {
    await prepareExample(method, newStage(), overHttp)
      .then(request => overHttp(method, request))
      .catch(error => failures.push(`${method.name}: ${error.message}`))
  }
  expect(failures).toEqual([])
})

describe('a user who does not exist', () => {
  const withTargets = runnable.flatMap(method =>
    fieldsWith(method.names, ['subject', 'target', 'restricted']).map(field => ({ method, field }))
  )

  it.each(Object.entries(ports))('is refused over %s, unless `exact` is set', async (_, call) => {
    expect(withTargets.length).toBeGreaterThan(12)
    for (const { method, field } of withTargets) {
      const example = await prepareExample(method, newStage(), call)
      const uid = `typo${count++}`
      const request = { ...example, [field]: ['uid', 'owner'].includes(field) ? uid : [uid] }
      const codeOf = (more: object) =>
        call(method, { ...request, ...more }).then(
          () => 'ok',
          error => error.code
        )
      const label = `${method.name}.${field}`
      expect.soft(await codeOf({}), label).toBe('USER_UNKNOWN')
      expect.soft(await codeOf({ exact: true }), label).not.toMatch(/USER_UNKNOWN|BAD_REQUEST/)
    }
  })

  it.each([
    ['user', 'ban', 'bobb'],
    ['group', 'remove', 'team', 'bobb'],
    ['group', 'remove', 'team', 'bobb', '--as', 'ann'],
    ['group', 'add', 'team', 'bob eve']
  ])('fails the command %s %s %s', async (...words) => {
    const { code, stderr } = await cli.run(...words)
    expect([code === 0, stderr]).toEqual([false, expect.stringContaining('has no account')])
  })

  it('is known once a ban or a membership exists, so that either can be undone', async () => {
    await api().banUser({ uid: 'ghost', exact: true })
    await api().unbanUser({ uid: 'ghost' })
    await api().addGroupMembers({ group: 'team', uids: ['bob eve'], exact: true })
    await api().removeGroupMembers({ group: 'team', uids: ['bob eve'] })
  })
})

describe('a back end', () => {
  const file = { name: 'a.txt', type: 'text/plain', sizeBytes: 1 }

  beforeAll(async () => {
    for (const uid of ['erased', 'idle']) await api().inviteAccount({ uid })
    await api().deactivateUser({ uid: 'idle' })
    await api().eraseUser({ uid: 'erased' })
    await eventually('the erasure', 60_000, async () => {
      return (await api().getErasure({ uid: 'erased' })).state === 'finished'
    })
  })

  it('can upload only where it can send, unless it imports', async () => {
    const words = ['app', 'key', 'create', 'writer', '--scope', 'messages:write']
    const writer = (await cli.json<{ key: string }>(...words)).key
    const create = (group: string, settings = {}) =>
      api().createGroup({ group, owner: 'ann', members: ['bob'], settings })
    await create('archived', { status: 'archived' })
    await create('read-only', { posting: 'admins' })
    await create('slow', { slowMode: '1h' })
    await create('dissolved')
    await api().dissolveGroup({ group: 'dissolved' })
    for (const [place, code] of [
      [{ group: 'archived' }, 'GROUP_ARCHIVED'],
      [{ group: 'read-only' }, 'GROUP_MUTED'],
      [{ group: 'dissolved' }, 'GROUP_DISSOLVED'],
      [{ group: 'missing' }, 'GROUP_NOT_FOUND'],
      [{ group: 'slow', from: 'stranger' }, 'NOT_MEMBER'],
      [{ session: 'p2p/ann/idle' }, 'FORBIDDEN'],
      [{ to: 'ann', from: 'erased' }, 'UID_RETIRED'],
      [{ group: 'slow' }, 'ok'],
      [{ to: 'idle' }, 'ok'],
      [{ to: 'stranger' }, 'ok']
    ] as const) {
      const request = { from: 'bob', ...place }
      const answers = [
        await node.post('api', writer, 'send-message', { ...request, text: 'a' }),
        await node.post('api', writer, 'create-upload', { ...request, ...file })
      ]
      const codes = answers.map(answer => answer.code)
      expect.soft(codes, JSON.stringify(place)).toEqual([code, code])
    }
    const live = { from: 'bob', group: 'archived', ...file }
    expect((await node.post('api', key, 'create-upload', live)).code).toBe('GROUP_ARCHIVED')
    await expect(api().createUpload(live)).rejects.toMatchObject({ code: 'GROUP_ARCHIVED' })
    const origin = { source: 'irc', id: 'c1', name: 'ops', members: ['ann'] }
    const { session } = await api().importConversation(origin)
    const imported = { from: 'stranger', session, ...file }
    expect((await node.post('api', writer, 'create-upload', imported)).code).not.toBe('ok')
    expect((await node.post('api', key, 'create-upload', imported)).code).toBe('ok')
    await api().createUpload(imported)
  })

  it.each([
    ['add-group-members', { group: 'team', uids: ['erased'] }],
    ['add-group-members', { group: 'team', uids: [...range(249, 'x'), 'erased'], exact: true }],
    ['set-group-role', { group: 'team', uids: ['erased'], role: 'owner' }],
    ['create-group', { group: 'haunted', owner: 'erased' }],
    ['create-group', { group: 'haunted', owner: 'ann', members: ['erased'] }]
  ])('cannot bring an erased user into a group: %s %#', async (path, request) => {
    const { version } = await api().getGroup({ group: 'team' })
    expect((await node.post('api', key, path, request)).code).toBe('UID_RETIRED')
    expect(await api().getGroup({ group: 'team' })).toMatchObject({ version })
  })

  it('is told that a deleted group may have the name', async () => {
    const request = { group: 'deleted', owner: 'ann' }
    await api().createGroup(request)
    await api().deleteGroup({ group: 'deleted' })
    const { code, body } = await node.post('api', key, 'create-group', request)
    expect(code).toBe('GROUP_NAME_TAKEN')
    expect(JSON.stringify(body)).toContain('was deleted')
  })
})

describe('a change of more than 200 members whose last name is refused', () => {
  const many = range(249, 'm')
  const asOwner = (path: string, request: object) =>
    node.post('api', node.test.token('ann'), path, request)

  beforeAll(async () => {
    await Promise.all([...many, 'gone'].map(uid => api().updateProfile({ uid, name: uid })))
    await api().deactivateUser({ uid: 'gone' })
    await api().createGroup({ group: 'large', owner: 'ann', members: many })
    await api().createGroup({ group: 'small', owner: 'ann' })
  })

  it.each([
    ['remove-group-members', { group: 'large' }, 'ann', 'TARGET_IS_OWNER'],
    ['mute-group-members', { group: 'large' }, 'bob', 'TARGET_NOT_MEMBER'],
    ['set-group-role', { group: 'large', role: 'admin' }, 'bob', 'TARGET_NOT_MEMBER'],
    ['add-group-members', { group: 'small' }, 'gone', 'USER_DEACTIVATED'],
    ['add-group-members', { group: 'small' }, 'nobody', 'USER_UNKNOWN']
  ])('changes nothing: %s %j %s', async (path, request, last, code) => {
    const { version } = await api().getGroup({ group: request.group })
    const { body } = await asOwner(path, { ...request, uids: [...many, last] })
    expect(body).toMatchObject({ code, outcome: 'not-done' })
    expect(await api().getGroup({ group: request.group })).toMatchObject({ version })
  })

  it('changes nothing for an operator either', async () => {
    const change = api().removeGroupMembers({ group: 'large', uids: [...many, 'ann'] })
    await expect(change).rejects.toMatchObject({ code: 'TARGET_IS_OWNER' })
    expect(await api().getGroup({ group: 'large' })).toMatchObject({ memberCount: 250 })
  })

  it('creates no group', async () => {
    const create = (last: string) =>
      asOwner('create-group', { group: 'fresh', members: [...many, last] })
    expect((await create('nobody')).code).toBe('USER_UNKNOWN')
    await expect(api().getGroup({ group: 'fresh' })).rejects.toMatchObject({
      code: 'GROUP_NOT_FOUND'
    })
    expect((await create('bob')).code).toBe('ok')
    expect(await api().getGroup({ group: 'fresh' })).toMatchObject({ memberCount: 251 })
  })
})

describe('paging', () => {
  const total = 130

  it('has one convention', () => {
    // `Sync` never ends: its `next` is a position in a stream.
    const hasCursor = ({ name, fields, answerFields }: DeclaredMethod): boolean =>
      name !== 'sync' &&
      [...fields, ...answerFields].some(field =>
        /^(after|next|skip|offset|cursor|\w*[pP]ageToken)$/.test(field)
      )
    const odd = declaredMethods
      .filter(hasCursor)
      .filter(({ paging, fields }) => typeof paging !== 'object' || !fields.includes('pageToken'))
    expect(odd.map(({ name }) => name)).toEqual([])
  })

  it('returns every item of every list once', async () => {
    const fill = async (name: string): Promise<void> => {
      await api().inviteAccount({ uid: name, name })
      await api().createTenant({ tenant: name, adopt: true })
      const settings = { joining: 'open' }
      await api().createGroup({ group: name, owner: 'ann', members: ['bob'], settings })
      await api().addGroupMembers({ group: 'team', uids: [name] })
      const content = { text: `hello ${name}`, mentions: ['ann'] }
      for (const group of ['team', name])
        await node.post('api', key, 'send-message', { from: 'bob', group, content })
    }
    await Promise.all(range(total, 'page-').map(fill))
    // Nothing above adds to these lists.
    const unfilled = ['listTeamLinks', 'listGuests', 'listBots', 'listCalls', 'exportTenant']
    const unfiltered = { text: undefined, beforeMsgid: undefined, uid: 'ann' }
    for (const method of runnable) {
      const { paging, name, fields } = method
      if (typeof paging !== 'object') continue
      const example = await prepareExample(method, newStage(), overHttp)
      const overrides = Object.entries(unfiltered).filter(([field]) => fields.includes(field))
      const request = { ...example, ...Object.fromEntries(overrides) }
      for (const [port, call] of Object.entries(ports)) {
        const found = async (): Promise<number> => {
          const pages = await Array.fromAsync(
            pagesOf(page => call(method, { ...request, ...page }))
          )
          const items = pages.flatMap((page): object[] => Reflect.get(page, paging.items))
          const texts = items.map(item => JSON.stringify(item))
          expect(new Set(texts).size).toBe(texts.length)
          return texts.filter(text => text.includes('page-')).length
        }
        const message = `${name} over ${port}`
        const least = unfilled.includes(name) ? 0 : total
        await expect.poll(found, { message, timeout: 10_000 }).toBeGreaterThanOrEqual(least)
      }
    }
  })
})
