import { type Browser, chromium, type Page } from '@ringset/tools/playwright.ts'
import { actionDelayMs, addDelays } from './browser-delays.ts'
import { programPath } from './programs.ts'

const disabledFeatures = [
  // Each window would spend a second of CPU time on the pop-ups of its address bar.
  'WebUIOmniboxPopup',
  'WebUIOmniboxAimPopup',
  // This option replaces that of Playwright. Its waits and interceptions need these entries.
  'AvoidCorsURLLoaderRestartOnRedirect',
  'AvoidUnnecessaryBeforeUnloadCheckSync',
  'DestroyProfileOnBrowserClose',
  'HttpsFirstBalancedModeAutoEnable',
  'HttpsUpgrades',
  'PaintHolding',
  // These features contact other servers.
  'AimEnabled',
  'MediaRouter',
  'NetworkTimeServiceQuerying',
  'OptimizationHints',
  'PreconnectToSearch'
]

/**
 * Only for `test/integration/`: `npm test` must not need a browser. `npm run test:integration` uses
 * the headless shell, which has the same engine and needs a third less CPU time.
 */
export function launchBrowser(...args: string[]): Promise<Browser> {
  const name = process.env.RINGSET_QUICK ? "Chromium's headless shell" : 'Chromium'
  return launchProgram(programPath(name), args)
}

/** @param executablePath Chromium, or a script that starts it. */
export async function launchProgram(
  executablePath: string,
  args: readonly string[]
): Promise<Browser> {
  const browser = await chromium.launch({
    executablePath,
    slowMo: actionDelayMs,
    args: [
      '--disable-quic',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
      `--disable-features=${disabledFeatures.join()}`,
      ...args
    ]
  })
  addDelays(browser)
  return browser
}

/** Opens the settings of the chat page, and clicks a section or *Sign out*. */
export async function openSettings(page: Page, name: string): Promise<void> {
  await page.getByRole('button', { name: 'Settings', exact: true }).click()
  await page.getByRole('navigation', { name: 'Sections' }).getByRole('button', { name }).click()
}

/**
 * All keys and values in IndexedDB, and the values that the page keeps for its users in the Cache
 * API. Do not call it during a sign-out: it would create a deleted database or cache again.
 */
export function storedTexts(page: Page): Promise<string> {
  return page.evaluate(`(async () => {
    const done = request => new Promise(resolve => { request.onsuccess = () => resolve(request.result) })
    const texts = []
    for (const { name } of await indexedDB.databases()) {
      const database = await done(indexedDB.open(name))
      const table = database.transaction('values').objectStore('values')
      texts.push(await Promise.all([table.getAllKeys(), table.getAll()].map(done)))
      database.close()
    }
    for (const name of await caches.keys()) {
      if (!name.startsWith('ringset user')) continue
      for (const response of await (await caches.open(name)).matchAll())
        texts.push(await response.text())
    }
    return texts.join()
  })()`)
}
