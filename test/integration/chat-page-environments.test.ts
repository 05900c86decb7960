import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Browser, BrowserContext, Page } from '@ringset/tools/playwright.ts'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { launchBrowser, openSettings } from '../support/browser.ts'
import { TestCluster } from '../support/test-cluster.ts'

const timeout = 20_000
/** Not a secure context, unlike `localhost`. */
const lanHost = 'chat.test'

let cluster: TestCluster
let browser: Browser
let entryUrl: string
let url: string
let profile: BrowserContext
let page: Page
let exceptions: Error[]

/** Requests for paths outside `/chat/`. */
const outside: string[] = []
/** Serves the page under `/chat/`. It hides the host, because demo mode refuses other ones. */
const proxy = createServer((incoming, outgoing) => {
  const { method, url: path = '' } = incoming
  const { host, origin, ...headers } = incoming.headers
  if (!path.startsWith('/chat/')) outside.push(path)
  const target = new URL(path.replace('/chat/', '/'), entryUrl)
  const forwarded = request(target, { method, headers }, answer => {
    answer.pipe(outgoing.writeHead(answer.statusCode!, answer.headers))
  })
  incoming.pipe(forwarded).on('error', () => outgoing.destroy())
})

beforeAll(async () => {
  await new Promise<void>(resolve => proxy.listen(0, '127.0.0.1', resolve))
  const { port } = proxy.address() as AddressInfo
  url = `http://127.0.0.1:${port}/chat/`
  const origins = ['127.0.0.1', lanHost].map(host => `http://${host}:${port}`)
  browser = await launchBrowser(
    `--host-resolver-rules=MAP ${lanHost} 127.0.0.1`,
    '--no-proxy-server'
  )
  cluster = await TestCluster.startSmall({ cluster: { name: 'test', origins } })
  entryUrl = (await cluster.status()).entries[0]!.url
})
afterAll(async () => {
  await browser?.close()
  proxy.close()
  await cluster?.close()
})
beforeEach(async () => {
  exceptions = []
  profile = await browser.newContext()
  profile.setDefaultTimeout(timeout)
  profile.on('weberror', error => exceptions.push(error.error()))
  page = await profile.newPage()
})
afterEach(async () => {
  await profile.close()
  expect(exceptions).toEqual([])
})

const finder = () => page.getByRole('textbox', { name: /^Search people/ })
const composer = () => page.getByRole('textbox', { name: /^Message to/ })

async function signIn(name: string): Promise<void> {
  await page.getByLabel('Name').fill(name)
  await page.getByRole('button', { name: 'Sign in' }).click()
  await finder().waitFor()
}

async function writeToPeer(): Promise<void> {
  await finder().fill('peer')
  await finder().press('Enter')
  await composer().fill('hello')
  await composer().press('Enter')
  await page.locator('.message.sent').waitFor()
}

async function chooseTheme(): Promise<void> {
  await openSettings(page, 'Appearance')
  await page.getByLabel('Theme').selectOption('dark')
  await page.keyboard.press('Escape')
}

describe('the chat page', () => {
  it('works under a sub-path behind a proxy', async () => {
    await page.goto(url)
    await signIn('proxied')
    await writeToPeer()
    expect(outside).toEqual([])
  })

  it('works over plain HTTP', async () => {
    await page.goto(url.replace('127.0.0.1', lanHost))
    expect(await page.evaluate('isSecureContext')).toBe(false)
    await signIn('plain')
    await writeToPeer()
  })

  it('works when the storage is blocked', async () => {
    await profile.addInitScript(`
      const deny = () => { throw new DOMException('Access is denied', 'SecurityError') }
      for (const name of ['localStorage', 'sessionStorage']) {
        Object.defineProperty(window, name, { get: deny })
      }
      indexedDB.open = deny
      navigator.locks.request = navigator.locks.query = async () => deny()
    `)
    await page.goto(url)
    await signIn('blocked')
    await chooseTheme()
    await writeToPeer()
  })

  it('stores nothing on a shared computer', async () => {
    await page.goto(url)
    await page.getByLabel('Stay signed in').uncheck()
    await signIn('guest')
    await chooseTheme()
    await writeToPeer()
    await composer().fill('a draft')
    const stored =
      'indexedDB.databases().then(all => [localStorage.length, sessionStorage.length, all])'
    expect(await page.evaluate(stored)).toEqual([0, 0, []])
    const history = 'JSON.stringify([navigation.entries().map(({ url }) => url), history.state])'
    expect(await page.evaluate(history)).not.toMatch(/guest|peer/)
    await page.reload()
    expect(await page.getByLabel('Name').inputValue()).toBe('')
  })

  it('asks before it deletes the unsent message of another tab, and signs out offline', async () => {
    await page.goto(url)
    await signIn('traveller')
    await writeToPeer()
    const tab = await profile.newPage()
    await tab.goto(url)
    await tab.getByRole('link', { name: /peer/ }).waitFor()
    await profile.setOffline(true)
    await page.getByText('No connection').waitFor()
    await composer().fill('unsent')
    await composer().press('Enter')
    await page.locator('.message.waiting').waitFor()
    await openSettings(tab, 'Sign out')
    await tab.getByText('One message is not sent yet').waitFor()
    await tab.getByRole('button', { name: 'Delete and sign out' }).click()
    await page.getByLabel('Name').waitFor()
  })

  it('opens a tab for a second user', async () => {
    await page.goto(url)
    await signIn('first')
    const opened = profile.waitForEvent('page')
    await page.getByRole('link', { name: 'Switch user' }).click()
    page = await opened
    await signIn('second')
    await page.reload()
    await page.locator('.own-name').getByText('second', { exact: true }).waitFor()
  })

  it('takes the return key that confirms a word in Safari for nothing else', async () => {
    const keyboard = await profile.newCDPSession(page)
    const confirmWord = async (text: string): Promise<void> => {
      await keyboard.send('Input.imeSetComposition', { text, selectionStart: 0, selectionEnd: 0 })
      await keyboard.send('Input.insertText', { text })
      const key = { key: 'Enter', text: '\r', windowsVirtualKeyCode: 229 }
      await keyboard.send('Input.dispatchKeyEvent', { type: 'keyDown', ...key })
    }
    await page.goto(url)
    await page.locator('.primary:enabled').waitFor()
    for (const [field, word] of [
      [page.getByLabel('Name'), '李'],
      [finder(), '韩'],
      [composer(), '你']
    ] as const) {
      await field.focus()
      await confirmWord(word)
      await confirmWord('好')
      expect(await field.inputValue()).toBe(`${word}好`)
      await field.press('Enter')
    }
    await page.locator('.message.sent').getByText('你好').waitFor()
    await page.locator('.own-name').getByText('李好', { exact: true }).waitFor()
  })

  it('keeps a message that is too long in the composer, and shows the limit', async () => {
    await page.goto(url)
    await signIn('writer')
    await writeToPeer()
    await composer().fill('é '.repeat(22_000))
    await composer().press('Enter')
    await page.getByText('65,999 of 65,536 bytes').waitFor()
    expect(await composer().inputValue()).toHaveLength(44_000)
  })
})
