import { assert } from '@ringset/base'
import { decodeMessage } from '@ringset/protocol/content'
import { type MsgidRange, messageBytes, messageKinds, type Page } from '@ringset/protocol/packets'
import type { Host } from '#conversation/host.ts'
import { messageViewOf } from '#conversation/messages/leader/user-views.ts'
import type { MessageView } from '#conversation/messages/state/message-view.ts'
import { allMessages } from '#conversation/messages/state/pair-participant.ts'
import type { Participant } from '#conversation/messages/state/participant.ts'
import type { SessionRoute } from '#kernel/leader/session-routes.ts'
import { eventWorkFactor } from '#kernel/state/sessions/group-copies.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { firstMessage, timelineKey } from '#kernel/state/sessions/timelines.ts'

/** Size of a message in a response, without its body. */
export const messageOverheadBytes = 160

/** The number of messages read per step of a long page. */
const stepMessages = 32

/**
 * A page of messages. `bytes` is the greater of its size and the cost of reading its rows. `whole`
 * is true if the page ends with the latest message.
 */
export interface ReadPage {
  readonly page: Page
  readonly bytes: number
  readonly whole: boolean
}

type PageReader = Pick<Participant, 'row' | 'latest' | 'member'>

/** Reads messages from the rows, in pages of bounded size. */
export class MessagePages {
  readonly #host: Host

  constructor(host: Host) {
    this.#host = host
  }

  /**
   * Reads messages starting at `from`, within the limits. Returns at least one message if any
   * exist.
   * @param ranges restricts the page to these msgid ranges.
   * @param view the reader's view. By default, messages are returned as stored.
   */
  page(
    { slot }: Pick<SessionRoute, 'slot'>,
    session: string,
    from: number,
    limit: number,
    limitBytes: number,
    ranges = allMessages,
    view?: MessageView
  ): ReadPage {
    const { machine, rows, work } = this.#host
    const { latest, first: oldest } = machine.sessions.get(rows, slot, session)
    const clearedTo = view?.reader.clearedTo ?? 0
    const first = clearedTo === 0 ? oldest : Math.max(oldest, clearedTo + 1)
    const page: Page = { session, first, latest, messages: [] }
    const { messages } = page
    const count = Math.min(limit, this.#host.limits.pageMessages)
    const startBytes = work.bytes
    let sizeBytes = 0
    let bytes = 0
    for (const range of ranges) {
      const to = Math.min(range.to, latest)
      for (let msgid = Math.max(from, first, range.from); msgid <= to;) {
        if (messages.length >= count) return { page, bytes, whole: false }
        const found = firstMessage(rows, slot, session, msgid, latest)
        if (found === undefined) {
          assert(false, 'a timeline has no gap', { key: timelineKey(slot, session, msgid) })
        }
        if (found.msgid > to) break
        const stored = decodeMessage(found.row)
        const message = view?.show(stored) ?? stored
        sizeBytes += Math.max(found.row.length, messageBytes(message)) + messageOverheadBytes
        bytes = Math.max(sizeBytes, work.bytes - startBytes)
        if (messages.length > 0 && bytes > limitBytes) return { page, bytes, whole: false }
        messages.push(message)
        msgid = found.msgid + 1
      }
    }
    return { page, bytes, whole: true }
  }

  /** Like `page`, for a copy in another set, which applies the page in one entry. */
  ofCopy(row: SessionRow, from: number, limit: number, limitBytes: number): Page {
    const { pageBytes } = this.#host.limits
    const { page } = this.page(row, row.session, from, limit, limitBytes)
    let workBytes = 0
    const excess = page.messages.findIndex(({ header, body }, i) => {
      if (header?.kind === messageKinds.membership) workBytes += eventWorkFactor * body.length
      return i > 0 && workBytes > pageBytes
    })
    return excess < 0 ? page : { ...page, messages: page.messages.slice(0, excess) }
  }

  /**
   * Like `page`, with the messages as a user may see them.
   * @param ranges the msgid ranges to read. Must not be empty.
   */
  ofUser(
    uid: string,
    { row, latest, member }: PageReader,
    ranges: readonly MsgidRange[],
    from: number,
    limit: number,
    limitBytes: number
  ): ReadPage {
    const view = messageViewOf(this.#host, row, uid, member)
    const { page, bytes, whole } = this.page(
      row,
      row.session,
      from,
      limit,
      limitBytes,
      ranges,
      view
    )
    const { messages } = page
    // Do not reveal anything about later messages to a former member, not even that they have
    // expired.
    const first = page.first && Math.max(Math.min(page.first, latest + 1), ranges[0]!.from)
    const shown = { session: row.session, first, latest, messages }
    return { page: shown, bytes, whole: whole && ranges.at(-1)!.to >= latest }
  }

  /**
   * Like `ofUser`, but in steps, between which entries may be applied. The page ends with the
   * message that was latest during the first step, so it shows at least the amendments up to its
   * `latest`.
   */
  *ofUserInSteps(
    uid: string,
    participant: PageReader,
    ranges: readonly MsgidRange[],
    from: number,
    limit: number,
    limitBytes: number
  ): Generator<undefined, ReadPage> {
    const { machine, rows } = this.#host
    const { slot, session } = participant.row
    const { latest, member } = participant
    const count = Math.min(limit, this.#host.limits.pageMessages)
    let read = this.ofUser(
      uid,
      participant,
      ranges,
      from,
      Math.min(count, stepMessages),
      limitBytes
    )
    const { page } = read
    const { messages } = page
    const known = ranges.map(range => ({ ...range, to: Math.min(range.to, latest) }))
    let { bytes, whole } = read
    for (
      let full = stepMessages;
      !whole && messages.length === full && full < count;
      full += stepMessages
    ) {
      yield
      const now = { row: machine.sessions.get(rows, slot, session), latest, member }
      const next = messages.at(-1)!.msgid + 1
      read = this.ofUser(
        uid,
        now,
        known,
        next,
        Math.min(count - full, stepMessages),
        limitBytes - bytes
      )
      // Stop if messages have expired in the meantime, since continuing would leave a gap.
      if (read.page.first > next) break
      // Only the page's very first message may exceed the size limit.
      if (read.page.messages.length === 1 && bytes + read.bytes > limitBytes) break
      messages.push(...read.page.messages)
      bytes += read.bytes
      whole = read.whole
    }
    return { page, bytes, whole }
  }
}
