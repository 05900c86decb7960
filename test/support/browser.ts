import { type Browser, chromium, type Page } from 'playwright-core'
import { actionDelayMs, addDelays } from './browser-delays.ts'
import { programPath } from './programs.ts'

const disabledFeatures = [
  // Each window would spend a second of processor time on the pop-ups of its address bar.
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

/** Only for `test/integration/`: `npm test` must not need a browser. */
export function launchBrowser(...args: string[]): Promise<Browser> {
  return launchProgram(programPath('Chromium'), args)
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
