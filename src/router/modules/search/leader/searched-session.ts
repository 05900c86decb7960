import { routingKeyOf } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import { compare, type SearchPosition } from '@ringset/protocol/features'
import type { Message, MsgidRange } from '@ringset/protocol/packets'
import { type Member, readableRanges } from '#conversation/groups/state/member.ts'
import type { Host } from '#conversation/host.ts'
import {
  messageViewOf,
  participantOf,
  sessionRowOf
} from '#conversation/messages/leader/user-views.ts'
import { viewerBit } from '#conversation/messages/state/amendments.ts'
import type { MessageView } from '#conversation/messages/state/message-view.ts'
import type { ArchivedPage } from '#conversation/retention/leader/archive.ts'
import {
  ArchivedMessages,
  mayLackAmendment,
  readOneArchived
} from '#conversation/retention/leader/archived-messages.ts'
import { resultOf } from '#kernel/leader/steps.ts'
import type { Wait } from '#kernel/leader/tasks.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { firstMessage, readMessage, type SessionRef } from '#kernel/state/sessions/timelines.ts'
import type { Document } from './index/postings.ts'
import type { ArchivedPart } from './index/scope.ts'

/** A session as visible to the searching user. Messages are read newest first. */
export class SearchedSession {
  readonly row: SessionRow
  /** The newest msgid that the user may know about; 0 for none. */
  readonly horizon: number
  /** Whether the user has left, and so may see a text that an edit has replaced since. */
  readonly hasLeft: boolean
  readonly #host: Host
  readonly #uid: string
  readonly #visitor: Member | undefined
  /** The msgids that the user's memberships allow, in ascending order. */
  readonly #allowed: readonly MsgidRange[]
  #view: MessageView | undefined
  #ranges: readonly MsgidRange[] | undefined

  /**
   * Opens a session for a user. The rest is read on demand, because most sessions have no match.
   * @param visitor for a non-member, the roster entry that the user would have after joining.
   */
  constructor(host: Host, uid: string, session: string, visitor?: Member) {
    this.#host = host
    this.#uid = uid
    this.#visitor = visitor
    this.row = sessionRowOf(host, session)
    const allowed = visitor ? readableRanges(visitor) : participantOf(host, this.row, uid)?.readable
    this.#allowed = allowed ?? []
    this.horizon = Math.min(allowed?.at(-1)?.to ?? 0, this.row.latest)
    this.hasLeft = this.horizon < this.row.latest
  }

  get view(): MessageView {
    this.#view ??= messageViewOf(this.#host, this.row, this.#uid, this.#visitor)
    return this.#view
  }

  /**
   * The msgid ranges that the user may read, in ascending order. They may include messages that are
   * only in the archive.
   */
  get ranges(): readonly MsgidRange[] {
    if (this.#ranges !== undefined) return this.#ranges
    const { machine, rows } = this.#host
    const hasBase = machine.retention.hasBase(rows, this.row)
    const readableFrom = hasBase ? machine.retention.base(rows, this.row).readableFrom : 1
    const oldest = Math.max(this.view.reader.clearedTo + 1, readableFrom)
    this.#ranges = this.#allowed
      .map(({ from, to }) => ({ from: Math.max(from, oldest), to: Math.min(to, this.horizon) }))
      .filter(({ from, to }) => from <= to)
    return this.#ranges
  }

  /** The readable messages that have left the routers, if there are any. */
  archived(): ArchivedPart | undefined {
    const { machine, rows } = this.#host
    const { session, first } = this.row
    const ranges = this.ranges
      .filter(({ from }) => from < first)
      .map(({ from, to }) => ({ from, to: Math.min(to, first - 1) }))
    if (ranges.length === 0 || !machine.retention.hasBase(rows, this.row)) return undefined
    const oldest = firstMessage(rows, this.row.slot, session, first, this.row.latest)
    const newestMs = oldest ? decodeMessage(oldest.row).atMs : Number.POSITIVE_INFINITY
    return { session, ranges, first, horizon: this.horizon, newestMs }
  }

  mayRead(msgid: number): boolean {
    return this.ranges.some(({ from, to }) => from <= msgid && msgid <= to)
  }

  /** Whether a range of msgids can contain a readable message, or an edit that the user sees. */
  mayNeed({ from, to }: MsgidRange): boolean {
    return from <= this.#editsTo && to >= (this.#allowed[0]?.from ?? Number.POSITIVE_INFINITY)
  }

  /** Whether the user may see an indexed text. */
  maySee({ session, msgid, version, onlyFor }: Document): boolean {
    if (onlyFor !== 0 && onlyFor !== viewerBit(session, this.#uid)) return false
    return version <= this.#editsTo && this.mayRead(msgid)
  }

  /** A member also sees the edits that arrive during the search. */
  get #editsTo(): number {
    return this.hasLeft ? this.horizon : Number.POSITIVE_INFINITY
  }

  placeOf({ atMs, msgid }: Message): SearchPosition {
    return { atMs, session: this.row.session, msgid }
  }

  read(msgid: number): Message | undefined {
    return readMessage(this.#host.rows, this.row, msgid)
  }

  /**
   * A candidate as the user sees it. Undefined if it must be fetched again.
   * @param first the session's `first` from before the archive was asked.
   */
  showArchived(candidate: Omit<ArchivedPage, 'isComplete'>, first: number): Message[] | undefined {
    const row = sessionRowOf(this.#host, this.row.session)
    if (mayLackAmendment(this.#host, row, first)) return undefined
    const page = { ...candidate, isComplete: true }
    return new ArchivedMessages(this.#host, row, page).shownTo(this.view.reader)
  }

  /** An archived message as the user sees it, if it exists. Undefined if the archive has failed. */
  fetch(msgid: number): Generator<Wait, Message[] | undefined> {
    return resultOf(done =>
      readOneArchived(this.#host, this.row.session, msgid, found =>
        done(found?.shownTo(this.view.reader))
      )
    )
  }

  /** The newest stored and readable message that follows `place` in the results. */
  following(place: SearchPosition | undefined): Message | undefined {
    const { first } = this.row
    const isOwn = place?.session === this.row.session
    const follows = (message: Message): boolean =>
      place === undefined || isOwn || compare(place, this.placeOf(message)) < 0
    for (const { from, to } of this.ranges.toReversed()) {
      const last = isOwn ? Math.min(to, place.msgid - 1) : to
      const found = lastMessageWith(this.#host.rows, this.row, Math.max(from, first), last, follows)
      if (found !== undefined) return found
    }
    return undefined
  }
}

/** A session's row, which is not added to the cache. */
export function peekSession({ env, machine, rows }: Host, session: string): SessionRow {
  const slot = env.table().slotOf(routingKeyOf(session)!)
  return machine.sessions.ifCached(session) ?? machine.sessions.peek(rows, slot, session)
}

/**
 * Binary-searches a range for the last message that passes `test`. Timestamps increase with msgids,
 * but msgids jump at a break.
 */
export function lastMessageWith(
  rows: RowReader,
  { slot, session }: SessionRef,
  from: number,
  to: number,
  test = (_: Message): boolean => true
): Message | undefined {
  let last: Message | undefined
  // Round up, because the events that create an imported group are newer than its history.
  for (let low = from, high = to, at = to; low <= high; at = low + Math.ceil((high - low) / 2)) {
    const stored = firstMessage(rows, slot, session, at, high)
    const message = stored && decodeMessage(stored.row)
    if (message !== undefined && test(message)) [last, low] = [message, message.msgid + 1]
    else high = at - 1
  }
  return last
}
