import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { consoleSecret } from '@ringset/net'
import { SettingsOperator } from '@ringset/operations/operators'
import type { Browser, Page } from '@ringset/tools/playwright.ts'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { launchBrowser } from '../support/browser.ts'
import { CommandLine } from '../support/command-line.ts'
import { confirm, press, singleConsoleConfig } from '../support/console.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { TestCluster } from '../support/test-cluster.ts'

const stepMs = hangTimeoutMs(30_000)
let browser: Browser
let page: Page
let test: TestCluster
let cli: CommandLine
let settings: SettingsOperator

/** The paths at which the webhooks' receiver has accepted events. */
const received = new Set<string>()
const receiver = createServer((request, response) => {
  const isBroken = request.url === '/broken'
  if (!isBroken) received.add(request.url!)
  request.resume()
  response.writeHead(isBroken ? 503 : 204).end()
})

beforeAll(async () => {
  await once(receiver.listen(0, '127.0.0.1'), 'listening')
  const { config, port } = await singleConsoleConfig()
  const outbound = { allowedNetworks: ['127.0.0.1'] }
  test = await TestCluster.start({ ...config, entry: { signIn: 'demo' }, outbound })
  cli = new CommandLine(test.directory, test.directory)
  settings = new SettingsOperator(test.cluster.control)
  browser = await launchBrowser()
  page = await browser.newPage({ reducedMotion: 'reduce' })
  page.setDefaultTimeout(stepMs)
  await page.goto(`http://127.0.0.1:${port}/console/#secret=${consoleSecret(test.secret)}`)
})

afterAll(async () => {
  await browser?.close()
  await test?.close()
  receiver.close()
})

const see = (text: string | RegExp) => page.getByText(text).first().waitFor()
const open = (name: string) => page.getByRole('link', { name }).first().click()
const eventually = <T>(read: () => T | Promise<T>) => expect.poll(read, { timeout: stepMs })
const dialog = () => page.getByRole('dialog').last()
const send = () => test.cluster.control.api.sendMessage({ from: 'ann', to: 'bob', text: 'hello' })

const setting = async (name: string) =>
  (await settings.get()).settings.find(one => one.name === name)!.value
const webhooks = async () =>
  ((await setting('events.webhooks')) as { id: string }[]).map(({ id }) => id)

/** @param name the name of a new webhook. Without it, the form of an existing one must be open. */
async function saveWebhook(path: string, name?: string): Promise<void> {
  if (name !== undefined) {
    await open('Integrations')
    await press(page, 'New webhook')
    await page.getByLabel('Name', { exact: true }).fill(name)
  }
  const { port } = receiver.address() as AddressInfo
  await page.getByLabel('Address').fill(`http://127.0.0.1:${port}${path}`)
  await press(page, 'Save')
  await press(page, 'Close')
}

async function removeWebhook(name: string): Promise<void> {
  await open('Integrations')
  await confirm(page, `Remove ${name}`)
  await eventually(webhooks).not.toContain(name)
}

describe('a rollback of the settings', { timeout: 6 * stepMs }, () => {
  it('leaves new, changed and removed webhooks as they are', async () => {
    await saveWebhook('/old', 'changed')
    await saveWebhook('/removed', 'removed')
    const { version } = await settings.get()
    await settings.set({ 'directory.teamName': 'Mistake' })
    await saveWebhook('/added', 'added')
    // The new row could otherwise take the place of the one that is being clicked.
    await page.getByRole('button', { name: 'Change added' }).waitFor()
    await press(page, 'Change changed')
    await saveWebhook('/new')
    await removeWebhook('removed')
    await open('Settings')
    await press(page, `Roll back to version ${version}`)
    await eventually(() => dialog().getByRole('listitem').allTextContents()).toEqual([
      '"Team name" changes from "Mistake" to not set.',
      expect.stringContaining('All nodes use these values'),
      'Webhooks and paused sinks stay as they are.'
    ])
    // The versions since the mistake differ only in their webhooks.
    expect(await page.getByLabel(`Roll back to version ${version + 1}`).count()).toBe(0)
    await press(page, 'Confirm')
    await eventually(() => setting('directory.teamName')).toBe(null)
    expect(await webhooks()).toEqual(['added', 'changed'])
    await eventually(async () => {
      await send()
      return [...received]
    }).toEqual(expect.arrayContaining(['/added', '/new']))
  })

  it('is refused if the settings change while its dialog is open', async () => {
    const { version } = await settings.set({ 'devices.web': 3 })
    await press(page, `Roll back to version ${version - 1}`)
    await see('"Browsers per user" changes from 3')
    await settings.set({ 'devices.mobile': 3 })
    await press(page, 'Confirm')
    await see('The settings have changed meanwhile.')
    await press(page, 'Cancel')
    expect(await setting('devices.mobile')).toBe(3)
  })

  it('on the command line undoes the last setting, and names it', async () => {
    await removeWebhook('changed')
    await settings.set({ 'events.paused': ['added'] })
    const { stdout } = await cli.run('config', 'rollback')
    expect(stdout).toMatch(/ on 1 node\n {2}devices.mobile unset \(was 3\)\n$/)
    expect(await webhooks()).toEqual(['added'])
    expect(await setting('events.paused')).toEqual(['added'])
    await removeWebhook('added')
  })
})

describe('the first namespace', { timeout: 6 * stepMs }, () => {
  const warning =
    'In direct conversations and outside the namespaces, this forbids sending messages'

  it('has a hint that works, and a confirmation that says what it forbids', async () => {
    await open('Settings')
    await press(page, 'Change permissions.namespaces')
    await see('What users may do in the groups and rooms whose names begin with a prefix')
    const hint = await page.getByText('In YAML, such as').textContent()
    await page.getByLabel('Value', { exact: true }).fill(hint!.slice(hint!.indexOf('[')))
    await press(page, 'Continue')
    await see(warning)
    await dialog().getByRole('button', { name: 'Cancel' }).click()
    await press(page, 'Cancel')
  })

  it('gets the same warning on the command line', async () => {
    const value = '[{prefix: order-, allow: [send]}]'
    const { code, stderr } = await cli.run('config', 'set', 'permissions.namespaces', value)
    expect([code, stderr.replaceAll(/\s+/g, ' ')]).toEqual([0, expect.stringContaining(warning)])
    expect((await cli.run('config', 'unset', 'permissions.namespaces')).stderr).toBe('')
  })
})

describe('an alert', { timeout: 6 * stepMs }, () => {
  const alert = (text: string) =>
    page.getByRole('region', { name: 'Table of current alerts' }).getByRole('row', { name: text })

  async function follow(text: string, button: string): Promise<void> {
    await alert(text).getByRole('button', { name: button }).click()
    await press(page, 'Confirm')
    await alert(text).waitFor({ state: 'detached' })
  }

  it('about a failing webhook shows the command, and one about a paused webhook a button', async () => {
    await saveWebhook('/broken', 'shop')
    await open('Alerts')
    await eventually(async () => {
      await send()
      return await alert('Sink shop fails').locator('.note').allTextContents()
    }).toEqual(['Fix the receiver, and check it with ringset app events test shop.'])
    await settings.set({ 'events.paused': ['shop'] })
    await alert('Sink shop is paused').waitFor()
    const { findings } = await cli.status<{ findings: { code: string }[] }>()
    const paused = findings.find(({ code }) => code === 'SinkPaused')
    expect(paused).toMatchObject({ remedy: 'run `ringset app events resume shop`' })
    expect(paused).not.toHaveProperty('steps')
    await follow('Sink shop is paused', 'Resume shop')
    expect(await setting('events.paused')).toEqual([])
    await removeWebhook('shop')
  })

  it('about a deletion has a button that prevents it, even after a later change', async () => {
    await settings.set({ 'retention.maxCount': 1 }, '', true)
    await settings.set({ 'devices.web': 4 })
    await open('Alerts')
    await follow('will be deleted', 'Roll it back')
    expect(await setting('retention.maxCount')).toBe(0)
  })

  it("about a draining gateway is among the doctor's findings, with a button", async () => {
    const gateway = async () => (await test.status()).sets[0]!.transfers[0]!
    const { id } = await gateway()
    await cli.run('node', 'gateway', 'drain', id, '--force')
    const button = page.getByRole('button', { name: `Stop draining ${id}` })
    // The findings are cached for some seconds.
    await eventually(async () => {
      const answer = page.waitForResponse(/api\/doctor/)
      await page.reload()
      return await (await answer).text()
    }).toContain('Stop draining')
    await confirm(page, `Stop draining ${id}`)
    await button.waitFor({ state: 'detached' })
    await eventually(async () => (await gateway()).state).not.toBe('draining')
  })
})

describe('the console shows', { timeout: 6 * stepMs }, () => {
  it('the latency of messages that only the server API sends', async () => {
    await open('Metrics')
    const chart = page.getByRole('img', { name: /Acknowledgement latency/ })
    await eventually(async () => {
      await send()
      return await chart.getAttribute('aria-label')
    }).toMatch(/server API, median: [\d.]+\sm?s/)
  })

  it('a banned user who was never seen, and each other user once', async () => {
    const { api } = test.cluster.control
    for (const uid of ['ghost', 'pardoned', 'bob']) await api.banUser({ uid })
    await api.unbanUser({ uid: 'pardoned' })
    await open('People')
    await page.getByRole('row', { name: /ghost.*banned/ }).waitFor()
    const people = page.getByRole('region', { name: 'Table of people' }).getByRole('link')
    expect((await people.allTextContents()).sort()).toEqual(['ann', 'bob', 'ghost'])
  })

  it('older entries of the audit log only if there are any', async () => {
    const rows = page.getByRole('region', { name: 'Table of actions' }).locator('tbody tr')
    const older = page.getByRole('link', { name: 'Older' })
    const addUpTo = async (total: number, present: number) => {
      for (let i = present; i < total; i++) await test.cluster.control.api.kickUser({ uid: 'ann' })
    }
    await open('Audit log')
    await rows.first().waitFor()
    await addUpTo(50, await rows.count())
    await eventually(() => rows.count()).toBe(50)
    expect(await older.count()).toBe(0)
    await addUpTo(51, 50)
    await older.click()
    await eventually(() => rows.count()).toBe(1)
    expect(await older.count()).toBe(0)
  })
})
