import { isGroup } from '@ringset/protocol'
import { isRecalled, messageTypes } from '@ringset/protocol/content'
import {
  callLimits,
  callStepOf,
  levelInForce,
  type Notification,
  type NotificationRef,
  type NotifyLevel,
  notificationLimits,
  notifiedCount,
  notifiedReplies
} from '@ringset/protocol/features'
import {
  chosenLevel,
  isContent,
  isThreadOnly,
  type Message,
  type ReadState
} from '@ringset/protocol/packets'
import type { Subscription } from '@ringset/protocol/records'
import {
  blocks,
  listedParticipant,
  messageViewOf,
  shownState,
  threadsOf,
  userOf
} from '#conversation/messages/leader/user-views.ts'
import type { Participant } from '#conversation/messages/state/participant.ts'
import { rulesOf } from '#conversation/messages/state/session-rules.ts'
import {
  countsOf,
  type FollowedThreads,
  type ThreadProgress
} from '#conversation/threads/state/followed-threads.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { readMessage } from '#kernel/state/sessions/timelines.ts'
import type { NotificationTerm } from './notification-term.ts'
import { isInQuietHours, subscriptionsOf } from './subscribers.ts'

/** The maximum number of messages examined when looking for a message to show. */
export const examinedMessagesMax = 64
/**
 * The maximum age of a message that triggers a notification. Old messages can be applied again, for
 * example during a slot move.
 */
export const newsAgeMs = 600_000

/** A conversation with unread messages, filtered by its user's notification settings. */
export class NotificationView {
  readonly #term: NotificationTerm
  readonly #uid: string
  readonly #row: SessionRow
  readonly #state: ReadState
  readonly #mentions: readonly number[]
  readonly #threads: FollowedThreads | undefined
  readonly #level: NotifyLevel
  /** The user has read or cleared the messages up to this msgid. */
  readonly #seenTo: number
  readonly #readInThreads: ReadonlySet<number> | undefined

  /**
   * A user's view of a conversation. It is undefined for a message request, a blocked user, and a
   * group that the user has left.
   */
  static of(term: NotificationTerm, uid: string, session: string): NotificationView | undefined {
    const participant = listedParticipant(term, uid, session)
    if (!participant?.isPresent) return undefined
    const state = shownState(term, uid, participant)
    if (state.isRequest || state.settings?.blocked) return undefined
    return new NotificationView(term, uid, participant, state)
  }

  private constructor(
    term: NotificationTerm,
    uid: string,
    participant: Participant,
    state: ReadState
  ) {
    this.#term = term
    this.#uid = uid
    this.#row = participant.row
    this.#mentions = participant.mentions() ?? []
    this.#state = state
    this.#threads = state.threadsVersion ? threadsOf(term, participant, uid) : undefined
    // Assume that a user who sent a message has seen the earlier messages, unless that message was
    // deferred.
    const { sentTo, row } = participant
    const hasWritten =
      sentTo > state.readTo && !readMessage(term.rows, row, sentTo)?.header?.deferred
    this.#seenTo = Math.max(hasWritten ? sentTo : state.readTo, state.settings?.clearedTo ?? 0)
    this.#readInThreads = this.#threads?.readBroadcasts(this.#seenTo)
    const ofUser = state.userLevel?.notify ?? 'all'
    const isOfGroup = isGroup(state.session)
    const count = isOfGroup ? term.machine.groups.info(term.rows, this.#row).memberCount : 0
    this.#level = levelInForce(chosenLevel(state.settings), ofUser, isOfGroup, count)
  }

  get latest(): number {
    return this.#state.latest
  }

  /** Picks the message to show, starting at `from`: the newest mention, else the newest message. */
  newsFrom(from: number): number | undefined {
    if (this.#level === 'nothing') return undefined
    const oldest = Math.max(from, this.#seenTo + 1)
    const sinceMs = this.#term.env.wallMs() - newsAgeMs
    const isNews = (msgid: number): boolean => (this.#wanted(msgid)?.atMs ?? 0) > sinceMs
    const newestOf = (msgids: number[]): number | undefined =>
      msgids
        .filter(msgid => msgid >= from)
        .sort((a, b) => a - b)
        .slice(-examinedMessagesMax)
        .findLast(isNews)
    const { machine, rows } = this.#term
    // Examine threads only if they can contribute further messages. At the level `all`, the main
    // timeline already includes broadcast replies.
    const hasReplies =
      this.#threads &&
      (this.#level === 'mentions' ||
        machine.groups.threads.countOmitted(rows, this.#row, from, this.latest) > 0)
    const threads = hasReplies ? this.#threads.all().filter(({ latest }) => latest >= from) : []
    const mention = newestOf([...this.#mentions, ...threads.flatMap(thread => thread.mentions())])
    if (mention !== undefined) return mention
    const reply = newestOf(
      threads.flatMap(thread => thread.unreadReplies.map(reply => reply.msgid))
    )
    if (this.#level === 'mentions') return reply
    const { preview } = this.#row.state
    const last = Math.max(oldest, preview - examinedMessagesMax + 1, reply ?? 0)
    for (let msgid = preview; msgid >= last; msgid--) if (isNews(msgid)) return msgid
    return reply
  }

  /** Whether an unread message was recalled or has disappeared, or a call has stopped ringing. */
  isWithdrawn(msgid: number): boolean {
    const { machine, rows } = this.#term
    // Messages that have expired count as read.
    if (msgid < this.#row.first) return msgid < machine.retention.base(rows, this.#row).readableFrom
    const message = readMessage(rows, this.#row, msgid)
    if (this.#ringingOf(message) === 'over') return true
    return message !== undefined && isRecalled(message) && this.#isUnread(message)
  }

  /**
   * Builds the notification for a message. The result is undefined if the message does not
   * currently warrant one.
   */
  describe(
    subscription: Subscription,
    msgid: number,
    mayShowText: boolean
  ): Notification | undefined {
    const { machine, rows, env } = this.#term
    const { session } = this.#state
    const isWithdrawn = this.isWithdrawn(msgid)
    if (!isWithdrawn && isInQuietHours(this.#term, this.#uid)) return undefined
    const stored = isWithdrawn ? undefined : this.#wanted(msgid)
    const thread = stored && this.#threadOf(stored)
    const isMention = stored !== undefined && this.#isMention(stored)
    if (!isWithdrawn && !(stored && this.#isInLevel(stored, isMention))) return undefined
    const shown = stored && messageViewOf(this.#term, this.#row, this.#uid).show(stored)
    return {
      uid: this.#uid,
      deviceId: subscription.deviceId,
      session,
      msgid,
      isMention,
      isWithdrawn,
      subscription: JSON.stringify(subscription),
      from: stored?.from ?? '',
      atMs: Math.floor(stored?.atMs ?? env.wallMs()),
      title: rulesOf(session).title({ groups: machine.groups, rows, group: this.#row }),
      unread: this.#count(),
      thread: thread?.root,
      call: this.#ringingOf(readMessage(rows, this.#row, msgid)),
      content: shown && mayShowText && subscription.showsText ? contentOf(shown) : undefined
    }
  }

  /**
   * Returns the unread count if a message warrants a reminder, and otherwise 0. A message that
   * follows another such message within `delayMs` does not, because the user was reminded of that
   * one and has not read it.
   */
  reminderCount(msgid: number, delayMs: number): number {
    const message = this.#notifying(msgid)
    if (message === undefined) return 0
    const oldest = Math.max(msgid - examinedMessagesMax, this.#seenTo + 1)
    for (let earlier = msgid - 1; earlier >= oldest; earlier--) {
      const atMs = this.#notifying(earlier)?.atMs
      if (atMs === undefined) continue
      if (message.atMs - atMs < delayMs) return 0
      break
    }
    return Math.max(this.#count(), 1)
  }

  /** Returns a message if it is unread, and the user's level asks for a notification. */
  #notifying(msgid: number): Message | undefined {
    const message = this.#wanted(msgid)
    return message && this.#isInLevel(message, this.#isMention(message)) ? message : undefined
  }

  #isMention(message: Message): boolean {
    return (this.#threadOf(message)?.mentions() ?? this.#mentions).includes(message.msgid)
  }

  #isInLevel({ header }: Message, isMention: boolean): boolean {
    if (this.#level !== 'mentions') return this.#level === 'all'
    return isMention || (!!header?.thread && !!this.#threads?.of(header.thread.root).following)
  }

  #count(): number {
    const { unread, mentions: unreadMentions = 0 } = this.#state
    const notify = this.#level
    return (this.#threads?.all() ?? []).reduce(
      (sum, thread) => sum + notifiedReplies(notify, countsOf(thread)),
      notifiedCount({ notify, unread, unreadMentions })
    )
  }

  /**
   * Whether a call is still ringing; undefined unless the message is an invitation to a one-to-one
   * call.
   */
  #ringingOf(message: Message | undefined): Notification['call'] {
    if (!message || callStepOf(message) !== 'started' || isGroup(this.#row.session))
      return undefined
    if (this.#term.env.wallMs() - message.atMs > callLimits.ringMs) return 'over'
    const last = Math.min(this.latest, message.msgid + examinedMessagesMax)
    for (let msgid = message.msgid + 1; msgid <= last; msgid++) {
      const later = readMessage(this.#term.rows, this.#row, msgid)
      if (later && callStepOf(later)) return 'over'
    }
    return 'ringing'
  }

  #threadOf(message: Message): ThreadProgress | undefined {
    return isThreadOnly(message) ? this.#threads?.of(message.header!.thread!.root) : undefined
  }

  #isUnread(message: Message): boolean {
    if (!isThreadOnly(message))
      return message.msgid > this.#seenTo && !this.#readInThreads?.has(message.msgid)
    const { following = false, readTo = 0 } = this.#threadOf(message) ?? {}
    return following && message.msgid > Math.max(readTo, this.#state.settings?.clearedTo ?? 0)
  }

  /** Returns the message with its content, if it is an unread message from another user. */
  #wanted(msgid: number): Message | undefined {
    if (msgid < this.#row.first || msgid > this.latest) return undefined
    const message = readMessage(this.#term.rows, this.#row, msgid)
    if (message === undefined || !isContent(message) || isRecalled(message)) return undefined
    if (!this.#isUnread(message)) return undefined
    const step = callStepOf(message)
    if (step === 'answered' || step === 'ended' || this.#ringingOf(message) === 'over')
      return undefined
    const { from, header } = message
    const isOwn = from === this.#uid && !header?.reminder
    const isUnwanted = from === '' || isOwn || header?.withheld || header?.importedAtMs
    return isUnwanted || blocks(this.#term, this.#uid, from) ? undefined : message
  }
}

function contentOf({ type, body }: Message): Notification['content'] {
  const { payloadBytes } = notificationLimits
  const isText = type === messageTypes.text || type === messageTypes.url
  // This truncation only bounds the size. The push sender truncates the text further, at a
  // character boundary.
  if (isText) return { type, body: body.subarray(0, payloadBytes) }
  return body.length <= payloadBytes ? { type, body } : undefined
}

/** Refreshes an earlier notification. Undefined if it is no longer wanted. */
export function currentNotification(
  term: NotificationTerm,
  { uid, deviceId, session, msgid }: NotificationRef
): Notification | undefined {
  const options = term.notifications
  if (options?.enabled !== true) return undefined
  const subscriptions = subscriptionsOf(term, userOf(term, uid))
  const subscription = subscriptions.find(subscription => subscription.deviceId === deviceId)
  if (subscription === undefined) return undefined
  return NotificationView.of(term, uid, session)?.describe(subscription, msgid, options.showsText)
}
