import { RingsetError } from '@ringset/base'
import { restMs, TimerWheel, unscheduled, type WheelEntry } from '@ringset/base/collections'
import { type EndpointId, isFrom, isGroup, readSession } from '@ringset/protocol'
import { callStepOf, type NotificationRef } from '@ringset/protocol/features'
import { type Message, messageKinds, type Packet } from '@ringset/protocol/packets'
import type { Subscription } from '@ringset/protocol/records'
import { userOf } from '#conversation/messages/leader/user-views.ts'
import type { RecordOwner } from '#conversation/records/state/records.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { NotificationOutput } from './notification-output.ts'
import type { NotificationOptions, NotificationTerm } from './notification-term.ts'
import { NotificationView } from './notification-view.ts'
import { recentMessages } from './recent-messages.ts'
import { GroupRounds, Subscribers, subscriptionsOf } from './subscribers.ts'

/** The maximum number of watches. Beyond it, the watch that has been idle longest is evicted. */
export const watchesMax = 65_536
/** Conversations that a leader checks per tick. At the limit: the remaining conversations wait. */
export const examinationsPerTick = 64
/** Rounds pause while this many checks are queued, so that other notifications stay prompt. */
const roundBacklog = 1_024
/**
 * The number of members that group rounds process per tick while all senders are busy. It is above
 * zero so that no sender can stall the rounds.
 */
const busyPassesPerTick = 2
/** A gateway reports a device that does not acknowledge within this time. */
const acknowledgementMs = 5_000
const sealedRetryMs = 1_000
/** Sentinel msgid used when there is no new message, but an earlier one may have been withdrawn. */
const noMessage = Number.POSITIVE_INFINITY

/** Records which messages a device has been notified of. */
interface Notified {
  /** The highest msgid that the notifications cover. */
  readonly to: number
  /** The msgid that the device is showing, or 0 if the notification was withdrawn. */
  readonly shown: number
}

/** One conversation of one user who has a subscription. */
interface Watch extends WheelEntry {
  readonly uid: string
  readonly session: string
  /** The oldest message that may still need a notification. */
  from: number
  /** When to recheck an online device, in case its gateway has failed. */
  recheckAtMs: number
  pausedUntilMs: number
  readonly notified: Map<string, Notified>
  /** The devices that are online but have not acknowledged the message. */
  silent: readonly string[]
}

/**
 * Decides which devices get a push notification: see docs/reference/rules.md. A message only starts
 * a timer. When it fires, the unread state is read from the rows, so one notification covers all
 * messages so far.
 */
export class Notifier {
  readonly groups: GroupRounds
  readonly output: NotificationOutput
  readonly #term: NotificationTerm
  readonly #options: NotificationOptions | undefined
  readonly #subscribers: Subscribers
  readonly #watches = new Map<string, Watch>()
  /** The watches without a timer, in the order in which they are evicted. */
  readonly #idle = new Set<Watch>()
  readonly #due = new Set<Watch>()
  #wheel: TimerWheel<Watch> | undefined

  constructor(term: NotificationTerm) {
    this.#term = term
    this.#options = term.notifications
    this.#subscribers = new Subscribers(term)
    this.groups = new GroupRounds(term, this.#subscribers, (uid, session, from) =>
      this.#watch(uid, session, from, 0)
    )
    this.output = new NotificationOutput(term)
  }

  start(): void {
    if (this.#options?.enabled !== true) return
    this.#term.tasks.start(recentMessages(this.#term, this.appended.bind(this)))
  }

  /** Preloads the member data that `appended` needs. */
  prepare(uid: string): void {
    if (this.#options?.enabled === true) this.#subscribers.has(uid)
  }

  /** Called when the leader appends a message to a timeline. */
  appended(row: SessionRow, msgid: number, message: Message): void {
    const options = this.#options
    if (options?.enabled !== true) return
    const uids = isGroup(row.session) ? undefined : this.#subscribersOfTwo(row)
    if (uids === undefined ? this.groups.hasNoSubscriber(row.session) : uids.length === 0) return
    this.#watchMessage(row, msgid, message, uids ?? [], options)
  }

  /**
   * Starts the timers for a new message.
   * @param uids for a direct conversation, the members who have a push subscription.
   */
  #watchMessage(
    row: SessionRow,
    msgid: number,
    decoded: Message,
    uids: string[],
    options: NotificationOptions
  ): void {
    const { session } = row
    const isOfGroup = isGroup(session)
    const kind = decoded.header?.kind ?? messageKinds.content
    const withdraws =
      kind === messageKinds.recall ||
      kind === messageKinds.expiry ||
      kind === messageKinds.disappearance
    if (kind !== messageKinds.content && !withdraws) return
    const from = withdraws ? noMessage : msgid
    const { from: sender, header } = decoded
    if (!isOfGroup && callStepOf(decoded) !== undefined) {
      // Notify immediately when ringing starts or stops, without the usual delay and pause.
      for (const uid of uids) {
        const watch = this.#watch(uid, session, uid === sender ? noMessage : msgid, 0)
        if (watch !== undefined) this.#schedule(watch, this.#term.env.nowMs())
      }
      return
    }
    if (isOfGroup) {
      this.groups.add(row, from, header, options.delayMs)
      // Check mentioned users directly, without waiting for a large group's next round.
      uids.push(...(header?.mentions ?? []).filter(uid => this.#subscribers.has(uid)))
    }
    for (const uid of uids) {
      if (uid !== sender || withdraws || header?.reminder)
        this.#watch(uid, session, from, options.delayMs)
    }
  }

  /** Called when the leader writes or deletes a record. */
  recordChanged({ slot, owner }: RecordOwner, key: string, exists: boolean): void {
    const isList = this.#subscribers.recordChanged(owner, key, exists)
    if (isList) this.groups.subscriptionsChanged(slot, owner)
  }

  onUnacknowledged(from: EndpointId, { payload }: Packet<'UNACKNOWLEDGED'>): void {
    if (!isFrom(from, 'transfer')) throw new RingsetError('FORBIDDEN')
    if (this.#options?.enabled && this.#term.replica.leading()) {
      for (const item of payload.items) this.#unacknowledged(item)
    }
  }

  tick(): number {
    if (this.#options?.enabled !== true) return restMs
    const isBusy = !this.groups.isIdle && this.output.isBusy
    if (this.#due.size < roundBacklog)
      this.groups.tick(isBusy ? busyPassesPerTick : examinationsPerTick)
    this.#wheel?.advance(this.#term.env.nowMs(), watch => this.#due.add(watch))
    let room = examinationsPerTick
    for (const watch of this.#due) {
      if (room-- === 0) break
      this.#due.delete(watch)
      this.#examine(watch, this.#options)
      if (watch.wakeTick !== unscheduled) continue
      if (watch.notified.size > 0) this.#idle.add(watch)
      else this.#watches.delete(keyOf(watch))
    }
    if (this.#idle.size === this.#watches.size) this.#wheel = undefined
    this.output.tick()
    const isIdle = this.#wheel === undefined && this.groups.isIdle && this.output.isIdle
    return isIdle ? restMs : 0
  }

  #subscribersOfTwo(row: SessionRow): string[] {
    const { localMembers } = row
    const { members } = this.#term.routes.route(row.session, row)
    const uids: string[] = []
    for (let i = 0; i < members.length; i++) {
      if ((localMembers >> i) & 1 && this.#subscribers.has(members[i]!)) uids.push(members[i]!)
    }
    return uids
  }

  #unacknowledged({ uid, deviceId, session, msgid }: NotificationRef): void {
    const parts = readSession(session)
    const mayBeMember = parts?.type === 'group' || parts?.members.includes(uid)
    if (!mayBeMember || !this.#subscribers.has(uid)) return
    const watch = this.#watch(uid, session, msgid, 0)
    if (watch?.silent.includes(deviceId) === false) watch.silent = [...watch.silent, deviceId]
  }

  /**
   * Schedules a check of a user's conversation after a delay. Returns undefined if `watchesMax` is
   * reached.
   */
  #watch(uid: string, session: string, from: number, delayMs: number): Watch | undefined {
    const known = this.#watches.get(keyOf({ uid, session }))
    const watch = known ?? (from === noMessage ? undefined : this.#newWatch(uid, session))
    if (watch === undefined) return undefined
    const nowMs = this.#term.env.nowMs()
    watch.from = Math.min(watch.from, from)
    watch.recheckAtMs = nowMs + this.#term.transferLeaseMs + acknowledgementMs
    this.#schedule(watch, Math.max(nowMs + delayMs, watch.pausedUntilMs))
    return watch
  }

  #newWatch(uid: string, session: string): Watch | undefined {
    if (this.#watches.size >= watchesMax) {
      const [oldest] = this.#idle
      if (oldest === undefined) {
        this.#term.env.metrics.count('push_dropped_total')
        return undefined
      }
      this.#idle.delete(oldest)
      this.#watches.delete(keyOf(oldest))
    }
    const watch: Watch = {
      uid,
      session,
      from: noMessage,
      notified: new Map(),
      silent: [],
      recheckAtMs: 0,
      pausedUntilMs: 0,
      wakeAtMs: 0,
      wakeTick: unscheduled
    }
    this.#watches.set(keyOf(watch), watch)
    return watch
  }

  /** Sets a watch's timer, unless it is already due earlier. */
  #schedule(watch: Watch, atMs: number): void {
    if (this.#due.has(watch) || (watch.wakeTick !== unscheduled && watch.wakeAtMs <= atMs)) return
    this.#idle.delete(watch)
    this.#wheel ??= new TimerWheel(this.#term.env.nowMs(), 50)
    this.#wheel.schedule(watch, atMs)
  }

  #examine(watch: Watch, options: NotificationOptions): void {
    const { env, machine, rows } = this.#term
    const { uid, session } = watch
    const user = userOf(this.#term, uid)
    if (machine.ownership.state(rows, user.slot) === 'sealed') {
      this.#schedule(watch, env.nowMs() + sealedRetryMs)
      return
    }
    env.metrics.count('push_examinations_total')
    const subscriptions = subscriptionsOf(this.#term, user)
    const view =
      subscriptions.length > 0 ? NotificationView.of(this.#term, uid, session) : undefined
    let hasOnline = false
    for (const subscription of view ? subscriptions : []) {
      const { deviceId } = subscription
      const isOnline =
        !watch.silent.includes(deviceId) &&
        machine.presence.routes(rows, user.slot, uid).some(route => route.deviceId === deviceId)
      if (isOnline) hasOnline = true
      else this.#notify(watch, view!, subscription, options)
    }
    watch.silent = []
    if (hasOnline && env.nowMs() < watch.recheckAtMs) this.#schedule(watch, watch.recheckAtMs)
    else watch.from = noMessage
  }

  #notify(
    watch: Watch,
    view: NotificationView,
    subscription: Subscription,
    { showsText, pauseMs }: NotificationOptions
  ): void {
    const { to = 0, shown = 0 } = watch.notified.get(subscription.deviceId) ?? {}
    const news = view.newsFrom(Math.max(watch.from, to + 1))
    const msgid = news ?? (shown > 0 && view.isWithdrawn(shown) ? shown : undefined)
    const notification = msgid && view.describe(subscription, msgid, showsText)
    if (!notification) return
    watch.notified.set(subscription.deviceId, { to: view.latest, shown: news ?? 0 })
    watch.pausedUntilMs = this.#term.env.nowMs() + pauseMs
    this.output.add(notification, subscription.service)
  }
}

const keyOf = ({ uid, session }: Pick<Watch, 'uid' | 'session'>): string => `${session}\n${uid}`
