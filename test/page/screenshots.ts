/**
 * Takes screenshots of each page state, in both themes and two widths, without a cluster:
 * `node test/page/screenshots.ts FOLDER [--chinese] [STATE …]`
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Page } from '@ringset/tools/playwright.ts'
import { buildPage } from '../../cmd/packaging/build-page.ts'
import { launchBrowser } from '../support/browser.ts'
import { servePage } from './serve-page.ts'

type Script = (page: Page) => Promise<unknown>

/** Evaluates a script with the page's client as `fake`. */
const run = (page: Page, script: string) => page.evaluate(script)

const accounts = { method: 'password', passwordMinLength: 12 }

/** Stubs the entry point's response to a request. */
const answer = (page: Page, path: string, json: object) =>
  page.route(`**/v1/${path}`, route => route.fulfill({ json }))

/** Signs in at an entry point with this method. */
async function refusedBy(page: Page, offer: object, fields: Record<string, string>) {
  await answer(page, 'sign-in', offer)
  await page.reload()
  for (const [label, text] of Object.entries(fields)) await page.getByLabel(label).fill(text)
  await page.getByRole('button', { name: 'Sign in' }).click()
  await page.getByRole('alert').filter({ hasText: /./ }).waitFor()
}

async function signIn(page: Page): Promise<void> {
  await page.getByLabel('Name').fill('ann')
  await page.getByRole('button', { name: 'Sign in' }).click()
  await page.getByRole('link', { name: /bob/ }).waitFor()
}

async function open(page: Page, name = 'bob'): Promise<void> {
  await signIn(page)
  await page.evaluate(`location.hash = '#/${name}'`)
  await page.locator('.conversation').waitFor()
  await page.waitForTimeout(300)
}

/** Opens the group, and clicks buttons or menu items. */
async function inGroup(page: Page, ...names: (string | RegExp)[]): Promise<void> {
  await open(page, 'group/lake')
  await click(page, ...names)
}

async function click(page: Page, ...names: (string | RegExp)[]): Promise<void> {
  for (const name of names) {
    await page.getByRole('button', { name }).or(page.getByRole('menuitem', { name })).last().click()
  }
}

const states: Record<string, Script> = {
  'sign-in': page => page.getByLabel('Name').waitFor(),
  'sign-in-password': page => refusedBy(page, accounts, { Name: 'nobody', Password: 'secret' }),
  'sign-in-token': page => refusedBy(page, { method: 'token' }, { 'Access token': 'a.b.c' }),
  'sign-in-provider': async page => {
    await answer(page, 'sign-in', { method: 'oidc', provider: 'Acme' })
    await page.reload()
  },
  invitation: async page => {
    await answer(page, 'sign-in', accounts)
    await answer(page, 'invitation', { uid: 'ann@example.org', name: 'Ann Lee', isReset: false })
    await page.evaluate(`location.hash = '#invitation=code'`)
    await page.getByLabel('New password').waitFor()
  },
  'sign-in-shared': page => page.getByLabel('Stay signed in').uncheck(),
  empty: async page => {
    await page.getByLabel('Name').fill('new')
    await page.getByRole('button', { name: 'Sign in' }).click()
    await page.getByText('No conversations yet').waitFor()
  },
  list: signIn,
  find: async page => {
    await signIn(page)
    await page.getByRole('textbox').fill('do')
  },
  conversation: page => open(page),
  long: async page => {
    await open(page)
    const line = 'The quick brown fox jumps over the lazy dog. '
    await run(page, `fake.receive('bob', '${line.repeat(12)}')`)
    await run(page, `fake.receive('bob', 'https://example.org/${'path/'.repeat(30)}?a=1')`)
    await run(page, `fake.receive('bob', '${'W'.repeat(120)}')`)
    await run(page, `fake.receive('bob', 'One\\n  two\\n\\nthree 👩‍👩‍👧‍👦')`)
    await page.waitForTimeout(300)
  },
  typing: async page => {
    await open(page)
    await run(page, `fake.with('bob').change({ typing: ['bob'] })`)
  },
  offline: async page => {
    await open(page)
    await run(page, `fake.setState('connecting')`)
    await page.getByRole('textbox', { name: 'Message to' }).fill('Are you still there?')
    await page.getByRole('button', { name: 'Send' }).click()
    await page.waitForTimeout(1_500)
  },
  'sign-out': async page => {
    await states.offline!(page)
    await page.evaluate(`location.hash = '#/'`)
    await click(page, /^Settings/, 'Sign out')
    await page.getByRole('alertdialog').waitFor()
  },
  'too-long': async page => {
    await open(page)
    await page
      .getByRole('textbox', { name: 'Message to' })
      .fill('A very long story. '.repeat(3_600))
  },
  directions: async page => {
    await open(page)
    const lines = 'Here is the address:\nשלום, מה שלומך היום?\nمرحبا! https://example.org/a هنا.'
    for (const text of [lines, '    if (ready) {\n\tgo()\n    }']) {
      await run(page, `fake.receive('bob', ${JSON.stringify(text)})`)
    }
    await page.getByRole('textbox', { name: 'Message to' }).fill('תודה רבה!\nThank you!')
  },
  failed: async page => {
    await open(page)
    await run(page, 'fake.refuse = true')
    await page.getByRole('textbox', { name: 'Message to' }).fill('This one is refused.')
    await page.getByRole('button', { name: 'Send' }).click()
  },
  scrolled: async page => {
    await open(page)
    await page.locator('.scroller').evaluate(one => one.scrollTo({ top: -3_000 }))
    await page.waitForTimeout(300)
    await run(page, `fake.receive('bob', 'A new message below')`)
  },
  unread: page => open(page, 'Carla%20Fern%C3%A1ndez'),
  'first-message': page => open(page, 'zoë'),
  emoji: async page => {
    await open(page)
    await page.getByRole('button', { name: 'Insert emoji' }).click()
  },
  react: page => inGroup(page, /^Actions.*both/, 'More reactions', 'Food and drink'),
  shortcuts: page => signIn(page).then(() => page.keyboard.press('Control+/')),
  draft: async page => {
    await open(page)
    await page.getByRole('textbox', { name: 'Message to' }).fill('About Saturday:')
    await page.evaluate(`location.hash = '#/'`)
  },
  group: page => inGroup(page),
  'message-menu': page => inGroup(page, /^Actions.*both/),
  reply: async page => {
    await inGroup(page, /^Actions.*forecast/, /^Reply/)
    await page.keyboard.type('Thanks, @')
  },
  forward: page => inGroup(page, /^Actions.*both/, /^Forward/),
  recall: page => inGroup(page, /^Actions.*both/, /^Recall/),
  members: page => inGroup(page, 'Members and settings'),
  'member-menu': page => inGroup(page, 'Members and settings', 'Actions for Carla'),
  'group-settings': page => inGroup(page, 'Members and settings', /^Settings/),
  'conversation-menu': page => inGroup(page, 'Conversation menu'),
  'new-group': page => signIn(page).then(() => click(page, 'Groups and rooms', 'New group')),
  profile: page => signIn(page).then(() => click(page, /^Settings/)),
  settings: page => signIn(page).then(() => click(page, /^Settings/, 'Appearance')),
  privacy: page => signIn(page).then(() => click(page, /^Settings/, 'Privacy')),
  devices: async page => {
    await signIn(page)
    await answer(page, 'sign-in', accounts)
    await click(page, /^Settings/, 'Security')
  },
  request: page => open(page, 'stranger'),
  room: page => open(page, 'room/final'),
  replaced: async page => {
    await open(page)
    await run(page, `fake.end('KICKED')`)
  }
}

/** The scripts know only the English texts. */
async function showChinese(page: Page): Promise<void> {
  await page.evaluate(`
    Object.defineProperty(navigator, 'languages', { value: ['zh-CN'] })
    dispatchEvent(new Event('languagechange'))`)
}

const isChinese = process.argv.includes('--chinese')
const [folder = '.', ...wanted] = process.argv.slice(2).filter(word => word !== '--chinese')
const built = mkdtempSync(join(tmpdir(), 'ringset-page-'))
await buildPage(built, join(import.meta.dirname, 'fake-client.ts'))
const { server, url } = await servePage(built)
const browser = await launchBrowser()
for (const [name, script] of Object.entries(states)) {
  if (wanted.length > 0 && !wanted.includes(name)) continue
  for (const width of [1280, 390]) {
    const viewport = { width, height: width === 390 ? 760 : 800 }
    const isPhone = width === 390
    const page = await browser.newPage({ viewport, hasTouch: isPhone, isMobile: isPhone })
    page.setDefaultTimeout(10_000)
    page.on('pageerror', error => console.error(name, width, error.message))
    page.on(
      'console',
      line => line.type() === 'error' && console.error(name, width, line.text().slice(0, 200))
    )
    await page.goto(url)
    await script(page).catch(error => console.error(name, width, error.message))
    if (isChinese) await showChinese(page)
    await page.waitForTimeout(400)
    for (const colorScheme of ['light', 'dark'] as const) {
      await page.emulateMedia({ colorScheme })
      await page.screenshot({ path: join(folder, `${name}-${width}-${colorScheme}.png`) })
    }
    await page.close()
  }
}
await browser.close()
server.close()
rmSync(built, { recursive: true })
