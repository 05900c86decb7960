import type { ApiCalls } from '@ringset/net/rpc'
import {
  type BasicClient,
  connect,
  Directory,
  MemoryStore,
  Onboarding,
  Team
} from '@ringset/sdk/client'
import { Bots } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { CommandLine } from '../../support/command-line.ts'
import { singleConsoleConfig } from '../../support/console.ts'
import { get, post } from '../../support/entry-harness.ts'
import { startProviderCluster } from '../../support/provider-cluster.ts'
import { teamPassword as password, startTeamCluster } from '../../support/team.ts'
import { oneNode, type TestCluster } from '../../support/test-cluster.ts'

let test: TestCluster
let url: string
let api: ApiCalls
let cli: CommandLine
/** The token of an administrator, who is a member of `project` but not of `board`. */
let root: string
let ann: BasicClient

const dayMs = 86_400_000
const call = async (path: string, body: object, token = '') =>
  (await post(`${url}/v1/${path}`, body, { authorization: `Bearer ${token}` })).body
const codeOf = (work: Promise<unknown>) =>
  work.then(
    () => 'done',
    error => error.code
  )
const eventually = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 20_000 })
const membersOf = async (group: string) =>
  (await api.listGroupMembers({ group })).members.map(({ uid }) => uid)
const guestOf = async (uid: string) =>
  (await api.listGuests({})).guests.find(guest => guest.uid === uid)
const marked = async (...groups: string[]) => (await new Team(ann).groupsWithGuests(groups)).groups

async function signIn(code: string): Promise<string> {
  const { renewal } = await call('invitation/accept', { code, password })
  return (await call('token', { renewal })).token
}

async function connected(uid: string): Promise<BasicClient> {
  const client = test.client(uid, { entry: url })
  await client.connect()
  return client
}

const endOf = (client: BasicClient) =>
  new Promise(resolve => client.on('state', ({ state }) => state === 'closed' && resolve(state)))

/** A guest of a new group of Ann and Bob, which has the guest's name. */
async function newGuest(uid: string) {
  await api.createGroup({ group: `of-${uid}`, owner: 'ann', members: ['bob'] })
  const token = await signIn((await api.inviteGuest({ uid, groups: [`of-${uid}`] })).code)
  const client = await connected(uid)
  await eventually(() => codeOf(client.group(`of-${uid}`).info())).toBe('done')
  return { client, token, group: `of-${uid}` }
}

beforeAll(async () => {
  ;({ test, url } = await startTeamCluster(oneNode, {
    directory: { defaultGroups: ['all'], presence: 'team' }
  }))
  api = test.cluster.control.api
  cli = new CommandLine(test.directory, test.directory)
  root = await signIn((await api.inviteAccount({ uid: 'root', role: 'administrator' })).code)
  for (const uid of ['ann', 'bob', 'cy']) await api.inviteAccount({ uid })
  await api.createGroup({ group: 'all', owner: 'ann', settings: { joining: 'open' } })
  await api.createGroup({ group: 'project', owner: 'root', members: ['ann'] })
  await api.createGroup({ group: 'board', owner: 'ann' })
  ann = await connected('ann')
})
afterAll(() => test?.close())

describe('the invitation', () => {
  it('needs an unused name, and on the chat page the permission to add to each group', async () => {
    const invite = async (user: string, groups: string[], untilMs?: number) =>
      (await call('admin/invite-guest', { uid: user, groups, untilMs }, root)).code
    expect(await invite('cy', ['project'])).toBe('ACCOUNT_EXISTS')
    expect(await invite('listed', ['project'])).toBe('ACCOUNT_EXISTS')
    expect(await invite('kim', ['project', 'board'])).toBe('NOT_MEMBER')
    expect(await invite('kim', ['project'], 1)).toBe('BAD_REQUEST')
    expect((await api.listGuests({})).guests).toEqual([])

    const token = await signIn(await invite('ann@studio.example', ['project']))
    const own = await get(`${url}/v1/profile`, { authorization: `Bearer ${token}` })
    expect(own.body).toMatchObject({ handle: 'ann.guest', isGuest: true, canSearch: false })
    expect(await membersOf('all')).not.toContain('ann@studio.example')
    expect(await invite('ann@studio.example', ['project'])).toBe('ACCOUNT_EXISTS')
    const role = { uid: 'ann@studio.example', role: 'viewer' }
    expect(await codeOf(api.setAccountRole(role))).toBe('FORBIDDEN')
  })

  it('ends the connections that the uid had before, and survives a new ordinary link', async () => {
    const early = await connected('lou')
    const ended = endOf(early)
    await api.inviteGuest({ uid: 'lou', groups: ['project'] })
    await ended
    const token = await signIn((await api.inviteAccount({ uid: 'lou' })).code)
    expect((await call('find-profiles', {}, token)).code).toBe('FORBIDDEN')
  })
})

describe.each(['guest', 'member'])('an invited %s', kind => {
  async function groupWithHistory(group: string): Promise<string> {
    await api.createGroup({ group, owner: 'root', settings: { history: 'all' } })
    await api.sendMessage({ from: 'root', group, text: `${group} history` })
    return group
  }
  /** As an administrator on the chat page. */
  async function invite(as: string, uid: string, groups: string[]) {
    if (as === 'guest') return await call('admin/invite-guest', { uid, groups }, root)
    const link = await call('admin/invite-account', { uid }, root)
    for (const group of groups) await api.addGroupMembers({ group, uids: [uid] })
    return link
  }

  it('who is removed before the first sign-in sees nothing of that group', async () => {
    const uid = `wes-${kind}`
    const [wrong, right] = await Promise.all([`w-${kind}`, `r-${kind}`].map(groupWithHistory))
    const { code } = await invite(kind, uid, [wrong, right])
    await api.removeGroupMembers({ group: wrong, uids: [uid] })
    await signIn(code)
    const client = await connected(uid)
    const shown = async (group: string) =>
      (await client.history({ group }, { from: 1 })).messages.map(({ text }) => text).join()
    await eventually(() => shown(right)).toContain(`${right} history`)
    expect(await shown(wrong)).not.toContain('history')
    expect((await client.search('history')).messages).toHaveLength(1)
  })

  it.each(['guest', 'member'])('who is revoked leaves, and can return as a %s', async again => {
    const uid = `rex-${kind}-${again}`
    const group = await groupWithHistory(`of-${uid}`)
    await invite(kind, uid, [group])
    await call('admin/revoke-invitation', { uid }, root)
    expect(await membersOf(group)).toEqual(['root'])
    await signIn((await invite(again, uid, again === 'guest' ? ['project'] : [])).code)
    expect((await guestOf(uid)) !== undefined).toBe(again === 'guest')
    const { messages } = await (await connected(uid)).history({ group }, { from: 1 })
    expect(messages.filter(({ text }) => text?.includes('history'))).toEqual([])
    await api.removeGroupMembers({ group: 'project', uids: [uid] })
  })

  it.each(['guest', 'member'] as const)('and returns as a %s gets the history', async again => {
    const uid = `ria-${kind}-${again}`
    const group = await groupWithHistory(`of-${uid}`)
    await invite(kind, uid, [group])
    await call('admin/revoke-invitation', { uid }, root)
    await signIn((await invite(again, uid, [group])).code)
    const client = await connected(uid)
    const shown = async () => (await client.history({ group })).messages.map(({ text }) => text)
    await eventually(shown).toContain(`${group} history`)
  })
})

describe('a guest', () => {
  it('cannot widen their own access, and neither can a member', async () => {
    const { client, group, token } = await newGuest('max')
    await ann.group(group).update({ adding: 'members' })
    await ann.group(group).invite()
    const { code: invitation } = await ann.group('board').invite()
    expect((await client.group(group).info()).invitation).toBeUndefined()
    const attempts = [
      client.group(group).add(['cy']),
      client.group(group).invite(),
      client.group('all').join(),
      client.group('board').join({ invitation }),
      client.group('mine').create(),
      ann.group(group).setOwner('max')
    ]
    expect(new Set(await Promise.all(attempts.map(codeOf)))).toEqual(new Set(['FORBIDDEN']))
    expect(await codeOf(ann.group('board').add(['max']))).toBe('ADD_REFUSED')
    for (const handle of ['cy', 'unused']) {
      expect((await call('update-profile', { handle }, token)).code).toBe('FORBIDDEN')
    }
    await api.setGroupRole({ group, uids: ['max'], role: 'admin' })
    await ann.group(group).leave()
    expect((await api.getGroup({ group })).owner).toBe('bob')
  })

  it('finds the handles of the people in its conversations, and no others', async () => {
    const { group, token } = await newGuest('fay')
    const uids = ['colleague', 'writer', 'stranger']
    for (const uid of uids) {
      const own = await signIn((await api.inviteAccount({ uid })).code)
      await call('update-profile', { handle: `the.${uid}` }, own)
    }
    await ann.group(group).add(['colleague'])
    await api.sendMessage({ from: 'writer', to: 'fay', text: 'hello' })
    const find = async (name: string) => {
      const { profiles } = await call('find-profiles', { handle: `the.${name}` }, token)
      return profiles[0]?.uid
    }
    await eventually(() => Promise.all(uids.map(find))).toEqual(['colleague', 'writer', undefined])
    const groups = [group, 'project', 'unused']
    expect((await call('find-groups-with-guests', { groups }, token)).groups).toEqual([group])
  })

  it('reaches the members of their own groups, and afterwards only those who have written', async () => {
    const { client, group } = await newGuest('ned')
    const names = async () =>
      (
        await client.request<{ profiles: { uid: string }[] }>('POST', 'get-profiles', {
          body: { uids: ['ann', 'bob', 'cy'] }
        })
      ).profiles.map(({ uid }) => uid)
    const write = (to: string) => codeOf(client.send({ to }, 'hello'))
    expect(await names()).toEqual(['ann', 'bob'])
    expect(await Promise.all(['ann', 'bob', 'cy', 'unused'].map(write))).toEqual([
      'done',
      'done',
      'USER_UNKNOWN',
      'USER_UNKNOWN'
    ])
    await ann.send({ to: 'ned' }, 'an answer')
    await api.removeGroupMembers({ group, uids: ['ned'] })
    await eventually(names).toEqual(['ann'])
    expect([await write('ann'), await write('bob')]).toEqual(['done', 'USER_UNKNOWN'])
    expect((await client.history({ to: 'bob' })).messages).toHaveLength(1)
  })

  it('marks a group to which a back end has added the guest, until the guest leaves', async () => {
    const { client, group } = await newGuest('oda')
    expect(await marked(group, 'board', 'unused')).toEqual([group])
    await test.logicClient().group('board').add(['oda'])
    await eventually(() => marked('board')).toEqual(['board'])
    const outsider = await call('find-groups-with-guests', { groups: ['board'] }, root)
    expect(outsider.groups).toEqual([])
    await client.group('board').leave()
    expect(await marked('board')).toEqual([])
  })

  it('stays a guest when the slot moves', async () => {
    const { client, group } = await newGuest('pia')
    const from = await test.setOf('pia')
    const pinned = await cli.json('set', 'pin', 'add', 'pia', '--set', from === 's1' ? 's2' : 's1')
    expect(pinned).toMatchObject({ moved: 1 })
    await client.send({ group }, 'after the move')
    expect(await codeOf(client.group('all').info())).toBe('NOT_MEMBER')
  })
})

describe('the end of the status', () => {
  it('an expiry ends connections and tokens, and an extension restores the access', async () => {
    const { client, group, token } = await newGuest('quin')
    const ended = endOf(client)
    const login = () => call('login', { user: 'quin', password })
    // A slow machine may need longer than the first periods to deliver the request.
    for (let leftMs = 200; ; leftMs *= 2) {
      const change = api.updateGuest({ uid: 'quin', untilMs: Date.now() + leftMs })
      if ((await codeOf(change)) !== 'USAGE') break
    }
    await ended
    await eventually(
      async () => (await call('get-profiles', { uids: ['nobody'] }, token)).code
    ).toBe('BANNED')
    expect((await login()).code).toBe('BANNED')
    await eventually(() => marked(group)).toEqual([])
    expect(await guestOf('quin')).toMatchObject({ state: 'expired', groups: [group] })
    expect(await codeOf(api.reactivateUser({ uid: 'quin' }))).toBe('USAGE')

    const day = new Date(Date.now() + 30 * dayMs).toISOString().slice(0, 10)
    await cli.json('user', 'guest', 'quin', '--until', day)
    const untilMs = Date.parse(day) + dayMs
    await eventually(() => guestOf('quin')).toMatchObject({ state: 'active', untilMs })
    await eventually(async () => (await login()).uid).toBe('quin')
    expect(await marked(group)).toEqual([group])
  })

  it('an extension does not undo the deactivation by an administrator', async () => {
    await cli.json('user', 'invite', 'ray', '--guest', 'project', 'board')
    await api.deactivateUser({ uid: 'ray' })
    await api.updateGuest({ uid: 'ray', untilMs: Date.now() + dayMs })
    expect((await cli.json('user', 'guests')).guests).toContainEqual(
      expect.objectContaining({ uid: 'ray', state: 'deactivated' })
    )
  })

  it('a promotion counts on the open connection, and adds the default groups', async () => {
    const { client, group } = await newGuest('sol')
    await call('admin/promote-guest', { uid: 'sol' }, root)
    await client.group('of-a-member').create()
    expect(await membersOf('all')).toContain('sol')
    expect([await guestOf('sol'), await marked(group)]).toEqual([undefined, []])
    await eventually(() => codeOf(new Directory(client).list())).toBe('done')
    expect((await new Directory(client).own()).isGuest).toBeUndefined()
  })

  it('the tokens of a guest name the account, so they continue after a promotion', async () => {
    const { code } = await api.inviteGuest({ uid: 'uma', groups: ['project'] })
    const signedIn = await new Onboarding(url).accept(code, password)
    const { token } = await call('login', { user: 'uma', password })
    const client = await connect({ entry: url, ...signedIn })
    onTestFinished(() => client.close())
    const issued = await api.issueToken({ uid: 'uma' })
    await (await connect({ entry: url, uid: 'uma', token: issued.token })).close()
    await api.promoteGuest({ uid: 'uma' })
    await eventually(async () => (await call('find-profiles', {}, token)).code).toBeUndefined()
    await eventually(() => codeOf(new Directory(client).list())).toBe('done')
    for (const one of [token, issued.token]) {
      await (await connect({ entry: url, uid: 'uma', token: one })).close()
    }
  })

  it('the export has the status, and the erasure removes it', async () => {
    const { group } = await newGuest('tam')
    expect((await api.exportUser({ uid: 'tam' })).user).toMatchObject({ guest: { until: null } })
    await api.eraseUser({ uid: 'tam' })
    await eventually(() => guestOf('tam')).toBeUndefined()
    expect(await marked(group)).toEqual([])
    const { uid } = await call('admin/invite-guest', { uid: 'tam', groups: ['project'] }, root)
    expect(uid).toMatch(/^tam~/)
    await eventually(() => guestOf(uid)).toMatchObject({ state: 'invited', groups: ['project'] })
  })
})

describe('the demotion of a member', () => {
  it('voids a join request, but the guest can still be added explicitly', async () => {
    const [uid, group] = ['applicant', 'selective']
    await api.inviteAccount({ uid })
    await api.createGroup({ group, owner: 'ann', settings: { joining: 'approval' } })
    await api.joinGroup({ group, uid })
    await api.demoteMember({ uid, groups: [] })
    expect(await codeOf(ann.group(group).add([uid]))).toBe('JOIN_REQUEST_INVALID')
    await api.updateGuest({ uid, groups: [group] })
    expect(await membersOf(group)).toContain(uid)
  })

  it.each(['online', 'offline'])('deletes the copies of a device that is %s', async uid => {
    const group = `secret-${uid}`
    await api.inviteAccount({ uid })
    await api.createGroup({ group, owner: 'root', members: [uid] })
    const { token } = await api.issueToken({ uid })
    const options = { entry: url, uid, token, store: new MemoryStore(), messageStoreBytes: 2 ** 20 }
    const start = async () => {
      const started = await connect(options)
      onTestFinished(() => started.close())
      started.on('conversation', () => {})
      await started.conversations()
      return started
    }
    let client = await start()
    const stored = async () => [...(await options.store.load()).values()].join()
    await api.sendMessage({ from: 'root', group, text: 'figures' })
    await eventually(stored).toContain('figures')
    if (uid === 'offline') await client.close()
    await api.demoteMember({ uid, groups: ['project'] })
    if (uid === 'offline') client = await start()
    await eventually(() => codeOf(client.group(group).join())).toBe('FORBIDDEN')
    await eventually(stored).not.toContain('figures')
  })

  it('suspends the webhooks that the member has created', async () => {
    const [uid, group] = ['integrator', 'integrations']
    await api.inviteAccount({ uid })
    await api.createGroup({ group, owner: uid, members: ['root'] })
    const { url } = await new Bots(await connected(uid)).createWebhook(group, 'builds')
    const status = async () => (await fetch(url, { method: 'POST', body: '{"text":"hi"}' })).status
    expect(await status()).toBe(200)
    await api.demoteMember({ uid, groups: [group] })
    expect(await status()).toBe(403)
  })

  it.each(['active', 'deactivated'])(
    'ends the other memberships and their past (%s)',
    async state => {
      const [uid, kept, lost] = [state, `kept-${state}`, `lost-${state}`]
      await api.inviteAccount({ uid, role: 'viewer' })
      for (const group of [kept, lost]) {
        await api.createGroup({
          group,
          owner: uid,
          members: ['root'],
          settings: { joining: 'open' }
        })
        await api.sendMessage({ from: 'root', group, text: 'figures' })
      }
      if (state === 'deactivated') await api.deactivateUser({ uid })
      expect((await call('admin/demote-member', { uid, groups: [] }, root)).code).toBe('FORBIDDEN')
      expect(await codeOf(api.demoteMember({ uid, groups: ['typo'] }))).toBe('GROUP_NOT_FOUND')
      await api.demoteMember({ uid, groups: [kept] })
      await api.demoteMember({ uid, groups: [kept] })
      await api.reactivateUser({ uid })

      const client = await connected(uid)
      const textsIn = async (group: string) =>
        (await client.history({ group }, { newest: 9 })).messages.map(({ text }) => text)
      expect([await textsIn(kept), await textsIn(lost)]).toEqual([['figures'], []])
      expect(await client.group(kept).info()).toMatchObject({ owner: 'root', role: 'member' })
      expect(await codeOf(client.group(lost).join())).toBe('FORBIDDEN')
      expect(await membersOf(lost)).toEqual(['root'])
      await api.promoteGuest({ uid })
      expect(await codeOf(client.group(lost).join())).toBe('done')
      expect((await api.listAccounts({})).accounts.find(one => one.uid === uid)?.role).toBe('none')
    }
  )
})

it('with OpenID Connect, an invitation or a claim makes a guest', async () => {
  const { config } = await singleConsoleConfig()
  const email = 'Kim@studio.example'
  const { test, provider, url, close } = await startProviderCluster(
    {
      ...config,
      directory: { defaultGroups: ['all'] },
      entry: {
        oidc: {
          admission: { claim: 'aud', values: ['ringset'] },
          roles: { member: ['*'], guest: ['ext'] }
        }
      }
    },
    {
      kim: { email, email_verified: true },
      eve: { email },
      lou: { groups: ['ext'] },
      max: { groups: ['staff'] }
    }
  )
  onTestFinished(close)
  const { api } = test.cluster.control
  const signIn = async (subject: string) => {
    const secret = subject.repeat(12)
    const started = await post(`${url}/v1/oidc/start`, { secret })
    const response = (await provider.signIn(started.body.url, subject)).search
    return (await post(`${url}/v1/oidc/finish`, { secret, response })).body
  }
  const listed = async () =>
    Object.fromEntries((await api.listGuests({})).guests.map(one => [one.uid, one.groups]))
  for (const group of ['all', 'project'])
    await api.createGroup({ group, owner: 'ann', exact: true })
  await api.inviteGuest({ uid: email, groups: ['project'] })
  expect(await listed()).toEqual({ 'kim@studio.example': ['project'] })
  expect((await signIn('eve')).code).toBe('NOT_ADMITTED')
  const [kim, lou, max] = [await signIn('kim'), await signIn('lou'), await signIn('max')]
  await eventually(listed).toEqual({ [kim.uid]: ['project'], [lou.uid]: [] })
  const { token } = (await post(`${url}/v1/token`, { renewal: kim.renewal })).body
  const own = await get(`${url}/v1/profile`, { authorization: `Bearer ${token}` })
  expect(own.body).toMatchObject({ isGuest: true, canSearch: false })
  expect(await codeOf(api.inviteGuest({ uid: email, groups: ['all'] }))).toBe('ACCOUNT_EXISTS')

  await eventually(async () => (await api.listGroupMembers({ group: 'all' })).members.length).toBe(
    2
  )
  provider.users.max = { groups: ['ext'] }
  await signIn('max')
  await eventually(listed).toMatchObject({ [max.uid]: [] })
})
