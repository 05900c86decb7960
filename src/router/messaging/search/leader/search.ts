import { RingsetError } from '@ringset/base/errors.ts'
import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import type { Message } from '@ringset/protocol/packets/layouts.ts'
import { isContent, messageBytes, messageKinds } from '@ringset/protocol/packets/message-header.ts'
import {
  compare,
  parsePlace,
  placeText,
  type SearchPosition
} from '@ringset/protocol/search/position.ts'
import { SearchQuery } from '@ringset/protocol/search/words.ts'
import { isGroup, namesOfSession, parseSession } from '@ringset/protocol/session.ts'
import type { RouterParts } from '#leader/admission.ts'
import type { Wait } from '#leader/requests/handler.ts'
import type { RowWork } from '#state/rows/row-work.ts'
import { mayVisit } from '../../conversations/leader/access.ts'
import { sessionRowOf, userOf } from '../../conversations/leader/user-views.ts'
import { unlessWithheld } from '../../conversations/state/message-view.ts'
import { newcomer } from '../../groups/state/member.ts'
import type { Candidates } from '../../retention/leader/archive.ts'
import { archiveAnswer, lacksErasure } from '../../retention/leader/archived-messages.ts'
import { SearchedSession } from './searched-session.ts'

type Request = PayloadOf<'SEARCH'>
type OpenRequest = PayloadOf<'SEARCH_OPEN'>
type Query = Request | OpenRequest
type Answer = PayloadOf<'SEARCH_OK'>

/** If more than this many of the user's messages are unarchived, the archive index is not used. */
const unarchivedMax = 2_000
/** The maximum number of archive queries per page. */
const queriesMax = 20
/** Extra candidates fetched per page, because some match only in an old version. */
const spareCandidates = 5
/** The price of a unit of `SearchQuery.takeWork`. */
const textCostShare = 1 / 8
/** A page ends after this much work: about 5,000 short messages. */
const pageWorkBytes = 384 * 1024

/** Checks a SEARCH. Throws BAD_SEARCH, BAD_SESSION and FORBIDDEN. */
export function checkSearch({ uid, words, session, after, ...filters }: Request): void {
  new SearchQuery(words, filters)
  parsePlace(after)
  const parts = session === '' ? undefined : parseSession(session)
  if (parts?.type === 'p2p' && !parts.members.includes(uid)) throw new RingsetError('FORBIDDEN')
}

/** Checks a SEARCH_OPEN. Throws BAD_SEARCH and BAD_SESSION. */
export function checkOpenSearch({ words, sessions, after, ...filters }: OpenRequest): void {
  new SearchQuery(words, filters)
  parsePlace(after)
  for (const session of sessions) parseSession(session)
  if (!sessions.every(isGroup)) throw new RingsetError('BAD_SESSION')
}

/** Collects one page of results. Messages must be passed in order, as the user sees them. */
class Results {
  readonly query: SearchQuery
  /** The number of queries that were sent to the archive. */
  queries = 0
  /** Whether an archived message could not be examined. */
  isPartial = false
  readonly #limit: number
  readonly #limitBytes: number
  readonly #results: Answer['results'] = []
  #sizeBytes = 0
  readonly #work: RowWork
  /** The work that the request had done before it examined its first message. */
  #startBytes: number | undefined

  constructor({ words, limit, ...filters }: Query, limitBytes: number, work: RowWork) {
    this.#work = work
    this.query = new SearchQuery(words, filters)
    this.#limit = Math.max(limit, 1)
    this.#limitBytes = limitBytes
  }

  get isFull(): boolean {
    const workBytes = this.#work.ofRequest - (this.#startBytes ?? this.#work.ofRequest)
    const isLarge = this.#sizeBytes >= this.#limitBytes || workBytes >= pageWorkBytes
    return isLarge || this.#results.length >= this.#limit
  }

  *fetch(source: SearchedSession, msgid: number): Generator<Wait, Message[]> {
    this.isPartial ||= this.queries >= queriesMax
    if (this.isPartial) return []
    this.queries++
    const shown = yield* source.fetch(msgid)
    this.isPartial = shown === undefined
    return shown ?? []
  }

  examine({ row }: SearchedSession, message: Message): void {
    this.#startBytes ??= this.#work.ofRequest
    const matches = isContent(message) && this.query.finds(message)
    this.#work.bytes += this.query.takeWork() * textCostShare
    if (!matches) return
    this.#results.push({ session: row.session, message })
    this.#sizeBytes += messageBytes(message)
  }

  answer(next: SearchPosition | undefined, isPartial: boolean): Answer {
    const costBytes = Math.ceil(this.#work.ofRequest)
    const results = this.#results
    return { results, next: next ? placeText(next) : '', isPartial, costBytes }
  }
}

/** Serves SEARCH in the user's set, yielding after roughly every read. */
export function* search(
  parts: RouterParts,
  request: Request,
  limitBytes: number
): Generator<Wait | undefined, Answer> {
  const { uid, session, prefix } = request
  const { machine, rows } = parts
  const ids = session ? [session] : machine.users.sessions(rows, userOf(parts, uid).slot, uid)
  const sessions: SearchedSession[] = []
  for (const id of ids) {
    yield
    if (prefix && !namesOfSession(id).every(name => name.startsWith(prefix))) continue
    sessions.push(new SearchedSession(parts, uid, id))
  }
  return yield* searchIn(parts, sessions, request, limitBytes)
}

/** Serves SEARCH_OPEN in a set that is home to some of the requested groups. */
export function* searchOpenGroups(
  parts: RouterParts,
  request: OpenRequest,
  limitBytes: number
): Generator<Wait | undefined, PayloadOf<'SEARCH_OPEN_OK'>> {
  const { env, machine, rows } = parts
  const { uid } = request
  const sessions: SearchedSession[] = []
  const others: string[] = []
  for (const session of new Set(request.sessions)) {
    yield
    const slot = env.table().slotOf(parseSession(session).routingKey)
    if (machine.ownership.state(rows, slot) !== 'owned') {
      others.push(session)
      continue
    }
    const group = sessionRowOf(parts, session)
    if (!mayVisit(parts, group, uid)) continue
    sessions.push(new SearchedSession(parts, uid, session, newcomer(uid, group.latest)))
  }
  const answer =
    sessions.length > 0
      ? yield* searchIn(parts, sessions, request, limitBytes)
      : { results: [], next: '', isPartial: false, costBytes: 0 }
  return { ...answer, others }
}

function* searchIn(
  parts: RouterParts,
  sessions: readonly SearchedSession[],
  request: Query,
  limitBytes: number
): Generator<Wait | undefined, Answer> {
  const results = new Results(request, limitBytes, parts.work)
  const after = parsePlace(request.after)
  const found = parts.archive && (yield* askArchive(parts, request, sessions, results))
  const needsArchive = sessions.some(session => session.needsArchive)
  if (
    found !== undefined &&
    countUnarchived(sessions, found) <= unarchivedMax &&
    !isRewound(parts, sessions, found)
  ) {
    const next = yield* verify(sessions, after, found, results)
    return results.answer(next, results.isPartial || found.hasGaps)
  }
  return results.answer(yield* scan(parts, sessions, after, results), needsArchive)
}

/** Asks the archive for candidates. The result is undefined if the archive has failed. */
function* askArchive(
  parts: RouterParts,
  { uid, limit, after }: Query,
  sessions: readonly SearchedSession[],
  results: Results
): Generator<Wait, Candidates | undefined> {
  const ranges = sessions.flatMap(({ row: { session, first }, ranges, horizon, needsArchive }) =>
    ranges.map(range => ({ ...range, session, horizon, first: needsArchive ? first : 0 }))
  )
  const page = { after: parsePlace(after), limit: limit + spareCandidates }
  let found: Candidates | undefined
  results.queries++
  const query = { uid, keys: results.query.keys(), ranges, ...page }
  yield resume => {
    const done = (answer: Candidates | undefined): void => {
      found = answer
      resume()
    }
    parts.archive!.search(query, archiveAnswer(parts, done))
  }
  return found
}

function isRewound(
  parts: RouterParts,
  sessions: readonly SearchedSession[],
  { archivedTo, candidates }: Candidates
): boolean {
  const matching = new Set(candidates.map(({ session }) => session))
  return sessions.some(
    ({ row }) => matching.has(row.session) && lacksErasure(parts, row, archivedTo.get(row.session)!)
  )
}

function countUnarchived(sessions: readonly SearchedSession[], { archivedTo }: Candidates): number {
  return sessions.reduce(
    (sum, { row, horizon }) => sum + Math.max(horizon - (archivedTo.get(row.session) ?? 0), 0),
    0
  )
}

/**
 * Examines the archive's candidates, and the messages that have arrived or were edited since.
 * @returns where the next page begins.
 */
function* verify(
  sessions: readonly SearchedSession[],
  after: SearchPosition | undefined,
  { archivedTo, candidates, isComplete }: Candidates,
  results: Results
): Generator<Wait | undefined, SearchPosition | undefined> {
  const end = isComplete ? undefined : candidates.at(-1)
  const places = new Map<string, Found>()
  for (const source of sessions) {
    for (const message of unarchived(source, archivedTo.get(source.row.session) ?? 0)) {
      yield
      const place = yield* placeFor(source, message, results)
      const isInPage = (!after || compare(after, place) < 0) && (!end || compare(place, end) < 0)
      if (isInPage) places.set(placeText(place), place)
    }
  }
  for (const candidate of candidates) places.set(placeText(candidate), candidate)
  const sources = new Map(sessions.map(source => [source.row.session, source]))
  const ordered = [...places.values()].sort(compare)
  for (const place of ordered) {
    yield
    const source = sources.get(place.session)!
    const message = yield* messageAt(source, place, results)
    if (message !== undefined) results.examine(source, message)
    if (results.isFull && place !== ordered.at(-1)) return place
  }
  return end
}

type Found =
  | SearchPosition
  | Candidates['candidates'][number]
  | (SearchPosition & { readonly shown: Message })

function* messageAt(
  source: SearchedSession,
  place: Found,
  results: Results
): Generator<Wait, Message | undefined> {
  if ('shown' in place) return place.shown
  const stored = source.read(place.msgid)
  if (stored !== undefined || !('messages' in place)) return stored && source.view.show(stored)
  return (source.showArchived(place) ?? (yield* results.fetch(source, place.msgid)))[0]
}

/** Returns a message's position in the results. An edit takes the position of its target. */
function* placeFor(
  source: SearchedSession,
  message: Message,
  results: Results
): Generator<Wait, Found> {
  const { header } = unlessWithheld(message, source.view.reader.uid)
  const target = header?.kind === messageKinds.edit ? header.target : 0
  const isReadable = source.ranges.some(({ from, to }) => from <= target && target <= to)
  const stored = isReadable ? source.read(target) : message
  if (stored !== undefined) return source.placeOf(stored)
  const matches = results.query.finds(message)
  const [shown] = matches ? yield* results.fetch(source, target) : []
  return shown === undefined ? source.placeOf(message) : { ...source.placeOf(shown), shown }
}

/** The readable messages after `archivedTo`. */
function* unarchived(source: SearchedSession, archivedTo: number): Generator<Message, void> {
  if (source.horizon <= archivedTo) return
  let message = source.following(undefined)
  for (
    ;
    message && message.msgid > archivedTo;
    message = source.following(source.placeOf(message))
  ) {
    yield message
  }
}

/** The next message of a session. */
interface Head extends SearchPosition {
  readonly source: SearchedSession
}

/** Merges the stored timelines by time. @returns where the next page begins. */
function* scan(
  { machine }: RouterParts,
  sessions: readonly SearchedSession[],
  after: SearchPosition | undefined,
  results: Results
): Generator<undefined, SearchPosition | undefined> {
  /** The last message read, and the applied log index at that time. */
  let last: { readonly head: Head; readonly message: Message; readonly index: number } | undefined
  const headOf = (source: SearchedSession, place: SearchPosition | undefined): Head | undefined => {
    const message = source.following(place)
    last = message && {
      head: { ...source.placeOf(message), source },
      message,
      index: machine.index
    }
    return last?.head
  }
  const heads: Head[] = []
  for (const source of sessions) {
    yield
    const head = headOf(source, after)
    if (head !== undefined) heads.push(head)
  }
  heads.sort((a, b) => compare(b, a))
  for (let head = heads.pop(); head !== undefined; head = heads.pop()) {
    yield
    const { source } = head
    // Reuse the last message only if no entry has been applied since, as it may have been recalled.
    const isKnown = last?.head === head && last.index === machine.index
    const stored = isKnown ? last!.message : source.read(head.msgid)
    if (stored !== undefined) results.examine(source, source.view.show(stored))
    const next = headOf(source, head)
    if (next !== undefined) {
      heads.splice(heads.findLastIndex(other => compare(next, other) < 0) + 1, 0, next)
    }
    if (results.isFull && heads.length > 0) return head
  }
  return undefined
}
