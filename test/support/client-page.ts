import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { fileURLToPath } from 'node:url'
import type { Browser, BrowserContext, Page } from '@ringset/tools/playwright.ts'
import { build } from 'esbuild'
import { launchBrowser } from './browser.ts'

const entry = fileURLToPath(new URL('../../src/sdk/client/browser/browser.ts', import.meta.url))
/** Makes the exports of `ringset/client` available to scripts that a test evaluates. */
const html = `<!doctype html><title>Test</title><script type="module">
import * as sdk from '/client.js'
Object.assign(globalThis, { sdk })
</script>`

/** The bundle of `ringset/client`. As `iife`, it puts its exports into the global `sdk`. */
export async function clientScript(format: 'esm' | 'iife' = 'iife'): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [entry],
    bundle: true,
    format,
    ...(format === 'iife' && { globalName: 'sdk' }),
    platform: 'browser',
    write: false
  })
  return outputFiles[0]!.text
}

/** Chromium, and a server for an empty page with the client. */
export class ClientPages {
  readonly #browser: Browser
  readonly #server: Server
  readonly #url: string

  private constructor(browser: Browser, server: Server) {
    this.#browser = browser
    this.#server = server
    this.#url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  }

  static async start(...browserArguments: string[]): Promise<ClientPages> {
    const script = await clientScript('esm')
    const server = createServer(({ url }, response) => {
      const isScript = url === '/client.js'
      response.setHeader('content-type', isScript ? 'text/javascript' : 'text/html')
      response.end(isScript ? script : html)
    })
    await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
    return new ClientPages(await launchBrowser(...browserArguments), server)
  }

  /** A browser profile without data. */
  profile(): Promise<BrowserContext> {
    return this.#browser.newContext()
  }

  async open(profile: BrowserContext): Promise<Page> {
    const page = await profile.newPage()
    await page.goto(this.#url)
    await page.waitForFunction('globalThis.sdk')
    return page
  }

  async close(): Promise<void> {
    await this.#browser.close()
    await new Promise(resolve => this.#server.close(resolve))
  }
}
