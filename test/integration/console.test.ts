import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import { textOf } from '@ringset/control/machine'
import { consoleSecret } from '@ringset/net'
import { LabFiles } from '@ringset/operations/console'
import { consoleHeader } from '@ringset/operations/console-api'
import { axe } from '@ringset/tools/axe.ts'
import type { Browser, Page } from '@ringset/tools/playwright.ts'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { holderLives } from '../../src/operations/launch/launch-lock.ts'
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
/** Longer than the chart of the failover test, and than a client waits for an acknowledgement. */
const outageSeconds = 65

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

/** At the pace of the dialog, the removal could end before the test interrupts it. */
async function removeSlowly(set: string): Promise<void> {
  const data = { do: 'remove-set', set, perSecond: 1 }
  const headers = { [consoleHeader]: '1', authorization: `Bearer ${consoleSecret(test.secret)}` }
  await page.request.post(new URL('api/run', page.url()).href, { data, headers })
  await page.locator('.task.running', { hasText: /\d+ of \d+ slots moved/ }).waitFor()
}

async function slotsOf(set: string): Promise<number> {
  const { runs } = await test.newestTable()
  return runs.reduce((sum, { setId, count }) => sum + (setId === set ? count : 0), 0)
}

const eventually = <T>(read: () => T | Promise<T>) => expect.poll(read, { timeout: stepMs })

async function expectAccessible(): Promise<void> {
  const { violations } = (await page.evaluate('axe.run()')) as axe.AxeResults
  const found = violations.flatMap(({ id, nodes }) =>
    nodes.map(({ html, failureSummary }) => `${id}: ${html} ${failureSummary}`)
  )
  expect(found).toEqual([])
}

describe('the console in Chromium', { timeout: 6 * stepMs }, () => {
  it('shows the last comparison of the replicas, and compares them on request', async () => {
    await seeSafe()
    await open('Alerts')
    const row = page
      .getByRole('region', { name: 'Table of comparisons' })
      .getByRole('row', { name: 'Set s2' })
    await row.getByRole('cell', { name: 'not compared', exact: true }).waitFor()
    const findings = page.getByRole('region', { name: 'Table of findings' })
    await findings.waitFor()
    expect(await findings.getByText('have not been compared').count()).toBe(0)
    await confirm(page, 'Compare now')
    await seeDone('Compare the replicas')
    await eventually(() => row.getByRole('cell').allTextContents()).toEqual([
      'Set s2',
      'equal',
      expect.stringMatching(/\d\d:\d\d/),
      expect.stringMatching(/^Equal on \S+, \S+, \S+.* rows are equal/)
    ])
    await expectAccessible()
    await open('Cluster')
  })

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
    await open('Alerts')
    const alerts = page.getByRole('region', { name: 'Table of current alerts' })
    await alerts.getByRole('button', { name: `Restore ${leader}` }).click()
    await press(page, 'Confirm')
    await open('Cluster')
    await see('12 of 12')
  })

  it('keeps the wait and the loss of an outage that outlasts the timeout of clients', async () => {
    const nodes = (await test.status()).sets[0]!.router.replicas.slice(0, 2).map(({ node }) => node)
    await seeSafe()
    await page.getByText('2 events').click()
    await press(page, `Kill ${nodes[0]}`)
    await see('set s1 has no spare replica')
    await confirm(page, `Kill ${nodes[1]}`)
    await see('set s1 has no majority')
    const cells = page
      .getByRole('row', { name: `${nodes[1]} killed` })
      .first()
      .getByRole('cell')
    const seconds = async () => Number(/(\d+)\ss$/.exec((await cells.nth(3).textContent())!)?.[1])
    await expect.poll(seconds, { timeout: 2 * stepMs }).toBeGreaterThanOrEqual(outageSeconds)
    await open('Groups')
    await see('No groups were found in the other sets')
    await open('Cluster')
    await page.getByText('4 events').click()
    for (const node of nodes) await press(page, `Restore ${node}`)
    await eventually(() => cells.nth(4).textContent()).toBe('0')
    await see(/requests? of the test users failed/)
    await figure(page, 'New leader after')
      .getByText(/\d\smin/)
      .waitFor()
    await seeSafe()
    expect(await seconds()).toBeGreaterThanOrEqual(outageSeconds)
    expect(await figure(page, 'Lost').textContent()).toMatch(/^0 of [\d,]+ checked$/)
    expect(await page.locator('.lab .failure').allTextContents()).toEqual([])
    await open('Alerts')
    const past = page.getByRole('region', { name: 'Table of past alerts' })
    await past.getByText('Set s1: no leader').waitFor()
    await eventually(() => past.textContent()).toContain(nodes[1])
    await open('Cluster')
  })

  it('stops the removal of a set with the final count, and keeps the set', async () => {
    const slots = await slotsOf('s3')
    await removeSlowly('s3')
    await press(page, 'Stop')
    const stopped = page.locator('.task.stopped')
    const [, moved] = /(\d+) of \d+ slots moved/.exec((await stopped.textContent())!)!
    expect((await test.newestTable()).moves).toEqual([])
    expect(await slotsOf('s3')).toBe(slots - Number(moved))
    await stopped.getByRole('button', { name: 'Continue' }).waitFor()
    await confirm(page, 'Keep this set')
    await seeDone('Keep set s3')
    expect(await stopped.getByRole('button', { name: 'Continue' }).count()).toBe(0)
    await stopped.getByRole('button', { name: 'Dismiss' }).click()
    expect((await test.newestTable()).sets.at(-1)).toMatchObject({ id: 's3', state: 'active' })
    expect(await slotsOf('s3')).toBe(slots)
  })

  it('continues when its own node is killed, and so do the traffic and an action', async () => {
    await removeSlowly('s3')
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

  it('keeps the results of the failover test when a new lab process takes over', async () => {
    const folder = dataFolder(test.directory)
    const lab = () => new LabFiles(folder).state()
    await eventually(() => lab().traffic).toBe('off')
    const { incidents, checked } = lab()
    // An idle lab exits by itself, but only after half a minute.
    const holder = textOf(join(folder.labFolder, 'lock')) ?? ''
    if (holderLives(holder)) process.kill(Number.parseInt(holder, 10))
    await eventually(() => holderLives(holder)).toBe(false)
    new LabFiles(folder).publish({ ...lab(), expiredAtMs: Date.now() })
    const expired = page.getByText('the test ends ten minutes after your last action')
    await expired.waitFor()
    await press(page, 'Start traffic')
    await eventually(() => lab().traffic).toBe('on')
    await expired.waitFor({ state: 'hidden' })
    await press(page, 'Stop traffic')
    await eventually(() => lab().traffic).toBe('off')
    expect(lab().incidents).toEqual(incidents)
    expect(lab().checked.messages).toBeGreaterThanOrEqual(checked.messages)
    await see('6 events')
  })

  it('counts the messages of the server API', async () => {
    const shown = () => figure(page, 'Messages/s').textContent()
    await eventually(shown).toBe('0')
    await eventually(async () => {
      await test.cluster.control.api.sendMessage({ from: 'dora', to: 'emil', text: 'hello' })
      return await shown()
    }).not.toBe('0')
  })

  it('says that a user was never seen, and suggests the one who was meant', async () => {
    const find = async (text: string) => {
      await page.getByLabel('Name, @handle or user ID').fill(text)
      await press(page, 'Find user')
      await page.getByRole('region', { name: text }).getByText('never seen').waitFor()
    }
    await open('People')
    await find('nobody-xyz')
    await find('Dora')
    await press(page, 'Ban')
    await see('The user Dora was never seen. Did you mean dora?')
    await press(page, 'Cancel')
    await page.getByRole('link', { name: 'dora', exact: true }).click()
    await page.getByRole('link', { name: 'emil' }).waitFor()
    expect(await page.getByText('never seen').count()).toBe(0)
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
