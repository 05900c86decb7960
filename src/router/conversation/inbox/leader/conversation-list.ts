import { assert, RingsetError } from '@ringset/base'
import { decodeMessage } from '@ringset/protocol/content'
import {
  conversationLimits,
  type InboxFilter,
  type Message,
  messageBytes,
  type PayloadOf
} from '@ringset/protocol/packets'
import { placeholderFor } from '#conversation/groups/state/member.ts'
import type { Host } from '#conversation/host.ts'
import {
  listedParticipant,
  messageViewOf,
  shownState,
  userOf
} from '#conversation/messages/leader/user-views.ts'
import type { Participant } from '#conversation/messages/state/participant.ts'
import { readCharged } from '#conversation/records/leader/record-reads.ts'
import type { ReadSteps } from '#kernel/leader/requests/handler.ts'
import type { Wait } from '#kernel/leader/tasks.ts'
import type { SessionRow, UserRef } from '#kernel/state/sessions/sessions.ts'
import { firstMessage, timelineKey } from '#kernel/state/sessions/timelines.ts'
import { type ListPosition, positionIn, positionsAfter } from '../state/stored-orders.ts'
import type { InboxCache } from './inbox-cache.ts'
import type { OrderBuilder } from './order-builder.ts'
import type { OrderCache } from './order-cache.ts'

type Answer = PayloadOf<'CONVERSATIONS_OK'>

/** Size of a conversation in a response, without its message's body. */
const overheadBytes = 320
/** The number of conversations read per step. */
const stepConversations = 32
const typicalPositionBytes = 160

/** Pages through a user's sessions, ordered by their newest content message. */
export class ConversationList {
  readonly #host: Host
  readonly #orders: OrderCache
  readonly #builder: OrderBuilder
  readonly #inboxes: InboxCache

  constructor(host: Host, orders: OrderCache, builder: OrderBuilder, inboxes: InboxCache) {
    this.#inboxes = inboxes
    this.#builder = builder
    this.#orders = orders
    this.#host = host
  }

  *page({ uid, limit, after, sessions, inbox }: PayloadOf<'CONVERSATIONS'>): ReadSteps<Answer> {
    if (sessions !== undefined) {
      const { conversations, passed } = yield* this.#read(uid, sessions, () => {})
      return { conversations, next: sessions[passed] ?? '', total: 0 }
    }
    const { machine, rows } = this.#host
    const user = userOf(this.#host, uid)
    const begin = placeOf(after)
    const size = Math.min(Math.max(limit, 1), conversationLimits.listedAtOnce)
    if (inbox !== undefined) return yield* this.#inboxPage(user, inbox, begin, size)
    const isStored = this.#builder.examine(user)
    let order = yield* this.#orders.of(user, isStored)
    let following = order.after(begin, size + 1)
    if (isStored) {
      const stored = yield* this.#readStored(user, begin, size + 1)
      // Fetch the order again, because the user may have joined or left a group during the read.
      order = yield* this.#orders.of(user, isStored)
      following = merged([...following, ...stored, ...order.after(begin, size + 1)])
    }
    const page = yield* this.#readFirst(uid, following, size, one => order.set(one, undefined))
    return { ...page, total: order.size + (isStored ? machine.orders.of(rows, user).size : 0) }
  }

  *#inboxPage(
    user: UserRef,
    filter: InboxFilter,
    begin: ListPosition | undefined,
    size: number
  ): Generator<void, Answer> {
    const inbox = yield* this.#inboxes.of(user, filter)
    if (inbox === undefined) return { conversations: [], next: '', total: 0, isCounting: true }
    const order = filter.unreadOnly ? inbox.unread : inbox.list.order
    const following = order.after(begin, size + 1)
    const page = yield* this.#readFirst(user.uid, following, size, one => inbox.forget(one))
    return { ...page, total: order.size, totals: inbox.totals }
  }

  /**
   * Reads a page of at most `size` of these positions.
   * @param forget corrects the cached order if a group has evicted this former member from its
   *   roster, which the change log does not report.
   */
  *#readFirst(
    uid: string,
    following: readonly ListPosition[],
    size: number,
    forget: (session: string) => void
  ): Generator<void, Pick<Answer, 'conversations' | 'next'>> {
    const wanted = following.slice(0, size).map(({ session }) => session)
    const { conversations, passed } = yield* this.#read(uid, wanted, forget)
    const last = passed < following.length ? following[passed - 1] : undefined
    return { conversations, next: last ? `${last.atMs}/${last.session}` : '' }
  }

  /** Reads sessions until a page is full. `passed` is the number of sessions processed. */
  *#read(
    uid: string,
    sessions: readonly string[],
    onUnlisted: (session: string) => void
  ): Generator<void, Pick<Answer, 'conversations'> & { passed: number }> {
    const conversations: Answer['conversations'] = []
    const { work } = this.#host
    const startBytes = work.ofRequest
    let bytes = 0
    let passed = 0
    for (; passed < sessions.length; passed++) {
      if (passed > 0 && passed % stepConversations === 0) yield
      const session = sessions[passed]!
      const participant = listedParticipant(this.#host, uid, session)
      const preview = participant?.preview(this.#host.rows)
      if (!participant || !preview || this.#hasClearedItsEnd(uid, participant)) {
        onUnlisted(session)
        continue
      }
      const { row } = participant
      const stored = this.#preview(row, preview.msgid, preview.atMs)
      const message = messageViewOf(this.#host, row, uid).show(stored)
      bytes += overheadBytes + messageBytes(message)
      const isFull = Math.max(bytes, work.ofRequest - startBytes) > this.#host.limits.pageBytes
      if (conversations.length > 0 && isFull) break
      const state = shownState(this.#host, uid, participant)
      const group = participant.summary(stored)
      conversations.push({ state, message, ...(group && { group }) })
    }
    return { conversations, passed }
  }

  /** Whether a former member has cleared even the event that has ended the membership. */
  #hasClearedItsEnd(uid: string, { row, isPresent, latest }: Participant): boolean {
    return !isPresent && messageViewOf(this.#host, row, uid).reader.clearedTo >= latest
  }

  /** Reads at least `count` stored positions, if there are that many. */
  *#readStored(
    user: UserRef,
    begin: ListPosition | undefined,
    count: number
  ): Generator<Wait, ListPosition[]> {
    // Use a single read, so that a conversation that is reordered concurrently is not missed.
    for (let maxBytes = count * typicalPositionBytes; ; maxBytes *= 4) {
      const page = yield* readCharged(this.#host, {
        ...positionsAfter(user, begin),
        maxBytes
      })
      if (page.rows.length >= count || !page.more)
        return page.rows.map(([key]) => positionIn(user, key))
    }
  }

  /**
   * Returns the message that the list shows for a conversation.
   * @param atMs the message's timestamp, used if the message has expired.
   */
  #preview(row: SessionRow, preview: number, atMs: number): Message {
    const { machine, rows } = this.#host
    const { slot, session, first, latest } = row
    if (preview < first && machine.retention.hasBase(rows, row)) {
      return placeholderFor({ msgid: preview, atMs })
    }
    // If the message was lost to damage, this finds the break that comes after it.
    const message = firstMessage(rows, slot, session, preview, latest)?.row
    if (message === undefined) {
      assert(false, 'a timeline has its newest message', {
        key: timelineKey(slot, session, preview)
      })
    }
    return decodeMessage(message)
  }
}

/** Sorts positions in stored-key order, keeping only the last position of each session. */
function merged(positions: readonly ListPosition[]): ListPosition[] {
  return [...new Map(positions.map(position => [position.session, position])).values()].sort(
    (a, b) => b.atMs - a.atMs || Buffer.from(a.session).compare(Buffer.from(b.session))
  )
}

/** Parses the cursor `after`; undefined means the start. Throws BAD_PACKET. */
export function placeOf(text: string): ListPosition | undefined {
  if (text === '') return undefined
  const found = /^(\d{1,16})\/(.+)$/s.exec(text)
  if (found === null) throw new RingsetError('BAD_PACKET', 'invalid list cursor')
  return { atMs: Number(found[1]), session: found[2]! }
}
