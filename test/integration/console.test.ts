import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { consoleSecret } from '@ringset/net/clients/token.ts'
import { consoleHeader } from '@ringset/operations/console/api/console-api.ts'
import { axe } from '@ringset/tools/axe.ts'
import type { Browser, Page } from '@ringset/tools/playwright.ts'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { launchBrowser } from '../support/browser.ts'
import { confirm, figure, press, shownLeader, startConsoleCluster } from '../support/console.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import type { TestCluster } from '../support/test-cluster.ts'

let test: TestCluster
let browser: Browser
let page: Page
const errors: string[] = []
/** Slots move under traffic, with twelve processes on the machine. */
const stepMs = hangTimeoutMs(60_000)

beforeAll(async () => {
  // Load must not replace the leader between the page's report and its kill. A crash is detected
  // without a timeout.
  const raft = { electionMinMs: 2_000, balanceAfterMs: 0 }
  const timing = { raft, presence: { transferLeaseMs: 8_000 } }
  const [started, launched] = await Promise.all([startConsoleCluster(64, timing), launchBrowser()])
  ;[test, browser] = [started.test, launched]
  page = await browser.newPage({ reducedMotion: 'reduce' })
  page.setDefaultTimeout(stepMs)
  page.on('pageerror', error => errors.push(error.message))
  page.on('console', message => {
    if (/Content Security Policy|Trusted/.test(message.text())) errors.push(message.text())
  })
  await page.goto(started.urls[0]!)
  await page.evaluate(axe.source)
})

afterAll(async () => {
  await browser?.close()
  await test?.close()
})

const see = (text: string | RegExp) => page.getByText(text).first().waitFor()
const seeSafe = () => page.getByText('No data is at risk', { exact: true }).waitFor()
const open = (name: string) => page.getByRole('link', { name }).first().click()

/**
 * Waits until the action `title` is done. The timeout applies to each report of progress, because
 * the whole duration depends on the machine. A failure shows the last report.
 */
async function seeDone(title: string): Promise<void> {
  const report = () => page.locator('.task', { hasText: title }).last().textContent()
  let shown = await report()
  while (!shown?.startsWith(`${title}: `)) {
    const before = shown
    const next = async () => (shown = await report())
    await expect.poll(next, { timeout: stepMs }).not.toBe(before)
  }
  expect(shown).toContain(`${title}: done`)
}

async function expectAccessible(): Promise<void> {
  const { violations } = (await page.evaluate('axe.run()')) as axe.AxeResults
  const found = violations.flatMap(({ id, nodes }) =>
    nodes.map(({ html, failureSummary }) => `${id}: ${html} ${failureSummary}`)
  )
  expect(found).toEqual([])
}

describe('the console in Chromium', { timeout: 6 * stepMs }, () => {
  it('adds a set and kills a leader under traffic, and shows both', async () => {
    await seeSafe()
    await press(page, 'Start traffic')
    await see(/\d acknowledged/)
    await press(page, 'Add a set')
    await see(/Moves \d+ slots from s1 to s3/)
    await expectAccessible()
    await press(page, 'Confirm')
    await seeDone('Add set s3')
    const { slots } = (await test.status()).sets.find(({ id }) => id === 's3')!
    expect(slots).toBeGreaterThan(10)
    await page.getByRole('region', { name: 'Set s3' }).getByText(`${slots} slots`).waitFor()

    await seeSafe()
    const leader = await shownLeader(page, 's1')
    await press(page, `Kill ${leader}`)
    await see('No data is lost, but set s1 has no spare replica')
    await figure(page, 'New leader after').getByText(/\d/).waitFor()
    expect(test.cluster.isRunning(leader)).toBe(false)
    await expect.poll(() => shownLeader(page, 's1')).toBe(await test.leader('s1', leader))
    await page.getByText('1 event').click()
    const row = page.getByRole('row', { name: `${leader} killed`, exact: false }).first()
    await row.getByRole('cell', { name: '0', exact: true }).waitFor()
    expect(await figure(page, 'Lost').textContent()).toMatch(/^0 of [\d,]{3,} checked$/)
    await expectAccessible()
    await page.emulateMedia({ colorScheme: 'dark' })
    await expectAccessible()
    await press(page, `Restore ${leader}`)
    await see('12 of 12')
  })

  it('continues when its own node is killed, and so do the traffic and an action', async () => {
    // At the pace of the dialog, the action could end before its node is killed.
    const data = { do: 'remove-set', set: 's3', perSecond: 1 }
    const headers = { [consoleHeader]: '1', authorization: `Bearer ${consoleSecret(test.secret)}` }
    await page.request.post(new URL('api/run', page.url()).href, { data, headers })
    await see(/\d+ of \d+ slots moved/)
    await test.cluster.killNode('a1')
    await see('through a2')
    const acked = await page.getByText(/\d acknowledged/).textContent()
    await page.getByText(acked!).waitFor({ state: 'hidden' })
    await see('Remove set s3: interrupted')
    await press(page, 'Stop traffic')
    await confirm(page, 'Continue')
    await see('Remove set s3: done')
    expect((await test.newestTable()).sets.map(({ id }) => id)).toEqual(['s1', 's2'])
    await press(page, 'Kill a2')
    await see('last working entry point')
    await press(page, 'Cancel')
    expect(await figure(page, 'Lost').textContent()).toMatch(/^0 of [\d,]+ checked$/)
  })

  it('pages and searches the members of a group', async () => {
    const members = Array.from({ length: 150 }, (_, i) => `member-${i}`)
    await test.logicClient().group('crowd').create({ members })
    await open('Groups')
    await page.getByLabel('Group name').fill('crowd')
    await press(page, 'Show group')
    await press(page, 'Next')
    await page.getByRole('button', { name: 'Previous' }).waitFor()
    await page.getByLabel('Name, @handle or user ID').fill('member-14')
    await press(page, 'Find member')
    const shown = () => page.getByRole('link', { name: /^member-/ }).allTextContents()
    const found = members.filter(uid => uid.startsWith('member-14')).sort()
    await expect.poll(async () => (await shown()).sort(), { timeout: stepMs }).toEqual(found)
  })

  it('has the history, a trace, the audit log and reports, and axe finds nothing', async () => {
    const folder = join(test.directory, 'reports', 'today')
    mkdirSync(folder, { recursive: true })
    writeFileSync(join(folder, 'report.html'), '<title>leader-kill: pass</title><h1>A report</h1>')
    await open('People')
    await page.getByLabel('Name, @handle or user ID').fill('ann')
    await press(page, 'Find user')
    await press(page, 'Trace for 5 minutes')
    await see('recording until')
    const ann = test.client('ann')
    await ann.connect()
    await ann.send({ to: 'bob' }, 'hello')
    await page.getByRole('row', { name: /received ACK/ }).waitFor()
    await expectAccessible()
    const pages = [
      ['Metrics', page.getByRole('img', { name: /Throughput: messages per second.* s1: / })],
      ['Statistics', page.getByRole('row', { name: /still being measured/ })],
      ['Alerts', page.getByRole('row', { name: /fail nodes node a1/ })],
      ['Integrations', page.getByText('No API keys')],
      ['Settings', page.getByText('limits.bodyBytes')],
      ['Audit log', page.getByRole('row', { name: /Add set s3.*done.*demo/ })],
      ['Drills', page.getByRole('link', { name: 'leader-kill' })]
    ] as const
    for (const [i, [name, content]] of pages.entries()) {
      await page.emulateMedia({ colorScheme: i % 2 === 0 ? 'light' : 'dark' })
      await open(name)
      await content.waitFor()
      await expectAccessible()
    }
    await open('Audit log')
    await pages[5][1].waitFor()
    expect(await page.getByText(/ringset-probe-\w/).count()).toBe(0)
    await open('Drills')
    const [report] = await Promise.all([page.context().waitForEvent('page'), open('leader-kill')])
    await report.getByRole('heading', { name: 'A report' }).waitFor()
    expect(errors).toEqual([])
  })
})
