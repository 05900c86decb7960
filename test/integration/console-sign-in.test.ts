import { SettingsOperator } from '@ringset/operations/operators'
import type { Browser, Page } from '@ringset/tools/playwright.ts'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { launchBrowser } from '../support/browser.ts'
import { confirm, press, singleConsoleConfig, startSingleConsole } from '../support/console.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { startProviderCluster } from '../support/provider-cluster.ts'
import type { TestCluster } from '../support/test-cluster.ts'

let browser: Browser
let test: TestCluster
let entry: string
beforeAll(async () => {
  browser = await launchBrowser()
  const started = await startSingleConsole({ signIn: 'accounts' })
  test = started.test
  entry = `http://127.0.0.1:${started.port}`
})
afterAll(async () => {
  await browser?.close()
  await test?.close()
})

const see = (page: Page, text: string | RegExp) => page.getByText(text).first().waitFor()

/** Creates an account, and signs in with its password. */
async function signInAs(uid: string, name: string, role: string): Promise<Page> {
  const { code } = await test.cluster.control.api.inviteAccount({ uid, name, role })
  const password = 'seven green bottles'
  const page = await browser.newPage()
  await page.request.post(`${entry}/v1/invitation/accept`, { data: { code, password } })
  await page.goto(`${entry}/console/`)
  await page.getByLabel('Username').fill(uid)
  await page.getByLabel('Password').fill(password)
  await press(page, 'Sign in')
  return page
}

describe('the forms of the console', { timeout: hangTimeoutMs(90_000) }, () => {
  let page: Page
  beforeAll(async () => {
    page = await signInAs('root', 'Rita Root', 'administrator')
  })
  afterAll(() => page?.close())

  const open = (name: string) => page.getByRole('link', { name }).first().click()
  const seeRefusal = (text: string) =>
    page.getByRole('dialog').getByRole('alert').filter({ hasText: text }).waitFor()
  const formCloses = () => expect.poll(() => page.getByRole('dialog').count()).toBe(0)

  it('take a setting in its type, keep a refused value, and roll back', async () => {
    const teamName = async () => {
      const { settings } = await new SettingsOperator(test.cluster.control).get()
      return settings.find(({ name }) => name === 'directory.teamName')!.value
    }
    const enter = async (text: string) => {
      await page.getByLabel('Value', { exact: true }).fill(text)
      await press(page, 'Continue')
    }
    await open('Settings')
    await press(page, 'Change directory.teamName')
    await enter('x'.repeat(65))
    await seeRefusal('"Team name" must have at most 64 characters')
    expect(await page.getByLabel('Value', { exact: true }).inputValue()).toBe('x'.repeat(65))
    await enter('Team #1')
    await press(page, 'Confirm')
    await formCloses()
    expect(await teamName()).toBe('Team #1')
    await press(page, 'Change files.enabled')
    await page.getByRole('radio', { name: 'Off' }).check()
    await confirm(page, 'Continue')
    await formCloses()
    await see(page, 'files.enabled = false')
    await press(page, 'Roll back to version 0')
    await see(page, '"Team name" changes from "Team #1" to not set.')
    await see(page, '"Uploads" changes from false to true.')
    await press(page, 'Confirm')
    await see(page, 'Roll the settings back to version 0: done')
    expect(await teamName()).toBe(null)
  })

  it('name the field and the unit of a refused value as the form does', async () => {
    await open('Settings')
    await press(page, 'Change limits.bodyBytes')
    await page.getByLabel('Value', { exact: true }).fill('2 GB')
    await press(page, 'Continue')
    await seeRefusal('"Maximum message size" must be at most 1 MiB')
    await page.getByLabel('Value', { exact: true }).fill('16KiB')
    await press(page, 'Continue')
    await see(page, 'Set limits.bodyBytes to 16 KiB')
    await press(page, 'Confirm')
    await formCloses()
    await open('Integrations')
    await press(page, 'New webhook')
    await page.getByLabel('Name', { exact: true }).fill('shop')
    await page.getByLabel('Address').fill('https://127.0.0.1:1/')
    await page.getByLabel('Event types').fill('group.*, mesage.*')
    await press(page, 'Save')
    await seeRefusal('Entry 2 of "Event types" is mesage.*, but the valid types are')
    expect(await page.getByLabel('Event types').inputValue()).toBe('group.*, mesage.*')
    await press(page, 'Cancel')
  })

  it("keep a guest's expiry if the date is untouched", async () => {
    const { api } = test.cluster.control
    // No time zone has its midnight at this time.
    const untilMs = new Date().setUTCHours(72, 7, 0, 0)
    await test
      .logicClient()
      .group('legal')
      .create({ members: ['root'] })
    await api.inviteGuest({ uid: 'lou', groups: ['legal'], untilMs })
    await open('People')
    await press(page, 'Extend lou')
    await confirm(page, 'Continue')
    await formCloses()
    expect((await api.listGuests({})).guests).toMatchObject([{ uid: 'lou', untilMs }])
  })

  it('cannot be cancelled while a key is being created, and show the secret', async () => {
    await open('Integrations')
    await press(page, 'New key')
    await page.getByLabel('Name', { exact: true }).fill('my shop')
    await press(page, 'Create')
    await seeRefusal('A name has up to 64 letters')
    await page.getByLabel('Name', { exact: true }).fill('shop')
    await page.getByLabel('users:read').check()
    const held: { continue(): Promise<void> }[] = []
    await page.route('**/api/issue', route => held.push(route))
    await press(page, 'Create')
    await page.getByRole('button', { name: 'Cancel', disabled: true }).waitFor()
    for (let i = 0; i < 3; i++) await page.keyboard.press('Escape')
    await expect.poll(() => held.length).toBe(1)
    await held[0]!.continue()
    await page.getByLabel('Key', { exact: true }).waitFor()
    expect(await page.getByLabel('Key', { exact: true }).inputValue()).toMatch(/\w{20}/)
    await press(page, 'Close')
    await page.unroute('**/api/issue')
  })

  it('take over the key of a former administrator from its alert', async () => {
    const other = await signInAs('otto', 'Otto Other', 'administrator')
    await other.getByRole('link', { name: 'Integrations' }).first().click()
    await press(other, 'New key')
    await other.getByLabel('Name', { exact: true }).fill('billing')
    await other.getByLabel('users:read').check()
    await press(other, 'Create')
    await other.getByLabel('Key', { exact: true }).waitFor()
    await other.close()
    await test.cluster.control.api.setAccountRole({ uid: 'otto', role: 'none' })
    await open('Alerts')
    const alerts = page.getByRole('region', { name: 'Table of current alerts' })
    const button = alerts.getByRole('button', { name: 'Take over billing' })
    await button.click()
    await press(page, 'Confirm')
    await button.waitFor({ state: 'detached' })
  })
})

describe('the sign-in to the console', { timeout: 60_000 }, () => {
  it('takes a password, follows a change of the role, and revokes its token at the end', async () => {
    const { api } = test.cluster.control
    const page = await signInAs('ann', 'Ann Lee', 'viewer')
    onTestFinished(() => page.close())
    await see(page, 'ann, read-only administrator')
    expect(await page.getByRole('button', { name: 'Back up' }).count()).toBe(0)

    await page.getByRole('region', { name: 'People', exact: true }).getByText('Ann Lee').waitFor()
    await see(page, 'Free space')
    expect(await page.getByText('Epoch').count()).toBe(0)

    await api.setAccountRole({ uid: 'ann', role: 'administrator' })
    await page.getByRole('button', { name: 'Back up' }).waitFor()
    const headers = (await page.waitForRequest(/overview/)).headers()
    await page.getByRole('link', { name: 'Audit log' }).click()
    await see(page, 'Give ann the role administrator')
    await press(page, 'Sign out')
    await expect
      .poll(async () => (await fetch(`${entry}/console/api/keys`, { headers })).status)
      .toBe(401)
  })

  it('returns from an identity provider, and shows names instead of its uids', async () => {
    const { config } = await singleConsoleConfig()
    const oidc = { roles: { administrator: ['operators'] } }
    const { url, close } = await startProviderCluster(
      { ...config, entry: { oidc } },
      {
        ann: { name: 'Ann Lee', groups: ['operators'] },
        bob: { name: 'Bob Ray' }
      }
    )
    onTestFinished(close)
    const signIn = async (name: string): Promise<Page> => {
      const page = await browser.newPage()
      await page.goto(`${url}/console/#users`)
      await press(page, 'Sign in')
      await page.getByRole('link', { name }).click()
      return page
    }
    await see(await signIn('bob'), 'is not an administrator')
    const page = await signIn('ann')
    await see(page, 'Ann Lee, administrator')
    await page.getByLabel('Name, @handle or user ID').fill('ray')
    await press(page, 'Find user')
    await page.getByRole('link', { name: 'Bob Ray' }).click()
    await confirm(page, 'Ban')
    await page.getByRole('button', { name: 'Unban' }).waitFor()
    await page.getByRole('link', { name: 'Audit log' }).click()
    await page.getByRole('row', { name: /Ban Bob Ray \(@.*Ann Lee \(@/ }).waitFor()
  })
})
