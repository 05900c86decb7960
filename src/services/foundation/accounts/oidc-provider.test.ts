import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { entry } from '@ringset/control/config/schema/entry-schema.ts'
import { TestProvider } from '@ringset/test/support/oidc-provider.ts'
import { expect, it, onTestFinished } from 'vitest'
import { OidcProvider, providerUser } from './oidc-provider.ts'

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
