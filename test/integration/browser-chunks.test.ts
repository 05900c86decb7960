/* What a browser fetches for an application that its bundler has split into chunks. */

import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { build, type Rolldown } from 'vite'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { applicationChunks, firstDownloadBytes } from '../support/application-bundle.ts'
import { launchBrowser } from '../support/browser.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { root } from '../tidy/files.ts'

const program = `import { connect } from 'ringset/client'
  globalThis.start = async options => {
    globalThis.client = await connect(options)
    await client.send({ to: 'bob' }, 'hello')
    const inbox = client.inbox()
    await inbox.open()
    return inbox.snapshot.items.length
  }`

async function viteChunks(contents: string): Promise<Map<string, string>> {
  const input = join(root, 'app.js')
  const plugin = {
    name: 'application',
    resolveId: (id: string) => (id === input ? id : undefined),
    load: (id: string) => (id === input ? contents : undefined)
  }
  const { output } = (await build({
    configFile: false,
    root,
    logLevel: 'warn',
    plugins: [plugin],
    build: {
      write: false,
      assetsDir: '',
      rolldownOptions: { input, output: { entryFileNames: 'app.js' } }
    }
  })) as Rolldown.RolldownOutput
  return new Map(
    output.flatMap(file => (file.type === 'chunk' ? [[file.fileName, file.code]] : []))
  )
}

let browser: Awaited<ReturnType<typeof launchBrowser>>
let cluster: TestCluster

beforeAll(async () => {
  browser = await launchBrowser()
  cluster = await TestCluster.startSmall()
})
afterAll(() => Promise.all([browser?.close(), cluster?.close()]))

async function openPage(chunks: ReadonlyMap<string, string>) {
  const entry = (await cluster.status()).entries[0]!.url.replace(/\/$/, '')
  const page = await browser.newPage()
  onTestFinished(() => page.close())
  const site = { page, isOnline: true, fetched: [] as string[] }
  // Like the browsers that remember a failed import, this never serves a URL that has failed.
  const failedUrls = new Set<string>()
  await page.route(/\.js(\?|$)/, async route => {
    const url = route.request().url()
    if (!site.isOnline) failedUrls.add(url)
    if (failedUrls.has(url)) return await route.abort('internetdisconnected')
    const name = new URL(url).pathname.slice(1)
    site.fetched.push(name)
    await route.fulfill({ contentType: 'text/javascript', body: chunks.get(name)! })
  })
  // A document of the entry point's origin that has no script of its own.
  await page.goto(`${entry}/v1/sign-in`)
  await page.evaluate(`import('/app.js').then(() => {})`)
  return site
}

it.each([
  ['esbuild', applicationChunks],
  ['vite', viteChunks]
])('with %s, the first download is small, and the rest can be retried', async (user, bundle) => {
  const chunks = await bundle(program)
  const site = await openPage(chunks)
  const { page, fetched } = site
  const first = [...fetched]
  const sizes = first.map(name => gzipSync(chunks.get(name)!).length)
  expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(firstDownloadBytes)
  expect(await page.evaluate(`start({ user: '${user}' })`)).toBe(1)
  expect(fetched).toEqual(first)

  const changeGroup = () =>
    page.evaluate(`(async () => {
      const group = client.group('${user}')
      const calls = [group.create({ title: 'a' }), client.history({ to: 'bob' }), client.threads()]
      const results = await Promise.allSettled(calls)
      return results.map(({ reason }) => reason ? [reason.code, reason.outcome].join() : 'ok')
    })()`)
  site.isOnline = false
  const failed = ['UNREACHABLE,not-done', 'UNREACHABLE,not-done', 'ok']
  expect([await changeGroup(), await changeGroup()]).toEqual([failed, failed])
  await page.evaluate(`client.send({ to: 'bob' }, 'needs no chunk').then(() => {})`)
  site.isOnline = true
  expect(await changeGroup()).toEqual(['ok', 'ok', 'ok'])
  expect(fetched).toHaveLength(first.length + 1)
})

it('long polling fetches its code', async () => {
  const { page } = await openPage(await applicationChunks(program))
  expect(await page.evaluate(`start({ user: 'ann', polling: 'always' })`)).toBe(1)
  expect(await page.evaluate('client.isPolling')).toBe(true)
})
