/** Runs the page as an installed app. See "Install the app" in docs/use/chat-page.md. */
import { computed, effect } from '@preact/signals'
import { language } from '../language/language.ts'
import type { Account } from '../model/account.ts'
import { localValues } from '../model/browser-storage.ts'
import type { Chat } from '../model/chat.ts'
import { placeOfSession } from '../model/destination.ts'
import type { Remembered } from '../model/remembered.ts'
import { goTo } from '../view/page-state.ts'
import { keepBadgeCounts } from './badge-counts.ts'
import { Notifications, notifications, pushUserKey } from './notifications.ts'
import { trustedScriptUrl } from './script-url.ts'
import { closeNotifications, userParameter } from './shown-notifications.ts'
import { pageUrl, UserStore, updateBadge } from './user-store.ts'

/** If a notification click opened this tab, selects the user whom the notification was for. */
export function selectNotifiedUser(remembered: Remembered): void {
  const uid = new URLSearchParams(location.search).get(userParameter)
  if (uid === null) return
  const user = remembered.users.find(user => user.uid === uid)
  remembered.setTabUser(user)
  history.replaceState(null, '', location.pathname + (user ? location.hash : ''))
}

/**
 * Tracks the tab's current user. None of this is available over plain HTTP, on a shared computer or
 * with storage blocked. The chat works without it.
 */
export function runAsApp(account: Account, remembered: Remembered): void {
  if (!isSecureContext) return
  const chat = computed(() => {
    const screen = account.screen.value
    return screen.kind === 'chat' ? screen.chat : screen.kind
  })
  effect(() => {
    const current = chat.value
    forgetSignedOut(remembered).catch(() => {})
    if (typeof current === 'string' || account.storesNothing) return
    const ended = new AbortController()
    follow(current, ended.signal).catch(() => {})
    return () => ended.abort()
  })
}

async function follow(chat: Chat, signal: AbortSignal): Promise<void> {
  const untilEnd = (stop: () => void): void => signal.addEventListener('abort', stop)
  const store = await UserStore.create(chat.uid)
  if (signal.aborted) return
  untilEnd(keepBadgeCounts(chat, store))
  untilEnd(effect(() => void store.set('language', language.value).catch(() => {})))

  const { serviceWorker } = navigator
  // Answers the service worker's `askTab`.
  const answer = ({ data: uid, ports: [port] }: MessageEvent<string>): void => {
    port!.onmessage = ({ data: session }) => session !== '' && goTo(placeOfSession(uid, session))
    port!.postMessage(uid === chat.uid)
  }
  serviceWorker.addEventListener('message', answer, { signal })
  // Without a network this fails, and the worker from an earlier page load remains.
  serviceWorker.register(trustedScriptUrl(`${pageUrl}service-worker.js`)).catch(() => {})
  const registration = await serviceWorker.ready
  if (signal.aborted || !('Notification' in window)) return
  const ofUser = new Notifications(chat, store, registration)
  notifications.value = ofUser
  untilEnd(() => {
    ofUser.stop()
    notifications.value = undefined
  })
}

/** Deletes the data of signed-out users, including what a closed tab left behind. Works offline. */
async function forgetSignedOut(remembered: Remembered): Promise<void> {
  const stored = await UserStore.uids()
  const isGone = (uid: unknown): boolean => !remembered.users.some(user => user.uid === uid)
  await Promise.all(stored.filter(isGone).map(UserStore.destroy))
  for (const uid of stored) await (await UserStore.find(uid))?.deleteOldCopy()
  await updateBadge()
  const registration = await navigator.serviceWorker.getRegistration(pageUrl)
  if (registration?.scope !== pageUrl) return
  const holder = localValues.get(pushUserKey)
  if (holder !== undefined && isGone(holder)) {
    await (await registration.pushManager.getSubscription())?.unsubscribe()
    localValues.set(pushUserKey, undefined)
  }
  await closeNotifications(registration, ({ uid }) => isGone(uid))
}
