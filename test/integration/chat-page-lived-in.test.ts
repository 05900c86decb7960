import type { Browser } from '@ringset/tools/playwright.ts'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { launchBrowser, storedTexts } from '../support/browser.ts'
import { fillTeam, teamDirectory } from '../support/lived-in-team.ts'
import { type Person, visit } from '../support/page-person.ts'
import { TestCluster } from '../support/test-cluster.ts'

let cluster: TestCluster
let browser: Browser
let ann: Person
/** Uses a phone, and is in no group. */
let eve: Person
const problems: string[] = []

const api = () => cluster.cluster.control.api
const lines = () => ann.page.locator('.one-line .name').allTextContents()

async function inspect(person: Person, name: string): Promise<void> {
  const faults = await person.violations()
  problems.push(...faults.map(text => `${name} ${person.page.viewportSize()!.width}: ${text}`))
  await person.picture(`lived-${name}`)
}

beforeAll(async () => {
  ;[browser, cluster] = await Promise.all([
    launchBrowser(),
    TestCluster.startSmall({ directory: teamDirectory })
  ])
  const { url } = (await cluster.status()).entries[0]!
  ;[ann, eve] = await Promise.all([
    visit(browser, url, problems, { serviceWorkers: 'block' }),
    visit(browser, url, problems, { serviceWorkers: 'block', isPhone: true }),
    fillTeam(cluster)
  ])
  await Promise.all([ann.signIn('ann'), eve.signIn('eve')])
  await ann.listed(/general/).waitFor()
})
afterAll(() => Promise.all([browser?.close(), cluster?.close()]))
afterEach(() => expect(problems.splice(0)).toEqual([]))

it('the list has sections that stay in place, and keys for the next unread one', async () => {
  await ann.listed(/^wins/).click({ button: 'right' })
  await ann.choose('Star')
  await expect
    .poll(async () => (await lines()).slice(0, 3))
    .toEqual(['wins', 'announcements', 'books'])
  await expect.poll(async () => (await lines()).length).toBe(61)
  const visibleLines = await ann.page.evaluate<number>(`{
    const list = document.querySelector('.sidebar nav')
    list.scrollTop = 0
    const { bottom } = list.getBoundingClientRect()
    ;[...list.querySelectorAll('a')].filter(line => line.getBoundingClientRect().bottom <= bottom).length
  }`)
  expect(visibleLines).toBeGreaterThanOrEqual(22)
  const before = (await lines()).slice(0, 35)
  await api().sendMessage({ from: 'bob', group: 'travel', text: 'Booked' })
  await ann.listed(/^travel.*unread/).waitFor()
  expect((await lines()).slice(0, 35)).toEqual(before)
  await ann.listed(/^announcements/).click()
  await ann.page.keyboard.press('Alt+Shift+ArrowDown')
  await ann.page.getByRole('main', { name: /^Conversation with/ }).waitFor()
  await ann.choose(/^Groups \d/)
  await ann.listed(/^announcements/).waitFor({ state: 'detached' })
  await ann.listed(/^travel/).waitFor()
  await inspect(ann, 'folded')
  await ann.choose(/^Groups \d/)
})

const shown = (selector: string) => (person: Person) =>
  person.page.locator(selector).last().waitFor()

/** Each view begins at the list, or at the conversation with this path. */
const views: Record<string, [path: string, enter: (person: Person) => Promise<unknown>]> = {
  list: ['', shown('.conversation-item')],
  'end-of-list': [
    '',
    async ({ page }) => {
      await page.locator('.sidebar nav').hover()
      await page.mouse.wheel(0, 9_000)
      await page.locator('.conversation-item').last().click()
      await page.locator('.message').last().waitFor()
    }
  ],
  group: ['group/engineering', shown('.message')],
  'long-name': ['maximiliane', shown('.message')],
  thread: [
    'group/project-migration-of-the-billing-system-to-the-new-platform?thread=4',
    shown('.thread .message')
  ],
  members: [
    'group/engineering',
    person => person.choose('Members and settings').then(() => shown('.dialog .person')(person))
  ],
  menu: ['group/engineering', person => person.choose('Conversation menu')],
  mentions: ['', person => person.choose(/^Mentions/).then(() => shown('.listed-message')(person))],
  people: ['', person => person.choose('People').then(() => shown('.dialog .online')(person))],
  'open-groups': [
    '',
    person =>
      person.choose('Groups and rooms', 'Browse groups').then(() => shown('.team-row')(person))
  ],
  settings: [
    '',
    person => person.choose('Settings', 'Appearance').then(() => shown('[name=list]')(person))
  ],
  search: [
    '',
    async ({ page, view }) => {
      await page.keyboard.press('Control+Shift+F')
      await view.getByRole('searchbox').fill('"launch plan" in:#engineering')
      await page.keyboard.press('Enter')
      await view.getByRole('listitem').first().waitFor()
      expect(await view.getByRole('listitem').filter({ hasText: 'plan for' }).count()).toBe(0)
    }
  ]
}

it.for([390, 1280])('no view scrolls the document or hides a control at %i px', async width => {
  const { page } = ann
  await page.setViewportSize({ width, height: 800 })
  for (const [name, [path, enter]] of Object.entries(views)) {
    await ann.go(path)
    await enter(ann)
    await inspect(ann, name)
    if ((await page.locator('dialog[open]').count()) > 0) await page.keyboard.press('Escape')
    else if (await ann.view.isVisible()) await ann.choose('Close')
  }
})

it.for([390, 1280])('catching up and reading offline fit at %i px', async width => {
  const { page } = ann
  await page.setViewportSize({ width, height: 800 })
  await ann.go('')
  const group = width === 390 ? 'mobile' : 'product'
  for (let i = 1; i <= 70; i++) {
    const from = ['bob', 'mei', 'carla'][i % 3]!
    await api().sendMessage({ from, group, text: `Point ${i} of the review is done.` })
  }
  await page.locator('.sidebar nav').evaluate(list => list.scrollTo({ top: 0 }))
  await page.locator('.unread-sign').waitFor()
  await inspect(ann, 'unread-sign')
  await ann.choose('Catch up')
  await page.getByRole('button', { name: /^Next/ }).waitFor()
  await inspect(ann, 'catch-up')
  await ann.go(`group/${group}`)
  await page.locator('.to-end').click()
  await page.locator('.skipped').waitFor()
  await inspect(ann, 'skipped')
  await page.keyboard.press('Shift+Escape')
  await inspect(ann, 'read-all')
  await ann.choose('Cancel')
  await expect.poll(() => storedTexts(page)).toContain('kept/history/group/engineering')
  await page.context().setOffline(true)
  await ann.go('group/engineering')
  await page.getByText('No connection').waitFor()
  await page.getByText('Earlier messages are not on this device').scrollIntoViewIfNeeded()
  await inspect(ann, 'offline')
  await page.context().setOffline(false)
  await page.getByText('No connection').waitFor({ state: 'detached' })
})

it('a colleague reads an open group before joining, and sees who is online', async () => {
  await api().updateGroup({ group: 'design', settings: { reading: 'anyone' } })
  const { msgid } = await api().sendMessage({ from: 'bob', group: 'design', text: 'Which blue?' })
  await cluster
    .logicClient()
    .append({ uid: 'mei', group: 'design', body: { text: 'The darker one', thread: msgid } })
  await eve.choose('Groups and rooms', 'Browse groups', 'View design')
  await eve.message('Which blue?').waitFor()
  await api().sendMessage({ from: 'bob', group: 'design', text: 'Decided' })
  await eve.message('Decided').waitFor()
  await expect.poll(() => eve.page.locator('.to-end').count()).toBe(0)
  await inspect(eve, 'visitor')
  await eve.choose(/^1 reply/)
  await eve.sees('The darker one')
  await eve.go('ann')
  await eve.sees('online')
  await eve.go('group/design')
  await eve.choose('Join', 'Members and settings')
  await eve.dialog.getByRole('button', { name: 'Add people' }).waitFor()
  await eve.go('')
})

it('a colleague who hides or blocks appears offline', async () => {
  const [julia, ivan, hana, giulia] = ['julia', 'ivan', 'hana', 'giulia'].map(uid =>
    cluster.client(uid)
  )
  await Promise.all([julia, ivan, hana, giulia].map(client => client!.connect()))
  await Promise.all([ivan!.block('julia'), hana!.showPresence(false)])
  const seen: Record<string, boolean> = {}
  julia!.on('presence', ({ uid, online }) => Object.assign(seen, { [uid]: online }))
  julia!.watchPresence(['ivan', 'hana', 'giulia'])
  await expect.poll(() => seen).toEqual({ ivan: false, hana: false, giulia: true })
})

it('a mention reaches the person who is added for it, and slow mode shows its wait', async () => {
  await api().updateGroup({ group: 'legal', settings: { history: 'joined', slowMode: '1h' } })
  await ann.go('group/legal')
  await ann.write('@eve can you approve this?')
  await ann.sees('Eve Ek')
  await inspect(ann, 'outsider')
  await ann.choose('Add to group')
  await eve.listed(/legal.*1 mention/).click()
  await eve.message('can you approve this?').waitFor()
  await eve.sees('1 hour between your messages')
  await eve.write('Approved')
  await eve.sees(/you can send again in (59|1:00):/)
  await eve.field.fill('Also')
  expect(await eve.page.getByRole('button', { name: 'Send', exact: true }).isDisabled()).toBe(true)
  await inspect(eve, 'slow-mode')
})

it('notes to oneself take formats from keys and buttons', async () => {
  const { keyboard } = ann.page
  await keyboard.press('Control+k')
  await keyboard.type('ann\n')
  await ann.sees('This is your own space')
  for (const keys of ['Control+b', 'a', 'Control+b', 'Space', 'Control+i', 'b', 'Control+i'])
    await keyboard.press(keys)
  await ann.choose('Quote')
  expect(await ann.field.inputValue()).toBe('> **a** *b*')
  await keyboard.press('Enter')
  await ann.page.locator('.message[data-msgid] blockquote strong').waitFor()
  await ann.listed(/^Notes to yourself$/).waitFor()
  await inspect(ann, 'notes')
  await ann.choose('Team menu', 'Mark all as read', 'Mark as read')
  await expect.poll(() => ann.listed(/unread/).count()).toBe(0)
})
