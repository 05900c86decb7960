import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { compileTable } from '@ringset/routing-table/codec'
import type { Browser, Locator, Page, WebSocketRoute } from '@ringset/tools/playwright.ts'
import { SignJWT } from 'jose'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { benchmark } from '../support/benchmark.ts'
import { launchBrowser, openSettings } from '../support/browser.ts'
import { EntryHarness } from '../support/entry-harness.ts'
import { TestCluster } from '../support/test-cluster.ts'

const timeout = 20_000
const builtPage = fileURLToPath(new URL('../../dist/page', import.meta.url))

describe('the chat page', () => {
  let cluster: TestCluster
  let browser: Browser
  let url: string
  /** Users of different sets, and their pages. */
  let ann: string
  let bob: string
  let annPage: Page
  let bobPage: Page
  /** Exceptions, and everything that the Content-Security-Policy has blocked. */
  const problems: string[] = []

  beforeAll(async () => {
    browser = await launchBrowser()
    cluster = await TestCluster.startOnThree()
    url = (await cluster.status()).entries[0]!.url
    ;[ann] = (await cluster.usersOf('s1', 1, 'ann')) as [string]
    ;[bob] = (await cluster.usersOf('s2', 1, 'bob')) as [string]
  })

  afterAll(async () => {
    await browser?.close()
    await cluster?.close()
  })

  async function signIn(name: string, prepare?: (page: Page) => Promise<unknown>): Promise<Page> {
    const page = await (await browser.newContext()).newPage()
    await prepare?.(page)
    page.setDefaultTimeout(timeout)
    page.on('pageerror', error => problems.push(`${name}: ${error}`))
    page.on('console', line => {
      if (line.text().includes('Content Security Policy')) problems.push(`${name}: ${line.text()}`)
    })
    await page.goto(url)
    await page.getByLabel('Name').fill(name)
    await page.getByRole('button', { name: 'Sign in' }).click()
    await page.getByRole('navigation', { name: 'Conversations' }).waitFor()
    return page
  }

  const field = (page: Page): Locator => page.getByRole('textbox', { name: /^Message to/ })
  const bubbles = (page: Page): Locator => page.locator('.bubble')
  const newestState = (page: Page): Locator => page.locator('.message.own .meta').last()

  async function write(page: Page, text: string): Promise<void> {
    await field(page).fill(text)
    await field(page).press('Enter')
  }

  it('delivers messages to a user of another set who was offline, and counts unread ones', async () => {
    annPage = await signIn(ann)
    await annPage.getByRole('textbox', { name: /^Search people/ }).fill(bob)
    await annPage.keyboard.press('Enter')
    await write(annPage, '<img src=x onerror=alert(1)> https://example.org')
    await expect.poll(() => newestState(annPage).textContent()).toMatch(/Sent/)

    bobPage = await signIn(bob)
    const conversation = bobPage.getByRole('link', { name: new RegExp(`${ann}.*1 unread`) })
    await conversation.waitFor()
    await expect.poll(() => bobPage.title()).toBe('(1) ringset')
    await conversation.click()
    await bobPage.getByText('<img src=x onerror=alert(1)>').last().waitFor()
    await expect.poll(() => bobPage.title()).toBe('ringset')
    expect(await newestState(annPage).textContent()).toMatch(/Sent/)
    expect(await bubbles(bobPage).getByRole('link').getAttribute('href')).toBe(
      'https://example.org/'
    )
  })

  it('asks for what the entry point needs: a password, or a token', async () => {
    const secret = 'a shared secret of more than 32 bytes'
    const secretFile = join(cluster.directory, 'sign-in-secret')
    writeFileSync(secretFile, secret)
    const service = createServer(async (request, answer) => {
      const { user, password } = (await json(request)) as Record<string, string>
      if (password === 'right') answer.end(JSON.stringify({ uid: `${user}-7` }))
      else answer.writeHead(401).end()
    })
    await new Promise<void>(resolve => service.listen(0, '127.0.0.1', resolve))
    const entries = new EntryHarness(cluster.secret, compileTable(await cluster.newestTable()))
    entries.wallMs = Date.now()
    const page = await (await browser.newContext()).newPage()
    page.setDefaultTimeout(timeout)
    const submit = () => page.getByRole('button', { name: 'Sign in' }).click()
    const refused = page.getByRole('alert').filter({ hasText: /Incorrect|not valid/ })
    const ownName = page.locator('.own-name')
    try {
      const url = `http://127.0.0.1:${(service.address() as AddressInfo).port}/`
      await page.goto(
        await entries.start({ signIn: 'webhook', webhook: { url, secretFile } }, builtPage)
      )
      await page.getByLabel('Name').fill('dora')
      await page.getByLabel('Password').fill('false')
      await submit()
      await refused.waitFor()
      // The field has the focus, and its text is selected.
      await page.keyboard.type('right')
      await page.keyboard.press('Enter')
      await expect.poll(() => ownName.textContent()).toBe('dora-7')
      await page.reload()
      await expect.poll(() => ownName.textContent()).toBe('dora-7')

      const jwt = { secretFile, uidClaim: 'user_id' }
      await page.goto(await entries.start({ signIn: 'jwt', jwt }, builtPage))
      await page.getByLabel('Access token').fill('a.b.c')
      await submit()
      await refused.waitFor()
      const token = new SignJWT({ user_id: 'zoë', exp: entries.wallMs / 1_000 + 600 })
      const signed = token.setProtectedHeader({ alg: 'HS256' }).sign(Buffer.from(secret))
      await page.getByLabel('Access token').fill(await signed)
      await submit()
      await expect.poll(() => ownName.textContent()).toBe('zoë')
    } finally {
      await entries.close()
      service.close()
    }
  })

  it('shows that a user is typing, and keeps the text when the page is reloaded', async () => {
    const typing = annPage.getByRole('main').getByText('typing…')
    await field(bobPage).pressSequentially('Hi')
    await typing.waitFor()
    expect(await annPage.getByText(`${bob} is typing`).count()).toBe(1)
    await bobPage.reload()
    await expect.poll(() => field(bobPage).inputValue()).toBe('Hi')
    await field(bobPage).press('Enter')
    await bubbles(annPage).getByText('Hi').waitFor()
    await typing.waitFor({ state: 'detached' })
  })

  it('shows what the other user has received and read, once that user has answered', async () => {
    await expect.poll(() => newestState(annPage).textContent()).toMatch(/Read/)
    await bobPage.evaluate(`location.hash = '#/'`)
    await field(bobPage).waitFor({ state: 'detached' })
    await write(annPage, 'Thanks')
    await expect.poll(() => newestState(annPage).textContent()).toMatch(/Delivered/)
    await bobPage.getByRole('link', { name: new RegExp(`${ann}.*1 unread`) }).click()
    await expect.poll(() => newestState(annPage).textContent()).toMatch(/Read/)
  })

  it('shows which contacts are online, unless they hide it', async () => {
    const header = annPage.getByRole('main').locator('.presence')
    const listed = annPage.getByRole('link', { name: new RegExp(`${bob}.*online`) })
    await header.getByText('online', { exact: true }).waitFor()
    await listed.waitFor()
    await openSettings(bobPage, 'Privacy')
    const visible = bobPage.getByRole('switch', { name: 'Show when I am online' })
    await visible.click()
    await expect.poll(() => header.textContent()).toBe('')
    await listed.waitFor({ state: 'detached' })
    expect(await visible.getAttribute('aria-checked')).toBe('false')
    await bobPage.reload()
    await openSettings(bobPage, 'Privacy')
    await bobPage.getByRole('switch', { name: /online/, checked: false }).click()
    await bobPage.keyboard.press('Escape')
    await listed.waitFor()
  })

  it('is connected again soon after an outage of the whole cluster', async () => {
    const banner = annPage.getByRole('status')
    await cluster.killAll()
    await banner.getByText('No connection').waitFor()
    await write(annPage, 'written during the outage')
    await cluster.startAll()
    const readyMs = performance.now()
    await bubbles(bobPage).getByText('written during the outage').waitFor()
    benchmark('ms to deliver after the outage', performance.now() - readyMs, 5_000)
    await expect.poll(() => banner.textContent()).toBe('')
  })

  it('loses and repeats nothing when a gateway and the leaders are killed', async () => {
    const written = ['Hi', 'Thanks', 'written during the outage']
    const { transfers } = (await cluster.status()).sets.find(({ id }) => id === 's1')!
    const gateway = transfers.find(({ connections }) => connections > 0)!
    for (let i = 0; i < 24; i++) {
      if (i === 6) await cluster.cluster.killNode(gateway.node)
      if (i === 12) await cluster.startAll().then(() => cluster.killLeader('s2'))
      const text = `message ${i}`
      written.push(text)
      await write(i % 2 === 0 ? annPage : bobPage, text)
    }
    for (const page of [annPage, bobPage]) {
      const texts = async () => (await bubbles(page).allInnerTexts()).slice(1)
      await expect.poll(async () => (await texts()).toSorted()).toEqual(written.toSorted())
      await expect.poll(() => page.getByRole('status').textContent()).toBe('')
    }
    expect(await bubbles(annPage).allInnerTexts()).toEqual(await bubbles(bobPage).allInnerTexts())
    expect(problems).toEqual([])
  })

  it('scrolls to a message that the user sends while older ones are visible', async () => {
    const messages = annPage.getByRole('region', { name: /^Messages/ })
    const scrolledPx = () => messages.evaluate(({ scrollTop }) => Math.abs(scrollTop))
    // After a burst in the previous test, unread messages can be below the view.
    await messages.evaluate(element => element.scrollTo({ top: 0 }))
    await expect.poll(() => annPage.title()).toBe('ringset')
    await messages.evaluate(element => element.scrollTo({ top: -500 }))
    await annPage.getByRole('button', { name: 'Jump to latest' }).waitFor()
    await write(bobPage, 'from the other user')
    await annPage.getByRole('button', { name: '1 new' }).waitFor()
    expect(await scrolledPx()).toBeGreaterThan(400)
    await write(annPage, 'from this user')
    await expect.poll(scrolledPx).toBe(0)
  })

  it('starts with the first unread message, and counts those that the user has seen', async () => {
    // A device that has stored the messages shows them without paging if the cluster is slow.
    await annPage.context().close()
    const client = cluster.client(bob)
    await client.connect()
    for (let i = 1; i <= 300; i++) await client.send({ to: ann }, `unread ${i}`)
    annPage = await signIn(ann)
    const conversation = annPage.getByRole('link', { name: new RegExp(`${bob}.*99\\+ unread`) })
    await conversation.click()
    const isVisible = (text: string) =>
      annPage.evaluate(
        `(() => {
          const view = document.querySelector('.scroller').getBoundingClientRect()
          const bubble = [...document.querySelectorAll('.bubble')].find(
            ({ textContent }) => textContent === '${text}'
          )
          const { top, bottom } = bubble.getBoundingClientRect()
          return top >= view.top && bottom <= view.bottom
        })()`
      )
    const left = annPage.getByRole('button', { name: /new$/ })
    await expect.poll(() => left.textContent()).toMatch(/^2[78]\d new/)
    expect(await isVisible('unread 1')).toBe(true)
    // The next page appears below the visible messages, even without scroll anchoring.
    await annPage.locator('.scroller').evaluate(element => {
      element.style.overflowAnchor = 'none'
      element.scrollTo({ top: 0 })
    })
    await bubbles(annPage).getByText('unread 100').waitFor()
    // The view has jumped over messages, which stay unread until the user marks them as read.
    const markSkipped = () => annPage.getByRole('button', { name: 'Mark as read' }).click()
    expect(await left.textContent()).toMatch(/^2[78]\d new/)
    await markSkipped()
    await expect.poll(() => left.textContent()).toMatch(/^2(4\d|50) new/)
    expect(await isVisible('unread 50')).toBe(true)
    await annPage.reload()
    await bubbles(annPage).getByText('unread 100').waitFor()
    // The stored copy may come first, and its read cursor may be half a second old.
    await expect.poll(() => isVisible('unread 55')).toBe(true)
    await left.click()
    await markSkipped()
    await expect.poll(() => annPage.title()).toBe('ringset')
    expect(await isVisible('unread 300')).toBe(true)
  })

  /** A page whose connections can be interrupted. */
  async function interruptible(name: string) {
    const sockets: WebSocketRoute[] = []
    let isCut = false
    const page = await signIn(name, async page => {
      await page.routeWebSocket(/./, socket => {
        if (isCut) void socket.close()
        else sockets.push(socket, socket.connectToServer())
      })
      // The page would use long polling instead.
      await page.route(
        ({ origin }) => origin !== new URL(url).origin,
        route => route.abort()
      )
    })
    const whileDisconnected = async (action: () => Promise<unknown>): Promise<void> => {
      isCut = true
      for (const socket of sockets.splice(0)) await socket.close()
      await page.getByText('No connection').waitFor()
      await action()
      isCut = false
    }
    return { page, whileDisconnected }
  }

  it('marks only visible messages as read after a reconnect, a reply and a focus', async () => {
    const { page, whileDisconnected } = await interruptible('dora')
    const eve = cluster.client('eve')
    await eve.connect()
    const send = (count: number, text: string) =>
      Promise.all(Array.from({ length: count }, (_, i) => eve.send({ to: 'dora' }, `${text} ${i}`)))
    const isVisible = async (text: string): Promise<boolean> => {
      const view = (await page.locator('.scroller').boundingBox())!
      const { y } = (await bubbles(page).getByText(text, { exact: true }).boundingBox())!
      return y >= view.y && y < view.y + view.height
    }
    const expectTitle = (title: RegExp) => expect.poll(() => page.title()).toMatch(title)
    const skip = async (): Promise<void> => {
      await page.getByRole('button', { name: /new$/ }).click()
      await page.getByRole('button', { name: 'Mark as read' }).click()
      await expectTitle(/^ringset/)
    }
    await send(1, 'first')
    await page.getByRole('link', { name: /eve/ }).click()
    await bubbles(page).getByText('first 0').waitFor()
    await expectTitle(/^ringset/)

    await whileDisconnected(() => send(40, 'few'))
    await bubbles(page).getByText('few 39').waitFor()
    await expectTitle(/^\([23]\d\)/)
    expect(await isVisible('few 0')).toBe(true)
    await skip()

    await whileDisconnected(() => send(300, 'many'))
    await expectTitle(/^\(2[89]\d\)/)
    await write(page, 'a reply')
    await page.getByText('Your message is below the unread ones').waitFor()
    await page.getByRole('link', { name: /a reply/ }).waitFor()
    expect(await isVisible('many 0')).toBe(true)
    await expectTitle(/^\(2[89]\d\)/)
    await skip()

    await page.evaluate(`document.hasFocus = () => false; dispatchEvent(new Event('blur'))`)
    await send(60, 'unfocused')
    await expectTitle(/^\(60\)/)
    // Without timers, only the focus can mark messages.
    await page.evaluate(`for (let id = setTimeout(() => {}); id > 0; id--) clearTimeout(id)`)
    await page.evaluate(`delete document.hasFocus; dispatchEvent(new Event('focus'))`)
    await expectTitle(/^\([45]\d\)/)
    await page.context().close()
  })

  it('asks for a sign-in after a sign-out by an operator, even if it was offline', async () => {
    const { page, whileDisconnected } = await interruptible('cat')
    const signInAgain = async (): Promise<void> => {
      await page.getByText('You have been signed out').waitFor()
      await page.getByLabel('Name').fill('cat')
      await page.getByRole('button', { name: 'Sign in' }).click()
      await page.getByRole('link', { name: /general/ }).waitFor()
    }
    const logic = cluster.logicClient()
    await whileDisconnected(() => logic.signOut('cat'))
    await signInAgain()
    await logic.signOut('cat')
    await signInAgain()
    await page.context().close()
  })

  it('moves through the list by arrow keys, and fits a small screen', async () => {
    const page = await signIn('dora')
    await page.setViewportSize({ width: 360, height: 380 })
    await page.getByRole('link', { name: /eve/ }).waitFor()
    await page.getByRole('textbox', { name: /^Search people/ }).press('ArrowDown')
    await page.keyboard.press('Enter')
    await page.getByRole('button', { name: 'Insert emoji' }).click()
    expect((await page.locator('.emoji-picker').boundingBox())!.y).toBeGreaterThanOrEqual(0)
    await page.keyboard.press('Escape')
    await page.getByRole('button', { name: 'Conversations' }).click()
    await field(page).waitFor({ state: 'detached' })
    await page.goForward()
    await field(page).waitFor()
    await page.context().close()
  })

  it('finds a conversation by the beginning of its name', async () => {
    await annPage.evaluate(`location.hash = '#/'`)
    await field(annPage).waitFor({ state: 'detached' })
    await annPage
      .getByRole('textbox', { name: /^Search people/ })
      .fill(bob.toUpperCase().slice(0, -1))
    await annPage.keyboard.press('Enter')
    await annPage.getByRole('main', { name: `Conversation with ${bob}` }).waitFor()
  })

  it('shows the next user nothing of the one who has signed out', async () => {
    await annPage.evaluate(`location.hash = '#/someone'`)
    await annPage.getByRole('main', { name: 'Conversation with someone' }).waitFor()
    await write(bobPage, 'unread')
    await expect.poll(() => annPage.title()).toBe('(1) ringset')
    await openSettings(annPage, 'Sign out')
    await annPage.getByLabel('Name').fill('next')
    expect([await annPage.title(), new URL(annPage.url()).hash]).toEqual(['ringset', '#/'])
    await annPage.getByRole('button', { name: 'Sign in' }).click()
    await annPage.getByRole('link', { name: /general/ }).waitFor()
    expect(await annPage.getByRole('navigation').getByRole('link').count()).toBe(1)
    await annPage.goBack()
    await expect.poll(() => new URL(annPage.url()).hash).toBe('#/')
    expect(await annPage.getByRole('main').getAttribute('aria-label')).toBeNull()
  })

  it('continues in a new tab without a sign-in, until the user signs out there', async () => {
    const tab = await bobPage.context().newPage()
    const failures: string[] = []
    tab.on('pageerror', error => failures.push(`${error}`))
    tab.on('requestfailed', request =>
      failures.push(`${request.url()}: ${request.failure()?.errorText}`)
    )
    await tab.goto(url)
    await openSettings(tab, 'Sign out').catch(async cause => {
      throw new Error(`the tab shows "${await tab.textContent('body')}" after [${failures}]`, {
        cause
      })
    })
    await bobPage.getByText('You have been signed out').waitFor()
    await bobPage.reload()
    await bobPage.getByLabel('Name').waitFor()
  })
})
