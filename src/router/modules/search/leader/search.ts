/*
 * Serves searches. The index (index/search-index.ts) proposes candidates among the stored messages,
 * and the archive among the expired ones. Each candidate is then shown as history would show it to
 * the user, and compared with the query. So a stale index cannot reveal anything.
 *
 * A response covers the results from the request's position to `next`. If the index is still being
 * built, the response comes early, and `next` says how far back the search has come.
 */

import { type ErrorCode, RingsetError } from '@ringset/base'
import { isGroup, parseSession } from '@ringset/protocol'
import {
  compare,
  parsePlace,
  placeBefore,
  placeText,
  type SearchPosition,
  SearchQuery
} from '@ringset/protocol/features'
import type { PayloadOf } from '@ringset/protocol/packets'
import { exists } from '#conversation/groups/state/groups.ts'
import { type Member, newcomer } from '#conversation/groups/state/member.ts'
import type { Host } from '#conversation/host.ts'
import { isSeparated, mayVisit } from '#conversation/messages/leader/access.ts'
import { participantOf, sessionRowOf, userOf } from '#conversation/messages/leader/user-views.ts'
import type { CopyBarrier } from '#kernel/leader/channels/copy-barrier.ts'
import type { ReadSteps } from '#kernel/leader/requests/handler.ts'
import { ArchiveSearch } from './archive-search.ts'
import type { Candidate, CandidateSource, Stop } from './candidates.ts'
import type { SearchIndex } from './index/search-index.ts'
import { IndexedCandidates } from './indexed-candidates.ts'
import { Page } from './page.ts'
import { Reach } from './reach.ts'
import { ScannedCandidates } from './scanned-candidates.ts'

type Request = PayloadOf<'SEARCH'>
type OpenRequest = PayloadOf<'SEARCH_OPEN'>
type Answer = PayloadOf<'SEARCH_OK'>

export interface SearchPorts extends Host {
  readonly index: SearchIndex
  readonly barrier: CopyBarrier
  readonly limitBytes: number
}

/** A request waits this long for the index, and then responds with what it has found. */
const waitMaxMs = 400
const dayMs = 86_400_000

/** A request is checked again in each turn that works on it, but is parsed only once. */
const queries = new WeakMap<Request | OpenRequest, SearchQuery>()

/** Throws BAD_SEARCH. */
function queryOf(request: Request | OpenRequest): SearchQuery {
  const query = queries.get(request) ?? new SearchQuery(request.words, request)
  queries.set(request, query)
  return query
}

/** Checks a SEARCH. Throws BAD_SEARCH, BAD_SESSION and FORBIDDEN. */
export function checkSearch(request: Request): void {
  const { uid, session, after } = request
  queryOf(request)
  parsePlace(after)
  const parts = session === '' ? undefined : parseSession(session)
  if (parts?.type === 'p2p' && !parts.members.includes(uid)) throw new RingsetError('FORBIDDEN')
}

/** Checks a SEARCH_OPEN. Throws BAD_SEARCH and BAD_SESSION. */
export function checkOpenSearch(request: OpenRequest): void {
  const { sessions, after } = request
  queryOf(request)
  parsePlace(after)
  for (const session of sessions) parseSession(session)
  if (!sessions.every(isGroup)) throw new RingsetError('BAD_SESSION')
}

/** Serves SEARCH in the user's set. */
export function* search(host: SearchPorts, request: Request): ReadSteps<Answer> {
  const { uid, session, prefix } = request
  const sessions = session === '' ? undefined : new Map([[session, undefined]])
  const hasChannels = yield* host.barrier.channels(session, uid)
  const reach = new Reach(host, host.index, { uid, sessions, prefix })
  const outcome = hasChannels ? yield* awaitCopies(host, reach, request) : 'failed'
  if (outcome === 'late') {
    const next = request.after || placeText(placeBefore(Number.POSITIVE_INFINITY))
    return { results: [], next, isPartial: false, costBytes: Math.ceil(host.work.ofRequest) }
  }
  const answer = yield* searchIn(host, reach, request)
  return { ...answer, isPartial: answer.isPartial || outcome === 'failed' }
}

/** Waits for the searched copies that lack messages, or that may lack some after a slot move. */
function* awaitCopies(
  host: SearchPorts,
  reach: Reach,
  { uid, session }: Request
): ReadSteps<'done' | 'late' | 'failed'> {
  const { barrier } = host
  const { env, machine, rows } = host
  const { slot } = userOf(host, uid)
  const isSettled = machine.ownership.move(rows, slot) === 0
  if (isSettled && machine.gaps.all(rows).size === 0) return 'done'
  if (!(yield* reach.update(env.nowMs() + waitMaxMs))) return 'late'
  if (!isSettled) {
    const key = `${machine.ownership.slotEpoch(rows, slot)}\n${uid}\n${session}`
    const outcome = yield* barrier.renewed(key, () => reach.sessions())
    if (outcome !== 'done') return outcome
  }
  const gaps = [...machine.gaps.all(rows).keys()].filter(one => reach.has(one))
  return (yield* barrier.gaps(gaps)) ? 'done' : 'failed'
}

/** Serves SEARCH_OPEN in a set that is home to some of the requested groups. */
export function* searchOpenGroups(
  host: SearchPorts,
  request: OpenRequest
): ReadSteps<PayloadOf<'SEARCH_OPEN_OK'> | ErrorCode> {
  const { index } = host
  const { env, machine, rows } = host
  const { uid } = request
  const sessions = new Map<string, Member>()
  const others: string[] = []
  for (const session of new Set(request.sessions)) {
    yield
    const name = parseSession(session).routingKey
    const slot = env.table().slotOf(name)
    if (machine.ownership.state(rows, slot) !== 'owned') {
      others.push(session)
      continue
    }
    const group = sessionRowOf(host, session)
    if (mayVisit(host, group, uid)) sessions.set(session, newcomer(uid, group.latest))
    else if (request.isRequired && !participantOf(host, group, uid)) {
      if (isSeparated(host, uid, name)) return 'OUTSIDE_TENANT'
      return exists(machine.groups.info(rows, group)) ? 'NOT_MEMBER' : 'GROUP_NOT_FOUND'
    }
  }
  return {
    ...(yield* searchIn(host, new Reach(host, index, { uid, sessions }), request)),
    others
  }
}

function* searchIn(
  host: SearchPorts,
  reach: Reach,
  request: Request | OpenRequest
): ReadSteps<Answer> {
  const { limitBytes } = host
  const { uid, limit } = request
  const after = parsePlace(request.after)
  const query = queryOf(request)
  const page = new Page({ query, after, limit: Math.max(limit, 1), limitBytes }, host.work)
  const start = after ?? placeBefore(Number.POSITIVE_INFINITY)
  const untilMs = host.env.nowMs() + waitMaxMs
  if (yield* reach.update(untilMs)) yield* searchStored(host, reach, page, { start, untilMs })
  else page.endAt(start)
  if (page.end === start) return page.answer()
  // Ask the archive second. It then has any message that expired before the routers' part saw it.
  if (host.archive === undefined || (yield* reach.update(host.env.nowMs() + waitMaxMs))) {
    yield* new ArchiveSearch(host, reach, page).run(uid)
  } else page.endAt(start)
  return page.answer()
}

/** Adds the messages on the routers to a page. */
function* searchStored(
  host: SearchPorts,
  reach: Reach,
  page: Page,
  { start, untilMs }: { start: SearchPosition; untilMs: number }
): ReadSteps {
  const { index } = host
  const { query, after } = page.options
  const indexed = new IndexedCandidates(host, index, reach, { query, after, untilMs })
  let candidates: CandidateSource = indexed
  let reached = start
  const endAt = (end: SearchPosition | undefined): void => {
    if (end !== undefined) page.endAt(end)
    if (!candidates.finish(end)) page.isPartial = true
  }
  while (!page.isPartFull) {
    const next: Candidate | Stop = yield* candidates.next()
    if (next === 'end') return endAt(undefined)
    if (next === 'late') {
      // The time may be that of a message which the user cannot read, so reveal only its day.
      const dayEndMs = (Math.floor(indexed.remainingMs! / dayMs) + 1) * dayMs
      return endAt(later(reached, placeBefore(dayEndMs)))
    }
    if (next === 'full') {
      host.env.metrics.count('router_search_scans_total')
      candidates = new ScannedCandidates(reach, reached === start ? after : reached)
      continue
    }
    page.examine(next.place, () => next.source.view.show(next.stored))
    // The index may go back to a message with a wrong time. A scan can only resume by msgid.
    reached = candidates === indexed ? next.place : later(reached, next.place)
    yield
  }
  // Even the last full page has a cursor. Otherwise it would reveal whether hidden matches remain.
  endAt(reached)
}

const later = (a: SearchPosition, b: SearchPosition): SearchPosition => (compare(a, b) < 0 ? b : a)
