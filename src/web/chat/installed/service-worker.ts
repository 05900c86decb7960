/// <reference lib="webworker" />
/** The service worker: see "Install the app" in docs/use/chat-page.md. */
import { type PushPayload, readPush } from '@ringset/sdk/client'
import { loadLanguage } from '../language/language.ts'
import { pathOf, placeOfSession } from '../model/destination.ts'
import { PageCache, type Release } from './page-cache.ts'
import {
  closeNotifications,
  type NotificationTarget,
  showNews,
  userParameter
} from './shown-notifications.ts'
import { pageUrl, type UnreadCounts, UserStore, updateBadge } from './user-store.ts'

declare const self: ServiceWorkerGlobalScope
/** Defined by the build. */
declare const RELEASE: Release

/** How long to wait for a tab. Frozen and signed-out tabs never answer. */
const tabTimeoutMs = 1_000

const pageCache = new PageCache(RELEASE)
/** Serializes the handling of pushes, because each push changes the unread counts. */
let lastPush: Promise<unknown> = Promise.resolve()

self.addEventListener('install', event => {
  event.waitUntil(pageCache.install().then(() => self.skipWaiting()))
})

self.addEventListener('activate', event => {
  event.waitUntil(pageCache.deleteOld().then(() => self.clients.claim()))
})

self.addEventListener('fetch', event => {
  const answer = pageCache.answer(event.request)
  if (answer) event.respondWith(answer)
})

self.addEventListener('push', event => {
  lastPush = lastPush.catch(() => {}).then(() => showPush(event.data!.json()))
  event.waitUntil(lastPush)
})

self.addEventListener('notificationclick', event => {
  event.notification.close()
  event.waitUntil(openTarget(event.notification.data))
})

async function showPush(payload: PushPayload): Promise<void> {
  const { type, uid, session, msgid, atMs, unread, ...message } = readPush(payload)
  const store = await UserStore.find(uid)
  if (store === undefined) {
    // Unsubscribe here: the user signed out while offline, so the cluster still has the
    // subscription.
    await (await self.registration.pushManager.getSubscription())?.unsubscribe()
    return
  }
  await loadLanguage(await store.get('language'), navigator.languages)
  const place = session === '' ? undefined : placeOfSession(uid, session)
  await showNews(self.registration, {
    type,
    uid,
    session,
    msgid,
    atMs,
    unread,
    content: message.content,
    thread: message.thread,
    call: message.call,
    sender: message.fromName ?? message.from ?? '',
    group: place?.kind === 'group' ? (message.title ?? place.name) : undefined,
    isMention: message.mentioned === true
  })
  // If the user signed out in the meantime, close the notification that the sign-out missed.
  if (!(await UserStore.uids()).includes(uid))
    return await closeNotifications(self.registration, shown => shown.uid === uid)
  if (type === 'test') return
  await store.set('unread', { ...(await store.get<UnreadCounts>('unread')), [session]: unread })
  await updateBadge()
}

/** Focuses one of the user's tabs, or opens a new one. */
async function openTarget({ uid, session, thread }: NotificationTarget): Promise<void> {
  const tabs = await self.clients.matchAll({ type: 'window', includeUncontrolled: true })
  const found = await Promise.any(tabs.map(tab => askTab(tab, uid))).catch(() => undefined)
  if (found) {
    found.port.postMessage(thread ? `${session}/${thread}` : session)
    await found.tab.focus()
    return
  }
  const path = session === '' ? '' : pathOf({ ...placeOfSession(uid, session), thread })
  await self.clients.openWindow(`${pageUrl}?${userParameter}=${encodeURIComponent(uid)}#/${path}`)
}

/**
 * Resolves if the tab is signed in as this user. The tab then opens the session that is posted to
 * the returned port.
 */
function askTab(tab: WindowClient, uid: string): Promise<{ tab: WindowClient; port: MessagePort }> {
  const { port1, port2 } = new MessageChannel()
  tab.postMessage(uid, [port2])
  return new Promise((resolve, reject) => {
    port1.onmessage = ({ data: hasUser }) => (hasUser ? resolve({ tab, port: port1 }) : reject())
    setTimeout(reject, tabTimeoutMs)
  })
}
