import { type Browser, chromium } from 'playwright-core'
import { programPath } from './programs.ts'

/** Only for `test/integration/`: `npm test` must not need a browser. */
export async function launchBrowser(...args: string[]): Promise<Browser> {
  return await chromium.launch({
    executablePath: programPath('Chromium'),
    args: [
      '--disable-quic',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
      ...args
    ]
  })
}
