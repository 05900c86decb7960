/*
 * A user's *inbox* is the part of the conversation list that matches a filter, with the totals of
 * what is unread in it. No unread total is stored, because every message would then write a row for
 * each recipient. Instead the leader counts an inbox once, keeps it in memory, and brings it up to
 * date from the change log when it is next requested.
 *
 * A request for a cached inbox therefore reads only the conversations that have changed, and those
 * of its page. The first request after a failover, a move or an eviction examines them all.
 */

import { isGroup, readSession } from '@ringset/protocol'
import { levelInForce, notifiedCount } from '@ringset/protocol/features'
import { chosenLevel, type InboxFilter, type UnreadTotals } from '@ringset/protocol/packets'
import { LRUCache } from 'lru-cache'
import type { Host } from '#conversation/host.ts'
import { shownState } from '#conversation/messages/leader/user-views.ts'
import type { Participant } from '#conversation/messages/state/participant.ts'
import type { UserRef } from '#kernel/state/sessions/sessions.ts'
import { ConversationOrder } from './conversation-order.ts'
import type { CachedOrder, OrderCache } from './order-cache.ts'

/** The maximum number of conversations across all cached inboxes. */
const cachedSessionsMax = 400_000
/** The size of an inbox without its conversations, in conversations. */
const inboxOverhead = 16

type Counts = Omit<UnreadTotals, 'conversations'>

/** The conversations of one user that match a filter. */
export class Inbox {
  readonly list: CachedOrder
  /** The conversations of `list` that count as unread. */
  readonly unread = new ConversationOrder()
  /** The user's settings from which the counts were derived, apart from those of conversations. */
  privacy = ''
  readonly #counts = new Map<string, Counts>()
  readonly #sums = { messages: 0, notified: 0 }

  constructor(list: CachedOrder) {
    this.list = list
  }

  get totals(): UnreadTotals {
    return { conversations: this.#counts.size, ...this.#sums }
  }

  /** @param counts undefined if the conversation is read, or is not listed. */
  count(session: string, atMs: number | undefined, counts: Counts | undefined): void {
    const before = this.#counts.get(session)
    if (before === undefined && counts === undefined) return
    this.#sums.messages += (counts?.messages ?? 0) - (before?.messages ?? 0)
    this.#sums.notified += (counts?.notified ?? 0) - (before?.notified ?? 0)
    this.unread.set(session, counts && atMs)
    if (counts === undefined) this.#counts.delete(session)
    else this.#counts.set(session, counts)
  }

  forget(session: string): void {
    this.list.order.set(session, undefined)
    this.count(session, undefined, undefined)
  }

  /** Makes the next update count the unread conversations again. */
  recount(): void {
    for (const session of this.#counts.keys()) this.list.outdated.add(session)
  }
}

/** Caches the inboxes of users with many conversations. */
export class InboxCache {
  readonly #host: Host
  readonly #orders: OrderCache
  readonly #cached = new LRUCache<string, Inbox>({ maxSize: cachedSessionsMax })

  constructor(host: Host, orders: OrderCache) {
    this.#host = host
    this.#orders = orders
  }

  /**
   * Returns an inbox that reflects all entries that were applied before the call. Returns undefined
   * after `limits.inboxSteps` steps; the next call continues the work.
   */
  *of(user: UserRef, filter: InboxFilter): Generator<void, Inbox | undefined> {
    const key = JSON.stringify([user.uid, filter.prefix, filter.tenantPrefix])
    const known = this.#cached.get(key)
    const list = yield* this.#orders.withChanges(user, known?.list, false)
    const inbox = list === known?.list ? known : new Inbox(list)
    const privacy = this.#privacyOf(user)
    if (privacy !== inbox.privacy) inbox.recount()
    inbox.privacy = privacy
    this.#keep(user, key, inbox)
    const steps = this.#orders.update(user, list, {
      includes: session => matches(filter, session),
      placed: (session, participant, atMs) => {
        const isListed = participant !== undefined && atMs !== undefined
        inbox.count(session, atMs, isListed ? this.#countsOf(user, participant) : undefined)
      }
    })
    let left = this.#host.limits.inboxSteps
    for (; left > 0 && !steps.next().done; left--) yield
    this.#keep(user, key, inbox)
    return left > 0 ? inbox : undefined
  }

  #keep({ slot, uid }: UserRef, key: string, inbox: Inbox): void {
    const { machine, rows } = this.#host
    const { sessionCount, groupCount } = machine.users.counts(rows, slot, uid)
    if (sessionCount + groupCount <= this.#host.limits.scannedSessions) return
    const size = Math.min(inbox.list.order.size + inboxOverhead, cachedSessionsMax)
    // Delete the entry first, because the cache ignores a new size for the same value.
    this.#cached.delete(key)
    this.#cached.set(key, inbox, { size })
  }

  /** These settings affect every conversation, but the change log names at most one. */
  #privacyOf(user: UserRef): string {
    const { version, blocked } = this.#host.machine.settings.privacy(this.#host.rows, user)
    return JSON.stringify([version, blocked])
  }

  #countsOf({ uid }: UserRef, participant: Participant): Counts | undefined {
    const { machine, rows } = this.#host
    const state = shownState(this.#host, uid, participant)
    const { session, unread, mentions: unreadMentions = 0, settings, userLevel } = state
    if (unread === 0) return settings?.markedUnread ? { messages: 0, notified: 0 } : undefined
    const isOfGroup = isGroup(session)
    const members = isOfGroup ? machine.groups.info(rows, participant.row).memberCount : 0
    const ofUser = userLevel?.notify ?? 'all'
    const notify = levelInForce(chosenLevel(settings), ofUser, isOfGroup, members)
    const notified = state.isRequest ? 0 : notifiedCount({ notify, unread, unreadMentions })
    return { messages: unread, notified }
  }
}

function matches({ prefix, tenantPrefix }: InboxFilter, session: string): boolean {
  if (prefix === '' && tenantPrefix === '') return true
  const parts = readSession(session)
  if (parts?.type === 'group') {
    return parts.routingKey.startsWith(prefix) && parts.routingKey.startsWith(tenantPrefix)
  }
  return prefix === '' && parts?.members.every(uid => uid.startsWith(tenantPrefix)) === true
}
