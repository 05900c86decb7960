import { computed, effect, signal } from '@preact/signals'
import type { Message } from '@ringset/sdk/client'
import { localValues } from '../model/browser-storage.ts'
import type { Chat } from '../model/chat.ts'
import { placeOfSession } from '../model/destination.ts'
import { nameOf } from '../model/people/names.ts'
import { isAttentive } from '../view/page-state.ts'
import { closeNotifications, type NotificationTarget, showNews } from './shown-notifications.ts'
import { pageUrl, type UserStore } from './user-store.ts'

export interface NotificationSettings {
  readonly isOn: boolean
  readonly showsText: boolean
}

/**
 * Whether the user gets notifications while the page is closed. `taken`: another user of the
 * browser gets them. `disabled`: the operator has turned them off. `failed`: the next connection
 * tries again.
 */
export type PushState = 'pending' | 'subscribed' | 'taken' | 'disabled' | 'unsupported' | 'failed'

/** How often the subscription is renewed, so that it does not expire. */
const renewalMs = 86_400_000

/** The `localValues` key that records which user owns the browser's single push subscription. */
export const pushUserKey = `ringset push user ${pageUrl}`

/** The notifications of a user in this browser: those of an open tab, and the push subscription. */
export class Notifications {
  readonly permission = signal(Notification.permission)
  readonly settings = signal<NotificationSettings | undefined>(undefined)
  readonly isOn = computed(
    () => this.permission.value === 'granted' && this.settings.value?.isOn === true
  )
  /** Whether the user has yet to answer the notification prompt in this browser. */
  readonly isUndecided = signal(false)
  readonly push = signal<PushState>('pending')
  readonly #chat: Chat
  readonly #store: UserStore
  readonly #registration: ServiceWorkerRegistration
  readonly #stops: (() => void)[]
  /** Serializes subscription changes. */
  #lastChange = Promise.resolve()
  #renewedAtMs = 0
  #isStopped = false

  constructor(chat: Chat, store: UserStore, registration: ServiceWorkerRegistration) {
    this.#chat = chat
    this.#store = store
    this.#registration = registration
    const { client, conversations, uid } = chat
    const close = (session: string, isObsolete: (msgid: number) => boolean): void =>
      void closeNotifications(
        registration,
        shown => shown.uid === uid && shown.session === session && isObsolete(shown.msgid)
      ).catch(() => {})
    const renewal = setInterval(() => this.#renewIfDue(), renewalMs / 24)
    this.#stops = [
      () => clearInterval(renewal),
      client.on('notify', message => void this.#notify(message).catch(() => {})),
      client.on('update', ({ kind, session, target }) => {
        if (kind === 'recall') close(session, msgid => msgid === target)
      }),
      client.on('disappearance', ({ session, first, last }) =>
        close(session, msgid => first <= msgid && msgid <= last)
      ),
      client.on('expiry', ({ session, first }) => close(session, msgid => msgid < first)),
      effect(() => {
        void conversations.unread.value
        void chat.threads.value
        if (conversations.loaded.value) this.#closeRead().catch(() => {})
      }),
      client.on('state', () => this.#renewIfDue())
    ]
    this.#renewIfDue()
  }

  /** Requests permission if needed, so it must be called from a user gesture. */
  async change(change: Partial<NotificationSettings>): Promise<void> {
    if (change.isOn) {
      this.permission.value = await Notification.requestPermission()
      if (this.permission.peek() !== 'granted') return await this.change({ isOn: false })
      localValues.set(pushUserKey, this.#chat.uid)
    }
    const settings = { ...(await this.readSettings()), ...change }
    await this.#store.set('notifications', settings)
    this.settings.value = settings
    this.isUndecided.value = false
    await this.#updateSubscription()
  }

  /** Rereads the settings, which may have changed in another tab or in the browser itself. */
  async readSettings(): Promise<NotificationSettings> {
    const stored = await this.#store.get<NotificationSettings>('notifications')
    this.permission.value = Notification.permission
    this.isUndecided.value = !stored && Notification.permission !== 'denied'
    this.settings.value = stored ?? { isOn: false, showsText: true }
    return this.settings.peek()!
  }

  stop(): void {
    this.#isStopped = true
    for (const stop of this.#stops) stop()
  }

  #renewIfDue(): void {
    const isDue = this.push.peek() === 'failed' || Date.now() - this.#renewedAtMs > renewalMs
    if (isDue && this.#chat.client.status.state === 'connected') void this.#updateSubscription()
  }

  #updateSubscription(): Promise<void> {
    this.#renewedAtMs = Date.now()
    this.#lastChange = this.#lastChange.then(async () => {
      this.push.value = await this.#applySettings().catch(() => 'failed' as const)
    })
    return this.#lastChange
  }

  async #applySettings(): Promise<PushState> {
    const { client, uid } = this.#chat
    const { pushManager } = this.#registration
    const { showsText } = await this.readSettings()
    const holder = localValues.get(pushUserKey)
    if (pushManager === undefined) return 'unsupported'
    if (holder !== undefined && holder !== uid) return 'taken'
    if (holder === undefined && !this.isOn.peek()) return 'pending'
    const { subscribe, unsubscribe } = await import('./push-subscription.ts')
    if (this.#isStopped) return 'pending'
    if (this.isOn.peek()) {
      localValues.set(pushUserKey, uid)
      return await subscribe(client, pushManager, showsText)
    }
    await unsubscribe(client, pushManager)
    localValues.set(pushUserKey, undefined)
    return 'pending'
  }

  async #notify(message: Message): Promise<void> {
    const { session, msgid, from, atMs, content } = message
    const thread = message.thread?.broadcast ? undefined : message.thread?.root
    if (isAttentive.peek() || Notification.permission !== 'granted') return
    if (await (await import('./alerts.ts')).isQuietNow(this.#chat)) return
    const { uid, conversations, people } = this.#chat
    const { showsText } = await this.readSettings()
    // Load the name first, because a notification cannot be updated once it is shown.
    if (from !== '') await people.load(from)
    const listed = conversations.of(session)
    if (this.#isStopped || !this.isOn.peek() || this.#isRead({ uid, session, msgid, thread }))
      return
    const place = placeOfSession(uid, session)
    await showNews(this.#registration, {
      type: 'message',
      uid,
      session,
      msgid,
      atMs,
      thread,
      sender: from && nameOf(from),
      group: place.kind === 'group' ? listed?.group?.title || place.name : undefined,
      unread: listed ? this.#chat.countsOf(listed).notified : 1,
      isMention: message.mentionsAll || !!content.mentions?.includes(uid),
      content: showsText ? content : undefined
    })
  }

  #closeRead(): Promise<void> {
    return closeNotifications(this.#registration, shown => this.#isRead(shown))
  }

  #isRead({ uid, session, msgid, thread }: NotificationTarget): boolean {
    const { threads, conversations } = this.#chat
    const progress = thread
      ? threads.peek().find(other => other.session === session && other.root === thread)
      : conversations.of(session)
    // A broadcast may have been read in its thread.
    const listed = thread ? undefined : conversations.of(session)
    const emptyTo = listed?.unread === 0 && listed.latest?.thread ? listed.latest.msgid : -1
    return uid === this.#chat.uid && msgid <= Math.max(progress?.readTo ?? -1, emptyTo)
  }
}

/** The notifications for this tab's user. Undefined if the browser does not support them. */
export const notifications = signal<Notifications | undefined>(undefined)
