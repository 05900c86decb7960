/**
 * Takes screenshots of the console on a real cluster, after `npm run build`: `node
 * test/page/console-screenshots.ts [FOLDER]`. Without a folder it writes docs/console.webp; with
 * one, all pages in both themes and widths.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Page } from '@ringset/tools/playwright.ts'
import { launchBrowser } from '../support/browser.ts'
import { confirm, figure, press, shownLeader, startConsoleCluster } from '../support/console.ts'

const [folder] = process.argv.slice(2)
const desktop = { width: 1_360, height: 940 }
const phone = { width: 390, height: 844 }

async function shoot(page: Page, name: string): Promise<void> {
  if (folder === undefined) return
  for (const [colorScheme, size] of [
    ['dark', phone],
    ['dark', desktop],
    ['light', desktop]
  ] as const) {
    await page.emulateMedia({ colorScheme })
    await page.setViewportSize(size)
    await page.waitForTimeout(600)
    const path = join(folder, `${name}-${colorScheme}-${size.width}.png`)
    await page.screenshot({ path, fullPage: size === phone })
  }
}

async function showCluster(page: Page): Promise<void> {
  await press(page, 'Add a set')
  await page.getByRole('button', { name: 'Confirm' }).waitFor()
  await shoot(page, 'plan')
  await press(page, 'Confirm')
  await page.getByText(/[1-9]\d of \d+ slots moved/).waitFor()
  await shoot(page, 'moving')
  await page.getByText('Add set s3: done').waitFor()
  await confirm(page, 'Back up')
  await page.getByText('Create a backup: done').waitFor()
  await press(page, 'Start traffic')
  await page.getByText(/\d{3} acknowledged/).waitFor()
  // Fills the chart with ordinary traffic before the fault.
  await page.waitForTimeout(folder === undefined ? 22_000 : 0)
  await press(page, `Kill ${await shownLeader(page, 's1')}`)
  await figure(page, 'New leader after').getByText(/\d/).waitFor()
  await page.mouse.move(0, 0)
  await page.waitForTimeout(7_000)
}

const { test, urls } = await startConsoleCluster(1_024)
await using _cluster = test
await using browser = await launchBrowser()
const page = await browser.newPage({ viewport: desktop, deviceScaleFactor: folder ? 1 : 1.5 })
page.setDefaultTimeout(180_000)
page.on('console', message => console.log(message.text()))
page.on('pageerror', error => console.log(error))
await page.goto(urls[0]!)
await showCluster(page)
if (folder === undefined) {
  await page.emulateMedia({ colorScheme: 'dark' })
  await page.waitForTimeout(600)
  const session = await page.context().newCDPSession(page)
  const clip = { x: 0, y: 0, ...desktop, scale: 1.5 }
  const { data } = await session.send('Page.captureScreenshot', {
    format: 'webp',
    quality: 75,
    clip
  })
  writeFileSync(new URL('../../docs/console.webp', import.meta.url), Buffer.from(data, 'base64'))
} else {
  await shoot(page, 'cluster')
  await page.goto(new URL('#users?user=ann', urls[0]).href)
  await press(page, 'Trace for 5 minutes')
  await page.getByText('recording until').waitFor()
  const ann = test.client('ann')
  await ann.connect()
  await ann.send({ to: 'bob' }, 'hello')
  await shoot(page, 'users')
  for (const name of ['metrics', 'alerts', 'integrations', 'settings', 'audit', 'drills']) {
    await page.goto(new URL(`#${name}`, urls[0]).href)
    await page.waitForTimeout(1_500)
    await shoot(page, name)
  }
}
