import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ClusterConfigInput } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import type { Browser, Page } from '@ringset/tools/playwright.ts'
import { TOTP } from 'otpauth'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { launchBrowser, openSettings } from '../support/browser.ts'
import { CommandLine } from '../support/command-line.ts'
import { get, post } from '../support/entry-harness.ts'
import { Person } from '../support/page-person.ts'
import { signInWithProvider, startProviderCluster } from '../support/provider-cluster.ts'
import { TestCluster } from '../support/test-cluster.ts'

let browser: Browser
/** Exceptions, and everything that the Content-Security-Policy has blocked. */
const problems: string[] = []

beforeAll(async () => {
  browser = await launchBrowser()
})
afterAll(() => browser?.close())

async function oneNode(entry: ClusterConfigInput['entry']): Promise<ClusterConfigInput> {
  const ports = await freePorts(5)
  const port = () => ports.pop()!
  const roles: ClusterConfigInput['nodes'][number]['roles'] = [
    { role: 'arbiter', replica: 1 },
    { role: 'router', set: 's1', replica: 1 },
    { role: 'transfer', id: 't1', set: 's1', tcpPort: port(), wsPort: port() },
    { role: 'logic', id: 'l1', set: 's1' },
    { role: 'entry', id: 'e1', httpPort: port() }
  ]
  const nodes = [{ id: 'n1', peerPort: port(), controlPort: port(), roles }]
  return { cluster: { name: 'team' }, entry, sets: [{ id: 's1' }], nodes }
}

/** A separate browser. `tokens` holds the entry point's last token response. */
async function newDevice(userAgent = 'Chrome/140 Linux') {
  const page = await (await browser.newContext({ userAgent })).newPage()
  onTestFinished(() => page.context().close())
  const tokens = { token: '', renewal: '' }
  page.setDefaultTimeout(20_000)
  page.on('pageerror', error => problems.push(`${error}`))
  page.on('console', line => /Content Security/.test(line.text()) && problems.push(line.text()))
  page.on('response', async answer => {
    if (!/\/v1\/(login|token)$/.test(answer.url()) || !answer.ok()) return
    Object.assign(tokens, await answer.json().catch(() => ({})))
  })
  return { page, tokens }
}

async function submit(page: Page, button: string, fields: Record<string, string>): Promise<void> {
  for (const [label, text] of Object.entries(fields)) {
    await page.getByLabel(label, { exact: true }).fill(text)
  }
  await page.getByRole('button', { name: button, exact: true }).click()
}

const twice = (text: string) => ({ 'New password': text, 'Confirm password': text })
const shows = (page: Page, text: string | RegExp) => page.getByText(text).first().waitFor()
const isSignedIn = (page: Page) => page.locator('.messenger').waitFor()
const isSignedOut = (page: Page) =>
  page
    .getByRole('alert')
    .getByText(/sign in again/)
    .waitFor()

/** An administrator needs a second factor. Browsers refuse passkeys for an IP address. */
async function useSecondFactors(cli: CommandLine): Promise<void> {
  const linkOf = async (...words: string[]) => {
    const { link, expires } = await cli.json('user', ...words)
    const hours = Math.round((Date.parse(`${expires}`) - Date.now()) / 3_600_000)
    expect(hours).toBe(words[0] === 'reset' ? 4 : 168)
    return `${link}`.replace('127.0.0.1', 'localhost')
  }
  const password = 'a long way home'
  const { page } = await newDevice()
  const tools = await page.context().newCDPSession(page)
  await tools.send('WebAuthn.enable')
  await tools.send('WebAuthn.addVirtualAuthenticator', {
    options: { protocol: 'ctap2', transport: 'usb' }
  })
  const link = await linkOf('invite', 'root', '--role', 'administrator')
  await page.goto(link)
  await submit(page, 'Save and sign in', twice(password))
  await submit(page, 'Add a passkey', {})
  const [recoveryCode] = (await page.locator('.factors pre').textContent())!.split('\n')
  await submit(page, 'I have saved them', {})
  await isSignedIn(page)

  await openSettings(page, 'Security')
  await submit(page, 'Manage two-factor authentication', { 'Confirm your password': password })
  await submit(page, 'Confirm', { 'Recovery code': recoveryCode! })
  await submit(page, 'Add an authenticator app', {})
  const secret = (await page.locator('.factors pre').textContent())!.replace(/\s/g, '')
  await submit(page, 'Confirm', { 'Code from your app': new TOTP({ secret }).generate() })
  await submit(page, 'New recovery codes (9 left)', {})
  await shows(page, 'Your present recovery codes will stop working.')
  await submit(page, 'Cancel', {})
  await submit(page, 'Remove: Authenticator app', {})
  await shows(page, 'you will no longer be able to sign in with it')
  await submit(page, 'Cancel', {})
  await shows(page, 'New recovery codes (9 left)')
  await submit(page, 'Done', {})
  await page.getByRole('button', { name: 'Sign out', exact: true }).click()
  const proof = { Username: 'root', Password: password }
  await submit(page, 'Sign in', proof)
  const sent = page.waitForRequest('**/second-factor/prove')
  await submit(page, 'Use a passkey', {})
  await isSignedIn(page)
  const url = new URL(link).origin
  const { ticket } = (await post(`${url}/v1/login`, { user: 'root', password })).body
  const replay = await post((await sent).url(), { ...(await sent).postDataJSON(), ticket })
  expect(replay.body.code).toBe('SECOND_FACTOR_REFUSED')

  await page.goto(url.replace('localhost', '127.0.0.1'))
  await submit(page, 'Sign in', proof)
  await shows(page, `Your passkey was added at ${url}`)
  const early = new TOTP({ secret }).generate({ timestamp: Date.now() + 1_800_000 })
  await submit(page, 'Confirm', { 'Code from your app, or recovery code': early })
  await shows(page, 'clock seems to be wrong')

  await page.goto(`${url}/console/`)
  await submit(page, 'Sign in', proof)
  await submit(page, 'Confirm', { 'Code from your app, or recovery code': recoveryCode! })
  await shows(page, 'was already used')
  await submit(page, 'Use a passkey', {})
  await page.getByRole('navigation').first().waitFor()
  const { user } = await cli.json('user', 'export', 'root')
  const secondFactors = [{ kind: 'passkey' }, { kind: 'totp' }]
  expect(user).toMatchObject({ account: { secondFactors }, knownNetworks: ['127.0.0.1'] })
  expect(JSON.stringify(user)).not.toContain(secret)

  await page.goto(await linkOf('reset', 'root', '--second-factor'))
  await submit(page, 'Save and sign in', twice(password))
  await shows(page, 'Your account requires two-factor authentication.')
}

/** @param admin has signed in as an administrator. */
async function inviteProviderGuests(admin: Page, url: string): Promise<void> {
  const ann = new Person(admin)
  await ann.choose('Team menu', 'Guests')
  for (const address of ['gil@b.test', 'kim@b.test']) {
    await ann.dialog.getByLabel(/^pitch/).check()
    await submit(admin, 'Invite guest', { 'Email address': address })
    await ann.dialog.getByLabel(`Revoke: ${address}`).waitFor()
  }
  await ann.choose('Revoke: gil@b.test', 'Revoke invitation')
  await admin.getByLabel('Revoke: gil@b.test').waitFor({ state: 'detached' })
  await ann.choose('Close')

  const { page: gil } = await newDevice()
  await gil.goto(url)
  await submit(gil, 'Sign in with Acme', {})
  await gil.getByRole('link', { name: 'gil' }).click()
  await shows(gil, 'Your account does not have access to this chat.')

  const kim = new Person((await newDevice()).page)
  await signInWithProvider(kim.page, url, 'kim')
  await kim.listed(/^pitch/).click()
  await kim.write('Hello from outside')
  expect(await kim.page.locator('.conversation-item').count()).toBe(1)
  await ann.listed(/^pitch/).click()
  await admin
    .locator('main .user-name', { hasText: /Kim Park\s+Guest/ })
    .first()
    .waitFor()
}

it('built-in accounts: invitation, devices, new password, reset, second factors', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'ringset-accounts-'))
  const test = await TestCluster.startIn(
    directory,
    await oneNode({ signIn: 'accounts', accounts: { secondFactor: 'administrators' } })
  )
  onTestFinished(() => test.close())
  const cli = new CommandLine(directory, directory)
  const linkOf = async (...words: string[]) => `${(await cli.json('user', ...words)).link}`
  const first = 'correct horse battery'
  const second = 'a staple of many'
  const third = 'one more secret'
  const link = await linkOf('invite', 'Ann@example.org', '--name', 'Ann Lee')
  const url = new URL(link).origin

  const { page: laptop } = await newDevice()
  await laptop.goto(link)
  await shows(laptop, /Welcome, .?Ann Lee/)
  await submit(laptop, 'Save and sign in', { ...twice(first), 'Confirm password': second })
  await shows(laptop, 'The passwords do not match.')
  await submit(laptop, 'Save and sign in', twice(first))
  await isSignedIn(laptop)
  expect(laptop.url()).not.toContain('invitation')
  await laptop.reload()
  await isSignedIn(laptop)

  const { page: phone, tokens } = await newDevice('Firefox/140 Android')
  await phone.goto(link)
  await shows(phone, 'This link was already used')
  await submit(phone, 'Sign in', { Username: 'ANN@example.org', Password: first })
  await isSignedIn(phone)

  const { uid } = await cli.json<{ uid: string }>('user', 'show', 'Ann@example.org')
  const mistaken = await cli.run('user', 'erase', 'ann', '--yes')
  expect(mistaken.code).not.toBe(0)
  expect(mistaken.stderr.replace(/\s+/g, ' ')).toContain(`did you mean ${uid}`)
  const unknown = await cli.run('user', 'ban', 'bot')
  expect(unknown.code).not.toBe(0)
  expect(unknown.stderr).toContain('bot has no account')
  expect(await cli.json('user', 'ban', 'Ann', '--exact')).toMatchObject({ uid: 'Ann' })

  await openSettings(laptop, 'Security')
  await shows(laptop, 'You sign in as ann@example.org.')
  await laptop.getByRole('button', { name: 'Sign out: Firefox, Android' }).click()
  await isSignedOut(phone)
  const refusals = [
    await post(`${url}/v1/token`, { renewal: tokens.renewal }),
    await get(`${url}/v1/me`, { authorization: `Bearer ${tokens.token}` })
  ]
  expect(refusals.map(({ body }) => body.code)).toEqual(['TOKEN_REVOKED', 'TOKEN_REVOKED'])
  const thief = test.client(uid, { token: tokens.token })
  await expect(thief.connect()).rejects.toMatchObject({ code: 'TOKEN_REVOKED' })

  await submit(phone, 'Sign in', { Username: 'ann@example.org', Password: first })
  await isSignedIn(phone)
  await submit(laptop, 'Change password', { 'Current password': third, ...twice(second) })
  await shows(laptop, 'The current password is incorrect.')
  await submit(laptop, 'Change password', { 'Current password': first })
  await shows(laptop, 'Password changed.')
  await isSignedOut(phone)
  await submit(phone, 'Sign in', { Username: 'ann@example.org', Password: second })
  await isSignedIn(phone)

  const reset = await linkOf('reset', 'ann@example.org')
  await Promise.all([isSignedOut(laptop), isSignedOut(phone)])
  await phone.goto(reset)
  await submit(phone, 'Save and sign in', twice(third))
  await isSignedIn(phone)
  expect(await cli.json('user', 'sign-ins', 'ann@example.org')).toMatchObject({
    devices: [{ name: 'Firefox, Android', isOnline: true }]
  })
  const { user } = await cli.json('user', 'export', 'ann@example.org')
  expect(user).toMatchObject({ account: { name: 'Ann Lee', provider: null } })
  expect(JSON.stringify(user)).toMatch(/"signIns":.*"Firefox, Android","address":"127.0.0.1"/)
  expect(JSON.stringify(user)).not.toContain('scrypt')
  await useSecondFactors(cli)
  expect(problems).toEqual([])
})

it('OpenID Connect: admission, the address is kept, guests, and a sign-out ends the sign-in', async () => {
  const oidc = {
    name: 'Acme',
    admission: { values: ['staff', 'partners'] },
    roles: { administrator: ['it'], member: ['staff'] }
  }
  const users = {
    ann: { name: 'Ann Lee', groups: ['staff', 'it'], email: 'Ann@a.test', email_verified: true },
    eve: { groups: ['guests'] },
    gil: { groups: ['partners'], email: 'gil@b.test', email_verified: true },
    kim: { name: 'Kim Park', groups: ['partners'], email: 'kim@b.test', email_verified: true }
  }
  const { test, url, close } = await startProviderCluster(await oneNode({ oidc }), users)
  onTestFinished(close)

  const { page: stranger } = await newDevice()
  await stranger.goto(url)
  await submit(stranger, 'Sign in with Acme', {})
  await stranger.getByRole('link', { name: 'eve' }).click()
  await shows(stranger, 'Your account does not have access to this chat.')

  const { page, tokens } = await newDevice()
  await signInWithProvider(page, `${url}/#/room/lobby`, 'ann')
  await page.getByRole('heading', { name: 'lobby' }).waitFor()
  await page.goto(url)
  await isSignedIn(page)
  expect(await new CommandLine(test.directory, test.directory).json('user', 'list')).toMatchObject({
    accounts: [{ name: 'Ann Lee', role: 'administrator', state: 'provider' }]
  })
  const person = {
    id: 'U1',
    email: 'ann@a.test',
    name: '',
    handle: '',
    bot: false,
    deactivated: false
  }
  expect(
    (await test.cluster.control.api.importUsers({ source: 'slack', users: [person] })).users
  ).toMatchObject([{ state: 'matched' }])

  const { api } = test.cluster.control
  const [{ uid } = { uid: '' }] = (await api.listAccounts({})).accounts
  await api.createGroup({ group: 'pitch', owner: uid })
  await inviteProviderGuests(page, url)

  await openSettings(page, 'Sign out')
  await expect
    .poll(async () => (await post(`${url}/v1/token`, { renewal: tokens.renewal })).body.code)
    .toBe('TOKEN_REVOKED')
  expect(problems).toEqual([])
})
