import { join } from 'node:path'
import { axe } from '@ringset/tools/axe.ts'
import type { Browser, BrowserContextOptions, Locator, Page } from '@ringset/tools/playwright.ts'
import { hangTimeoutMs } from './hang-timeout.ts'
import { layoutFaults } from './page-layout.ts'

const timeout = hangTimeoutMs(20_000)
/** If this variable is set, tests save screenshots in that directory. */
const pictures = process.env.RINGSET_PICTURES

/** A user of the chat page, in English. */
export class Person {
  readonly page: Page
  readonly field: Locator
  readonly dialog: Locator
  /** The list or the search in the sidebar. */
  readonly view: Locator

  constructor(page: Page) {
    this.page = page
    this.field = page.getByRole('textbox', { name: /^Message to/ }).last()
    this.view = page.locator('.side-view')
    this.dialog = page.locator('.dialog').last()
  }

  async signIn(name: string): Promise<void> {
    await this.page.getByLabel('Name').fill(name)
    await this.choose('Sign in')
    await this.page.locator('.messenger').waitFor()
  }

  /** Clicks buttons and menu items. */
  async choose(...names: (string | RegExp)[]): Promise<void> {
    const { page } = this
    for (const name of names) {
      const of = (role: 'button' | 'menuitem' | 'menuitemcheckbox') =>
        page.getByRole(role, { name, exact: true })
      await of('button').or(of('menuitem')).or(of('menuitemcheckbox')).last().click()
    }
  }

  async go(path: string): Promise<void> {
    await this.page.evaluate(`location.hash = '#/${path}'`)
  }

  async write(text: string): Promise<void> {
    await this.field.fill(text)
    await this.choose('Send')
  }

  message(text: string): Locator {
    return this.page.locator('.message[data-msgid]', {
      has: this.page.locator('.bubble > p', { hasText: text })
    })
  }

  /** Uses the right mouse button. */
  async act(text: string, ...names: (string | RegExp)[]): Promise<void> {
    await this.message(text).locator('.bubble > p').last().click({ button: 'right' })
    await this.choose(...names)
  }

  listed(name: RegExp): Locator {
    return this.page.getByRole('navigation').getByRole('link', { name })
  }

  sees(text: string | RegExp): Promise<void> {
    return this.page.locator('main, .thread').getByText(text).first().waitFor()
  }

  /** See `layoutFaults`. */
  async layoutFaults(): Promise<string[]> {
    await this.page.evaluate(`for (const one of document.getAnimations()) {
      if (one.effect.getTiming().iterations === 1) one.finish()
    }`)
    return await layoutFaults(this.page)
  }

  /** Layout defects and axe-core violations on the current page, in both themes. */
  async violations(): Promise<string[]> {
    const { page } = this
    if (!(await page.evaluate(`'axe' in window`))) await page.evaluate(axe.source)
    const found = await this.layoutFaults()
    for (const colorScheme of ['dark', 'light'] as const) {
      await page.emulateMedia({ colorScheme })
      const only =
        colorScheme === 'dark'
          ? `, runOnly: ['color-contrast']`
          : `, rules: { 'label-content-name-mismatch': { enabled: true } }`
      // The whole result is large, and Playwright is slow to copy it.
      const violations = await page.evaluate<axe.Result[]>(
        `axe.run({ resultTypes: ['violations'], preload: false${only} }).then(all => all.violations)`
      )
      for (const { id, nodes } of violations)
        found.push(...nodes.map(({ html }) => `${id}: ${html}`))
    }
    return found
  }

  async picture(name: string): Promise<void> {
    for (const colorScheme of pictures ? (['light', 'dark'] as const) : []) {
      await this.page.emulateMedia({ colorScheme })
      const file = `${name}-${this.page.viewportSize()!.width}-${colorScheme}.png`
      await this.page.screenshot({ path: join(pictures!, file) })
    }
  }
}

/**
 * @param problems receives exceptions, and everything that the Content-Security-Policy has blocked
 */
export async function visit(
  browser: Browser,
  address: string,
  problems: string[],
  { isPhone = false, ...options }: BrowserContextOptions & { isPhone?: boolean } = {}
): Promise<Person> {
  const viewport = isPhone ? { width: 390, height: 760 } : { width: 1280, height: 800 }
  const permissions = ['clipboard-read', 'clipboard-write', 'microphone']
  const page = await browser.newPage({
    viewport,
    hasTouch: isPhone,
    isMobile: isPhone,
    permissions,
    ...options
  })
  page.setDefaultTimeout(timeout)
  page.on('pageerror', error => {
    // Firefox reports a failed WebSocket as an exception, for example when a gateway is killed.
    if (!/connection to (the server at )?wss?:/.test(error.message)) problems.push(`${error.stack}`)
  })
  page.on('console', line => {
    if (line.text().includes('Content Security Policy')) problems.push(line.text())
  })
  await page.goto(address)
  return new Person(page)
}
