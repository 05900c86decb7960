import type { ApiCalls } from '@ringset/net/rpc'
import { KeyOperator } from '@ringset/operations/operators'
import { connect } from '@ringset/sdk/client'
import { describe, expect, it, onTestFinished } from 'vitest'
import { CommandLine } from '../../support/command-line.ts'
import { singleConsoleConfig } from '../../support/console.ts'
import { post } from '../../support/entry-harness.ts'
import { startProviderCluster } from '../../support/provider-cluster.ts'
import { Site } from '../../support/revocations/site.ts'
import { teamPassword as password } from '../../support/team.ts'

const timeout = 120_000
const eventually = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 20_000 })

async function erase(api: ApiCalls, uid: string): Promise<void> {
  await api.eraseUser({ uid })
  await eventually(async () => (await api.getProfiles({ uids: [uid] })).profiles).toEqual([])
  await eventually(() => api.checkUser({ uid })).toMatchObject({ unknown: true })
}

describe('an erased user', { timeout }, () => {
  it('leaves the user name and the handle to a new account, but not the uid', async () => {
    const site = await Site.start()
    const { api, test, entryUrl: entry } = site
    const ann = { uid: 'ann' }
    await site.call('invitation/accept', { code: (await api.inviteAccount(ann)).code, password })
    await api.sendMessage({ from: 'bob', to: 'ann', text: 'for the first Ann' })
    await erase(api, 'ann')
    const { unbanUser, reactivateUser, issueToken, updateProfile, resetAccount } = api
    for (const call of [unbanUser, reactivateUser, issueToken, updateProfile, resetAccount]) {
      await expect(call(ann)).rejects.toMatchObject({ code: 'UID_RETIRED' })
    }
    await expect(test.logicClient().unban('ann')).rejects.toMatchObject({ code: 'UID_RETIRED' })
    await expect(test.client('ann').connect()).rejects.toMatchObject({ code: 'BANNED' })
    await expect(api.inviteAccount({ uid: 'ann~1' })).rejects.toMatchObject({ code: 'BAD_UID' })

    const cli = new CommandLine(test.directory, test.directory)
    const uid = String((await cli.json('user', 'invite', 'Ann')).uid)
    expect(uid).toMatch(/^ann~\d+$/)
    const second = `second ${password}`
    const { code } = await api.inviteAccount({ uid })
    await site.call('invitation/accept', { code, password: second })
    expect((await post(`${entry}/v1/login`, { user: 'ann', password })).body.code).toBe(
      'SIGN_IN_REFUSED'
    )
    const client = await connect({ entry, user: 'ANN', password: second })
    expect(client.uid).toBe(uid)
    await client.close()
    expect((await api.listConversations({ uid })).conversations).toEqual([])
    expect((await api.getProfiles({ uids: [uid] })).profiles).toMatchObject([{ handle: 'ann' }])
    // A command for the old uid neither affects the new account nor reports a success.
    for (const call of [api.banUser, api.eraseUser, resetAccount]) {
      await expect(call(ann)).rejects.toThrow(uid)
    }

    await erase(api, uid)
    await expect(api.inviteAccount({ uid })).rejects.toMatchObject({ code: 'UID_RETIRED' })
    const link = await api.createTeamLink({ limit: 1 })
    const third = await site.call('team-link/join', {
      code: link.code,
      user: 'ann',
      name: '',
      password
    })
    expect(third.uid).toMatch(/^ann~\d+$/)
    expect(third.uid).not.toBe(uid)
  })

  it('of an identity provider returns only by invitation, with a new uid', async () => {
    const { api, signIn } = await startWithProvider()
    const first = await signIn()
    await erase(api, first.uid)
    expect((await signIn()).code).toBe('BANNED')
    await eventually(() => api.inviteGuest({ uid: email, groups: ['project'] })).toBeDefined()
    const { uid } = await signIn()
    expect(uid).toMatch(`${first.uid}~`)
    await api.promoteGuest({ uid })
    expect((await signIn()).uid).toBe(uid)
  })
})

describe('derived access', { timeout }, () => {
  it('ends with the key or the team link that has granted it', async () => {
    const site = await Site.start()
    const { api, entryUrl, test } = site
    const keys = new KeyOperator(test.cluster.control)
    const scopes = ['accounts:write', 'messages:write']
    const expiresAtMs = Date.now() + 600_000
    const { secret } = await keys.create({
      name: 'k',
      scopes: [...scopes, 'accounts:roles'],
      tenant: '',
      expiresAtMs,
      callsPerSecond: 0
    })
    const works = async ({ code }: { code: string }) =>
      (await post(`${entryUrl}/v1/invitation`, { code })).body.code !== 'INVITATION_INVALID'
    await api.inviteAccount({ uid: 'ann' })
    const reset = await site.callApi('reset-account', { uid: 'ann' }, secret)
    expect(reset.expiresAtMs).toBeLessThan(expiresAtMs + 60_000)
    const withRole = await site.callApi('invite-account', { uid: 'vic', role: 'viewer' }, secret)
    expect(await works(withRole)).toBe(true)
    await keys.setScopes('k', scopes)
    expect([await works(reset), await works(withRole)]).toEqual([true, false])

    const file = { from: 'ann', to: 'vic', name: 'a', type: 'text/plain', sizeBytes: 1 }
    const address = async () => (await site.callApi('create-upload', file, secret)).url
    const upload = {
      method: 'PUT',
      headers: { 'content-type': 'application/octet-stream' },
      body: 'a'
    }
    expect((await fetch(await address(), upload)).status).toBe(204)
    const unused = await address()
    await keys.revoke('k')
    expect((await fetch(unused, upload)).status).toBe(404)

    const { id, code } = await api.createTeamLink({ limit: 1 })
    const begun = await site.call('team-link/join', { code, user: 'joe', name: '', password })
    expect(await works(begun)).toBe(true)
    await api.revokeTeamLink({ id })
    expect(await works(begun)).toBe(false)
  })

  it('ends with the administrator who has invited an address', async () => {
    const { api, signIn, url } = await startWithProvider()
    const { uid, renewal } = await signIn('boss')
    await api.createGroup({ group: 'own', owner: uid, exact: true })
    const { token } = (await post(`${url}/v1/token`, { renewal })).body
    await post(
      `${url}/v1/admin/invite-guest`,
      { uid: email, groups: ['own'] },
      { authorization: `Bearer ${token}` }
    )
    expect((await api.listGuests({})).guests).toMatchObject([{ state: 'invited' }])
    await api.banUser({ uid })
    expect((await api.listGuests({})).guests).toMatchObject([{ state: 'expired' }])
    expect((await signIn()).code).toBe('NOT_ADMITTED')
    await api.inviteGuest({ uid: email, groups: ['project'] })
    expect(await signIn()).toHaveProperty('renewal')
  })
})

const email = 'kim@studio.example'

async function startWithProvider() {
  const { test, url, provider, close } = await startProviderCluster(
    {
      ...(await singleConsoleConfig()).config,
      entry: {
        oidc: {
          admission: { claim: 'aud', values: ['ringset'] },
          roles: { member: ['*'], administrator: ['staff'] }
        }
      }
    },
    {
      kim: { email, email_verified: true, groups: [] },
      boss: { email: 'boss@example.org', email_verified: true, groups: ['staff'] }
    }
  )
  onTestFinished(close)
  const { api } = test.cluster.control
  await api.createGroup({ group: 'project', owner: 'ann', exact: true })
  const signIn = async (subject = 'kim') => {
    const secret = subject.repeat(12)
    const started = await post(`${url}/v1/oidc/start`, { secret })
    const response = (await provider.signIn(started.body.url, subject)).search
    return (await post(`${url}/v1/oidc/finish`, { secret, response })).body
  }
  return { api, signIn, url }
}
