import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { accountUid } from '@ringset/base/input'
import { entry } from '@ringset/control/config'
import { Onboarding } from '@ringset/sdk/internal/client'
import { EntryHarness, get, post } from '@ringset/test/support/entry-harness.ts'
import { TestProvider } from '@ringset/test/support/oidc-provider.ts'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Caller } from '../callers/callers.ts'
import type { SigningIn } from '../sign-in/sign-in-hooks.ts'
import { providerUser } from './oidc-provider.ts'
import { checkPassword } from './passwords.ts'

const test = new EntryHarness()
const begun: SigningIn[] = []
const ended: Caller[] = []
let onBegin = async (): Promise<void> => {}
test.services = [
  ({ signIns }) => {
    signIns.onBegin(async user => void begun.push(user))
    signIns.onBegin(() => onBegin())
    signIns.onEnd(async signIn => void ended.push(signIn))
  }
]
const { accounts } = test
const dayMs = 86_400_000
afterAll(() => test.close())

const codeOf = (call: Promise<unknown>) => call.then(() => 'OK').catch(error => error.code)
const bearer = (token: string) => ({ authorization: `Bearer ${token}` })

async function me(base: string, renewal: string) {
  const { body } = await post(`${base}/v1/token`, { renewal })
  return body.code ?? (await get(`${base}/v1/me`, bearer(body.token))).body
}

describe('built-in accounts', () => {
  const password = 'correct horse battery'
  let base = ''
  let onboarding: Onboarding
  beforeAll(async () => {
    base = await test.start({ signIn: 'accounts' })
    onboarding = new Onboarding(['http://127.0.0.1:1', base])
  })

  it('an address has one account for each spelling of its domain', () => {
    const uids = ['Info@Müller.example', 'info@mu\u0308ller。example', 'info@xn--mller-kva.example']
    expect(uids.map(accountUid)).toEqual(Array(3).fill(uids[2]))
    for (const name of ['müller', 'jö@example.org', 'a@ü.example/b', 'a@ü example'])
      expect(accountUid(name)).toBeUndefined()
  })

  it('an invitation works once, and gives its name and role', async () => {
    const uid = 'bob@example.org'
    const replaced = await accounts.invite(uid, { name: 'Bob', role: 'administrator' }, dayMs)
    const { code } = await accounts.invite(uid, {}, dayMs)
    expect(await codeOf(onboarding.invitation(replaced.code))).toBe('INVITATION_INVALID')
    expect(await onboarding.invitation(code)).toEqual({
      uid,
      userName: uid,
      name: 'Bob',
      isReset: false
    })
    expect(await codeOf(onboarding.accept(code, 'short'))).toBe('PASSWORD_WEAK')
    const both = await Promise.allSettled([1, 2].map(() => onboarding.accept(code, password)))
    const accepted = both.flatMap(result => (result.status === 'fulfilled' ? result.value : []))
    expect(accepted).toHaveLength(1)
    expect(await me(base, accepted[0]!.renewal)).toEqual({ uid, role: 'administrator' })
    expect(begun.at(-1)).toEqual({ uid, name: 'Bob', userName: 'bob' })
    expect(await codeOf(accounts.invite(uid, {}, dayMs))).toBe('ACCOUNT_EXISTS')

    const login = await post(`${base}/v1/login`, { user: 'Ｂob@Example.org', password })
    expect(login.body.uid).toBe(uid)
    expect(
      JSON.stringify([...test.store.stored.values()].map(record => `${record.value}`))
    ).not.toMatch(new RegExp(`${password}|${code}`))
    // The permission to issue tokens does not include the role.
    test.wallMs += 10
    expect((await get(`${base}/v1/me`, test.bearer(uid))).body.role).toBe('none')
  })

  it('an invitation expires, and an erased account leaves the list', async () => {
    const { code } = await accounts.invite('late', {}, 1_000)
    test.wallMs += 1_000
    expect(await codeOf(onboarding.accept(code, password))).toBe('INVITATION_INVALID')
    expect((await accounts.list()).accounts.at(-1)).toMatchObject({ uid: 'late', state: 'expired' })
    await test.store.erase('late')
    expect([...test.store.stored.keys()].join()).not.toContain('late')
  })

  it('a new password needs the old one, and signs the other devices out', async () => {
    const other = await onboarding.accept((await accounts.invite('ann', {}, dayMs)).code, password)
    const { body } = await post(`${base}/v1/login`, { user: 'ann', password })
    const change = async (current: string) =>
      (await post(`${base}/v1/password`, { current, password: `${password}!` }, bearer(body.token)))
        .body
    expect(await change('a guess')).toMatchObject({ code: 'SIGN_IN_REFUSED' })
    const changed = await change(password)
    expect(changed.devices).toBe(1)
    expect(await me(base, other.renewal)).toBe('TOKEN_REVOKED')
    await test.store.runDue()
    expect(ended).toEqual([{ uid: 'ann', signInId: test.wallMs }])

    // An active device stays signed in.
    let { renewal } = changed
    for (let week = 0; week < 2; week++) {
      test.wallMs += 6 * dayMs
      renewal = (await post(`${base}/v1/token`, { renewal })).body.renewal
    }
    expect((await post(`${base}/v1/logout`, { renewal })).body).toEqual({ devices: 1 })
    expect(await me(base, renewal)).toBe('TOKEN_REVOKED')
  })

  it('a new password ends a sign-in with the old one that is not listed yet', async () => {
    const own = await onboarding.accept((await accounts.invite('cy', {}, dayMs)).code, password)
    const headers = bearer((await post(`${base}/v1/token`, own)).body.token)
    onBegin = async () => {
      onBegin = async () => {}
      await post(`${base}/v1/password`, { current: password, password: `${password}!` }, headers)
    }
    const { body } = await post(`${base}/v1/login`, { user: 'cy', password })
    expect(body.code).toBe('SIGN_IN_REFUSED')
    expect((await get(`${base}/v1/devices`, headers)).body.devices).toHaveLength(1)
  })

  const enrol = async (uid: string) =>
    onboarding.accept((await accounts.invite(uid, { role: 'administrator' }, dayMs)).code, password)
  async function rotate({ renewal }: { renewal: string }, afterMs = 60_000) {
    test.wallMs += afterMs
    return (await post(`${base}/v1/token`, { renewal, rotates: true })).body
  }

  it('tokens of another origin have no role, even with the time of a sign-in', async () => {
    const { renewal } = await enrol('dee')
    expect((await me(base, renewal)).role).toBe('administrator')
    const demo = await post(`${await test.start({ signIn: 'demo' })}/v1/login`, { user: 'dee' })
    for (const headers of [test.bearer('dee'), bearer(demo.body.token)]) {
      expect((await get(`${base}/v1/me`, headers)).body.role).toBe('none')
    }
  })

  it('a renewal secret survives lost answers, and its copy ends the sign-in', async () => {
    const copied = await rotate(await enrol('eve'))
    await rotate(copied)
    const thief = await rotate(copied, dayMs)
    const victim = await rotate(copied)
    const next = await rotate(thief)
    expect(next.uid).toBe('eve')
    expect((await rotate(victim)).code).toBe('TOKEN_REVOKED')
    expect((await rotate(next)).code).toBe('TOKEN_REVOKED')
  })

  it('a new password ends copies of their own secret, and sign-ins that a crash has left', async () => {
    const copied = await rotate(await enrol('fay'))
    await post(
      `${base}/v1/password`,
      { current: password, password: `${password}!` },
      bearer(copied.token)
    )
    expect((await get(`${base}/v1/me`, bearer(copied.token))).body.role).toBe('none')
    expect(await me(base, copied.renewal)).toBe('TOKEN_REVOKED')
    const left = await enrol('gil')
    await accounts.reset('gil', dayMs)
    expect((await rotate(left)).code).toBe('TOKEN_REVOKED')
  })

  it('of two simultaneous new passwords, the refused one changes nothing', async () => {
    const headers = bearer((await rotate(await enrol('ian'))).token)
    const change = (end: string) =>
      post(`${base}/v1/password`, { current: password, password: password + end }, headers)
    const changed = (await Promise.all(['!', '?'].map(change))).filter(
      answer => answer.status === 200
    )
    expect(changed).toHaveLength(1)
    expect((await rotate(changed[0]!.body)).uid).toBe('ian')
  })

  it('another device cannot use up the budgets that a user needs to recover', async () => {
    const limits = { failuresPerMinutePerUser: 1, requestsPerMinutePerUser: 3 }
    const at = `${await test.start({ signIn: 'accounts', ...limits })}/v1`
    const thief = bearer((await rotate(await enrol('joy'))).token)
    const own = bearer((await post(`${at}/login`, { user: 'joy', password })).body.token)
    const guess = async () =>
      (await post(`${at}/second-factor/begin`, { password: 'a guess' }, thief)).body.code
    expect(await guess()).toBe('SIGN_IN_REFUSED')
    for (const status of [200, 200, 429]) expect((await get(`${at}/me`, thief)).status).toBe(status)
    expect((await post(`${at}/second-factor/begin`, { password }, own)).status).toBe(200)
    expect(await guess()).toBe('TOKEN_REVOKED')
    expect((await get(`${at}/devices`, own)).body.devices).toHaveLength(1)
    expect((await fetch(`${at}/devices/others`, { method: 'DELETE', headers: own })).status).toBe(
      200
    )
    const change = { current: password, password: `${password}!` }
    expect((await post(`${at}/password`, change, own)).status).toBe(200)
  })

  it('a sign-in in use ends after 90 days', async () => {
    let answer = await rotate(await enrol('hal'), 0)
    for (let day = 6; day < 90; day += 6) answer = await rotate(answer, 6 * dayMs)
    expect(answer.renewableForMs).toBe(6 * dayMs)
    expect((await rotate(answer, 6 * dayMs)).code).toBe('TOKEN_EXPIRED')
  })

  it('refuses common passwords, even when they are extended', async () => {
    const check = (text: string) => codeOf(checkPassword(text, 'annabel.lee@example.org', 12))
    const weak =
      'password1234 P@ssw0rd2026! 123456789012 1qaz2wsx3edc iloveyouiloveyou qwertyuiopas annabel.lee99'
    for (const text of weak.split(' ')) expect(await check(text), text).toBe('PASSWORD_WEAK')
    for (const text of [password, 'k3#Vq9!zT1&w', '春天的早晨我们去河边散步了']) {
      expect(await check(text), text).toBe('OK')
    }
  })
})

describe('OpenID Connect', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-oidc-'))
  const publicUrl = 'https://chat.example.com'
  const profile = { name: 'Ann Lee', email: 'ann@example.org', picture: 'https://example.org/a' }
  let provider: TestProvider
  let bases: string[] = []
  beforeAll(async () => {
    provider = await TestProvider.start(publicUrl, {
      ann: { ...profile, groups: ['staff', 'ops'] },
      twin: { ...profile, groups: 'staff' },
      guest: { groups: ['guests'] }
    })
    const rules = { admission: { values: ['staff'] }, roles: { administrator: ['ops'] } }
    const oidc = {
      ...provider.settings(folder),
      ...rules,
      scopes: 'openid profile email offline_access'
    }
    const start = () => test.start({ signIn: 'oidc', publicUrl, oidc })
    bases = [await start(), await start()]
  })
  afterAll(async () => {
    await provider.close()
    rmSync(folder, { recursive: true })
  })

  /** Starts a sign-in at one entry point, and completes it at the other. */
  async function begin(subject: string) {
    const { url, secret } = await new Onboarding(bases[0]!).startOidc()
    const { pathname, search } = await provider.signIn(url, subject)
    const { headers } = await fetch(bases[0] + pathname + search, { redirect: 'manual' })
    const response = decodeURIComponent(headers.get('location')!.replace('../../#oidc=', ''))
    const finish = (given = secret, text = response) =>
      new Onboarding(bases[1]!).finishOidc(given, text)
    return { secret, response, finish }
  }

  it('identifies users by issuer and subject, and takes name and role from the claims', async () => {
    const { user: uid, renewal } = await (await begin('ann')).finish()
    expect(await me(bases[0]!, renewal)).toEqual({ uid, role: 'administrator' })
    expect(begun.at(-1)).toEqual({
      uid,
      name: 'Ann Lee',
      userName: 'ann',
      pictureUrl: profile.picture
    })
    const twin = await (await begin('twin')).finish()
    expect(twin.user).not.toBe(uid)
    expect((await me(bases[0]!, twin.renewal)).role).toBe('none')
    provider.users.ann = { name: 'Ann Park', email: 'park@example.org', groups: ['staff'] }
    expect((await (await begin('ann')).finish()).user).toBe(uid)
    expect(await accounts.get(uid)).toMatchObject({ name: 'Ann Park', role: 'none' })
  })

  it('refuses other users, other browsers and replays', async () => {
    const guest = await begin('guest')
    const victim = await begin('ann')
    const thief = await begin('twin')
    const stolen = new URLSearchParams(thief.response)
    stolen.set('code', new URLSearchParams((await begin('ann')).response).get('code')!)
    const refusals = [
      guest.finish(),
      victim.finish(thief.secret),
      thief.finish(thief.secret, `${stolen}`),
      thief.finish(thief.secret, `${thief.response}&iss=https://evil.example`),
      victim.finish().then(() => victim.finish())
    ]
    expect(await Promise.all(refusals.map(codeOf))).toEqual([
      'NOT_ADMITTED',
      ...Array(4).fill('SIGN_IN_REFUSED')
    ])
  })

  it('asks the provider again at a renewal', async () => {
    const later = (renewal: string) => {
      test.wallMs += 60_000
      test.nowMs += 60_000
      return me(bases[0]!, renewal)
    }
    provider.users.ida = { groups: ['staff', 'ops'] }
    const one = await (await begin('ida')).finish()
    const two = await (await begin('ida')).finish()
    expect((await later(one.renewal)).role).toBe('administrator')
    provider.users.ida = { groups: ['staff'] }
    expect((await later(one.renewal)).role).toBe('none')
    provider.users.ida = { groups: [] }
    expect(await later(one.renewal)).toBe('TOKEN_REVOKED')
    delete provider.users.ida
    expect(await later(two.renewal)).toBe('TOKEN_REVOKED')
  })

  it('ends a session or all of a user by back-channel logout', async () => {
    const logout = async (claims: Record<string, unknown>) => {
      const body = new URLSearchParams({ logout_token: await provider.logoutToken(claims) })
      return (await fetch(`${bases[1]}/v1/oidc/logout`, { method: 'POST', body })).status
    }
    const one = await (await begin('twin')).finish()
    const two = await (await begin('twin')).finish()
    for (const wrong of [{ aud: 'other' }, { iss: 'other' }, { events: {} }, { nonce: 'n' }]) {
      expect(await logout({ sub: 'twin', ...wrong })).toBe(400)
    }
    expect(await logout({ sid: provider.sessions.at(-1) })).toBe(200)
    expect(await me(bases[0]!, two.renewal)).toBe('TOKEN_REVOKED')
    expect((await me(bases[0]!, one.renewal)).uid).toBe(one.user)
    await logout({ sub: 'twin' })
    expect(await me(bases[0]!, one.renewal)).toBe('TOKEN_REVOKED')
  })

  it('sends HSTS for a public address with HTTPS', async () => {
    const { headers } = await get(`${bases[0]}/v1/sign-in`)
    expect(headers.get('strict-transport-security')).toBe('max-age=31536000')
  })

  it('reads nested claims, and only verified e-mail addresses', () => {
    const { oidc } = entry.parse({
      oidc: {
        admission: { claim: 'email', values: ['ann@example.org'] },
        roles: { claim: 'realm.roles', viewer: ['support'] }
      }
    })
    const claims = { iss: 'i', sub: 's', email: 'ann@example.org', realm: { roles: ['support'] } }
    expect(() => providerUser(oidc, claims)).toThrow('not allowed to use')
    expect(providerUser(oidc, { ...claims, email_verified: true }).role).toBe('viewer')
  })
})
