import type { BrowserContext, Page } from '@ringset/tools/playwright.ts'
import { openSettings } from './browser.ts'
import { eventually } from './eventually.ts'
import type { PushEndpoint } from './push-endpoint.ts'

export interface ShownNotification {
  readonly title: string
  readonly body: string
}

/** A device that still counts as online gets its notification only after 15 s. */
const timeoutMs = 40_000

/**
 * Stands in for Chromium's push service, which is on the internet. The page subscribes with the
 * address of a `PushEndpoint`. What the cluster sends there is verified and decrypted, and Chromium
 * delivers it to the service worker. The cluster needs the settings `allowLoopback`.
 */
export class BrowserPush {
  readonly #context: BrowserContext
  /** An empty page: DevTools reaches service workers only through a page. */
  readonly #page: Page
  readonly #origin: string
  /** Notifications that Chromium has displayed but `notification` has not yet returned. */
  readonly #displayed: ShownNotification[] = []
  #deliver: (data: string) => Promise<unknown> = async () => {}
  #stopWorker: () => Promise<unknown> = async () => {}

  /** Call it before the context opens the chat page at `url`. */
  static async attach(
    context: BrowserContext,
    url: string,
    endpoint: PushEndpoint,
    device = 'browser'
  ): Promise<BrowserPush> {
    await context.grantPermissions(['notifications'])
    await context.addInitScript(`if (globalThis.PushManager) {
      const json = ${JSON.stringify(endpoint.subscription(device))}
      const subscription = { toJSON: () => json, unsubscribe: async () => true }
      PushManager.prototype.subscribe = PushManager.prototype.getSubscription = async () => subscription
    }`)
    const push = new BrowserPush(context, await context.newPage(), new URL(url).origin)
    await push.#connect()
    const { answer } = endpoint
    endpoint.answer = async received => {
      if (received.device === device) await push.#deliver(JSON.stringify(received.payload))
      return await answer(received)
    }
    return push
  }

  private constructor(context: BrowserContext, page: Page, origin: string) {
    this.#context = context
    this.#page = page
    this.#origin = origin
  }

  /** Switches on the notifications of the signed-in user, and waits for the subscription. */
  async subscribe(page: Page): Promise<void> {
    await openSettings(page, 'Notifications')
    await page.getByRole('switch', { name: 'Show notifications' }).click()
    await page.getByRole('button', { name: 'Send a test' }).waitFor()
    await page.keyboard.press('Escape')
  }

  /** Stops the service worker, as a browser does when it is idle. The next push starts it again. */
  async stopWorker(): Promise<void> {
    await this.#stopWorker()
  }

  /** Evaluates an expression in the service worker, which must be running. */
  inWorker<T>(expression: string): Promise<T> {
    return this.#context.serviceWorkers().at(-1)!.evaluate<T>(expression)
  }

  /** Read in a document of the page's origin that has no scripts, so it does not connect. */
  async notifications(): Promise<ShownNotification[]> {
    if (this.#page.url() === 'about:blank') await this.#page.goto(`${this.#origin}/icon.svg`)
    return await this.#page.evaluate(`navigator.serviceWorker.getRegistrations()
      .then(([registration]) => registration.getNotifications())
      .then(all => all.map(({ title, body }) => ({ title, body })))`)
  }

  /**
   * Waits until a notification with this text is displayed. It does not poll `getNotifications`:
   * that call makes Chromium forget a notification that is stored, but not displayed yet.
   */
  async notification(body: string): Promise<ShownNotification> {
    const found = await eventually(`the notification "${body}"`, timeoutMs, () =>
      this.#displayed.find(notification => notification.body === body)
    )
    this.#displayed.splice(this.#displayed.indexOf(found), 1)
    return found
  }

  async #connect(): Promise<void> {
    const session = await this.#context.newCDPSession(this.#page)
    const origin = this.#origin
    let registrationId = ''
    session.on('ServiceWorker.workerRegistrationUpdated', ({ registrations }) => {
      const own = registrations.find(
        registration => !registration.isDeleted && registration.scopeURL.startsWith(origin)
      )
      registrationId = own?.registrationId ?? registrationId
    })
    session.on('BackgroundService.backgroundServiceEventReceived', ({ backgroundServiceEvent }) => {
      const { eventName, eventMetadata } = backgroundServiceEvent
      const field = (name: string) => eventMetadata.find(({ key }) => key === name)?.value ?? ''
      if (eventName !== 'Notification displayed') return
      this.#displayed.push({ title: field('Title'), body: field('Body') })
    })
    await session.send('ServiceWorker.enable')
    await session.send('BackgroundService.startObserving', { service: 'notifications' })
    await session.send('BackgroundService.setRecording', {
      service: 'notifications',
      shouldRecord: true
    })
    this.#stopWorker = () => session.send('ServiceWorker.stopAllWorkers')
    this.#deliver = data =>
      session.send('ServiceWorker.deliverPushMessage', { origin, registrationId, data })
  }
}
