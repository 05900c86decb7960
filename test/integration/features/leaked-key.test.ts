import { createECDH, randomBytes } from 'node:crypto'
import { createToken } from '@ringset/net'
import { KeyOperator } from '@ringset/operations/operators'
import { apiScopes } from '@ringset/routing-table/access'
import { describe, expect, it } from 'vitest'
import { readRunning } from '../../../src/operations/backup/revocations/sources.ts'
import { Site } from '../../support/revocations/site.ts'
import { teamPassword as password } from '../../support/team.ts'

const timeout = 180_000
const eventually = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 20_000 })

async function newKey({ control }: Site, name: string): Promise<string> {
  const scopes = Object.keys(apiScopes)
  const permissions = { name, scopes, tenant: '', expiresAtMs: 0, callsPerSecond: 0 }
  return (await new KeyOperator(control).create(permissions)).secret
}

type Access = Record<string, (site: Site) => Promise<unknown>>

/** Uses a key in every way that outlasts it. `name` is used for its users and its group. */
async function entrench(site: Site, key: string, name: string): Promise<Access> {
  const api = (method: string, body: object) => site.callApi(method, body, key)
  const [uid, group] = [`${name}-victim`, name]
  await site.api.createGroup({ group, owner: uid, exact: true })
  const { token } = await api('issue-token', { uid, ttlSeconds: 31_536_000 })
  const bot = await api('create-bot', { uid: name })
  await api('add-group-members', { group, uids: [bot.uid] })
  const join = async (code: string) => {
    const { renewal } = await site.call('invitation/accept', { code, password })
    return { renewal, token: (await site.call('token', { renewal })).token }
  }
  const account = await join((await api('invite-account', { uid: name })).code)
  const { code } = await api('create-team-link', { limit: 5 })
  const joiner = { code, user: `${name}-joiner`, name: '', password }
  await join((await site.call('team-link/join', joiner)).code)
  await site.api.addGroupMembers({ group, uids: [name] })
  await site.api.setGroupRole({ group, uids: [name], role: 'admin' })
  const posting = ({ url }: { url: string }) => {
    const request = { method: 'POST', body: '{"text": "a"}' }
    return async ({ entryUrl }: Site) => (await fetch(entryUrl + new URL(url).pathname, request)).ok
  }
  const hook = { group, name: 'hook' }
  const curve = createECDH('prime256v1')
  const keys = {
    p256dh: curve.generateKeys('base64url'),
    auth: randomBytes(16).toString('base64url')
  }
  await api('subscribe-push', {
    uid,
    deviceId: 'd',
    endpoint: `https://push.example/${name}`,
    keys
  })
  await api('schedule-message', { from: uid, group, text: 'a', atMs: Date.now() + 3_600_000 })
  const { ticket } = await site.call('second-factor/begin', { password }, account.token)
  return {
    'second-factor ticket': site => site.call('second-factor/state', { ticket }),
    token: site => site.callApi('list-conversations', { uid }, token),
    'token at the entry point': site => site.call('get-profiles', { uids: ['nobody'] }, token),
    bot: site => site.callApi('list-messages', { group }, bot.key),
    password: site => site.call('login', { user: name, password }),
    'password from a team link': site => site.call('login', { user: joiner.user, password }),
    renewal: site => site.call('token', { renewal: account.renewal }),
    'token of the account': site => site.call('get-profiles', { uids: ['nobody'] }, account.token),
    webhook: posting(await api('create-webhook', { uid, ...hook, entryUrl: site.entryUrl })),
    'webhook of the token': posting(await site.call('create-webhook', hook, token)),
    'webhook of the account': posting(await site.call('create-webhook', hook, account.token)),
    subscription: async ({ api }) => (await api.listPushDevices({ uid })).devices.length > 0,
    'scheduled message': async ({ api }) =>
      (await api.listScheduled({ uid })).items[0]?.state === 'waiting'
  }
}

/** The names of the ways of access that work. */
async function working(site: Site, access: Access): Promise<string[]> {
  const names: string[] = []
  for (const [name, use] of Object.entries(access)) {
    if ((await use(site).catch(() => false)) !== false) names.push(name)
  }
  return names
}

describe('a leaked key', { timeout }, () => {
  it('loses all that it has created, also after a rotation, and nobody else does', async () => {
    const site = await Site.start()
    const { api, cli, test } = site
    const [leaked, other] = [await newKey(site, 'shop'), await newKey(site, 'other')]
    const [stolen, kept] = [await entrench(site, leaked, 'a'), await entrench(site, other, 'b')]
    const all = Object.keys(stolen)
    const connected = async (key: string, uid: string) => {
      const client = test.client(uid, {
        token: (await site.callApi('issue-token', { uid }, key)).token
      })
      await client.connect()
      return async () => (await api.getUsers({ uids: [uid] })).users[0]!.online
    }
    const [isThiefOnline, isUserOnline] = [
      await connected(leaked, 'x'),
      await connected(other, 'y')
    ]
    await api.createGroupInvitation({ group: 'b' })
    const ofVersion4 = createToken(test.secret, 'old', Date.now() + 1e7, Date.now(), 'api')
    await site.call('get-profiles', { uids: ['nobody'] }, ofVersion4)

    await cli.json('app', 'key', 'revoke', 'shop', '--yes')
    await newKey(site, 'shop')
    expect(await working(site, stolen)).toEqual(all)
    const ambiguous = await cli.run('app', 'key', 'revoke', 'shop', '--leaked', '--yes')
    const [, id] = /(\w{12}) \(revoked/.exec(ambiguous.stderr)!
    const disabled = {
      accounts: ['a', 'a-joiner'],
      'bot keys': ['a:bot'],
      'group invitations': ['b'],
      'incoming webhooks': [/^a /, /^a /, /^a /].map(one => expect.stringMatching(one)),
      'push subscriptions': ['a-victim (d)'],
      'scheduled messages and reminders': [expect.stringMatching(/^a-victim /)],
      'team links': [expect.any(String)]
    }
    const revoke = ['app', 'key', 'revoke', id!, '--leaked']
    expect((await cli.json(...revoke, '--dry-run')).disabled).toEqual(disabled)
    expect(await working(site, stolen)).toEqual(all)
    expect((await cli.json(...revoke, '--yes')).disabled).toEqual(disabled)

    await eventually(() => working(site, stolen)).toEqual([])
    await eventually(isThiefOnline).toBe(false)
    expect((await api.getGroup({ group: 'b' })).invitation).toBeUndefined()
    await expect(site.call('get-profiles', { uids: ['nobody'] }, ofVersion4)).rejects.toMatchObject(
      {
        code: 'TOKEN_EXPIRED'
      }
    )
    expect([await working(site, kept), await isUserOnline()]).toEqual([all, true])

    // The operator can give the real owners their access back.
    const { code } = await api.resetAccount({ uid: 'a' })
    await site.call('invitation/accept', { code, password })
    await site.call('login', { user: 'a', password })
    await site.callApi('get-key', {}, (await api.updateBot({ uid: 'a:bot', newKey: true })).key!)

    type Audit = { entries: { action: string }[] }
    const { entries } = await cli.json<Audit>('app', 'audit', '--actor', 'shop')
    expect(entries.map(({ action }) => action).reverse()).toEqual([
      'Issue a token for a-victim, valid for 8760 hours',
      'Create the bot a:bot',
      'Add a:bot to group a',
      'Invite a',
      'Create a team link with a limit of 5',
      'Subscribe to push notifications as a-victim',
      'Create an incoming webhook as a-victim in a'
    ])
  })

  it('keeps what it created before the leak, and a break-in restore revives nothing', async () => {
    const former = await Site.start()
    const key = await newKey(former, 'shop')
    const rotated = await newKey(former, 'rotated')
    const valid = await newKey(former, 'valid')
    const bot = async (uid: string) => (await former.callApi('create-bot', { uid }, key)).key
    const [early, since] = [await bot('early'), new Date(Date.now() + 1).toISOString()]
    await former.callApi('get-key', {}, early)
    const [late, replaced] = [await bot('late'), (await former.api.createBot({ uid: 'old' })).key!]
    const { code } = await former.api.inviteAccount({ uid: 'ann' })
    await former.call('invitation/accept', { code, password })
    const banned = (await former.api.createBot({ uid: 'banned' })).key!
    const [backup, until] = [await former.backUp(), Date.now()]
    await former.api.banUser({ uid: 'banned:bot' })
    const leak = ['app', 'key', 'revoke', 'shop', '--leaked', '--since', since, '--yes']
    expect((await former.cli.run(...leak)).stdout).toContain(`issued since ${since}`)
    await former.cli.json('app', 'key', 'revoke', 'rotated', '--yes')
    await former.api.updateBot({ uid: 'old:bot', newKey: true })
    await former.api.banUser({ uid: 'ann' })
    const secrets = Object.entries({ key, rotated, valid, early, late, replaced, banned })
    const access: Access = {
      ...Object.fromEntries(
        secrets.map(([name, one]) => [name, (site: Site) => site.callApi('get-key', {}, one)])
      ),
      ann: site => site.call('login', { user: 'ann', password })
    }
    await eventually(() => working(former, access)).toEqual(['valid', 'early'])
    expect(await former.cli.json('user', 'list', '--banned')).toMatchObject({
      users: [{ uid: 'ann' }, { uid: 'banned:bot' }]
    })
    await former.test.killAll()

    const breakIn = { breakIn: true, until }
    const [site, plan] = await former.restore(backup, { ...breakIn, newer: [former.directory] })
    expect(await working(site, access)).toEqual(['valid', 'early', 'ann'])
    expect(plan.remaining).toEqual({
      'API keys': ['valid'],
      'bot keys': ['early:bot'],
      passwords: ['ann']
    })
    await site.test.killAll()

    // Without the former data, nothing shows which credentials were revoked.
    const [blind, blindPlan] = await former.restore(backup, breakIn)
    expect([await working(blind, access), blindPlan.remaining]).toEqual([[], {}])
  })
})

describe('other ways to gain access', { timeout }, () => {
  it("any ban revokes a bot's key for good, but not its next key", async () => {
    const site = await Site.start()
    const { api, test } = site
    const [access, uid]: [Access, string] = [{}, 'one:bot']
    const backend = test.logicClient()
    await api.createBot({ uid })
    const lockOuts = {
      ban: () => api.banUser({ uid }).then(() => api.unbanUser({ uid })),
      deactivation: () => api.deactivateUser({ uid }).then(() => api.reactivateUser({ uid })),
      'ban by a logic client': () => backend.ban(uid).then(() => backend.unban(uid)),
      none: async () => {}
    }
    for (const [name, lockOut] of Object.entries(lockOuts)) {
      const { key } = await api.updateBot({ uid, newKey: true })
      await lockOut()
      access[name] = site => site.callApi('get-key', {}, key!)
      expect(await working(site, access)).toEqual(name === 'none' ? [name] : [])
    }
  })

  it('a key leaves a trace when it grants or removes access, or sets a webhook', async () => {
    const site = await Site.start()
    const key = await newKey(site, 'shop')
    const [group, uids] = ['g', ['bob']]
    const calls: [method: string, body: object, title?: string][] = [
      [
        'create-group',
        { group, owner: 'ann', members: ['bob', 'cy', 'di'], exact: true },
        'Create group g'
      ],
      ['update-group', { group, settings: { title: 'Routine' } }],
      ['update-group', { group, settings: { posting: 'admins' } }, 'Change group g'],
      ['set-group-role', { group, uids, role: 'member' }, 'Make bob member of group g'],
      ['mute-group-members', { group, uids }, 'Mute bob in group g'],
      ['remove-group-members', { group, uids: ['cy'] }, 'Remove cy from group g'],
      ['leave-group', { group, uid: 'di' }, 'Let di leave group g'],
      ['update-room', { room: 'r', ban: uids, exact: true }, 'Change room r, ban bob'],
      ['update-conversation', { uid: 'ann', to: 'bob', settings: { blocked: true } }, 'Block'],
      ['update-retention', { uid: 'ann', group, policy: { maxCount: 1 } }, 'Update the timer'],
      ['create-bot', { uid: 'spy', webhookUrl: 'https://spy.example/' }, 'Create the bot spy:bot']
    ]
    for (const [method, body] of calls) await site.callApi(method, body, key)
    type Audit = { entries: { action: string }[] }
    const { entries } = await site.cli.json<Audit>('app', 'audit', '--actor', 'shop')
    expect(entries.map(({ action }) => action).reverse()).toEqual(
      calls.flatMap(([, , title]) => (title ? expect.stringContaining(title) : []))
    )
    await site.cli.json('app', 'key', 'revoke', key, '--leaked', '--yes')
    expect((await site.api.listBots({})).bots[0]!.webhookError).toContain('leaked API key')
    const made = await site.cli.run(
      'app',
      'key',
      'create',
      'k',
      '--scope',
      'all',
      '--expires',
      '6m'
    )
    expect(made.stderr).toMatch(/it expires at \S+Z \(in 6 min\)/)
    const secret = made.stdout.trim()
    const revoked = await site.cli.run('app', 'key', 'revoke', `Bearer ${secret}`, '--yes')
    expect(revoked.stdout).toBe('revoked the key k\n')
    expect(revoked.stderr).not.toContain(secret)
  })

  it("the chat page replaces only its own administrator's invitations", async () => {
    const site = await Site.start()
    const administrator = async (uid: string) => {
      const { code } = await site.api.inviteAccount({ uid, role: 'administrator' })
      const { renewal } = await site.call('invitation/accept', { code, password })
      const { token } = await site.call('token', { renewal })
      return (method: string, body: object) => site.call(`admin/${method}`, body, token)
    }
    const [ann, bob] = [await administrator('ann'), await administrator('bob')]
    await site.api.createGroup({ group: 'secret', owner: 'ann', exact: true })
    await site.api.createGroup({ group: 'own', owner: 'bob', exact: true })
    await ann('invite-account', { uid: 'new' })
    await ann('invite-guest', { uid: 'kim', groups: ['secret'] })
    await site.api.sendMessage({ from: 'ann', to: 'new', text: 'a secret' })
    await eventually(
      async () => (await site.api.listConversations({ uid: 'new' })).conversations
    ).toHaveLength(1)
    await eventually(
      async () => (await site.api.listConversations({ uid: 'kim' })).conversations
    ).toHaveLength(1)
    const refused = { code: 'ACCOUNT_EXISTS' }
    for (const uid of ['new', 'kim']) {
      await expect(bob('invite-account', { uid })).rejects.toMatchObject(refused)
    }
    await expect(bob('invite-guest', { uid: 'kim', groups: ['own'] })).rejects.toMatchObject(
      refused
    )
    await ann('invite-account', { uid: 'new' })
    await ann('invite-guest', { uid: 'kim', groups: ['secret'] })
  })

  it('the ban of an expired guest is logged, whichever port it comes from', async () => {
    const { api, control, test } = await Site.start()
    await api.createGroup({ group: 'project', owner: 'ann', exact: true })
    for (const uid of ['kim', 'lou', 'max']) {
      await api.inviteGuest({ uid, groups: ['project'] })
      let leftMs = 100
      const expire = () => {
        leftMs *= 2
        return api.updateGuest({ uid, untilMs: Date.now() + leftMs })
      }
      await eventually(expire).toBeDefined()
    }
    await eventually(async () =>
      (await api.getUsers({ uids: ['kim', 'lou', 'max'] })).users.every(one => one.bannedSinceMs)
    ).toBe(true)
    await api.banUser({ uid: 'kim' })
    await test.logicClient().ban('lou')
    const [{ logs }] = await readRunning(control)
    const banned = logs.flat().flatMap(({ kind, name }) => (kind === 'ban' ? name : []))
    expect([...new Set(banned)].sort()).toEqual(['kim', 'lou'])
  })
})
