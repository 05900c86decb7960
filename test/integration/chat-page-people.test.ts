import { join } from 'node:path'
import type { Browser, Page } from '@ringset/tools/playwright.ts'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { launchBrowser, openSettings } from '../support/browser.ts'
import { TestCluster } from '../support/test-cluster.ts'

/** If this variable is set, the test saves screenshots in that directory. */
const pictures = process.env.RINGSET_PICTURES

let cluster: TestCluster
let url: string
let browser: Browser
const problems: string[] = []

beforeAll(async () => {
  browser = await launchBrowser()
  cluster = await TestCluster.startSmall({ directory: { unknownUsers: 'refuse' } })
  url = (await cluster.status()).entries[0]!.url
})
afterAll(async () => {
  await browser?.close()
  await cluster?.close()
})

const click = (page: Page, name: string | RegExp) =>
  page
    .getByRole('button', { name, exact: true })
    .or(page.getByRole('menuitem', { name }))
    .last()
    .click()

async function picture(page: Page, name: string): Promise<void> {
  for (const colorScheme of pictures ? (['light', 'dark'] as const) : []) {
    await page.emulateMedia({ colorScheme })
    const file = `${name}-${page.viewportSize()!.width}-${colorScheme}.png`
    await page.screenshot({ path: join(pictures!, file), animations: 'disabled' })
  }
}

async function setNames(
  page: Page,
  names: Record<string, string>,
  outcome = 'Saved'
): Promise<void> {
  for (const [label, text] of Object.entries(names))
    await page.getByLabel(label, { exact: true }).fill(text)
  await click(page, 'Save')
  await page.getByRole('dialog').getByText(outcome).waitFor()
}

/** Signs in, and opens the settings of the profile. */
async function visitor(uid: string, width: number): Promise<Page> {
  const page = await browser.newPage({ viewport: { width, height: 760 } })
  page.setDefaultTimeout(20_000)
  page.on('pageerror', error => problems.push(`${error.stack}`))
  await page.goto(url)
  await page.getByLabel('Name').fill(uid)
  await click(page, 'Sign in')
  await page
    .getByRole('navigation')
    .getByRole('link', { name: /general/ })
    .waitFor()
  await openSettings(page, 'Profile')
  return page
}

it('people find each other by name, and appear with name, handle and picture', async () => {
  const [ann, bob, eve] = await Promise.all([
    visitor('id|1', 1_280),
    visitor('id|2', 390),
    visitor('id|3', 390)
  ])
  await setNames(ann, { Name: 'Ann Lee', Handle: 'Ann' })
  await setNames(bob, { Name: 'Bob Müller', Handle: 'bob', Status: 'In Oslo until Friday' })
  await setNames(eve, { Name: 'Bob Müller', Handle: 'b0b' }, 'looks like it')
  await setNames(eve, { Handle: 'eve' })
  const buffer = await ann.screenshot()
  await bob.locator('[type=file]').setInputFiles({ name: 'me.png', mimeType: 'image/png', buffer })
  await bob.locator('.own-picture img').waitFor()
  await Promise.all([picture(ann, 'profile'), picture(bob, 'profile')])
  for (const page of [ann, bob, eve]) await page.keyboard.press('Escape')

  await click(eve, 'People')
  const listed = eve.getByRole('dialog').getByRole('link')
  await expect.poll(() => listed.count()).toBe(2)
  await picture(eve, 'people')
  await listed.first().click()
  await eve.getByRole('heading', { name: 'Ann Lee', exact: true }).waitFor()
  await eve.goBack()

  const finder = ann.getByLabel('Search people and groups')
  await finder.fill('nobody')
  await ann.getByText('No people or groups found.').waitFor()
  await finder.fill('mull')
  await ann.getByTitle('Write to Bob Müller (@eve)').waitFor()
  await picture(ann, 'find')
  await ann.getByTitle('Write to Bob Müller (@bob)').click()
  await ann.getByRole('heading', { name: 'Bob Müller @bob' }).waitFor()
  await ann.getByText('In Oslo until Friday').waitFor()
  await ann.locator('main header .avatar img').waitFor()
  const field = ann.getByRole('textbox', { name: /^Message to/ })
  await field.pressSequentially('Hello\n')
  await bob
    .getByRole('navigation')
    .getByRole('link', { name: /Ann Lee.*Hello/ })
    .waitFor()
  await picture(ann, 'conversation')

  await click(ann, 'Groups and rooms')
  await click(ann, 'New group')
  await ann.getByLabel('Name', { exact: true }).fill('team')
  await ann.getByLabel('Members', { exact: true }).fill('eve, Bob M')
  await picture(ann, 'new-group')
  await click(ann, 'Bob Müller @bob')
  await click(ann, 'Create')
  await ann.getByText(/You created the group with .*Bob Müller \(@eve\)/).waitFor()
  await field.pressSequentially('Welcome, @mül')
  await ann.getByRole('option', { name: 'Bob Müller @eve' }).waitFor()
  await picture(ann, 'mention')
  await ann.getByRole('option', { name: 'Bob Müller @bob' }).click()
  await field.press('Enter')
  await bob
    .getByRole('navigation')
    .getByRole('link', { name: /team.*1 mention/ })
    .click()
  await bob.locator('.mention.me', { hasText: '@Bob Müller' }).waitFor()
  await bob.locator('.sender', { hasText: 'Ann Lee' }).waitFor()
  await picture(bob, 'group')
  await click(bob, 'Members and settings')
  await bob.getByRole('button', { name: 'Actions for Bob Müller (@eve)' }).waitFor()
  await picture(bob, 'members')
  for (const page of [ann, bob])
    expect(await page.locator('body').textContent()).not.toMatch(/id\|/)

  // Without the entry point, the page has the names that it has stored.
  await ann.route('**/v1/*profile*', route => route.abort())
  await ann.reload()
  await ann
    .getByRole('navigation')
    .getByRole('link', { name: /Bob Müller @bob/ })
    .waitFor()
  expect(problems).toEqual([])
})
