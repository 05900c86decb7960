import type { ErrorCode } from '@ringset/base'
import { type EndpointId, isFrom } from '@ringset/protocol'
import type { PayloadOf } from '@ringset/protocol/packets'
import { withArchive } from '#conversation/retention/leader/archived-history.ts'
import { readBase } from '#conversation/retention/leader/base-pieces.ts'
import { isPiece } from '#conversation/retention/state/bases.ts'
import type { MessagePages } from '#conversation/sync/leader/message-pages.ts'
import type { Term } from '#conversation/term.ts'
import type { Answer } from '#kernel/leader/requests/handler.ts'
import type { Wait } from '#kernel/leader/tasks.ts'
import { allMessages } from '../state/pair-participant.ts'
import { isVisitor, participantOf } from './user-views.ts'

/** Serves HISTORY_READ incrementally, from the local rows and from the archive. */
export class HistoryAnswers {
  readonly #term: Term
  readonly #pages: MessagePages

  constructor(term: Term, pages: MessagePages) {
    this.#term = term
    this.#pages = pages
  }

  *answer(
    from: EndpointId,
    request: PayloadOf<'HISTORY_READ'>
  ): Generator<Wait | undefined, Answer<'HISTORY_READ'>> {
    const stored = yield* this.#stored(from, request)
    if (typeof stored === 'string' || isFrom(from, 'router')) return stored
    const limit = Math.min(request.limit, this.#term.limits.pageMessages)
    const wanted = { ...request, limit, limitBytes: this.#term.limits.pageBytes }
    let answer: Answer<'HISTORY_READ'> | undefined
    let resume: (() => void) | undefined
    withArchive(this.#term, wanted, stored, page => {
      answer = page ?? 'ARCHIVE_UNAVAILABLE'
      resume?.()
    })
    if (answer === undefined) {
      yield wake => {
        resume = wake
      }
    }
    return answer!
  }

  /**
   * Reads a page from the rows. Other routers get the messages as they are stored. Visitors, and
   * back ends that act for no user, read all messages of a group.
   */
  *#stored(
    caller: EndpointId,
    request: PayloadOf<'HISTORY_READ'>
  ): Generator<undefined, PayloadOf<'HISTORY_READ_OK'> | ErrorCode> {
    const { uid, session, from, limit } = request
    const { machine, rows } = this.#term
    const { pageBytes } = this.#term.limits
    const row = machine.sessions.get(rows, this.#term.routes.homeSlot(session), session)
    const stale = machine.ownership.state(rows, row.slot) !== 'owned'
    if (isFrom(caller, 'router')) {
      const limitBytes = Math.min(pageBytes, this.#term.env.windowBytes(caller))
      const base = readBase(this.#term, row, request, limitBytes)
      // The copy cannot apply messages before it has the last piece of the base. One message is
      // sent anyway, because it keeps the gap open, and so makes the copy ask again.
      const count = base !== undefined && isPiece(base) ? 1 : limit
      return { ...this.#pages.ofCopy(row, from, count, limitBytes), stale, ...(base && { base }) }
    }
    const readsAll = uid === '' || (!request.received && isVisitor(this.#term, row, uid))
    const reader = readsAll
      ? {
          row,
          latest: row.latest,
          readable: allMessages,
          received: allMessages,
          member: undefined
        }
      : participantOf(this.#term, row, uid)
    if (reader === undefined) {
      // In a copy, the user's join may still be in flight, so return an empty page, not an error.
      if (stale) return { session, first: 0, latest: 0, messages: [], stale, readable: [] }
      return machine.groups.info(rows, row).version === 0 ? 'GROUP_NOT_FOUND' : 'NOT_MEMBER'
    }
    const ranges = request.received ? reader.received : reader.readable
    const { page } = yield* this.#pages.ofUserInSteps(uid, reader, ranges, from, limit, pageBytes)
    if (reader.member === undefined) return { ...page, stale }
    const readable = ranges.map(range => ({ ...range, to: Math.min(range.to, reader.latest) }))
    return { ...page, stale, readable }
  }
}
