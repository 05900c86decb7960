/*
 * The part of the confidentiality test that needs an identity provider. Outsiders withhold each
 * claim that decides access, and try to read a group of the members.
 */

import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { ClusterClock } from '../support/confidentiality/cluster-clock.ts'
import { ProviderSite, verified } from '../support/confidentiality/provider-site.ts'
import { post } from '../support/entry-harness.ts'

const [asMember, asGuest, refused] = ['reads general', 'NOT_MEMBER', 'NOT_ADMITTED']
const scopes = 'openid profile email offline_access'
let site: ProviderSite

function useSite(settings: Parameters<typeof ProviderSite.start>[0]): void {
  beforeAll(async () => {
    site = await ProviderSite.start(settings)
  })
  afterAll(() => site?.cluster.close())
}

const invite = (name: string) =>
  site.api.inviteGuest({ uid: verified(name).email, groups: ['project'] })

describe('if any account at the provider is a member', () => {
  useSite({ scopes, admission: { values: ['*'] }, roles: { member: ['*'] } })

  it('refuses guest invitations, because a second account would be a member', async () => {
    await expect(invite('ida')).rejects.toMatchObject({ code: 'CONFIG_INVALID' })
  })
})

describe('if all users of the provider are members unless invited as guests', () => {
  useSite({ scopes, admission: { claim: 'aud', values: ['ringset'] }, roles: { member: ['*'] } })

  it('needs no address as long as no role depends on it', async () => {
    expect(await site.visit('ann', {})).toBe(asMember)
    await invite('ida')
    expect(await site.visit('ann', {})).toBe(asMember)
    expect(await site.visit('bob', verified('bob'))).toBe(asMember)
    expect(await site.visit('ida', verified('ida'))).toBe(asGuest)
  })

  it('an invited guest gains nothing by withholding the address', async () => {
    await invite('kim')
    const kim = verified('kim')
    expect(await site.visit('kim', kim, 'email')).toBe(refused)
    for (const claims of [
      { ...kim, email: undefined },
      { ...kim, email: '' },
      { ...kim, email: [kim.email] },
      { ...kim, email_verified: undefined },
      { email: 'other@example.org', email_verified: false }
    ]) {
      expect(await site.visit('kim', claims), JSON.stringify(claims)).toBe(refused)
    }
    site.cluster.provider.isStrict = true
    const withoutUserInfo = await site.visit('kim', kim)
    site.cluster.provider.isStrict = false
    expect(withoutUserInfo).toBe(refused)
    expect(await site.visit('kim', kim)).toBe(asGuest)
    expect(await site.visit('kim', kim, 'email')).toBe(asGuest)
  })

  it('an expired invitation gives no access, with or without the address', async () => {
    const { uid } = await invite('lou')
    // A slow machine may need longer than the first periods to deliver the request.
    let leftMs = 100
    const expire = () => {
      leftMs *= 2
      return site.api.updateGuest({ uid, untilMs: Date.now() + leftMs })
    }
    await expect.poll(expire).toBeDefined()
    const stateOf = async () => (await site.api.listGuests({})).guests.find(one => one.uid === uid)
    await expect.poll(stateOf).toMatchObject({ state: 'expired' })
    expect(await site.visit('lou', verified('lou'), 'email')).toBe(refused)
    expect(await site.visit('lou', verified('lou'))).toBe('BANNED')
  })

  it.each(['banUser', 'deactivateUser', 'eraseUser'] as const)(
    '%s ends an invitation',
    async method => {
      const name = method.toLowerCase()
      const { uid } = await invite(name)
      await site.api[method]({ uid, exact: true })
      expect(await site.visit(name, verified(name))).toBe('BANNED')
      if (method !== 'eraseUser') return
      await expect
        .poll(() => site.api.getErasure({ uid }), { timeout: 30_000 })
        .not.toMatchObject({ state: 'running' })
      expect(await site.visit(name, verified(name))).toBe('BANNED')
      await invite(name)
      expect(await site.visit(name, verified(name))).toBe(asGuest)
    }
  )

  it('refuses a link lifetime, which would have no effect', async () => {
    const request = { uid: verified('ttl').email, groups: ['project'], ttlSeconds: 1 }
    await expect(site.api.inviteGuest(request)).rejects.toThrow(
      'no link, so a link expiry does not apply'
    )
  })

  it('a user cannot avoid the next check by withholding the refresh token', async () => {
    const { tokenMs } = site.cluster.test.cluster.config.entry
    const lifetimeMs = async (deletedScope?: string) =>
      (await site.signIn('max', verified('max'), deletedScope)).renewableForMs
    expect(await lifetimeMs()).toBeGreaterThan(tokenMs)
    expect(await lifetimeMs('offline_access')).toBeLessThanOrEqual(tokenMs)
  })
})

describe('if one claim admits users and another marks guests', () => {
  const values = ['ann', 'kim', 'lou'].map(name => verified(name).email)
  useSite({ scopes, admission: { claim: 'email', values }, roles: { guest: ['external'] } })

  it('refuses guest invitations until the operator has defined the members', async () => {
    await expect(invite('ida')).rejects.toMatchObject({ code: 'CONFIG_INVALID' })
  })

  it('admits nobody without the admission claim', async () => {
    const ann = { ...verified('ann'), groups: ['staff'] }
    expect(await site.visit('ann', ann)).toBe(asMember)
    expect(await site.visit('ann', ann, 'email')).toBe(refused)
    expect(await site.visit('eve', { ...ann, email_verified: undefined })).toBe(refused)
  })

  it('a guest gains nothing by withholding the role claim', async () => {
    const kim = { ...verified('kim'), groups: ['external'] }
    expect(await site.visit('kim', kim, 'profile')).toBe(refused)
    for (const groups of [null, [], '', [{ name: 'external' }]]) {
      expect(await site.visit('kim', { ...kim, groups }), JSON.stringify(groups)).toBe(refused)
    }
    expect(await site.visit('kim', kim)).toBe(asGuest)
    expect(await site.visit('kim', kim, 'profile')).toBe(asGuest)
  })

  it('a member cannot avoid a demotion by withholding the role claim', async () => {
    expect(await site.visit('lou', { ...verified('lou'), groups: ['staff'] })).toBe(asMember)
    const demoted = { ...verified('lou'), groups: ['external'] }
    expect(await site.visit('lou', demoted, 'profile')).toBe(refused)
  })

  it('ends a sign-in whose role claim is missing at a recheck', async () => {
    const { test, provider, url } = site.cluster
    const signIn = (name: string) => site.signIn(name, { ...verified(name), groups: ['staff'] })
    const [ann, lou] = [await signIn('ann'), await signIn('lou')]
    provider.users.lou = verified('lou')
    const clock = new ClusterClock(test)
    onTestFinished(() => clock.close())
    await clock.advanceTo(Date.now() + 120_000)
    const renew = async (renewal: string) => (await post(`${url}/v1/token`, { renewal })).body
    expect(await renew(ann.renewal)).toMatchObject({ uid: ann.uid })
    expect(await renew(lou.renewal)).toMatchObject({ code: 'TOKEN_REVOKED' })
  })
})

describe('if a claim names the members', () => {
  useSite({ admission: { values: ['*'] }, roles: { member: ['staff'], viewer: ['support'] } })

  it('all others need an invitation, whichever address they use', async () => {
    await invite('kim')
    expect(await site.visit('ann', { groups: ['staff'] })).toBe(asMember)
    expect(await site.visit('bob', { groups: ['support'] })).toBe(asMember)
    expect(await site.visit('ann', { groups: ['staff'] }, 'profile')).toBe(refused)
    expect(await site.visit('kim', verified('kim'), 'email')).toBe(refused)
    expect(await site.visit('kim', { ...verified('other'), groups: ['*'] })).toBe(refused)
    expect(await site.visit('kim', verified('kim'))).toBe(asGuest)
    expect(await site.visit('second-account', verified('kim'))).toBe(refused)
  })
})
