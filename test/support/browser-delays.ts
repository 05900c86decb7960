import type { Browser, BrowserContext, CDPSession, Page } from '@ringset/tools/playwright.ts'

/**
 * RINGSET_DELAY slows down one part of the browser, so that a race which fails occasionally on a
 * busy machine fails every time. See docs/internals/testing.md.
 */
const delayed = process.env.RINGSET_DELAY
const delayMs = 150

/** The pause after each action of a test. */
export const actionDelayMs = delayed === 'actions' ? delayMs : 0

/** Preact runs effects after the next frame, or after a timeout of 35 ms. */
const lateFrames = `{
  const { setTimeout: later } = window
  window.requestAnimationFrame = run => later(() => run(performance.now()), ${delayMs})
  window.cancelAnimationFrame = id => clearTimeout(id)
  window.setTimeout = (run, ms, ...rest) => later(run, ms === 35 ? ${delayMs} : ms, ...rest)
}`

/** Applies RINGSET_DELAY to the pages that the browser opens from now on. */
export function addDelays(browser: Browser): void {
  if (!delayed || delayed === 'actions') return
  if (delayed !== 'frames' && delayed !== 'network')
    throw new Error(`RINGSET_DELAY must be actions, frames or network, not ${delayed}`)
  const newContext = browser.newContext.bind(browser)
  browser.newContext = async options => {
    const context = await newContext(options)
    if (delayed === 'frames') await context.addInitScript(lateFrames)
    else addLatency(context)
    return context
  }
}

function addLatency(context: BrowserContext): void {
  const sessions = new Map<Page, CDPSession>()
  let offline = false
  const apply = (session: CDPSession) =>
    session.send('Network.emulateNetworkConditions', {
      offline,
      latency: delayMs,
      downloadThroughput: -1,
      uploadThroughput: -1
    })
  const newPage = context.newPage.bind(context)
  context.newPage = async () => {
    const page = await newPage()
    const session = await context.newCDPSession(page)
    sessions.set(page, session)
    page.on('close', () => sessions.delete(page))
    await session.send('Network.enable')
    await apply(session)
    return page
  }
  // The conditions of these sessions override those of Playwright.
  const setOffline = context.setOffline.bind(context)
  context.setOffline = async isOffline => {
    offline = isOffline
    await Promise.all([setOffline(isOffline), ...[...sessions.values()].map(apply)])
  }
}
