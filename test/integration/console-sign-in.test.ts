import type { Browser, Page } from '@ringset/tools/playwright.ts'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { launchBrowser } from '../support/browser.ts'
import { confirm, press, singleConsoleConfig, startSingleConsole } from '../support/console.ts'
import { startProviderCluster } from '../support/provider-cluster.ts'

let browser: Browser
beforeAll(async () => {
  browser = await launchBrowser()
})
afterAll(() => browser?.close())

const see = (page: Page, text: string | RegExp) => page.getByText(text).first().waitFor()

describe('the sign-in to the console', { timeout: 60_000 }, () => {
  it('takes a password, follows a change of the role, and revokes its token at the end', async () => {
    const { test, port } = await startSingleConsole({ signIn: 'accounts' })
    onTestFinished(() => test.close())
    const entry = `http://127.0.0.1:${port}`
    const { api } = test.cluster.control
    const { code } = await api.inviteAccount({ uid: 'ann', name: 'Ann Lee', role: 'viewer' })
    const password = 'seven green bottles'
    const page = await browser.newPage()
    await page.request.post(`${entry}/v1/invitation/accept`, { data: { code, password } })
    await page.goto(`${entry}/console/`)
    await page.getByLabel('Username').fill('ann')
    await page.getByLabel('Password').fill(password)
    await press(page, 'Sign in')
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
