import type { LogicClient } from '@ringset/sdk/internal/backend'
import type { Browser } from '@ringset/tools/playwright.ts'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { launchBrowser } from '../support/browser.ts'
import { type Person, visit } from '../support/page-person.ts'
import { TestCluster } from '../support/test-cluster.ts'

let cluster: TestCluster
let browser: Browser
let backend: LogicClient
let url: string
const problems: string[] = []

const api = () => cluster.cluster.control.api

beforeAll(async () => {
  ;[browser, cluster] = await Promise.all([launchBrowser(), TestCluster.startSmall()])
  url = (await cluster.status()).entries[0]!.url
  backend = cluster.logicClient()
})
afterAll(() => Promise.all([browser?.close(), cluster?.close()]))
afterEach(() => expect(problems.splice(0)).toEqual([]))

async function signIn(uid: string, isPhone = false): Promise<Person> {
  const person = await visit(browser, url, problems, { serviceWorkers: 'block', isPhone })
  await person.signIn(uid)
  await person.listed(/general/).waitFor()
  return person
}

async function makeGroup(group: string, uid: string, unread: number): Promise<void> {
  await api().createGroup({ group, owner: 'bob', members: [uid] })
  await Promise.all(
    Array.from({ length: unread }, (_, i) => backend.append({ uid: 'bob', group, body: `No ${i}` }))
  )
}

/** A thread that the user follows, with one unread reply. */
async function makeThread(group: string, uid: string): Promise<void> {
  await makeGroup(group, uid, 0)
  const { msgid: thread } = await backend.append({ uid, group, body: 'A question' })
  await backend.append({ uid: 'bob', group, body: { text: `Answer in ${group}`, thread } })
}

async function unreadIn(uid: string, group: string): Promise<number> {
  const { conversations } = await api().listConversations({ uid })
  return conversations.find(({ session }) => session === `group/${group}`)!.unread
}

it.for([
  ['keys', 'ann', false],
  ['touch', 'ines', true]
] as const)('%s lead through people, mentions, threads and the rest', async ([, uid, isPhone]) => {
  const named = (name: string) => `${uid}-${name}`
  await api().sendMessage({ from: 'carla', to: uid, text: 'Do you have a minute?' })
  await makeGroup(named('mention'), uid, 0)
  const body = { text: `@${uid} please look`, mentions: [uid] }
  await backend.append({ uid: 'bob', group: named('mention'), body })
  await makeThread(named('one'), uid)
  await makeThread(named('two'), uid)
  await makeGroup(named('archived'), uid, 1)
  const session = `group/${named('archived')}`
  await api().updateConversation({ uid, session, settings: { archived: true } })
  await makeGroup(named('long'), uid, 60)
  const other = cluster.client(uid)
  await other.connect()
  await other.setNotifyLevel('mentions')
  const person = await signIn(uid, isPhone)
  const { page } = person
  await page.getByRole('button', { name: 'Threads 2' }).waitFor()
  await page.getByRole('button', { name: 'Mentions 1' }).waitFor()
  const opened: string[] = []
  for (const text of ['a minute', 'please look', 'Answer in', 'Answer in', 'No 0', 'No 0']) {
    if (!isPhone) await page.keyboard.press('Alt+Shift+ArrowDown')
    else await page.getByRole('button', { name: opened.length > 0 ? /^Next/ : 'Catch up' }).tap()
    await expect.poll(() => page.url().split('#/')[1]).not.toBe(opened.at(-1))
    opened.push(page.url().split('#/')[1]!)
    await person.sees(text)
  }
  expect(opened.map(path => path.replace(`group/${uid}-`, '').replace(/=\d+/, ''))).toEqual([
    'carla',
    'mention',
    'two?thread',
    'one?thread',
    'long',
    'archived'
  ])
  // The flow has left the long group after its first screen.
  await expect.poll(() => unreadIn(uid, named('long'))).toBeLessThan(60)
  expect(await unreadIn(uid, named('long'))).toBeGreaterThan(30)
  expect(await person.violations()).toEqual([])
  await page.close()
})

it('a stop for a mention says so, and leads to it among many unread messages', async () => {
  const group = 'deep'
  await makeGroup(group, 'gail', 100)
  await backend.append({ uid: 'bob', group, body: { text: '@gail decide', mentions: ['gail'] } })
  await Promise.all(
    Array.from({ length: 29 }, () => backend.append({ uid: 'bob', group, body: 'more' }))
  )
  const gail = await signIn('gail')
  await gail.choose('Catch up')
  await gail.sees('You were mentioned')
  await gail.choose('Jump to mention')
  await gail.message('decide').locator(':focus').waitFor()
  await gail.picture('mention')
  await gail.page.close()
})

it('only messages that were on the screen become read', async () => {
  await makeGroup('busy', 'dora', 106)
  const dora = await signIn('dora')
  const { page } = dora
  const topPx = async () => (await page.locator('.separator.unread').boundingBox())!.y
  await dora.listed(/busy/).click()
  await expect.poll(() => unreadIn('dora', 'busy')).toBeLessThan(106)
  const [unread, top] = [await unreadIn('dora', 'busy'), await topPx()]
  while (!(await page.evaluate(`!!document.activeElement.closest('.scroller')`)))
    await page.keyboard.press('Shift+Tab')
  expect(await topPx()).toBeCloseTo(top, -1)

  await dora.field.press('PageDown')
  await expect.poll(() => unreadIn('dora', 'busy')).toBeLessThan(unread)
  const left = await unreadIn('dora', 'busy')
  expect(left).toBeGreaterThan(40)

  await page.locator('.scroller').press('End')
  const skipped = page.getByRole('button', { name: `First of ${left} unread` })
  await skipped.waitFor()
  expect(await dora.violations()).toEqual([])
  await skipped.click()
  await expect.poll(() => unreadIn('dora', 'busy')).toBeLessThan(left)
  expect(await unreadIn('dora', 'busy')).toBeGreaterThan(10)
  await page.locator('.to-end').click()
  await dora.choose('Mark as read')
  await expect.poll(() => unreadIn('dora', 'busy')).toBe(0)
  await page.close()
})

it('the list names unread people off screen, and Shift+Esc asks first', async () => {
  await api().sendMessage({ from: 'carla', to: 'finn', text: 'Still there?' })
  await Promise.all(Array.from({ length: 15 }, (_, i) => makeGroup(`newer-${i}`, 'finn', 1)))
  const finn = await signIn('finn')
  const sign = finn.page.getByRole('button', { name: 'Unread: carla' })
  await sign.waitFor()
  await finn.page.keyboard.press('Shift+Escape')
  await finn.dialog.getByText(/This includes 1[67] conversations/).waitFor()
  await finn.page.keyboard.press('Enter')
  await sign.click()
  await sign.waitFor({ state: 'detached' })
  expect(await unreadIn('finn', 'newer-0')).toBe(1)
  await finn.page.keyboard.press('Shift+Escape')
  await finn.choose('Mark as read')
  await expect.poll(() => finn.listed(/unread/).count()).toBe(0)
})

it('End goes to the newest of many unread messages at once', async () => {
  await makeGroup('long', 'elsa', 300)
  await backend.append({ uid: 'bob', group: 'long', body: 'The newest' })
  const elsa = await signIn('elsa')
  await elsa.listed(/long/).click()
  await elsa.page.locator('.separator.unread').waitFor()
  await elsa.page.locator('.scroller').press('End')
  await elsa.message('The newest').waitFor()
  await elsa.page.close()
})
