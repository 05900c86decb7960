import type { ErrorCode } from '@ringset/base'
import { type EndpointId, isFrom, isGroup } from '@ringset/protocol'
import { messageKinds, type PayloadOf } from '@ringset/protocol/packets'
import { dependsOnGuest } from '#conversation/groups/leader/member-access.ts'
import { userAccess } from '#conversation/groups/leader/prepare-change.ts'
import { GroupParticipant } from '#conversation/groups/state/group-participant.ts'
import { exists } from '#conversation/groups/state/groups.ts'
import { mayRead, placeholderFor, shownTo } from '#conversation/groups/state/member.ts'
import { withArchive } from '#conversation/retention/leader/archived-history.ts'
import { readBase } from '#conversation/retention/leader/base-pieces.ts'
import { isPiece } from '#conversation/retention/state/bases.ts'
import type { MessagePages } from '#conversation/sync/leader/message-pages.ts'
import type { Term } from '#conversation/term.ts'
import type { Answer, ReadSteps } from '#kernel/leader/requests/handler.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { allMessages } from '../state/pair-participant.ts'
import type { Participant } from '../state/participant.ts'
import { isVisitor, participantOf, sessionRowOf, userOf } from './user-views.ts'

type Request = PayloadOf<'HISTORY_READ'>
type Reader = Pick<Participant, 'row' | 'latest' | 'readable' | 'received' | 'member'>

/** Serves HISTORY_READ incrementally, from the local rows and from the archive. */
export class HistoryAnswers {
  readonly #term: Term
  readonly #pages: MessagePages

  constructor(term: Term, pages: MessagePages) {
    this.#term = term
    this.#pages = pages
  }

  *answer(from: EndpointId, request: Request): ReadSteps<Answer<'HISTORY_READ'>> {
    if (isFrom(from, 'router')) return this.#ofCopy(from, request)
    const term = this.#term
    const { uid, session } = request
    const isGuest = yield* this.#askIfGuest(request)
    if (typeof isGuest === 'string') return isGuest
    const row = sessionRowOf(term, session)
    const stale = term.machine.ownership.state(term.rows, row.slot) !== 'owned'
    const allowed = this.#readerOf(row, request, isGuest)
    if (allowed === undefined) {
      // In a copy, the user's join may still be in flight, so return an empty page, not an error.
      if (stale) return { session, first: 0, latest: 0, messages: [], stale, readable: [] }
      return exists(term.machine.groups.info(term.rows, row)) ? 'NOT_MEMBER' : 'GROUP_NOT_FOUND'
    }
    const { member } = allowed
    const hasOwn = request.withOwn && member && term.machine.groups.deletedAt(term.rows, row) === 0
    if (!hasOwn) return yield* this.#read(request, allowed, stale)
    const unlimited = GroupParticipant.of(term.machine, term.rows, row, userOf(term, uid))!
    const page = yield* this.#read(request, unlimited, stale)
    if (typeof page === 'string') return page
    const messages = page.messages.map(message => {
      if (mayRead(member, message.msgid)) return shownTo(member, message)
      const isOwn = message.from === uid && message.header?.kind !== messageKinds.membership
      return isOwn ? message : placeholderFor(message)
    })
    return { ...page, messages }
  }

  /** Other routers get the messages as they are stored. */
  #ofCopy(caller: EndpointId, request: Request): PayloadOf<'HISTORY_READ_OK'> {
    const { env, limits, machine, rows } = this.#term
    const row = sessionRowOf(this.#term, request.session)
    const stale = machine.ownership.state(rows, row.slot) !== 'owned'
    const limitBytes = Math.min(limits.pageBytes, env.windowBytes(caller))
    const base = readBase(this.#term, row, request, limitBytes)
    // The copy cannot apply messages before it has the last piece of the base. One message is
    // sent anyway, because it keeps the gap open, and so makes the copy ask again.
    const count = base !== undefined && isPiece(base) ? 1 : request.limit
    const page = this.#pages.ofCopy(row, request.from, count, limitBytes)
    return { ...page, stale, ...(base && { base }) }
  }

  /**
   * Asks the user's set whether the user is a guest, if the response depends on it. That is the
   * case only for a user who has left the group at some time.
   */
  *#askIfGuest({ uid, session }: Request): ReadSteps<boolean | undefined | ErrorCode> {
    const term = this.#term
    if (!isGroup(session)) return undefined
    const group = sessionRowOf(term, session)
    const member = term.machine.groups.member(term.rows, group, uid)
    if (member === undefined || !dependsOnGuest(term, group, member)) return undefined
    const access = yield* userAccess(term, uid)
    return access === undefined ? 'SET_UNAVAILABLE' : access.guest !== undefined
  }

  /** Visitors, and back ends that act for no user, read all messages of a group. */
  #readerOf(row: SessionRow, request: Request, isGuest: boolean | undefined): Reader | undefined {
    const { uid, received } = request
    const { machine, rows } = this.#term
    if (uid !== '' && (received || !isVisitor(this.#term, row, uid))) {
      return participantOf(this.#term, row, uid, isGuest)
    }
    if (machine.groups.deletedAt(rows, row) > 0) return undefined
    const ranges = { readable: allMessages, received: allMessages }
    return { row, latest: row.latest, ...ranges, member: undefined }
  }

  *#read(request: Request, reader: Reader, stale: boolean): ReadSteps<Answer<'HISTORY_READ'>> {
    const { uid, from } = request
    const { member, latest } = reader
    const { pageBytes: limitBytes, pageMessages } = this.#term.limits
    const limit = Math.min(request.limit, pageMessages)
    const ranges = request.received ? reader.received : reader.readable
    const { page } = yield* this.#pages.ofUserInSteps(uid, reader, ranges, from, limit, limitBytes)
    const readable = member && ranges.map(range => ({ ...range, to: Math.min(range.to, latest) }))
    const stored = { ...page, stale, ...(readable && { readable }) }
    let answer: Answer<'HISTORY_READ'> | undefined
    let resume: (() => void) | undefined
    withArchive(this.#term, { uid, from, limit, limitBytes, member }, stored, page => {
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
}
