import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import { type BasicClient, Files, Push } from '@ringset/sdk/internal/client'
import type { Browser, BrowserContext, Page } from '@ringset/tools/playwright.ts'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { Directory } from '../../src/sdk/client/directory/directory.ts'
import { launchBrowser, openSettings, storedTexts } from '../support/browser.ts'
import { BrowserPush } from '../support/browser-push.ts'
import { allowLoopback, PushEndpoint } from '../support/push-endpoint.ts'
import { TestCluster } from '../support/test-cluster.ts'

const timeout = 20_000
/** If this variable is set, the test saves screenshots in that directory. */
const pictures = process.env.RINGSET_PICTURES

let cluster: TestCluster
let endpoint: PushEndpoint
let browser: Browser
let profile: BrowserContext
let push: BrowserPush
let page: Page
let ann: BasicClient
let backend: LogicClient
let entry: string
let url: string
const problems: string[] = []

/** Changes the files of the page, as another release does. */
let rewrite = (file: string): string => file
let isDown = false
/** The offline mode of the browser does not cover all requests of a service worker. */
const proxy = createServer((incoming, outgoing) => {
  if (isDown) return void outgoing.destroy()
  const { method, url: path = '' } = incoming
  const { host, origin, 'if-none-match': _, 'if-modified-since': __, ...headers } = incoming.headers
  const forwarded = request(new URL(path, entry), { method, headers }, async answer => {
    outgoing.writeHead(answer.statusCode!, answer.headers)
    if (path === '/' || path === '/service-worker.js') outgoing.end(rewrite(await text(answer)))
    else answer.pipe(outgoing)
  })
  incoming.pipe(forwarded).on('error', () => outgoing.destroy())
})

beforeAll(async () => {
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/`
  endpoint = await PushEndpoint.start()
  cluster = await TestCluster.startSmall({
    ...allowLoopback,
    push: { delayMs: 0, pauseMs: 0 },
    cluster: { name: 'test', origins: [new URL(url).origin] }
  })
  entry = (await cluster.status()).entries[0]!.url
  ann = cluster.client('ann', { entry })
  backend = cluster.logicClient()
  await ann.connect()
  await new Directory(ann).update({ name: 'Ann Lee', handle: 'ann' })
  browser = await launchBrowser()
  profile = await browser.newContext()
  profile.setDefaultTimeout(timeout)
  profile.on('weberror', error => problems.push(`${error.error().stack}`))
  profile.on('console', line => {
    if (/Content Security Policy|Trusted/.test(line.text())) problems.push(line.text())
  })
  push = await BrowserPush.attach(profile, url, endpoint)
})
afterAll(async () => {
  await browser?.close()
  proxy.close()
  endpoint?.close()
  await cluster?.close()
})
afterEach(() => expect(problems.splice(0)).toEqual([]))

const composer = () => page.getByRole('textbox', { name: /^Message to/ })
const bubble = (text: string) => page.locator('.message').getByText(text)
const cacheNames = () => page.evaluate<string[]>('caches.keys()')

const hasStore = async () => (await cacheNames()).some(name => name.startsWith('ringset user'))

const stored = () => storedTexts(page)

async function open(address = url): Promise<void> {
  page = await profile.newPage()
  await page.goto(address)
}

/** A device that still counts as online gets its notification only after 15 s. */
async function close(): Promise<void> {
  await page.close()
  await expect.poll(() => backend.lookup(['bob'])).toMatchObject([{ routes: [] }])
}

async function setOffline(isOffline: boolean): Promise<void> {
  isDown = isOffline
  await profile.setOffline(isOffline)
}

/** Only a person can click a notification, and only then may the worker open a window. */
function clickNotification(): Promise<void> {
  return push.inWorker(`registration.getNotifications().then(([notification]) => {
    clients.openWindow = async url => { self.opened = url }
    WindowClient.prototype.focus = async () => {}
    const event = new NotificationEvent('notificationclick', { notification })
    dispatchEvent(Object.assign(event, { waitUntil() {} }))
  })`)
}

/** Setting the badge is the last step of a push. */
const recordBadge = () =>
  push.inWorker('void (navigator.setAppBadge = async count => { self.badge = count })')

/** The next call of this method in the worker returns only after `OBJECT.resume()`. */
function holdResult(object: string, method: string): Promise<void> {
  return push.inWorker(`void (${object}.${method} = async argument => {
    delete ${object}.${method}
    const result = await ${object}.${method}(argument)
    await new Promise(resolve => { ${object}.resume = resolve })
    return result
  })`)
}

async function picture(name: string): Promise<void> {
  if (pictures) await page.screenshot({ path: join(pictures, `${name}.png`) })
}

describe('the installed chat page', () => {
  it('has a manifest, and subscribes its user', async () => {
    await open()
    await page.getByLabel('Name').fill('bob')
    await page.getByRole('button', { name: 'Sign in' }).click()
    await push.subscribe(page)
    const devTools = await profile.newCDPSession(page)
    const { installabilityErrors } = await devTools.send('Page.getInstallabilityErrors')
    expect(installabilityErrors.filter(({ errorId }) => errorId !== 'in-incognito')).toEqual([])
    expect(await devTools.send('Page.getAppManifest')).toMatchObject({
      errors: [],
      manifest: { name: 'ringset', startUrl: url }
    })
    await openSettings(page, 'Notifications')
    await page.getByRole('button', { name: 'Send a test' }).click()
    await push.notification('Notifications work on this device.')
    await picture('notifications')
    await clickNotification()
  })

  it('shows one notification for each conversation while it is closed', async () => {
    await close()
    await push.stopWorker()
    await ann.send({ to: 'bob' }, 'Are you **there**?')
    expect(await push.notification('Are you there?')).toMatchObject({ title: 'Ann Lee' })

    await recordBadge()
    const file = await new Files(ann).upload({ to: 'bob' }, new Blob(['a']), { name: 'plan.txt' })
    const { msgid } = await ann.send({ to: 'bob' }, { text: '', files: [file] })
    await push.notification('plan.txt')
    expect(await push.notifications()).toEqual([{ title: 'Ann Lee (2)', body: 'plan.txt' }])
    await expect.poll(() => push.inWorker('self.badge')).toBe(2)

    await ann.recall({ to: 'bob' }, msgid)
    await push.notification('A message was removed.')
    expect(await push.notifications()).toHaveLength(1)
  })

  it('opens the conversation of a notification, in a new tab or an open one', async () => {
    await clickNotification()
    await expect.poll(() => push.inWorker('self.opened')).toBe(`${url}?user=bob#/ann`)
    await open(await push.inWorker('self.opened'))
    await bubble('Are you').waitFor()
    await page.evaluate(`location.hash = '#/'; document.hasFocus = () => false
      dispatchEvent(new Event('blur'))`)
    await composer().waitFor({ state: 'detached' })
    await ann.send({ to: 'bob' }, 'Lunch at noon')
    expect((await push.notification('Lunch at noon')).title).toContain('Ann Lee')
    await clickNotification()
    await bubble('Lunch at noon').waitFor()
  })

  it('starts without a network, and sends what was written meanwhile', async () => {
    await expect.poll(stored).toContain('Lunch at noon')
    await close()
    await setOffline(true)
    await open()
    await page.getByRole('link', { name: /Ann Lee.*Lunch at noon/ }).click()
    await bubble('Are you').waitFor()
    await composer().fill('On my way')
    await composer().press('Enter')
    await page.locator('.message.waiting').waitFor()
    await page.getByText('No connection').waitFor()
    await picture('offline')
    await setOffline(false)
    await page.locator('.message.own[data-msgid]').waitFor()
    expect(await page.locator('.message').count()).toBe(4)
  })

  it('installs only complete releases, and keeps the previous one', async () => {
    const [first] = (await cacheNames()).filter(name => name.startsWith('ringset page'))
    const releases = async () =>
      (await cacheNames()).filter(name => name.startsWith('ringset page')).map(name => name.at(-1))
    const update = (mark: string, change = (file: string) => file) => {
      rewrite = file => change(file.replace(first!.slice(-16), mark.repeat(16)))
      return page.evaluate(`navigator.serviceWorker.ready.then(async registration => {
        const worker = (await registration.update()).installing
        while (!/activated|redundant/.test(worker.state))
          await new Promise(resolve => { worker.onstatechange = resolve })
        return worker.state
      })`)
    }
    expect(await update('x', file => file.replace('theme.js', 'other.js'))).toBe('redundant')
    expect(await releases()).toEqual([first!.at(-1)])
    expect([await update('y'), await update('z')]).toEqual(['activated', 'activated'])
    expect(await releases()).toEqual(['y', 'z'])
  })

  it('omits the text on request', async () => {
    await openSettings(page, 'Notifications')
    await page.getByRole('switch', { name: 'Show message previews' }).click()
    const devices = () => new Push(cluster.client('bob', { entry })).devices()
    await expect.poll(devices).toMatchObject([{ showsText: false }])
    await close()
    await recordBadge()
    await ann.send({ to: 'bob' }, 'private')
    await push.notification('New message')
    await expect.poll(() => push.inWorker('self.badge')).toBe(1)
    expect(JSON.stringify(endpoint.payloadsOf('browser'))).not.toContain('private')
  })

  it('keeps and shows nothing after a sign-out without a network', async () => {
    await setOffline(true)
    await open()
    // The sign-out begins after a push has found the store, and ends before the push is shown.
    await holdResult('caches', 'has')
    await holdResult('registration', 'getNotifications')
    await ann.send({ to: 'bob' }, 'just too late')
    await expect.poll(() => push.inWorker('"resume" in caches')).toBe(true)
    await openSettings(page, 'Sign out')
    const waitsForLock = () => page.evaluate('navigator.locks.query().then(all => all.pending[0])')
    await expect.poll(async () => !(await hasStore()) || (await waitsForLock())).toBeTruthy()
    await push.inWorker('caches.resume()')
    await expect.poll(() => push.inWorker('"resume" in registration')).toBe(true)
    await expect.poll(hasStore).toBe(false)
    await expect.poll(() => push.notifications()).toEqual([])
    await push.inWorker('registration.resume()')
    await push.notification('New message')
    await expect.poll(() => push.notifications()).toEqual([])
    await page.close()
    await setOffline(false)
    await push.inWorker(`void (registration.pushManager.getSubscription = async () => ({
      unsubscribe: () => { self.isUnsubscribed = true }
    }))`)
    await ann.send({ to: 'bob' }, 'still there?')
    await expect.poll(() => push.inWorker('self.isUnsubscribed')).toBe(true)
    expect(await push.notifications()).toEqual([])
  })
})
