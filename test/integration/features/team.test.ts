import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pagesOf } from '@ringset/base/async'
import type { ApiCalls } from '@ringset/net/rpc'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { CommandLine } from '../../support/command-line.ts'
import { get, post } from '../../support/entry-harness.ts'
import { teamPassword as password, startTeamCluster } from '../../support/team.ts'
import { oneNode, type TestCluster } from '../../support/test-cluster.ts'

let test: TestCluster
let url: string
let api: ApiCalls
let cli: CommandLine
/** The token of an administrator. */
let root: string

const call = async (path: string, body: object, token = '') =>
  (await post(`${url}/v1/${path}`, body, { authorization: `Bearer ${token}` })).body
const joinAs = (code: string | undefined, user: string) =>
  call('team-link/join', { code, user, name: '', password })
const codeOf = (work: Promise<unknown>) =>
  work.then(
    () => 'done',
    error => error.code
  )
const membersOf = async (group: string) =>
  (await api.listGroupMembers({ group })).members.map(({ uid }) => uid)

const eventually = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 20_000 })

async function signIn(code: string): Promise<string> {
  const { renewal } = await call('invitation/accept', { code, password })
  return (await call('token', { renewal })).token
}

beforeAll(async () => {
  ;({ test, url } = await startTeamCluster(oneNode, {
    cluster: { name: 'team', slotCount: 64, tenants: [{ id: 'acme', prefix: 'acme-', slots: 4 }] },
    directory: { defaultGroups: ['all', 'acme-all', 'missing'] }
  }))
  api = test.cluster.control.api
  cli = new CommandLine(test.directory, test.directory)
  root = await signIn((await api.inviteAccount({ uid: 'root', role: 'administrator' })).code)
  for (const group of ['all', 'acme-all']) {
    await api.createGroup({
      group,
      owner: 'root',
      settings: { joining: 'open', title: 'Café talk' }
    })
  }
})
afterAll(() => test?.close())

describe('joining', () => {
  it('adds an invited person to groups, and to the default groups of the tenant at the sign-in', async () => {
    const { uid, code: first } = await call(
      'admin/invite-account',
      { uid: 'Mei@example.com' },
      root
    )
    const client = test.client('root')
    await client.connect()
    await client.group('closed').create({ members: [uid] })
    await eventually(async () => (await api.listConversations({ uid })).conversations).toHaveLength(
      1
    )
    const { code } = await call('admin/invite-account', { uid }, root)
    expect((await call('invitation', { code: first })).code).toBe('INVITATION_INVALID')
    const profile = async () => (await api.getProfiles({ uids: [uid] })).profiles[0]!
    expect(await profile()).toMatchObject({ handle: 'mei', state: 'invited' })
    await signIn(code)
    await eventually(() => membersOf('all')).toContain(uid)
    await eventually(async () => (await profile()).state).toBeUndefined()
    expect(await membersOf('acme-all')).toEqual(['root'])
    expect(await cli.json('group', 'find', 'CAFE', '--as', uid)).toMatchObject([
      { name: 'all', isMember: true }
    ])
    expect((await call('find-groups', { text: 'closed' }, root)).groups).toEqual([])
  })

  it('pages and searches the members of a group, by the API, the command line and the console', async () => {
    const members = Array.from({ length: 300 }, (_, i) => `reader${i}`)
    await api.createGroup({ group: 'readers', owner: 'root', members, exact: true })
    const query = { group: 'readers', pageSize: 100 }
    const pages: string[][] = []
    for await (const page of pagesOf(place => api.listGroupMembers({ ...query, ...place }))) {
      pages.push(page.members.map(({ uid }) => uid))
    }
    expect(pages.length).toBeGreaterThan(2)
    expect(pages.flat().sort()).toEqual([...members.sort(), 'root'])
    expect(await cli.json('group', 'members', 'readers', 'READER299')).toMatchObject([
      { uid: 'reader299' }
    ])
    const admins = await cli.json(
      'group',
      'members',
      'readers',
      '--only',
      'admins',
      '--as',
      'reader1'
    )
    expect(admins).toMatchObject([{ uid: 'root' }])
    const shown = async (text: string) => {
      const name = encodeURIComponent(`group=readers&${text}`)
      const headers = { authorization: `Bearer ${root}`, 'x-ringset-console': '1' }
      return (await get(`${url}/console/api/group-members?name=${name}`, headers)).body
    }
    const { items, next } = await shown('find=')
    expect([items[0].uid, (await shown(`after=${next}`)).items.length > 0]).toEqual(['root', true])
    expect((await shown('find=reader299')).items).toMatchObject([{ uid: 'reader299' }])
  })

  it('names a team that is in use only on request, and shows the past of an open group', async () => {
    const name = (ifNew: boolean) => call('admin/team', { name: 'Acme', ifNew }, root)
    expect([await name(true), await name(false)]).toEqual([
      { isChanged: false },
      { isChanged: true }
    ])
    const profile = () => get(`${url}/v1/profile`, { authorization: `Bearer ${root}` })
    await eventually(async () => (await profile()).body.teamName).toBe('Acme')
    const older = { group: 'older', owner: 'root', settings: { joining: 'open' } }
    await api.createGroup({ ...older, settings: { joining: 'open', history: 'joined' } })
    expect(await api.createGroup(older)).toMatchObject({ changed: false })
    const histories = ['all', 'older', 'closed'].map(group => api.getGroup({ group }))
    expect((await Promise.all(histories)).map(({ settings }) => settings!.history)).toEqual([
      'all',
      'joined',
      'joined'
    ])
  })

  it('gives neither the page nor a team link a role or the data of a user', async () => {
    await api.resetAccount({ uid: 'mei@example.com' })
    await api.inviteAccount({ uid: 'viewer', role: 'viewer' })
    await api.updateProfile({ uid: 'bot' })
    await api.addGroupMembers({ group: 'closed', uids: ['member'], exact: true })
    await eventually(
      async () => (await api.listConversations({ uid: 'member' })).conversations
    ).toHaveLength(1)
    const { code } = await api.createTeamLink({ limit: 1 })
    for (const user of ['ringset', 'All'])
      expect((await joinAs(code, user)).code).toBe('ACCOUNT_EXISTS')
    for (const user of ['Root', 'viewer', 'listed', 'bot', 'member']) {
      expect((await call('admin/invite-account', { uid: user }, root)).code, user).toBe(
        'ACCOUNT_EXISTS'
      )
      expect((await joinAs(code, user)).code, user).toBe('ACCOUNT_EXISTS')
    }
    expect((await call('admin/invite-account', { uid: 'mei@example.com' }, root)).code).toBe(
      'ACCOUNT_EXISTS'
    )
    await api.inviteAccount({ uid: 'member' })
    expect((await call('admin/invite-account', { uid: 'member' }, root)).code).toBe(
      'ACCOUNT_EXISTS'
    )
    expect((await call('admin/invite-account', { uid: 'acme-x' }, root)).code).toBe('FORBIDDEN')
    for (const user of ['acme-x', 'boss@example.com'])
      expect((await joinAs(code, user)).code).toBe('BAD_UID')
    expect((await joinAs(`${code}x`, 'new')).code).toBe('INVITATION_INVALID')
    expect((await joinAs(code, 'New')).uid).toBe('new')
  })

  it('repeats the last use of a team link only for the same attempt', async () => {
    const { code } = await api.createTeamLink({ limit: 1 })
    const join = (attempt: string) =>
      call('team-link/join', { code, user: 'lost', name: 'Lo', password, attempt })
    const first = await join('a'.repeat(22))
    expect(first.uid).toBe('lost')
    expect(await join('a'.repeat(22))).toEqual(first)
    expect((await join('b'.repeat(22))).code).toBe('INVITATION_INVALID')
    await call('invitation/accept', { code: first.code, password })
    expect((await join('a'.repeat(22))).code).toBe('INVITATION_INVALID')
  })

  it.each(['demoted', 'banned'])(
    'ends the invitations of an administrator who is %s',
    async how => {
      const uid = `inviter-${how}`
      const token = await signIn((await api.inviteAccount({ uid, role: 'administrator' })).code)
      const { code } = await call('admin/invite-account', { uid: `friend-${how}` }, token)
      expect(await call('invitation', { code })).toMatchObject({ uid: `friend-${how}` })
      await (how === 'banned' ? api.banUser({ uid }) : api.setAccountRole({ uid, role: 'none' }))
      expect((await call('invitation/accept', { code, password })).code).toBe('INVITATION_INVALID')
      await api.setAccountRole({ uid, role: 'none' })
    }
  )

  it('admits exactly the limit of a team link, until it expires or is revoked', async () => {
    const { link, id } = await cli.json<{ link: string; id: string }>(
      'user',
      'team-link',
      '--limit',
      '3',
      '--prefix',
      'acme-'
    )
    const brief = await api.createTeamLink({ limit: 1, ttlSeconds: 1 })
    const race = async (users: string[]) =>
      (await Promise.all(users.map(user => joinAs(link.split('=')[1], user)))).flatMap(
        ({ uid }) => uid ?? []
      )
    expect(await race(['a', 'a', 'a'])).toEqual(['acme-a'])
    expect(await race([...'bcdefghijklm'])).toHaveLength(2)
    const other = await api.createTeamLink({ limit: 1 })
    const { links } = await cli.json('user', 'team-links', '--end', other.id)
    expect(links).toContainEqual(expect.objectContaining({ id, used: 3 }))
    for (const { code } of [other, brief]) {
      await eventually(() => call('team-link', { code })).toMatchObject({
        code: 'INVITATION_INVALID'
      })
    }
  })
})

describe('a deactivation', () => {
  it('ends access, refuses messages in all sets, transfers groups, and can be undone', async () => {
    const uid = 'dora'
    const token = await signIn((await api.inviteAccount({ uid, role: 'administrator' })).code)
    const link = await call('admin/create-team-link', { limit: 5, ttlSeconds: 600 }, token)
    await api.createGroup({ group: 'hers', owner: uid, members: ['viewer', 'bot'] })
    await api.addGroupMembers({ group: 'hers', uids: ['root'] })
    await api.createGroup({ group: 'alone', owner: uid })
    await api.banUser({ uid: 'bot' })
    const file = join(test.directory, 'plan.txt')
    writeFileSync(file, 'the plan')
    await cli.json('send', '--as', uid, '--group', 'hers', '--file', file)
    const senders = new Map<string, string>()
    for (let i = 0; senders.size < 2; i++) senders.set(await test.homeOf(uid, `u${i}`), `u${i}`)
    const clients = [...senders.values()].map(sender => test.client(sender))
    await Promise.all(clients.map(client => client.connect()))
    const sent = () => Promise.all(clients.map(client => codeOf(client.send({ to: uid }, 'hello'))))

    expect(await cli.json('user', 'deactivate', uid)).toMatchObject({
      isComplete: true,
      groups: expect.arrayContaining([
        { group: 'hers', owner: 'root' },
        { group: 'alone', owner: uid }
      ])
    })
    expect(await sent()).toEqual(['USER_DEACTIVATED', 'USER_DEACTIVATED'])
    expect(await codeOf(clients[0]!.group('new').create({ members: [uid] }))).toBe(
      'USER_DEACTIVATED'
    )
    expect(await codeOf(api.setGroupRole({ group: 'hers', uids: [uid], role: 'owner' }))).toBe(
      'USER_DEACTIVATED'
    )
    expect(await codeOf(api.unbanUser({ uid }))).toBe('USER_DEACTIVATED')
    expect((await call('login', { user: uid, password })).code).toBe('BANNED')
    expect((await joinAs(link.code, 'back')).code).toBe('INVITATION_INVALID')
    expect((await api.findProfiles({ text: uid })).profiles).toEqual([])
    const { messages } = await cli.json<{ messages: { files?: { path: string }[] }[] }>(
      'user',
      'export',
      uid,
      '--save-files',
      join(test.directory, 'out')
    )
    expect(
      messages.flatMap(({ files = [] }) => files.map(({ path }) => readFileSync(path, 'utf8')))
    ).toEqual(['the plan'])

    expect(await api.reactivateUser({ uid })).toMatchObject({ changed: true, banned: false })
    expect(await sent()).toEqual(['done', 'done'])
    expect((await api.findProfiles({ text: uid })).profiles).toHaveLength(1)
  })

  it('suspends an invitation without using it up', async () => {
    const { uid, code } = await api.inviteAccount({ uid: 'invitee' })
    await api.deactivateUser({ uid })
    expect.soft((await call('invitation', { code })).code).toBe('BANNED')
    expect((await call('invitation/accept', { code, password })).code).toBe('BANNED')
    await api.reactivateUser({ uid })
    expect(await call('invitation/accept', { code, password })).toMatchObject({ uid })
  })

  it('does not end an earlier or a later ban when it is undone', async () => {
    for (const uid of ['bot', 'new']) await api.deactivateUser({ uid, exact: true })
    await api.banUser({ uid: 'new' })
    for (const uid of ['bot', 'new']) expect((await api.reactivateUser({ uid })).banned).toBe(true)
  })
})

it('lists a banned account as banned', async () => {
  const { uid } = await api.inviteAccount({ uid: 'outcast' })
  await api.banUser({ uid })
  const { accounts } = await cli.json('user', 'list')
  expect(accounts).toContainEqual(expect.objectContaining({ uid, state: 'banned' }))
})

describe('a tenant that is removed', () => {
  const tenant = (...words: string[]) => cli.run('tenant', ...words)

  it('leaves no link and no user to the next tenant with its prefix', async () => {
    await cli.json('tenant', 'add', 'first', '--prefix', 'co-')
    const link = await api.createTeamLink({ limit: 5, prefix: 'co-' })
    await api.inviteAccount({ uid: 'co-ivy' })
    await cli.json('tenant', 'remove', 'first')
    const { links } = await api.listTeamLinks({})
    expect(links.map(({ id }) => id)).not.toContain(link.id)

    const refused = await tenant('add', 'second', '--prefix', 'co-')
    expect(refused.stdout).toContain('1 unused invitation')
    expect(refused.stderr).toContain('PREFIX_REUSED')
    await cli.json('tenant', 'add', 'second', '--prefix', 'co-', '--yes')
    expect(await joinAs(link.code, 'eve')).toMatchObject({ code: 'INVITATION_INVALID' })
    const next = await api.createTeamLink({ limit: 5, prefix: 'co-' })
    expect(await joinAs(next.code, 'ada')).toMatchObject({ uid: 'co-ada' })
  })
})

describe('the methods at the entry point', () => {
  it('refuse the fields that only the server API accepts', async () => {
    for (const [path, request] of [
      ['admin/invite-account', { uid: 'eve', role: 'administrator' }],
      ['admin/invite-account', { uid: 'eve', ttl_seconds: 5 }],
      ['admin/create-team-link', { limit: 1, prefix: 'acme-' }],
      ['list-saved', { uid: 'viewer' }],
      ['update-profile', { uid: 'viewer', name: 'Eve' }],
      ['create-webhook', { group: 'all', name: 'a', entryUrl: 'https://evil.invalid' }],
      ['list-scheduled', { uid: 'viewer' }]
    ] as const) {
      expect((await call(path, request, root)).code, path).toBe('BAD_REQUEST')
    }
  })

  it('list only the team links of the tenant', async () => {
    const { id } = await call('admin/create-team-link', { limit: 1, ttlSeconds: 60 }, root)
    const foreign = await api.createTeamLink({ limit: 1, prefix: 'acme-' })
    const listed = JSON.stringify(await call('admin/list-team-links', {}, root))
    expect([listed.includes(id), listed.includes(foreign.id)]).toEqual([true, false])
  })
})
