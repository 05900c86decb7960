import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { entry } from '@ringset/control/config'
import { TestProvider } from '@ringset/test/support/oidc-provider.ts'
import { expect, it, onTestFinished } from 'vitest'
import { isFresh, scopeParameters } from './oidc-dialects.ts'
import { consoleState, OidcProvider, providerUser } from './oidc-provider.ts'

it('signs in with client_secret_basic and without UserInfo, but admits no one by that', async () => {
  const page = 'http://127.0.0.1:1'
  const key = Buffer.alloc(32)
  const server = await TestProvider.start(page, { ann: { groups: ['staff'] } })
  const folder = mkdtempSync(join(tmpdir(), 'ringset-oidc-'))
  onTestFinished(() => server.close().finally(() => rmSync(folder, { recursive: true })))
  server.isStrict = true
  const signIn = async (values: string[]) => {
    const { oidc } = entry.parse({ oidc: { ...server.settings(folder), admission: { values } } })
    const provider = new OidcProvider(oidc)
    const url = await provider.start(key, 'secret', `${page}/v1/oidc/callback`)
    return provider.finish([key], 'secret', await server.signIn(url, 'ann'))
  }
  expect((await signIn(['*'])).provider.subject).toBe('ann')
  await expect(signIn([])).rejects.toMatchObject({ code: 'NOT_ADMITTED' })
  await expect(signIn(['staff'])).rejects.toMatchObject({ code: 'NOT_ADMITTED' })
})

it.each([
  [{ given_name: 'Ann', family_name: 'Lee' }, 'Ann Lee'],
  [{ given_name: '美玲', family_name: '陈' }, '陈美玲'],
  [{ given_name: 'Ann', name: 'A. Lee' }, 'A. Lee'],
  [{ given_name: 1 }, undefined]
])('the name for %o is %s', (claims, name) => {
  expect(
    providerUser(entry.parse({ oidc: { admission: { values: ['*'] } } }).oidc, claims).claims?.name
  ).toBe(name)
})

it('refuses a console sign-in from an old session, and marks any other as resumed', async () => {
  const page = 'http://127.0.0.1:1'
  const key = Buffer.alloc(32)
  const server = await TestProvider.start(page, { ann: {} })
  const folder = mkdtempSync(join(tmpdir(), 'ringset-oidc-'))
  onTestFinished(() => server.close().finally(() => rmSync(folder, { recursive: true })))
  const provider = new OidcProvider(entry.parse({ oidc: server.settings(folder) }).oidc)
  const signIn = async (prefix: string) => {
    const url = new URL(await provider.start(key, 'secret', `${page}/v1/oidc/callback`, prefix))
    url.searchParams.delete('max_age')
    return provider.finish([key], 'secret', await server.signIn(url.href, 'ann'))
  }
  expect((await signIn(consoleState)).isResumed).toBe(false)
  server.sessionAgeSeconds = 30 * 86_400
  await expect(signIn(consoleState)).rejects.toMatchObject({ code: 'SIGN_IN_REFUSED' })
  expect((await signIn('')).isResumed).toBe(true)
})

it('needs auth_time only from a provider that lists it', () => {
  const claims = { iat: 1_000 }
  expect(isFresh({ issuer: '', claims_supported: ['sub', 'auth_time'] }, claims, 300)).toBe(false)
  expect(isFresh({ issuer: '', claims_supported: ['sub'] }, claims, 300)).toBe(true)
})

const scope = 'openid email offline_access'
it.for([
  [
    // MicrosoftDocs/entra-docs, "Unexpected consent prompt when signing in to an application".
    'Entra blocks users with prompt=consent',
    { cloud_instance_name: 'microsoftonline.com' },
    { scope }
  ],
  [
    // github.com/int128/kubelogin/issues/405
    'Google refuses offline_access with invalid_scope',
    { issuer: 'https://accounts.google.com' },
    { scope: 'openid email', access_type: 'offline', prompt: 'consent' }
  ],
  ['Okta', { authorization_endpoint: 'https://id.example/oauth2/default/v1/authorize' }, { scope }],
  [
    'Keycloak',
    { authorization_endpoint: 'https://id.example/realms/a/protocol/openid-connect/auth' },
    { scope }
  ],
  ['the standard ignores offline_access without the prompt', {}, { scope, prompt: 'consent' }]
])('asks for a refresh token: %s', ([, metadata, parameters]) => {
  const server = { issuer: 'https://id.example', ...metadata }
  expect(scopeParameters(server, scope)).toEqual(parameters)
  expect(scopeParameters(server, 'openid')).toEqual({ scope: 'openid' })
})

// MicrosoftDocs/entra-docs, "ID token claims reference" and "Optional claims reference".
it("reads Entra's verified addresses, and names its group overage", () => {
  const userOf = (values: string[], claims: object) =>
    providerUser(entry.parse({ oidc: { admission: { claim: 'groups', values } } }).oidc, {
      email: 'ann@example.org',
      ...claims
    })
  const addresses = [
    { xms_edov: true },
    { xms_edov: false },
    {},
    { email_verified: false, xms_edov: true }
  ]
  expect(addresses.map(claims => userOf(['*'], claims).address !== undefined)).toEqual([
    true,
    false,
    false,
    false
  ])
  for (const overage of [{ _claim_names: { groups: 'src1' } }, { hasgroups: true }]) {
    const cause = { message: expect.stringContaining('use app roles') }
    expect(() => userOf(['staff'], overage)).toThrow(
      expect.objectContaining({ code: 'NOT_ADMITTED', cause: expect.objectContaining(cause) })
    )
  }
})
