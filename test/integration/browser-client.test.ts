import type { BrowserContext, Page } from '@ringset/tools/playwright.ts'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { benchmark } from '../support/benchmark.ts'
import { ClientPages } from '../support/client-page.ts'
import { FakeGateway } from '../support/fake-gateway.ts'
import { until } from '../support/until.ts'

let pages: ClientPages
let gateway: FakeGateway
let profile: BrowserContext

beforeAll(async () => {
  pages = await ClientPages.start()
})
afterAll(() => pages?.close())
beforeEach(async () => {
  gateway = new FakeGateway()
  await gateway.listen('ws')
  profile = await pages.profile()
})
afterEach(async () => {
  await profile.close()
  await gateway.listener.stop()
})

/** Opens a page with a client of ann, and records the events in `got`. */
async function openClient(): Promise<Page> {
  const page = await pages.open(profile)
  await start(page)
  return page
}

async function start(page: Page, options = '', first = 'connect'): Promise<void> {
  await page.waitForFunction('globalThis.sdk')
  await page.evaluate(`
    globalThis.got = []
    globalThis.client = sdk.createClient({ uid: 'ann', token: 'good', addresses: ['${gateway.address}'], ${options} })
    client.on('message', ({ text }) => got.push(text))
    client.on('notify', ({ text }) => got.push('notify ' + text))
    globalThis.started = client.${first}()
  `)
}

const got = (page: Page): Promise<string[]> => page.evaluate('got')
const send = (page: Page, text: string): Promise<unknown> =>
  page.evaluate(`client.send({ to: 'bob' }, '${text}').then(({ msgid }) => msgid)`)
const holds = (page: Page, condition: string): Promise<unknown> => page.waitForFunction(condition)

describe('the client in Chromium', () => {
  it('connects, sends and receives', async () => {
    const page = await openClient()
    expect(await send(page, 'grüße 🙂')).toBe(1)
    gateway.say('bob', 'hello')
    await holds(page, 'got.length === 3')
    expect(await got(page)).toEqual(['grüße 🙂', 'hello', 'notify hello'])
    const texts = `client.history(sdk.p2pSession('ann', 'bob')).then(h => h.messages.map(m => m.text))`
    expect(await page.evaluate(texts)).toEqual(['grüße 🙂', 'hello'])
  })

  it('runs in a Web Worker, and shares its connection with a page', async () => {
    const page = await pages.open(profile)
    const script = `import { connect } from '${page.url()}client.js'
      const client = await connect({ uid: 'ann', token: 'good', addresses: ['${gateway.address}'] })
      client.on('message', ({ text }) => postMessage(text))
      await client.send({ to: 'bob' }, 'of the worker')`
    await page.evaluate(`
      const code = new Blob([${JSON.stringify(script)}], { type: 'text/javascript' })
      globalThis.worker = new Worker(URL.createObjectURL(code), { type: 'module' })
      worker.onmessage = ({ data }) => { globalThis.last = data }; 0`)
    await holds(page, `globalThis.last === 'of the worker'`)
    await start(page)
    await send(page, 'of the page')
    await holds(page, `last === 'of the page'`)
    await page.evaluate('worker.terminate()')
    expect(await send(page, 'alone')).toBe(3)
  })

  it('receives large messages compressed, in order with others', async () => {
    const page = await pages.open(profile)
    await page.evaluate(`
      globalThis.decompressed = 0
      globalThis.DecompressionStream = class extends DecompressionStream {
        constructor(format) {
          super(format)
          decompressed++
        }
      }
    `)
    await start(page)
    await page.evaluate('started')
    const large = 'long story. '.repeat(20_000)
    const said: string[] = []
    // A slow machine sends some of them uncompressed.
    while ((await page.evaluate('decompressed')) === 0) {
      for (const text of [large, `part ${said.length}`]) {
        said.push(text)
        gateway.say('bob', text)
        gateway.listener.flush()
      }
      await holds(page, `got.includes('${said.at(-1)}')`)
    }
    expect((await got(page)).filter(text => !text.startsWith('notify'))).toEqual(said)
  })

  it('keeps its position and unsent messages when the page is reloaded', async () => {
    const page = await openClient()
    await send(page, 'before')
    await holds(page, 'got.length === 1')
    gateway.mute = true
    await page.evaluate(`void ['unsent', 'too'].map(text => client.send({ to: 'bob' }, text))`)
    await until('the messages', () => gateway.timeline.length === 3)
    await page.reload()
    gateway.mute = false
    await start(page)
    await holds(page, `got.includes('too') && client.outgoing.length === 0`)
    expect((await got(page)).slice(-2)).toEqual(['unsent', 'too'])
    expect(gateway.timeline).toHaveLength(3)
    expect(new Set(gateway.connects.map(({ deviceId }) => deviceId)).size).toBe(1)
  })

  it('has one connection for all tabs, and one notification', async () => {
    const first = await openClient()
    await holds(first, `client.status.state === 'connected'`)
    const second = await openClient()
    await holds(second, `client.status.state === 'connected'`)
    expect(gateway.online.size).toBe(1)
    expect(await send(second, 'from the second tab')).toBe(1)
    expect(await send(first, 'from the first tab')).toBe(2)
    gateway.say('bob', 'hello')
    await Promise.all([first, second].map(page => holds(page, `got.includes('hello')`)))
    await holds(first, `got.includes('notify hello')`)
    const all = [...(await got(first)), ...(await got(second))]
    expect(all.filter(text => text === 'notify hello')).toHaveLength(1)
    const signalled = `client.on('signal', ({ from, name }) => got.push(from + ' ' + name))`
    for (const page of [first, second]) {
      await page.evaluate(`void ${signalled}`)
      await page.evaluate(`client.sendSignal(sdk.p2pSession('ann', 'bob'), 'typing')`)
    }
    await until('the signals of both tabs', () => gateway.signals.length === 2)
    gateway.signal('bob', 'typing')
    await Promise.all([first, second].map(page => holds(page, `got.includes('bob typing')`)))
    expect(await second.evaluate('got')).toEqual([
      'from the second tab',
      'from the first tab',
      'hello',
      'bob typing'
    ])
    gateway.contacts = ['bob', 'cid']
    const presence = `client.on('presence', ({ uid, online }) => online && got.push(uid + ' is online'))`
    await first.evaluate(`void ${presence}; client.watchPresence(['bob', 'dora'])`)
    await second.evaluate(`void ${presence}; client.watchPresence(['cid'])`)
    await holds(first, `got.includes('bob is online')`)
    await holds(second, `got.includes('cid is online')`)
    await until('one list for both tabs', () => gateway.watched.length === 3)
    expect(await first.evaluate(`got.includes('cid is online')`)).toBe(false)
    await first.close()
    await until('the other tab is connected', () => gateway.connects.length === 2)
    gateway.say('bob', 'still there?')
    await holds(second, `got.includes('notify still there?')`)
    expect(await send(second, 'yes')).toBe(5)
  })

  it('connects with another tab when the browser freezes the one with the connection', async () => {
    const first = await openClient()
    await first.evaluate('started')
    const second = await openClient()
    await second.evaluate('started')
    // Chromium does not freeze the pages of a test.
    await first.evaluate(`document.dispatchEvent(new Event('freeze'))`)
    await until('a new connection', () => gateway.connects.length === 2)
    gateway.say('bob', 'hello')
    await holds(second, `got.includes('hello')`)
    await first.evaluate(`document.dispatchEvent(new Event('resume'))`)
    await holds(first, `got.includes('hello')`)
    expect(gateway.online.size).toBe(1)
  })

  it.each(['new', 'used'])('is not blocked by a tab that only reads a %s store', async age => {
    gateway.say('bob', 'old')
    if (age === 'used') {
      const earlier = await openClient()
      await earlier.evaluate('started')
      await earlier.close()
    }
    const openReader = async (): Promise<Page> => {
      const page = await pages.open(profile)
      await start(page, '', 'stored')
      await page.evaluate('started')
      return page
    }
    const reader = await openReader()
    const first = await openClient()
    await first.evaluate('started')
    expect(await send(first, 'one')).toBe(2)
    // This reader is the next in line for the connection.
    await openReader()
    const second = await openClient()
    await second.evaluate('started')
    await first.close()
    expect(await send(second, 'two')).toBe(3)
    await reader.evaluate('client.connect()')
    expect(await send(reader, 'three')).toBe(4)
    await Promise.all([reader, second].map(page => holds(page, `got.includes('three')`)))
    expect([...(await got(reader)), ...(await got(second))]).not.toContain('old')
    expect(gateway.online.size).toBe(1)
    expect(new Set(gateway.connects.map(({ deviceId }) => deviceId)).size).toBe(1)
  })

  it('sends what a closed tab could not send', async () => {
    const first = await openClient()
    await holds(first, `client.status.state === 'connected'`)
    const second = await openClient()
    await holds(second, `client.status.state === 'connected'`)
    gateway.losesSends = true
    await second.evaluate(`void client.send({ to: 'bob' }, 'orphan')`)
    await holds(second, 'client.outgoing.length === 1')
    // The other tab counts it as soon as it is in the database.
    await expect.poll(() => first.evaluate('client.countUnsent()')).toBe(1)
    await second.close()
    gateway.losesSends = false
    await until('the message', () => gateway.timeline.length === 1)
  })

  it('is connected again within a second of becoming visible', async () => {
    const page = await openClient()
    await page.evaluate('started')
    const show = (state: string) =>
      page.evaluate(`
      Object.defineProperty(document, 'visibilityState', { configurable: true, value: '${state}' })
      document.dispatchEvent(new Event('visibilitychange'))
    `)
    // As after a long sleep: the connection seems open, and nothing arrives.
    gateway.freeze()
    await show('hidden')
    gateway.say('bob', 'missed')
    await show('visible')
    const shownMs = performance.now()
    await until('a new connection', () => gateway.connects.length === 2)
    await holds(page, `got.includes('missed')`)
    benchmark('ms to catch up after a sleep', performance.now() - shownMs, 2_000)
  })

  it('signs the user out in all tabs', async () => {
    const first = await openClient()
    const second = await openClient()
    await Promise.all(
      [first, second].map(page => holds(page, `client.status.state === 'connected'`))
    )
    await second.evaluate('client.forget()')
    await holds(first, `client.status.error?.code === 'SIGNED_OUT'`)
    expect(await first.evaluate('client.status.state')).toBe('closed')
    // The closed client must not keep a new one of the same page from connecting.
    await start(first)
    await first.evaluate('started')
  })

  it('signs out all tabs while offline, and leaves no database', async () => {
    const first = await openClient()
    await first.evaluate('started')
    const second = await openClient()
    const shared = await pages.open(profile)
    await start(shared, 'store: new sdk.MemoryStore()')
    await Promise.all([second, shared].map(page => page.evaluate('started')))
    await gateway.listener.stop()
    await holds(second, `client.status.state === 'connecting'`)
    await first.evaluate(`void client.send({ to: 'bob' }, 'unsent').catch(() => {})`)
    await expect.poll(() => second.evaluate('client.countUnsent()')).toBe(1)
    await second.evaluate('client.forget()')
    for (const page of [first, shared]) {
      await holds(page, `client.status.error?.code === 'SIGNED_OUT'`)
    }
    await expect.poll(() => first.evaluate('indexedDB.databases()')).toEqual([])
  })

  it('stores nothing with a store in memory', async () => {
    const page = await pages.open(profile)
    await start(page, 'store: new sdk.MemoryStore()')
    expect(await send(page, 'hello')).toBe(1)
    expect(await page.evaluate('indexedDB.databases()')).toEqual([])
  })

  const refuse = (name: string): string => `throw new DOMException('refused', '${name}')`
  it.each([
    {
      browser: 'has no secure context',
      script: `delete Navigator.prototype.locks
        delete Crypto.prototype.randomUUID
        delete Crypto.prototype.subtle`,
      storeError: undefined
    },
    {
      browser: 'has used up its quota',
      script: `IDBObjectStore.prototype.put = () => { ${refuse('QuotaExceededError')} }`,
      storeError: 'STORE_FAILED'
    },
    {
      browser: 'blocks cookies',
      script: `IDBFactory.prototype.open = () => { ${refuse('SecurityError')} }
        LockManager.prototype.request = async () => { ${refuse('SecurityError')} }`,
      storeError: 'STORE_FAILED'
    }
  ])('works in two tabs if the browser $browser', async ({ script, storeError }) => {
    await profile.addInitScript(script)
    const first = await openClient()
    expect(await send(first, 'one')).toBe(1)
    const second = await openClient()
    expect(await send(second, 'two')).toBe(2)
    expect(await first.evaluate('client.storeError?.code')).toBe(storeError)
    await second.evaluate('client.forget()')
    await holds(first, `client.status.error?.code === 'SIGNED_OUT'`)
  })

  it('can be replaced in the same page after the gateway has ended it', async () => {
    const page = await openClient()
    await page.evaluate('started')
    for (const connId of gateway.online) gateway.listener.close(connId, 'KICKED')
    await holds(page, `client.status.state === 'closed'`)
    await page.evaluate('globalThis.ended = client')
    await start(page)
    await page.evaluate('started')
    // A user who signs out on the page of the old client has signed out everywhere.
    await page.evaluate('ended.forget()')
    await holds(page, `client.status.error?.code === 'SIGNED_OUT'`)
  })

  it('notices within two seconds that the browser is offline', async () => {
    const page = await openClient()
    await page.evaluate('started')
    gateway.freeze()
    const offlineMs = performance.now()
    await profile.setOffline(true)
    await holds(page, `client.status.state === 'connecting'`)
    benchmark('ms to detect the offline state', performance.now() - offlineMs, 2_000)
  })
})
