import type { Content } from '@ringset/sdk/client'
import { t } from '../language/language.ts'
import { plainText } from '../text/markdown.ts'
import { pageUrl } from './user-store.ts'

/** The `data` of a notification. */
export interface NotificationTarget {
  readonly uid: string
  /** Empty for a test notification. */
  readonly session: string
  readonly msgid: number
  /** The thread root, if the message appears only in its thread. */
  readonly thread?: number | undefined
}

export interface News extends NotificationTarget {
  readonly type: 'message' | 'withdrawn' | 'test'
  readonly atMs: number
  /** The name of the sender, and the title of the group. */
  readonly sender: string
  readonly group: string | undefined
  readonly unread: number
  readonly isMention: boolean
  readonly call?: 'ringing' | 'over' | undefined
  /** The message content, or undefined if it must not be shown. */
  readonly content: Content | undefined
}

/** `?user=UID` opens the page for one of the signed-in users. */
export const userParameter = 'user'

/** Replaces the notification of the conversation. A repeated notification is silent. */
export async function showNews(registration: ServiceWorkerRegistration, news: News): Promise<void> {
  const { type, uid, session, msgid, sender, group, unread } = news
  const tag = `${uid} ${session}`
  const [shown] = await registration.getNotifications({ tag })
  const isNew = type === 'test' || (type === 'message' && shown?.data.msgid !== msgid)
  const name = (sender && group ? t.notifications.inGroup(sender, group) : group) || sender
  const options = {
    tag,
    body: bodyOf(news),
    timestamp: news.atMs,
    renotify: isNew,
    silent: !isNew,
    requireInteraction: news.call === 'ringing',
    icon: `${pageUrl}icon-192.png`,
    badge: `${pageUrl}icon-badge.png`,
    data: { uid, session, msgid, thread: news.thread } satisfies NotificationTarget
  }
  const title = unread > 1 ? `${name || 'ringset'} (${unread})` : name || 'ringset'
  await registration.showNotification(title, options)
}

function bodyOf({ type, content, isMention, call }: News): string {
  if (call) return t.calls[call]
  if (type !== 'message') return t.notifications[type]
  const text = plainText(content?.text ?? '') || content?.files?.map(({ name }) => name).join(', ')
  return text || (isMention ? t.notifications.mention : t.notifications.message)
}

export async function closeNotifications(
  registration: ServiceWorkerRegistration,
  isObsolete: (target: NotificationTarget) => boolean
): Promise<void> {
  for (const notification of await registration.getNotifications()) {
    if (notification.data && isObsolete(notification.data)) notification.close()
  }
}
