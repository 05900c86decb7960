import { expect, it, onTestFinished } from 'vitest'
import { startAppServer, startFront } from '../integration/conformance/app-server.ts'
import { launchBrowser } from '../support/browser.ts'
import { compileDart } from '../support/dart.ts'

it('the Dart package runs in Chromium, on a page of another origin', async () => {
  const path = await compileDart('js', 'test/browser_test.dart')
  const { cluster, ports } = await startAppServer()
  onTestFinished(() => cluster.close())
  const browser = await launchBrowser()
  onTestFinished(() => browser.close())
  const page = await browser.newPage()
  const [entry, api] = [ports.entry, ports.api].map(port => `http://127.0.0.1:${port}`)
  const result = new Promise(resolve => {
    page
      .on('pageerror', resolve)
      .on('console', line => line.type() === 'log' && resolve(line.text()))
  })
  // Any document of another origin serves as the page.
  await page.goto(`${(await startFront(ports)).url}/api/openapi.json?entry=${entry}&api=${api}`)
  await page.addScriptTag({ path })
  expect(await result).toBe('passed')

  const headers = { origin: 'https://stranger.example' }
  const refused = await fetch(`${api}/v1/sync`, { method: 'OPTIONS', headers })
  expect([refused.status, refused.headers.get('access-control-allow-origin')]).toEqual([405, null])
})
