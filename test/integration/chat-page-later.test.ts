import { Schedule } from '@ringset/sdk/client'
import type { BasicClient } from '@ringset/sdk/internal/client'
import type { Browser } from '@ringset/tools/playwright.ts'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { launchBrowser } from '../support/browser.ts'
import { CommandLine } from '../support/command-line.ts'
import { type Person, visit } from '../support/page-person.ts'
import { TestCluster } from '../support/test-cluster.ts'

let cluster: TestCluster
let browser: Browser
/** Ann at a desk, and on a phone. */
let desk: Person
let phone: Person
let bob: BasicClient
let schedule: Schedule
const timezoneId = 'America/New_York'
const listName = 'Reminders and scheduled messages'
const problems: string[] = []
const poll = <T>(read: () => T) => expect.poll(read, { timeout: 20_000 })
const posted = async () =>
  (await bob.history('group/lake', { newest: 20 })).messages.map(({ text }) => text)
const hourOf = (atMs: number) =>
  new Date(atMs).toLocaleTimeString('en-GB', { timeZone: timezoneId })

async function check(name: string, people = [desk, phone]): Promise<void> {
  for (const person of people) {
    expect(await person.violations()).toEqual([])
    await person.picture(name)
  }
}

beforeAll(async () => {
  browser = await launchBrowser()
  cluster = await TestCluster.startSmall()
  const { url } = (await cluster.status()).entries[0]!
  desk = await visit(browser, url, problems, { timezoneId })
  phone = await visit(browser, url, problems, { timezoneId, isPhone: true })
  await Promise.all([desk.signIn('ann'), phone.signIn('ann')])
  schedule = new Schedule(cluster.client('ann', { entry: url }))
  bob = cluster.client('bob')
  await bob.connect()
  await bob.group('lake').create({ members: ['ann'] })
  await bob.send({ group: 'lake' }, 'Who books the boat?')
  await Promise.all([desk.go('group/lake'), phone.go('group/lake')])
})
afterAll(async () => {
  await browser?.close()
  await cluster?.close()
})
afterEach(() => expect(problems.splice(0)).toEqual([]))

it('/remind sets a reminder, and an unknown command is held back', async () => {
  await desk.write('/remind me tomorrow at 9 to ask for a raise')
  await desk.dialog.getByText(/9:00/).waitFor()
  expect(await schedule.list()).toEqual([])
  await desk.page.keyboard.press('Enter')
  await poll(() => schedule.list()).toHaveLength(1)
  const [reminder] = await schedule.list()
  expect([reminder!.content.text, hourOf(reminder!.atMs)]).toEqual(['ask for a raise', '09:00:00'])
  for (const person of [desk, phone]) {
    await person.write('/remnid me to resign')
    await person.dialog.getByText('/remnid is not a command').waitFor()
  }
  await check('unknown-command')
  await Promise.all([phone.choose('Cancel'), desk.choose('Cancel')])
  expect(await desk.field.inputValue()).toBe('/remnid me to resign')
  await desk.write('/shrug')
  await desk.choose('Send as a message')
  await poll(posted).toHaveLength(2)
  await desk.write('/etc/hosts has it')
  await poll(posted).toEqual(['Who books the boat?', '/shrug', '/etc/hosts has it'])
})

it('a message is scheduled, changed and cancelled', async () => {
  for (const [person, text] of [
    [desk, 'Good morning, @bob. The boat is booked.'],
    [phone, 'Bring a towel']
  ] as const) {
    await person.field.fill(text)
    await person.picture('composer')
    await person.choose('Send later', 'Monday morning')
  }
  await check('send-later')
  await Promise.all([desk.choose('Schedule'), phone.choose('Schedule')])
  await poll(() => desk.field.inputValue()).toBe('')
  await desk.choose(listName)
  const row = (text: string) => desk.view.locator('li', { hasText: text })
  await row('Good morning').getByRole('button', { name: 'Edit scheduled message' }).click()
  await desk.dialog.getByLabel('Message').fill('Good morning, @bob. The ferry is booked.')
  await desk.choose('Save')
  await row('ferry').waitFor()
  await desk.choose('Close', listName)
  await row('towel').getByRole('button', { name: 'Delete scheduled message' }).click()
  await desk.choose('Delete')
  await row('towel').waitFor({ state: 'detached' })
  const messages = (await schedule.list()).filter(({ kind }) => kind === 'message')
  expect(messages).toMatchObject([
    { content: { text: expect.stringContaining('ferry'), mentions: ['bob'] } }
  ])
})

it('a lost answer schedules one message, which its conversation shows and can send now', async () => {
  const path = '**/v1/schedule-message'
  const context = phone.page.context()
  await context.route(path, route =>
    route
      .fetch()
      .then(() => route.abort())
      .catch(() => {})
  )
  await phone.field.fill('Only once')
  await phone.choose('Send later', 'Schedule')
  const scheduled = async () =>
    (await schedule.list()).filter(one => one.content.text === 'Only once')
  await poll(scheduled).toHaveLength(1)
  await phone.page.reload()
  const row = phone.page.locator('.scheduled-here > li', { hasText: 'Only once' })
  await row.getByText('Not scheduled yet').waitFor()
  await context.unroute(path)
  await row.getByText('Not scheduled yet').waitFor({ state: 'detached' })
  expect(await scheduled()).toHaveLength(1)
  await check('scheduled', [phone])
  await row.getByRole('button', { name: 'Send now' }).click()
  const neighbour = phone.page.locator('.scheduled-here > li', { hasText: 'ferry' })
  await neighbour.getByRole('button', { name: 'Send now' }).dispatchEvent('click', { detail: 2 })
  await phone.message('Only once').waitFor()
  const ferry = (await schedule.list()).find(({ content }) => content.text.includes('ferry'))
  expect(ferry?.atMs).toBeGreaterThan(Date.now())
})

it('the notes show a reminder without recalled text, and why a message was not sent', async () => {
  await desk.act('Who books', 'Remind me')
  await phone.message('Who books').locator('.bubble').click()
  await phone.choose('Remind me')
  await phone.dialog.getByLabel('Note').waitFor()
  await check('remind')
  await phone.choose('Cancel')
  await desk.dialog.getByLabel('Note').fill('Answer Bob')
  await desk.choose('In 1 hour', 'Set reminder')
  await desk.view.getByText('Who books').waitFor()
  await desk.picture('waiting')
  await desk.choose('Close')
  await cluster.cluster.control.api.muteGroupMembers({ group: 'lake', uids: ['ann'] })
  for (const { id, kind, about } of await schedule.list()) {
    if (about || kind === 'message') await schedule.change(id, { time: { atMs: Date.now() } })
  }
  await desk.listed(/2 unread/).waitFor()
  await Promise.all([desk.go('ann'), phone.go('ann')])
  for (const person of [desk, phone])
    await Promise.all([person.sees('Who books'), person.sees('was not sent')])
  await check('notes')
  await phone.choose('Snooze', 'In 1 hour', 'Set reminder')
  await desk.sees(/^Snoozed$/)
  await poll(async () => (await schedule.list()).filter(({ about }) => about)).toHaveLength(1)
  await bob.recall({ group: 'lake' }, 2)
  await desk.page.locator('main').getByText('Who books').waitFor({ state: 'detached' })
  for (const person of [desk, phone]) {
    await person.choose('View message')
    await person.view.getByText('ferry').waitFor()
  }
  await check('list')
})

it('the page offers no timer and no upload while these features are off', async () => {
  const { page } = desk
  const offered = page
    .getByRole('menuitem', { name: 'Disappearing messages' })
    .or(page.getByLabel('Attach files'))
  await desk.choose('Conversation menu')
  await poll(() => offered.count()).toBe(2)

  const cli = new CommandLine(cluster.directory, cluster.directory)
  await cli.json('config', 'set', 'retention.usersMaySet', 'false', 'files.enabled', 'false')
  await page.reload()
  await desk.field.waitFor()
  await poll(() => offered.count()).toBe(0)
  await desk.choose('Conversation menu')
  await page.getByRole('menuitem').first().waitFor()
  expect(await offered.count()).toBe(0)
})
