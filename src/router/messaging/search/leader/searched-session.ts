import { decodeMessage } from '@ringset/protocol/content/stored-message.ts'
import type { MsgidRange } from '@ringset/protocol/packets/group-layouts.ts'
import type { Message } from '@ringset/protocol/packets/layouts.ts'
import { compare, type SearchPosition } from '@ringset/protocol/search/position.ts'
import type { RouterParts } from '#leader/admission.ts'
import type { Wait } from '#leader/requests/handler.ts'
import type { SessionRow } from '#state/sessions/sessions.ts'
import { firstMessage, readMessage } from '#state/sessions/timelines.ts'
import {
  messageViewOf,
  participantOf,
  sessionRowOf
} from '../../conversations/leader/user-views.ts'
import type { MessageView } from '../../conversations/state/message-view.ts'
import { type Member, readableRanges } from '../../groups/state/member.ts'
import type { ArchivedPage } from '../../retention/leader/archive.ts'
import {
  ArchivedMessages,
  mayLackAmendment,
  readOneArchived
} from '../../retention/leader/archived-messages.ts'

/** A session as visible to the searching user. Messages are read newest first. */
export class SearchedSession {
  readonly row: SessionRow
  readonly view: MessageView
  /**
   * The msgid ranges that the user may read, in ascending order. They may include messages that are
   * only in the archive.
   */
  readonly ranges: readonly MsgidRange[]
  readonly #parts: RouterParts
  /** The `first` of the session when the search began. */
  readonly #first: number

  /**
   * Opens a session for a user.
   * @param visitor for a non-member, the roster entry that the user would have after joining.
   */
  constructor(parts: RouterParts, uid: string, session: string, visitor?: Member) {
    this.#parts = parts
    this.row = sessionRowOf(parts, session)
    this.#first = this.row.first
    this.view = messageViewOf(parts, this.row, uid, visitor)
    const { clearedTo } = this.view.reader
    const { retention } = parts.machine
    const hasBase = retention.hasBase(parts.rows, this.row)
    const readableFrom = hasBase ? retention.base(parts.rows, this.row).readableFrom : 1
    const readable = visitor
      ? readableRanges(visitor)
      : participantOf(parts, this.row, uid)?.readable
    this.ranges = (readable ?? [])
      .map(({ from, to }) => ({
        from: Math.max(from, clearedTo + 1, readableFrom),
        to: Math.min(to, this.row.latest)
      }))
      .filter(({ from, to }) => from <= to)
  }

  /** The newest message that the user may read; 0 for none. */
  get horizon(): number {
    return this.ranges.at(-1)?.to ?? 0
  }

  /** Whether the user may read messages that only the archive has. */
  get needsArchive(): boolean {
    const { retention } = this.#parts.machine
    const hasExpired = retention.hasBase(this.#parts.rows, this.row)
    return hasExpired && this.ranges.some(({ from }) => from < this.row.first)
  }

  placeOf({ atMs, msgid }: Message): SearchPosition {
    return { atMs, session: this.row.session, msgid }
  }

  read(msgid: number): Message | undefined {
    return readMessage(this.#parts.rows, this.row, msgid)
  }

  /** A candidate as the user sees it. Undefined if it must be fetched again. */
  showArchived(candidate: Omit<ArchivedPage, 'isComplete'>): Message[] | undefined {
    const row = sessionRowOf(this.#parts, this.row.session)
    if (mayLackAmendment(this.#parts, row, this.#first)) return undefined
    const page = { ...candidate, isComplete: true }
    return new ArchivedMessages(this.#parts, row, page).shownTo(this.view.reader)
  }

  /** An archived message as the user sees it, if it exists. Undefined if the archive has failed. */
  *fetch(msgid: number): Generator<Wait, Message[] | undefined> {
    let shown: Message[] | undefined
    yield resume =>
      readOneArchived(this.#parts, this.row.session, msgid, found => {
        shown = found?.shownTo(this.view.reader)
        resume()
      })
    return shown
  }

  /** The newest stored and readable message that follows `place` in the results. */
  following(place: SearchPosition | undefined): Message | undefined {
    const isOwn = place?.session === this.row.session
    const follows = (message: Message): boolean =>
      place === undefined || isOwn || compare(place, this.placeOf(message)) < 0
    for (const { from, to } of this.ranges.toReversed()) {
      const last = isOwn ? Math.min(to, place.msgid - 1) : to
      const found = this.#lastWith(Math.max(from, this.row.first), last, follows)
      if (found !== undefined) return found
    }
    return undefined
  }

  /**
   * Binary-searches a range for the last message that passes `test`. Timestamps increase with
   * msgids, but msgids jump at a break.
   */
  #lastWith(from: number, to: number, test: (message: Message) => boolean): Message | undefined {
    const { slot, session } = this.row
    let last: Message | undefined
    for (let low = from, high = to, at = to; low <= high; at = low + Math.floor((high - low) / 2)) {
      const stored = firstMessage(this.#parts.rows, slot, session, at, high)
      const message = stored && decodeMessage(stored.row)
      if (message !== undefined && test(message)) [last, low] = [message, message.msgid + 1]
      else high = at - 1
    }
    return last
  }
}
