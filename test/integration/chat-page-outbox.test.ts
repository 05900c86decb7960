import type { BasicClient } from '@ringset/sdk/client'
import type { Browser, BrowserContext, Route, WebSocketRoute } from '@ringset/tools/playwright.ts'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { launchBrowser } from '../support/browser.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { Person } from '../support/page-person.ts'
import { TestCluster } from '../support/test-cluster.ts'

let cluster: TestCluster
let browser: Browser
let profile: BrowserContext
let url: string
let ann: Person
let bob: BasicClient
const problems: string[] = []

/** While it is `mute`, the server gets everything, and the browser gets no response. */
let link: 'up' | 'down' | 'mute' = 'up'
const sockets = new Set<WebSocketRoute>()
/** While this is set, it collects the uploads, which then make no progress. */
let heldUploads: Route[] | undefined

async function setLink(next: typeof link): Promise<void> {
  link = next
  if (next === 'mute') return
  for (const socket of sockets) await socket.close().catch(() => {})
  sockets.clear()
  if (next === 'down') return await ann.page.locator('.banner[data-shown=true]').waitFor()
  for (const page of profile.pages()) await page.evaluate(`dispatchEvent(new Event('online'))`)
}

async function openTab(): Promise<Person> {
  const page = await profile.newPage()
  await page.goto(`${url}#/group/plans`)
  return new Person(page)
}

/** Bob's view of the messages of a group that begin with a text. */
async function stored(start: string, group = 'plans'): Promise<string[]> {
  const { messages } = await bob.history({ group })
  return messages.map(({ text }) => text).filter(text => text.startsWith(start))
}

async function sendFile(person: Person, name: string, text: string): Promise<void> {
  const file = { name, mimeType: 'application/pdf', buffer: Buffer.from(name) }
  await person.page.locator('[type=file]').setInputFiles(file)
  await person.write(text)
}

const waiting = (text: string) => ann.page.locator('.message.waiting', { hasText: text })
async function actOnWaiting(text: string, action: string): Promise<void> {
  await waiting(text).locator('.bubble > p').click({ button: 'right' })
  await ann.choose(action)
}

beforeAll(async () => {
  ;[browser, cluster] = await Promise.all([launchBrowser(), TestCluster.startSmall()])
  url = `${(await cluster.status()).entries[0]!.url}/`
  for (const group of ['plans', 'other'])
    await cluster.cluster.control.api.createGroup({ group, owner: 'ann', members: ['bob'] })
  bob = cluster.client('bob')
  await bob.connect()
  profile = await browser.newContext({ viewport: { width: 1280, height: 1000 } })
  profile.setDefaultTimeout(hangTimeoutMs(20_000))
  profile.on('weberror', error => problems.push(`${error.error().stack}`))
  await profile.route('**/v1/**', route => {
    if (link !== 'up') return route.abort()
    const isUpload = route.request().method() === 'PUT'
    return isUpload && heldUploads ? void heldUploads.push(route) : route.continue()
  })
  // The page would use long polling while the WebSocket hangs.
  await profile.route(
    ({ origin }) => origin !== new URL(url).origin,
    route => route.abort()
  )
  await profile.routeWebSocket(/./, socket => {
    if (link !== 'up') return socket.close()
    sockets.add(socket)
    socket.connectToServer().onMessage(frame => link === 'up' && socket.send(frame))
  })
  ann = await openTab()
  await ann.signIn('ann')
  await ann.go('group/plans')
  await ann.page.evaluate('navigator.serviceWorker.ready.then(() => {})')
})
afterAll(async () => {
  await browser?.close()
  await cluster?.close()
})
afterEach(() => expect(problems.splice(0)).toEqual([]))

it('two tabs send a file once, in order, and not after its removal', async () => {
  heldUploads = []
  await sendFile(ann, 'kept.pdf', 'Tabs: the file')
  await sendFile(ann, 'removed.pdf', 'Tabs: removed')
  const first = ann
  ann = await openTab()
  await ann.sees('removed.pdf')
  await ann.write('Tabs: the text')
  await first.sees('Tabs: the text')
  await first.choose('Remove removed.pdf')
  await ann.page.getByText('removed.pdf').waitFor({ state: 'detached' })
  await first.field.fill('')
  expect(heldUploads, 'only the first tab uploads').toHaveLength(2)
  heldUploads = undefined
  await first.page.close()
  await expect.poll(() => stored('Tabs')).toEqual(['Tabs: the file', 'Tabs: the text'])
  await ann.page.getByRole('button', { name: /^Download.*kept.pdf/ }).waitFor()
})

it('a message that is deleted while the server hangs is recalled', async () => {
  await setLink('mute')
  await ann.write('Hang: oops')
  await expect.poll(() => stored('Hang')).toEqual(['Hang: oops'])
  await actOnWaiting('Hang: oops', 'Delete')
  await ann.write('Hang: next')
  await setLink('up')
  await expect.poll(() => stored('Hang')).toEqual(['Hang: next'])
  await ann.sees('This message was deleted')
})

it('everything that is done during an outage takes effect in order, or can be undone', async () => {
  for (const text of ['Out: old', 'Out: wrong', 'Out: stays']) await ann.write(text)
  await ann.message('Out: stays').waitFor()
  await setLink('down')
  await ann.act('Out: old', 'Edit')
  await ann.field.fill('Out: new')
  await ann.field.press('Enter')
  await ann.act('Out: wrong', 'Delete', 'Delete')
  for (const text of ['Out: old', 'Out: wrong']) await ann.act(text, 'Forward', 'other')

  await ann.act('Out: stays', 'Pin')
  await ann.choose('Undo')
  await ann.act('Out: stays', 'Delete', 'Delete')
  await ann.choose('Undo')
  await ann.write('Out: a tpyo')
  await ann.write('Out: last')
  await actOnWaiting('Out: a tpyo', 'Edit')
  await ann.field.fill('Out: a typo')
  await ann.field.press('Enter')
  await waiting('Out: a typo').waitFor()
  await ann.choose(/^Download.*kept.pdf/)
  await ann.page.getByText('You can download this file when you are connected').first().waitFor()
  expect(await ann.violations()).toEqual([])

  await ann.act('Out: stays', 'Reply in thread')
  await ann.page.locator('.thread').getByRole('textbox').fill('In the thread')
  await ann.go('user/dora')
  await ann.page.getByRole('textbox', { name: /dora/ }).fill('Hello, Dora')
  await ann.choose('Send')
  await ann.page.reload()
  await ann.listed(/plans.*Draft.*In the thread/).waitFor()
  await ann.listed(/dora.*Not sent yet.*Hello, Dora/).waitFor()

  await setLink('up')
  const texts = ['Out: new', 'Out: stays', 'Out: a typo', 'Out: last']
  await expect.poll(() => stored('Out')).toEqual(texts)
  await ann.listed(/other.*not forwarded/).waitFor()
  expect(await stored('Out', 'other')).toEqual(['Out: new'])
  const { messages } = await bob.history({ group: 'plans' })
  expect(messages.filter(({ pinned }) => pinned)).toEqual([])
})
