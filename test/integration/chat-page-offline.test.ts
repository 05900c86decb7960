import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import type { Browser, BrowserContext } from '@ringset/tools/playwright.ts'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { launchBrowser, storedTexts } from '../support/browser.ts'
import { Person } from '../support/page-person.ts'
import { TestCluster } from '../support/test-cluster.ts'

let cluster: TestCluster
let browser: Browser
let profile: BrowserContext
let backend: LogicClient
let ann: Person
let entry: string
let url: string
let root: number
const problems: string[] = []

let isDown = false
let isExpired = false
/** The offline mode of the browser does not cover all requests of a service worker. */
const proxy = createServer((incoming, outgoing) => {
  if (isDown) return void outgoing.destroy()
  const code = { '/v1/token': 'TOKEN_EXPIRED', '/v1/login': 'SIGN_IN_REFUSED' }[incoming.url!]
  if (isExpired && code) return void outgoing.writeHead(401).end(JSON.stringify({ code }))
  const { host, origin, ...headers } = incoming.headers
  const options = { method: incoming.method, headers }
  const forwarded = request(new URL(incoming.url!, entry), options, answer => {
    answer.pipe(outgoing.writeHead(answer.statusCode!, answer.headers))
  })
  incoming.pipe(forwarded).on('error', () => outgoing.destroy())
})

const api = () => cluster.cluster.control.api
const stored = () => storedTexts(ann.page)
const write = (group: string, body: string | { text: string; thread: number }) =>
  backend.append({ uid: 'bob', group, body })

async function openTab(): Promise<Person> {
  const page = await profile.newPage()
  await page.goto(url)
  return new Person(page)
}

async function setOffline(isOffline: boolean): Promise<void> {
  isDown = isOffline
  await profile.setOffline(isOffline)
}

beforeAll(async () => {
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/`
  ;[browser, cluster] = await Promise.all([
    launchBrowser(),
    TestCluster.startSmall({ cluster: { name: 'test', origins: [new URL(url).origin] } })
  ])
  entry = (await cluster.status()).entries[0]!.url
  backend = cluster.logicClient()
  for (const group of ['long', 'plans', 'club'])
    await api().createGroup({ group, owner: 'bob', members: ['ann'] })
  await Promise.all(Array.from({ length: 80 }, (_, i) => write('long', `Line ${i}.`)))
  await write('club', 'Only for members')
  root = (await write('plans', 'Where do we meet?')).msgid
  await write('plans', { text: 'At the lake', thread: root })
  await api().sendMessage({ from: 'carla', to: 'ann', text: 'Before the first sign-in' })
  profile = await browser.newContext({ viewport: { width: 1280, height: 800 } })
  profile.setDefaultTimeout(20_000)
  profile.on('weberror', error => problems.push(`${error.error().stack}`))
  ann = await openTab()
  await ann.signIn('ann')
  await ann.page.evaluate('navigator.serviceWorker.ready.then(() => {})')
})
afterAll(async () => {
  await browser?.close()
  proxy.close()
  await cluster?.close()
})
afterEach(() => expect(problems.splice(0)).toEqual([]))

it('conversations and threads that were never opened are readable offline', async () => {
  for (const text of ['Line 40.', 'At the lake', 'Only for members'])
    await expect.poll(stored).toContain(text)
  const { msgid } = await write('plans', 'At nine')
  await backend.edit({ uid: 'bob', group: 'plans', msgid, body: 'At ten' })
  await backend.react({ uid: 'bob', group: 'plans', msgid, emoji: '🎉' })
  await expect.poll(stored).toContain('At ten')
  await write('plans', 'The last word')
  await expect.poll(stored).toContain('The last word')
  expect(await stored()).not.toContain('At nine')
  await setOffline(true)
  await ann.page.reload()
  await ann.listed(/carla/).click()
  await ann.sees('Before the first sign-in')
  await ann.listed(/plans.*The last word/).click()
  for (const text of ['Where do we meet?', 'At ten', '🎉', 'The last word']) await ann.sees(text)
  await ann.choose(/^1 reply/)
  await ann.sees('At the lake')
  await ann.listed(/long/).click()
  await ann.sees('Earlier messages are not on this device')
  await ann.sees('Earlier unread messages are not on this device')
  expect(await ann.violations()).toEqual([])
})

it('what was seen offline becomes read, but not the messages that the copy lacks', async () => {
  await setOffline(false)
  await ann.page.evaluate(`dispatchEvent(new Event('online'))`)
  const unread = async () => {
    const { conversations } = await api().listConversations({ uid: 'ann' })
    return Object.fromEntries(conversations.map(({ session, unread }) => [session, unread]))
  }
  await expect.poll(unread).toMatchObject({ 'p2p/ann/carla': 0, 'group/plans': 0 })
  await expect.poll(async () => (await unread())['group/long']).toBeLessThan(80)
  expect((await unread())['group/long']).toBeGreaterThan(40)
})

it('a copy with an outdated read cursor moves on to the first unread message', async () => {
  await api().createGroup({ group: 'news', owner: 'bob', members: ['ann'] })
  const sent = await Promise.all(
    Array.from({ length: 45 }, (_, i) => write('news', `News ${i}.\nMore\nMore`))
  )
  await expect.poll(stored).toContain('News 44.')
  await setOffline(true)
  await ann.page.reload()
  await ann.listed(/news/).click()
  const isInView = async (index: number): Promise<boolean> => {
    const view = (await ann.page.locator('.scroller').boundingBox())!
    const { y } = (await ann.page.locator('.bubble', { hasText: `News ${index}.` }).boundingBox())!
    return y >= view.y && y < view.y + view.height
  }
  expect([await isInView(0), await isInView(31)]).toEqual([true, false])
  await api().markRead({ uid: 'ann', session: 'group/news', msgid: sent[30]!.msgid })
  await setOffline(false)
  await ann.page.evaluate(`dispatchEvent(new Event('online'))`)
  await expect.poll(() => isInView(31)).toBe(true)
})

it('the next tab takes over the copy, and deletes what the user can no longer read', async () => {
  const first = ann
  ann = await openTab()
  await ann.listed(/club/).waitFor()
  const { msgid } = await write('plans', 'The password')
  await expect.poll(stored).toContain('The password')
  await first.page.close()
  await backend.recall({ uid: 'bob', group: 'plans', msgid })
  await api().removeGroupMembers({ group: 'club', uids: ['ann'] })
  await expect.poll(stored).not.toMatch(/The password|Only for members/)
  expect(await stored()).toContain('At ten')
})

it('an edit, a reaction and a deletion wait through an outage and a reload', async () => {
  await ann.listed(/carla/).click()
  await ann.sees('Before the first sign-in')
  const texts = ['A typo', 'A mistake', 'Until later']
  for (const text of texts) await api().sendMessage({ from: 'ann', to: 'carla', text })
  for (const text of texts) await expect.poll(stored).toContain(text)
  await setOffline(true)
  await ann.page.reload()
  await ann.act('A typo', 'Edit')
  await ann.field.fill('Corrected')
  await ann.field.press('Enter')
  await ann.act('Before the first sign-in', 'React with 👍')
  await ann.act('A mistake', 'Delete', 'Delete')
  const waiting = () => ann.page.locator('.unsent-change').allTextContents()
  const lines = ['reaction 👍', 'edit to Corrected', 'deletion'].map(
    what => `Not sent yet: ${what}`
  )
  await expect.poll(waiting).toEqual(lines)
  await ann.page.reload()
  await expect.poll(waiting).toEqual(lines)
  expect(await ann.field.inputValue()).toBe('')
  const other = await openTab()
  await other.listed(/carla/).click()
  await other.sees('Not sent yet: deletion')
  const carla = cluster.client('carla')
  const updates: string[] = []
  carla.on('update', ({ kind }) => updates.push(kind))
  await carla.connect()
  await setOffline(false)
  await ann.page.evaluate(`dispatchEvent(new Event('online'))`)
  await ann.message('Corrected').waitFor()
  await ann.page.getByRole('button', { name: '👍 1' }).waitFor()
  await ann.sees('This message was deleted')
  await expect.poll(waiting).toEqual([])
  await expect.poll(() => updates).toContain('recall')
  expect(updates, 'two tabs send each change once').toEqual(['edit', 'react', 'recall'])
  await other.page.close()
})

it('a waiting forward is sent only if its original is still there', async () => {
  await api().createGroup({ group: 'source', owner: 'bob', members: ['ann'] })
  await write('source', 'A true claim')
  const { msgid } = await write('source', 'A wrong claim')
  await ann.listed(/source/).click()
  await expect.poll(stored).toContain('A wrong claim')
  await setOffline(true)
  await ann.page.reload()
  for (const text of ['A wrong claim', 'A true claim']) await ann.act(text, 'Forward', 'carla')
  await ann.page.reload()
  await backend.recall({ uid: 'bob', group: 'source', msgid })
  await setOffline(false)
  await ann.page.evaluate(`dispatchEvent(new Event('online'))`)
  await ann.listed(/carla.*Not sent.*not forwarded/).click()
  await ann.page.getByRole('main', { name: /carla/ }).getByText('A true claim').waitFor()
  const carla = cluster.client('carla')
  await carla.connect()
  const { messages } = await carla.history({ to: 'ann' })
  expect(messages.map(({ text }) => text)).not.toContain('A wrong claim')
  const refusal = ann.page.locator('.waiting-message', { hasText: /not forwarded.*deleted/ })
  await refusal.getByRole('button', { name: 'Cancel' }).click()
  await ann.listed(/carla.*A true claim/).waitFor()
})

it('the log for screen readers drops a deleted message', async () => {
  const log = () => ann.page.locator('.for-screen-readers[role=log]').textContent()
  const { msgid } = await write('plans', 'Said in haste')
  await expect.poll(log).toContain('Said in haste')
  await backend.recall({ uid: 'bob', group: 'plans', msgid })
  await expect.poll(log).toBe('')
})

it('the copy of earlier releases is deleted', async () => {
  await ann.page.evaluate(`caches.open('ringset user ${url} 1 ann').then(cache => Promise.all(
    ['list', 'items%20group%2Fclub'].map(key => cache.put('stored?' + key, Response.json('Old copy')))
  ))`)
  expect(await stored()).toContain('Old copy')
  await ann.page.reload()
  await expect.poll(stored).not.toContain('Old copy')
})

/** Reloads the page on a device whose clock is this far ahead. */
async function reloadLater(laterMs: number): Promise<void> {
  await ann.page.clock.setSystemTime(Date.now() + laterMs)
  await ann.page.reload()
}

it('damage costs only the copy, which is read again', async () => {
  await ann.page.goto(`${url}v1/sign-in`)
  await ann.page.evaluate(`(async () => {
    const { name } = (await indexedDB.databases()).find(({ name }) => name.endsWith(' ann'))
    const { target } = await new Promise(done => { indexedDB.open(name).onsuccess = done })
    const transaction = target.result.transaction('values', 'readwrite')
    transaction.objectStore('values').put('\\0', 'nextClientMsgId')
    await new Promise(done => { transaction.oncomplete = done })
    target.result.close()
  })()`)
  await ann.page.goto(url)
  await write('plans', 'After the repair')
  for (const text of ['After the repair', 'At ten']) await expect.poll(stored).toContain(text)
})

it('a timer deletes its message without a network, and an expired sign-in deletes nothing', async () => {
  await backend.setRetention('group/plans', { maxAgeMs: 3_600_000 })
  await write('plans', 'For an hour')
  await expect.poll(stored).toContain('For an hour')
  await setOffline(true)
  await reloadLater(86_400_000)
  await ann.listed(/plans/).click()
  await ann.sees('At ten')
  expect(await ann.page.content()).not.toContain('For an hour')
  await expect.poll(stored).not.toContain('For an hour')

  isExpired = true
  await setOffline(false)
  await ann.page.reload()
  await ann.page.getByRole('button', { name: 'Sign in' }).waitFor()
  expect(await stored()).toContain('At ten')
  isExpired = false
  await reloadLater(0)
  await ann.signIn('ann')
})

it.for([
  ['a sign-out by an operator', 'signOut'],
  ['a ban', 'ban']
] as const)('%s deletes all messages', async ([, change]) => {
  if (change === 'ban') await ann.signIn('ann')
  await expect.poll(stored).toContain('At ten')
  await api()[`${change}User`]({ uid: 'ann' })
  await expect.poll(stored).not.toMatch(/At ten|Line|The last word|first sign-in/)
})
